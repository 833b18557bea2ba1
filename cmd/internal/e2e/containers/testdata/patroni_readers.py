"""Read replicas beside real members. patroni_cluster.py describes the environment."""
import contextlib
import itertools
import json
import os
import pathlib
import signal
import time
import unittest

import patroni_cluster
from patroni_cluster import Member, configuration, sh, wait_for

READERS = ["db-read-0.r1", "db-read-0.r2"]
PARAMETERS = {"shared_buffers": "16MB", "max_wal_size": "64MB", "min_wal_size": "32MB", "wal_keep_size": "16MB"}


class Reader(Member):
    pod = "db-read-0"

    def __init__(self, directory, cluster, address):
        super().__init__(directory, cluster, address)
        self.environment = [value for value in self.environment if "SECRET" not in value and "MEMBER_STATE" not in value]
        self.environment.append("QUORATE_READ_REPLICA=true")

    def probe(self, path="/replica"):
        script = f"import clients; print(clients.request('', '127.0.0.1', 8008, '{path}')[0])"
        return self.run(f'cd /scripts; python3 -c "{script}"').stdout.strip()

    def is_ready(self):
        return self.probe() == "200"

    def copies(self):
        return self.log().count("it copies the database")

    def problem(self):
        return " ".join(f"{finding['message']}: {finding['next']}" for finding in self.report("diagnose").get("findings", []))


