"""Rewinds, clones and corrupt pages, and what an absent member retains. patroni_cluster.py says how to run it."""
import json
import os
import pathlib
import time
import unittest

from patroni_cluster import INIT_SETTINGS, MIB, configuration, sh, wait_for
from patroni_faults import TestCase, commands, repeating

REPOSITORY = {"secret": "archive", "retentionDays": 7, "repository": {"type": "posix", "path": "/repository"}}


class Rejoin(TestCase):
    def wait_for_finding(self, member, code):
        wait_for(f"the finding {code}", lambda: code in member.findings() or time.sleep(2), 180)

    def expect_rewind(self, member):
        self.expect_recovery()
        self.assertIn("pg_rewind exit code=0", member.log())
        self.assertFalse(member.was_cloned())

    def fail_over_after_a_checkpoint(self):
        """No standby receives it. Returns whether it has recycled the WAL of the previous one."""
        common = self.primary.query("select redo_wal_file from pg_control_checkpoint()")
        with self.primary.firewall("OUTPUT -p tcp --sport 5432 -j DROP"):
            self.primary.psql("select pg_logical_emit_message(false, '', '', true), pg_sleep(6); checkpoint")
            self.primary.kill_container()
            self.wait_for_client()
        return not os.path.exists(f"{self.primary.root}/data/pgdata/pg_wal/{common}")


class WithoutArchive(Rejoin):
    def test_isolated_primary_retains_the_wal_for_its_rewind(self):
        self.exceed_wal_keep_size()
        self.assertFalse(self.fail_over_after_a_checkpoint())
        self.expect_rewind(self.primary)

    def test_isolated_primary_retains_that_wal_in_a_shutdown(self):
        self.exceed_wal_keep_size()
        with self.primary.frozen("network"):
            self.primary.stop_container()
            self.wait_for_client()
        self.expect_rewind(self.primary)

    def test_lock_files_name_a_thread_of_the_new_container(self):
        self.primary.kill_container()
        self.wait_for_client()
        sh(f"cd {self.primary.root}; sed -i '1c 5' data/pgdata/postmaster.pid tmp/.s.PGSQL.5432.lock")
        self.primary.start_container()
        wait_for("the rewind", lambda: "pg_rewind exit code" in self.primary.log())
        self.assertFalse("already exists" in self.primary.log())

    def test_rewind_waits_for_space(self):
        former = self.primary
        former.kill_container()
        self.primary = self.wait_for_client()
        self.expect_success(self.primary.psql("select pg_logical_emit_message(false, '', ''), pg_switch_wal();" * 16))
        usage = os.statvfs(f"{former.root}/data")
        sh(f"fallocate -l {usage.f_bavail * usage.f_frsize - 200 * MIB} {former.root}/data/filler")
        former.start_container()
        self.wait_for_finding(former, "rewind-fails")
        former.free_volume()
        self.expect_rewind(former)


class WithArchive(Rejoin):
    settings = {**INIT_SETTINGS, "archive": REPOSITORY}

    def setUp(self):
        super().setUp()
        self.assertEqual(self.back_up(), "done")

    def back_up(self):
        request = json.dumps({"format_version": "1.0", "operation": "backup", "id": str(time.time_ns()),
                              "configuration": json.loads(configuration(archive=REPOSITORY))})
        return wait_for("the backup", lambda: (state := self.primary.report("archive", request)["state"]) != "running" and state
                        or time.sleep(2), 240)

    def test_rewind_reads_the_archive_and_waits_for_it(self):
        self.exceed_wal_keep_size()
        wait_for("the archiver", lambda: self.primary.query("select count(*) from pg_ls_archive_statusdir() where name ~ 'ready'") == "0")
        self.assertTrue(self.fail_over_after_a_checkpoint())
        secret = f"{self.primary.root}/etc/quorate/archive/cipher-pass"
        with commands(f"echo wrong > {secret}", f"echo passphrase > {secret}"):
            self.primary.start_container()
            self.wait_for_finding(self.primary, "rewind-fails")
        self.expect_rewind(self.primary)

    def test_backups_while_the_archiver_is_busy(self):
        with repeating(lambda: self.primary.psql("select pg_switch_wal()"), 2):
            self.assertEqual([self.back_up() for _ in range(4)], ["done"] * 4)

    def corrupt_a_page(self, member):
        """The second table evicts the first from shared_buffers."""
        for statement in "create table cold as select generate_series(1, 1000)", "vacuum freeze cold", "create table warm (filler text)", \
                "insert into warm select repeat('x', 1000) from generate_series(1, 120000); checkpoint":
            self.expect_success(self.primary.psql(statement))
        wait_for("the replay", lambda: member.query("select 1 from warm limit 1"))
        with pathlib.Path(member.root, "data/pgdata", member.query("select pg_relation_filepath('cold')")).open("r+b") as file:
            file.seek(6000)
            file.write(b"corrupt!")

    def test_corrupt_synchronous_standby_is_reported_and_replaced(self):
        self.corrupt_a_page(member := self.synchronous)
        with self.other.cut_outbound("server"):
            wait_for("it to be synchronous", lambda: self.recorded() == member.name)
        self.assertEqual(member.psql("select count(*) from cold").returncode, 1)
        self.assertEqual(member.findings(), ["checksum-failures"])
        wait_for("the swap", lambda: self.recorded() == self.other.name)
        self.assertEqual(self.primary.admin("switchover", member.name).returncode, 1)
        member.kill_container()
        self.expect_recovery()
        self.assertIn("checksum-failures", member.findings())
        record = json.loads(pathlib.Path(member.root, "data/checksum-failure.json").read_text())
        self.assertEqual(record["format_version"], "1.0")
        member.query("select pg_stat_reset()")
        wait_for("the warning to end", lambda: "checksum-failures" not in member.findings())

    def test_corrupt_primary_damages_its_backup_and_is_not_cloned(self):
        self.corrupt_a_page(self.primary)
        self.assertEqual(self.back_up(), "failed")
        self.assertIn("backup-damaged", self.primary.findings())
        self.find_standbys()
        self.other.kill_container()
        sh(f"rm -r {self.other.root}/data/pgdata")
        with (clone := self.other).firewall(f"OUTPUT -d {self.synchronous.address} -p tcp --dport 5432 -j REJECT"):
            clone.start_container()
            self.wait_for_finding(clone, "clone-fails")
        self.expect_recovery()
        self.assertEqual(clone.query("select count(*) from cold"), "1000")
        wait_for("the warning to end", lambda: "clone-fails" not in clone.findings())
        self.assertIn("checksum-failures", self.primary.findings())


class Logical(Rejoin):
    settings = {**INIT_SETTINGS, "logicalReplication": True}

    def test_lost_standby_keeps_its_wal_but_does_not_block_vacuum(self):
        slot = f"from pg_replication_slots where slot_name = 'db_0_{self.other.cluster}'"
        self.expect_success(self.primary.psql("create table queue as select generate_series(1, 10000)"))
        wait_for("its feedback", lambda: self.primary.query(f"select xmin {slot}"))
        self.other.kill()
        self.expect_success(self.primary.psql("delete from queue"))
        self.wait_for_finding(self.primary, "slot-holds-xmin")
        position = self.primary.query(f"select restart_lsn {slot}")
        wait_for("the vacuum", lambda: "10000 removed" in self.primary.psql("vacuum verbose queue").stderr or time.sleep(3))
        self.assertEqual(self.primary.query(f"select restart_lsn {slot}"), position)


unittest.main()