class ReaderTests(patroni_cluster.TestCase):
    settings = {**patroni_cluster.INIT_SETTINGS, "readReplicas": READERS, "parameters": PARAMETERS}

    def start_reader(self, number=1):
        reader = Reader(self.directory, f"r{number}", f"192.0.2.1{number}")
        os.chown(f"{reader.root}/etc/quorate/certificates/member.key", 0, 999)
        reader.start_container()
        self.addCleanup(sh, f"ip link delete r{number}")
        self.addCleanup(reader.kill_container)
        self.addCleanup(self.print_logs_if_failed, [reader])
        return reader

    def ready_reader(self):
        reader = self.start_reader()
        self.expect_current(reader)
        return reader

    def expect_current(self, reader):
        self.wait_for_commit()
        has_commit = f"select count(*) from commits where n = {self.acknowledged[-1]}"
        wait_for("the read replica to serve", lambda: reader.is_ready() and reader.query(has_commit) == "1")

    def cut(self, *replicas):
        """Their packets are dropped silently."""
        for replica in replicas:
            sh(f"ip link set {replica.cluster} nomaster")

    def reconnect(self, *replicas):
        for replica in replicas:
            sh(f"ip link set {replica.cluster} master regions")

    def write_wal(self, member, segments):
        for _ in range(segments):
            self.expect_success(member.psql("select pg_logical_emit_message(true, 'test', ''), pg_switch_wal()"))

    def slots(self, member, condition="true"):
        return member.query(f"select slot_name from pg_replication_slots where slot_name ~ 'read' and {condition} order by 1").split()

    def test_they_acknowledge_nothing_and_are_no_members(self):
        readers = [self.start_reader(1), self.start_reader(2)]
        for reader in readers:
            self.expect_current(reader)
            self.assertEqual((reader.probe("/primary"), reader.findings()), ("503", []))
            self.assertNotEqual(reader.admin("member").returncode, 0)
        self.assertNotIn("read", self.stored("failsafe") + self.stored("sync") + self.stored("members/db-read-0.r1"))
        self.wait_until_healthy()
        for standby in self.synchronous, self.other:
            standby.kill_container()
        for _ in range(5):
            self.assertFalse(self.commit(self.primary, 3))
        self.assertTrue(all(reader.is_ready() for reader in readers))
        self.primary.kill_container()
        wait_for("it to stop serving", lambda: not readers[0].is_ready(), 20)
        self.assertEqual(readers[0].query("select pg_is_in_recovery()"), "t")
        for member in self.members:
            member.start_container()
        self.expect_current(readers[0])

    def test_a_copy_waits_for_its_turn_and_survives_a_kill(self):
        self.expect_success(self.primary.psql("create table bulk as select generate_series(1, 2000000)"))
        holder = self.primary.run_in_background(f"psql -XU postgres -c 'select pg_advisory_lock({0x71756F72617465}), pg_sleep(100)'")
        self.addCleanup(holder.wait)
        reader = self.start_reader()
        wait_for("it to wait", lambda: "another read replica" in reader.problem())
        self.primary.query("select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory'")
        wait_for("the copy to begin", lambda: os.path.exists(f"{reader.root}/data/pgdata/base"))
        reader.kill_container()
        reader.start_container()
        self.expect_current(reader)
        self.assertEqual(reader.query("select count(*) from bulk"), "2000000")

    def test_slow_replay_of_local_wal_discards_nothing(self):
        """It restarts with a backlog that the primary has recycled, and one segment takes 15 seconds."""
        reader = self.ready_reader()
        reader.query("select pg_wal_replay_pause()")
        self.expect_success(self.primary.psql("create table bulk as select repeat('x', 1000) from generate_series(1, 150000)"))
        self.write_wal(self.primary, 2)
        end = self.primary.query("select pg_current_wal_flush_lsn()")
        wait_for("it to have all WAL", lambda: reader.query(f"select pg_last_wal_receive_lsn() >= '{end}'") == "t")
        self.primary.psql("checkpoint")
        reader.kill_container()
        reader.start_container()
        reader.run("until p=$(grep -l 'startup recoverin[g]' /proc/*/cmdline | cut -d/ -f3) && kill -STOP $p; do :; done; sleep 15; "
                   "kill -CONT $p")
        self.expect_current(reader)
        self.assertEqual(reader.copies(), 1)

    def test_a_stalled_one_does_not_delay_a_switchover(self):
        reader = self.ready_reader()
        time.sleep(3)  # Patroni's next cycle sees its WAL sender
        receiver = reader.query("select pid from pg_stat_wal_receiver")
        reader.run(f"kill -{signal.SIGSTOP} {receiver}")  # its kernel still acknowledges packets
        began = time.monotonic()
        self.expect_success(self.primary.admin("switchover", self.synchronous.name))
        self.wait_for_commit(self.synchronous)
        self.assertLess(time.monotonic() - began, 40, "the shutdown has waited for wal_sender_timeout")
        self.assertEqual(self.primary.run("pgrep -f walsender.*192.0.2.1[1]").stdout, "")
        reader.run(f"kill -{signal.SIGCONT} {receiver}")
        self.expect_current(reader)
        self.assertEqual(reader.copies(), 1)

    def test_it_is_rewound_after_a_failover(self):
        reader = self.ready_reader()
        sh(f"ip link add apart up type bridge; for link in {self.primary.cluster} r1; do ip link set $link master apart; done")
        self.addCleanup(sh, "ip link delete apart")
        self.assertEqual(self.primary.psql("insert into commits values (-1)", 2).returncode, 124)
        wait_for("it to show the row", lambda: reader.query("select n from commits where n < 0"), 10)
        self.wait_for_commit(self.synchronous, self.other)
        wait_for("it to stop serving", lambda: not reader.is_ready())
        self.reconnect(self.primary, reader)
        self.expect_current(reader)
        self.assertEqual((reader.query("select n from commits where n < 0"), reader.copies()), ("", 1))

    def test_a_lost_one_cannot_fill_the_volume(self):
        self.configure(**{**self.settings, "parameters": {**PARAMETERS, "max_slot_wal_keep_size": "-1"}})
        reader = self.ready_reader()
        self.cut(reader)
        for _ in range(20):  # more than the volumes hold
            self.write_wal(self.primary, 4)
            self.expect_success(self.primary.psql("checkpoint"))
            time.sleep(1)
        self.wait_until_healthy()
        self.reconnect(reader)
        self.expect_current(reader)
        self.assertEqual(reader.copies(), 2)

    def test_slots_follow_the_topology(self):
        problems = self.primary.report("compare", configuration(**{**self.settings, "readReplicas": [f"db-read-{i}.r1" for i in range(5)]}))
        self.assertIn("max_wal_senders", problems["problems"][0])
        self.configure(**{**self.settings, "readReplicas": []})
        wait_for("the slots to be dropped", lambda: not any(map(self.slots, self.members)))
        reader = self.start_reader()
        wait_for("it to wait", lambda: "no replication slot" in reader.problem())
        self.other.kill_container()
        wait_for("the deferral", lambda: self.primary.report("compare", configuration(**self.settings)).get("deferred"))
        script = pathlib.Path(f"{self.other.root}/scripts/clients.py")
        current = script.read_text()
        script.write_text(current + "LAUNCHER = 1\n")
        self.other.start_container()
        self.wait_until_healthy()
        self.assertIn("quorate restart", self.primary.admin("configure", configuration(**self.settings)).stderr)
        script.write_text(current)
        self.other.stop_container()
        self.other.start_container()
        self.wait_until_healthy()
        self.configure(**self.settings)
        self.expect_current(reader)

    def test_it_follows_no_other_generation(self):
        reader = self.ready_reader()
        os.mkdir(f"{reader.root}/etc/quorate/state")
        (state := pathlib.Path(f"{reader.root}/etc/quorate/state/database.json")).write_text('{"clusterID": "recovered"}')
        wait_for("it to stop serving", lambda: not reader.is_ready())
        wait_for("it to stop streaming", lambda: not self.slots(self.primary, "active"))
        state.write_text(json.dumps({"clusterID": self.primary.admin("database-id").stdout.strip()}))
        self.expect_current(reader)
        pathlib.Path(f"{reader.root}/data/identity.json").write_text('{"generation": "earlier"}')
        wait_for("the advice", lambda: "quorate replace r1/db-read-0" in reader.problem())
        self.assertEqual(reader.copies(), 1)

    def test_a_renewed_certificate_is_loaded_without_a_command(self):
        """The files change as after a renewal by cert-manager."""
        def serial(replica, port):
            starttls = "-starttls postgres" if port == 5432 else ""
            return sh(f"ip netns exec {replica.cluster} openssl s_client -connect 127.0.0.1:{port} {starttls} </dev/null 2>/dev/null | "
                      "openssl x509 -noout -serial || true")

        reader = self.ready_reader()
        replicas, started = [*self.members, reader], "select pg_postmaster_start_time()"
        before = [replica.query(started) for replica in replicas]
        renewed = sh(f"""cd {self.directory}/certificates; umask 027
            openssl x509 -x509toreq -copy_extensions copy -in member.crt -key member.key -out request
            openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:prime256v1 -out member.key
            openssl pkey -in member.key -pubout -out public
            openssl x509 -req -in request -copy_extensions copy -force_pubkey public -CA ca.crt -CAkey ca.key -out member.crt
            chgrp 999 member.*; openssl x509 -in member.crt -noout -serial""")
        for replica in replicas:
            sh(f"cd {self.directory}/certificates; cp -p member.key member.crt {replica.root}/etc/quorate/certificates")
        servers = [*itertools.product(replicas, (5432, 8008)), *itertools.product(self.members, (2379, 2380))]
        with contextlib.suppress(AssertionError):
            wait_for("the new certificate", lambda: all(serial(*server) == renewed for server in servers), 40)
        self.assertEqual([(replica.name, port) for replica, port in servers if serial(replica, port) != renewed], [])
        self.primary.query("select pg_terminate_backend(pid) from pg_stat_replication")
        self.expect_current(reader)
        self.assertEqual([replica.query(started) for replica in replicas], before)
        self.assertTrue(self.primary.is_primary())

    def test_parameters_and_a_promotion(self):
        reader = self.ready_reader()
        changed = {**self.settings, "parameters": {**PARAMETERS, "max_connections": "120", "work_mem": "5MB", "shared_buffers": "512MB"}}
        text = configuration(**changed)
        self.assertEqual(reader.report("compare", text)["restarts"], [{"order": 1, "parameters": ["max_connections", "shared_buffers"]}])
        self.configure(**changed)
        wait_for("it to load them", lambda: reader.report("compare", text).get("loaded"))
        self.assertEqual(reader.query("show work_mem"), "5MB")
        for member in self.other, self.synchronous, self.primary:  # as if the read replica had been unready
            self.expect_success(member.admin("restart"))
        wait_for("it to restart itself", lambda: reader.query("show max_connections") == "120")
        self.expect_success(reader.admin("restart"))
        self.assertEqual((reader.query("show shared_buffers"), reader.report("compare", text)["restarts"]), ("256MB", []))
        self.expect_success(reader.admin("reload"))
        self.expect_current(reader)
        reader.query("select pg_promote(false)")
        self.assertNotEqual(reader.psql("insert into commits values (-1)", 2).returncode, 0)
        wait_for("a new copy", lambda: reader.copies() == 2)
        self.expect_current(reader)
        reader.stop_container()
        self.assertIn("database system is shut down", reader.log().splitlines()[-1])


if __name__ == "__main__":
    unittest.main()
