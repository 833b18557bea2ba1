"""Failovers of the postgres profile under adverse conditions. patroni_cluster.py says how to run it."""
import json
import os
import pathlib
import re
import subprocess
import unittest

from patroni_cluster import MIB, TestCase, configuration, sh, wait_for

BULK = "create table bulk as select n, repeat('x', 1000) from generate_series(1, {}) n"
REPOSITORY = {"secret": "archive", "retentionDays": 7, "repository": {"type": "posix", "path": "/repository"}}


class Failover(TestCase):
    def test_a_rewind_keeps_the_wal_of_a_long_checkpoint(self):
        def write_segments(member):
            for _ in range(4):
                self.expect_success(member.psql("select pg_logical_emit_message(true, 'test', ''), pg_switch_wal()"))

        parameters = {"shared_buffers": "16MB", "wal_keep_size": "16MB"}
        self.configure(**self.settings, parameters=parameters)
        self.expect_success(self.primary.psql(BULK.format(5000)))
        checkpoint = self.primary.run_in_background("psql -U postgres -c \"select pg_backup_start('test', false)\"")
        wait_for("the checkpoint", lambda: "checkpoint starting: force wait" in self.primary.log())
        write_segments(self.primary)
        self.configure(**self.settings, parameters={**parameters, "checkpoint_completion_target": "0"})
        checkpoint.wait()
        first = self.primary.query("select redo_wal_file from pg_control_checkpoint()")
        self.wait_for_commit()
        sh(f"ip link set {self.primary.cluster} nomaster")
        self.primary.psql("insert into commits values (-1)", 1)
        self.primary.kill()
        successor = self.wait_for_commit()
        write_segments(successor)
        self.expect_success(successor.psql("checkpoint"))
        self.assertEqual(successor.query(f"select count(*) from pg_ls_waldir() where name = '{first}'"), "0")
        sh(f"ip link set {self.primary.cluster} master regions")
        self.primary.start()
        wait_for("the former primary", lambda: self.primary.is_healthy() or "has already been removed" in self.primary.log())
        self.assertTrue(self.primary.is_healthy())

    def expect_takeover(self):
        self.assertEqual(self.wait_for_commit(self.synchronous, self.other), self.synchronous)

    def fill_until_panic(self, member):
        member.fill_volume()
        wait_for("the server to panic or step down", lambda: member.psql(
            "set synchronous_commit = local; select pg_logical_emit_message(true, '', ''), pg_switch_wal()", 2).returncode != 0)

    def test_region_is_lost_during_a_write_burst(self):
        sh(f"tc -n {self.primary.cluster} qdisc add dev eth0 root tbf rate 100mbit burst 256k latency 50ms")
        self.addCleanup(self.primary.run_in_background(f'psql -U postgres -c "{BULK.format(400_000)}"').wait)

        def published_lag():
            received = self.synchronous.query("select pg_last_wal_receive_lsn() - '0/0'")
            return json.loads(self.stored("status"))["optime"] - int(received)

        wait_for("the primary to publish a position far ahead of its standby", lambda: published_lag() > 64 * MIB)
        self.primary.kill()
        self.expect_takeover()

    def test_full_volume(self):
        self.keep_committing()
        self.fill_until_panic(self.primary)
        self.expect_takeover()
        self.assertIn("volume-full", self.primary.findings())
        self.primary.kill_container()  # it starts again without space
        self.primary.start_container()
        wait_for("Patroni to start", lambda: self.primary.report("member"))
        self.primary.free_volume()
        self.wait_until_healthy()

    def test_last_checkpoint_crashes_the_server(self):
        """The insert makes the crash recovery last until Patroni has asked for the shutdown."""
        self.expect_success(self.primary.psql(BULK.format(100_000)))
        self.primary.fill_volume()
        self.primary.run("cat /dev/zero >> /data/filler")
        self.expect_takeover()
        self.primary.free_volume()
        self.wait_until_healthy()

    def test_full_volume_without_a_crash(self):
        self.primary.fill_volume()
        self.expect_takeover()
        self.primary.free_volume()
        self.wait_until_healthy()

    def test_full_synchronous_standby_is_passed_over(self):
        self.synchronous.fill_volume()
        self.primary.fill_volume()
        wait_for("another primary", lambda: self.stored("leader") not in ("", self.primary.name))
        self.assertEqual(self.stored("leader"), self.other.name)
        self.primary.free_volume()

    def test_three_full_volumes(self):
        for member in self.synchronous, self.other:
            member.fill_volume()
        self.fill_until_panic(self.primary)
        self.expect_leader_for(60, self.primary)
        reports = [member.report("diagnose") for member in self.members]
        self.assertNotIn(True, [report.get("writable") for report in reports])
        self.assertIn("volume-full", self.primary.findings())
        for member in self.members:
            self.assertNotIn("quorate replace", member.admin("member").stdout)
            member.free_volume()
        self.wait_until_healthy()

    def test_read_only_volume(self):
        """A file system with open files cannot be remounted. After an error, the server would crash at its next write."""
        self.keep_committing()

        def remount():
            self.primary.run("kill -9 $(grep -lx postgres /proc/*/comm | cut -d/ -f3)")
            return subprocess.run(["mount", "-o", "remount,ro", f"{self.primary.root}/data"], capture_output=True).returncode == 0

        wait_for("the volume to be read-only", remount)
        self.expect_takeover()
        self.assertIn("volume-read-only", self.primary.findings())
        sh(f"mount -o remount,rw {self.primary.root}/data")
        self.wait_until_healthy()

    def test_repeated_crashes(self):
        self.keep_committing()
        for _ in range(2):
            self.primary.crash_backend()
            self.expect_leader_for(5, self.primary)
            self.wait_for_commit(self.primary)
        self.assertIn("recent-crash", self.primary.findings())
        self.synchronous = self.synchronous_standby()
        self.primary.crash_backend()
        wait_for("another primary", lambda: self.stored("leader") not in ("", self.primary.name))
        self.wait_until_healthy()

    def test_container_crashes_before_any_standby_reconnects(self):
        sh(f"ip netns exec {self.primary.cluster} iptables -A INPUT -p tcp --dport 5432 -j REJECT --reject-with tcp-reset")
        for _ in range(3):
            wait_for("the primary", lambda: self.primary.is_primary() and self.primary.run("grep @ /tmp/crashes.json").returncode == 0)
            self.expect_leader_for(4, self.primary)
            self.primary.kill_container()
            self.primary.start_container()
        self.expect_takeover()
        self.wait_until_healthy()

    def test_region_is_lost_before_the_standbys_reconnect(self):
        """Patroni would have removed the synchronous standby from /sync."""
        sh(f"ip netns exec {self.primary.cluster} iptables -A INPUT -p tcp --dport 5432 -j REJECT --reject-with tcp-reset")
        self.primary.kill_container()
        self.primary.start_container()
        wait_for("the primary to return", self.primary.is_primary)
        self.expect_leader_for(6, self.primary)
        wait_for("the cause", lambda: self.primary.report("diagnose")["cause"]["code"] == "primary-unreachable", 20)
        self.primary.kill()
        self.expect_takeover()
        sh(f"ip netns exec {self.primary.cluster} iptables -F")
        self.primary.start()
        self.wait_until_healthy()

    def test_waiting_and_exhausted_connections_cause_no_failover(self):
        self.primary.run_in_background("for i in $(seq 110); do psql -U postgres -c 'select pg_sleep(75)' & done; wait")
        wait_for("all connections to be in use", lambda: "connections-exhausted" in self.primary.findings())
        self.expect_leader_for(35, self.primary)
        for member in self.synchronous, self.other:
            member.kill_container()
        self.members.reverse()  # the keys are read through a running member
        self.expect_leader_for(35, self.primary)
        for member in self.synchronous, self.other:
            member.start_container()
        self.assertEqual(self.wait_for_commit(), self.primary)

    def crash_primary_for_good(self):
        """The server's crash recovery never ends, because its startup process is stopped."""
        self.primary.run_in_background("until kill -STOP $(grep -l 'postgres: startu[p]' /proc/*/cmdline | cut -d/ -f3); do :; done")
        self.expect_success(self.primary.psql(BULK.format(200_000)))
        self.primary.crash_backend()
        wait_for("the server to be down", lambda: self.primary.report("diagnose").get("writable") is False)

    def test_configuration_needs_a_quorum_of_etcd_but_no_server(self):
        """The simulator assumes both."""
        text = configuration(parameters={"shared_buffers": "16MB", "work_mem": "8MB"})
        self.crash_primary_for_good()
        self.assertEqual([change["name"] for change in self.primary.report("compare", text)["changes"]], ["work_mem"])
        self.expect_success(self.primary.admin("configure", text))
        self.assertEqual(self.primary.report("compare", text)["changes"], [])
        for member in self.synchronous, self.other:
            member.kill()
        for command in "compare", "configure":
            self.assertEqual(self.primary.admin(command, configuration()).returncode, 1)
        for member in self.synchronous, self.other:
            member.start()
        self.assertEqual(self.wait_for_commit(seconds=180).query("show work_mem"), "8MB")

    def test_switchover_while_the_server_is_down(self):
        self.crash_primary_for_good()
        self.assertEqual(self.other.admin("take-over").returncode, 1)
        self.assertEqual(self.stored("leader"), self.primary.name)
        self.expect_success(self.synchronous.admin("take-over"))
        self.assertNotIn("takes too long", self.primary.log())
        self.expect_takeover()
        self.wait_until_healthy()

    def test_hanging_repository(self):
        """The primary recovers from a crash before it loses the leader key, and its successor's standby is rewound."""
        with subprocess.Popen(["ip", "netns", "exec", self.other.cluster, "python3", "-c", "import socket, time; s = socket.create_server(("
                               "'', 443), backlog=1000); time.sleep(900)"]) as silent:
            self.addCleanup(silent.kill)
            options = {"type": "s3", "path": "/db", "s3-endpoint": self.other.address, "s3-bucket": "b", "s3-region": "r",
                       "s3-uri-style": "path", "s3-key": "key", "s3-key-secret": "secret"}
            try:
                self.configure(archive={**REPOSITORY, "repository": options})
                for _ in range(20):
                    self.wait_for_commit(self.primary)
                    self.primary.psql("select pg_switch_wal()")
                self.primary.kill_container()
                self.primary.start_container()
                self.assertEqual(self.wait_for_commit(), self.primary)
                self.assertEqual(self.stored("leader"), self.primary.name)
                self.wait_until_healthy()
                self.synchronous = self.synchronous_standby()
                self.primary.kill_container()
                self.wait_for_commit()
                self.primary.start_container()
                self.wait_until_healthy()
            finally:
                silent.kill()


class Durability(TestCase):
    def test_only_a_member_acknowledges_commits(self):
        """A promoted primary has no standby to name. pg_receivewal reports its position as pg_basebackup does, but at once."""
        login = json.loads(self.primary.run("cat /tmp/patroni.yaml").stdout)["postgresql"]["authentication"]["replication"]["username"]
        self.other.kill_container()
        self.primary.kill_container()
        primary = self.synchronous
        wait_for("the promotion", primary.is_primary)
        for disturbance in "true", "kill -HUP 1", "patronictl restart --force postgres " + primary.name:
            self.expect_success(primary.run(disturbance))
            wait_for("the primary", primary.is_primary)
            client = primary.run_in_background(f"timeout 12 /usr/lib/postgresql/*/bin/pg_receivewal --synchronous -U {login} "
                                               "-D $(mktemp -d)")
            wait_for("it to stream", lambda: primary.query("select state from pg_stat_replication") == "streaming")
            self.assertEqual([self.commit(primary) for _ in range(3)], [False] * 3)
            client.wait()
        self.other.start_container()

    def test_switchover_waits_for_a_slow_repository(self):
        with open(f"{self.primary.root}/usr/local/pgbackrest", "w") as file:
            file.write('#!/bin/sh\n[ "$1" != archive-push ] || sleep 15\nexec /usr/local/real "$@"\n')
        sh(f"cd {self.primary.root}/usr; mv bin/pgbackrest local/real; chmod 755 local/pgbackrest; mv local/pgbackrest bin")
        self.configure(archive=REPOSITORY)
        self.expect_success(self.primary.admin("pgbackrest", "stanza-create"))
        for _ in range(2):
            self.wait_for_commit(self.primary)
            self.primary.psql("select pg_switch_wal()")
        self.expect_success(self.primary.admin("switchover", self.synchronous.name))
        self.wait_until_healthy()
        self.assertEqual(self.primary.run("ls /data/pgdata/pg_wal/archive_status | grep -E '^[0-9A-F]{24}.ready'").stdout, "")

    def test_clone_has_no_slot_and_catches_up_under_load(self):
        sh(f"tc -n {self.primary.cluster} qdisc add dev eth0 root tbf rate 200mbit burst 256k latency 50ms")
        self.expect_success(self.primary.psql(BULK.format(200_000)))
        self.other.kill_container()
        sh(f"rm -r {self.other.root}/data/pgdata")
        self.other.start_container()
        stream = "from pg_stat_replication where application_name = 'pg_basebackup' and state = 'streaming'"
        wait_for("the clone's WAL stream", lambda: self.primary.query(f"select 1 {stream}"))
        for _ in range(12):
            self.wait_for_commit(self.primary)
            self.primary.psql("select pg_switch_wal(); checkpoint")
            self.assertEqual(self.primary.query(f"select flush_lsn {stream}"), "")
        self.wait_until_healthy()

    def test_primary_is_cut_off_during_a_clone(self):
        """Commits wait until the clone has given up its source, and has copied the new primary."""
        self.expect_success(self.primary.psql(BULK.format(30_000)))
        sh(f"tc -n {self.primary.cluster} qdisc add dev eth0 root tbf rate 10mbit burst 256k latency 50ms")
        self.other.kill_container()
        sh(f"rm -r {self.other.root}/data/pgdata")
        self.other.start_container()
        wait_for("the clone", lambda: self.primary.query("select 1 from pg_stat_progress_basebackup where backup_streamed > 0"))
        sh(f"ip link set {self.primary.cluster} down")
        self.assertEqual(self.wait_for_commit(self.synchronous, self.other, seconds=180), self.synchronous)

    def start_slow_rewind(self):
        """Returns once pg_rewind has begun to change the former primary's files."""
        self.primary.kill_container()
        self.assertEqual(self.wait_for_commit(), self.synchronous)
        sh(f"tc qdisc add dev {self.primary.cluster} root tbf rate 10mbit burst 256k latency 50ms")
        self.primary.start_container()
        wait_for("the rewind", lambda: self.primary.run("[ -s /data/pgdata/global/pg_filenode.map ]").returncode == 1)

    def test_rewind_lacks_the_wal_of_the_last_common_checkpoint(self):
        switch = "select pg_logical_emit_message(false, '', ''), pg_switch_wal();"
        self.expect_success(self.primary.psql("checkpoint;" + 2 * switch))
        wait_for("the standbys", lambda: self.primary.query("select bool_and(restart_lsn >= pg_current_wal_flush_lsn()) "
                                                            "from pg_replication_slots") == "t")
        sh("ip netns exec eu1 iptables -A OUTPUT -p tcp --sport 5432 -j DROP")
        self.expect_success(self.primary.psql(12 * switch + "checkpoint"))
        self.primary.kill()
        self.wait_for_commit()
        sh("ip netns exec eu1 iptables -F")
        self.primary.start()
        wait_for("the rewind to fail", lambda: "could not find previous WAL record" in self.primary.log())
        self.wait_until_healthy()

    def test_rewind_is_interrupted_by_a_switchover(self):
        self.start_slow_rewind()
        self.expect_success(self.synchronous.admin("switchover", self.other.name))
        sh(f"tc qdisc delete dev {self.primary.cluster} root")
        self.wait_until_healthy()

    def test_rewind_is_interrupted_by_a_crash(self):
        self.start_slow_rewind()
        self.primary.kill_container()
        sh(f"tc qdisc delete dev {self.primary.cluster} root")
        self.primary.start_container()
        self.wait_until_healthy()


class Diagnosis(TestCase):
    def test_standby_without_a_primary_is_ready_and_needs_no_replacement(self):
        path = re.search(r"path: (/\w+)", pathlib.Path(os.environ["SCRIPTS"], "statefulset.yaml").read_text())[1]  # of the last revision
        probe = f"python3 -c 'import clients, sys; sys.exit(clients.request(\"\", \"127.0.0.1\", 8008, \"{path}\")[0] != 200)'"
        self.primary.kill_container()
        wait_for("the standby to notice", lambda: self.other.report("member").get("not_streaming"))
        self.expect_success(self.other.run(f"cd /scripts; {probe}"))
        self.assertNotIn("quorate replace", self.other.report("member").get("reason", ""))

    def test_standby_that_lacks_wal_needs_a_replacement(self):
        self.configure(parameters={"max_slot_wal_keep_size": "16MB", "wal_keep_size": "16MB", "shared_buffers": "16MB"})
        self.other.kill_container()
        for _ in range(6):
            self.wait_for_commit(self.primary)
            self.primary.psql("select pg_switch_wal(); checkpoint")
        self.other.start_container()
        wait_for("the advice", lambda: "quorate replace" in self.other.report("member").get("reason", ""))

    def test_partitioned_member(self):
        self.assertEqual([member.findings() for member in self.members], [[], [], []])
        self.assertEqual([member.report("diagnose").get("writable") for member in (self.primary, self.other)], [True, None])
        sh(f"ip link set {self.other.cluster} down")
        wait_for("the finding", lambda: "cut-off" in self.other.findings())
        sh(f"ip link set {self.other.cluster} up")


class Defaults(TestCase):
    def test_dead_client_is_dropped(self):
        self.expect_success(self.primary.psql("create role app login password 'app' in role pg_write_all_data"))
        self.other.run_in_background(f"(echo 'begin; lock commits;'; sleep 300) | psql postgres://app:app@{self.primary.host}/postgres")
        wait_for("the lock", lambda: self.primary.query("select 1 from pg_locks where mode = 'AccessExclusiveLock' and granted"))
        sh(f"ip link set {self.other.cluster} down")
        sessions = "select count(*) from pg_stat_activity where usename = 'app'"
        wait_for("the session to end", lambda: self.primary.query(sessions) == "0", 180)
        sh(f"ip link set {self.other.cluster} up")

    def expect_backup(self):
        request = json.dumps({"format_version": "1.0", "operation": "backup", "id": "1",
                              "configuration": json.loads(configuration(archive=REPOSITORY))})
        job = wait_for("the backup", lambda: (job := self.primary.report("archive", request))["state"] != "running" and job)
        self.assertEqual(job["state"], "done", job)

    def test_archiving_is_asynchronous_and_backups_are_parallel(self):
        self.configure(archive=REPOSITORY)
        self.expect_backup()
        self.assertIn("current: 4", self.primary.admin("pgbackrest", "help", "backup", "process-max").stdout)
        self.expect_success(self.primary.psql(BULK.format(100_000) + "; select pg_switch_wal()"))
        wait_for("the archiver", lambda: self.primary.query("select count(*) from pg_ls_archive_statusdir() where name ~ 'ready'") == "0")
        self.assertTrue(self.primary.run("find /tmp/pgbackrest/spool -name '*.ok'").stdout)

    def test_archiving_resumes_if_its_background_process_loses_the_lock(self):
        """The lock is free while pgBackRest starts that process, so stanza-create can take it."""
        program = pathlib.Path(self.primary.root, "usr/bin/pgbackrest")
        program.rename(program.with_suffix(".real"))
        program.write_text("""#!/bin/bash
            if [[ $* == *archive-push:async* ]] && mkdir /tmp/raced; then
              exec flock "/tmp/pgbackrest/$PGBACKREST_STANZA-archive-1.lock" sh -c 'pgbackrest.real "$@"; echo $? > /tmp/raced/code' sh "$@"
            fi
            exec -a pgbackrest pgbackrest.real "$@"
            """)
        program.chmod(0o755)
        self.configure(archive=REPOSITORY)
        self.expect_success(self.primary.psql("insert into commits values (-1); select pg_switch_wal()"))
        self.assertEqual(wait_for("the race", lambda: self.primary.run("cat /tmp/raced/code").stdout.strip()), "50")
        self.expect_backup()

    def test_shared_memory_needs_headroom(self):
        for size, problems in ("900MB", 1), ("600MB", 0):
            self.assertEqual(len(self.primary.report("compare", configuration(parameters={"shared_buffers": size}))["problems"]), problems)


class Image(TestCase):
    def check(self, bootstrap="true"):
        """Runs the profile's image check, for a topology with an archive."""
        base = pathlib.Path(os.environ["SCRIPTS"])
        pathlib.Path(self.other.root, "tmp/profile.yaml").write_text((base.parent / "profile.yaml").read_text())
        check = json.loads(self.other.run("python3 -c 'import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin)))' "
                                          "< /tmp/profile.yaml").stdout)["upgrade"]["imageCheck"]
        values = {"{target}": "", "{configuration}": json.dumps({"archive": REPOSITORY}, separators=(",", ":"))}
        argv = [values.get(word, word).replace("{bootstrap}", bootstrap) for word in check["run"]["argv"]]
        argv += [(base / name).read_text() for name in check["scripts"]]
        return subprocess.run([*self.other.command('exec "$@"'), "check", *argv]).returncode

    def test_only_a_new_database_needs_the_module(self):
        sh(f"rm {self.other.root}/usr/lib/postgresql/*/lib/quorate_commit.so")
        self.assertEqual((self.check(), self.check(bootstrap="false")), (1, 0))

    def test_image_needs_pgbackrest(self):
        self.assertEqual(self.check(), 0)
        os.remove(f"{self.other.root}/usr/bin/pgbackrest")
        self.assertEqual(self.check(), 1)

    def test_image_needs_a_patroni_that_the_launcher_can_change(self):
        self.assertEqual(self.check(), 0)
        sh(f"cd {self.other.root}/usr/lib/python3/dist-packages/patroni/postgresql; rm __pycache__/config.*.pyc; "
           "echo 'ConfigHandler.set_synchronous_standby_names = lambda self, value: None' >> config.py")
        self.assertEqual(self.check(), 1)

    def test_patroni_that_the_launcher_cannot_change_does_not_start(self):
        package = pathlib.Path(self.other.root, "usr/lib/python3/dist-packages/patroni")
        sh(f"find {package} -name '*.pyc' -delete")
        for name, old, new in (("ha.py", "on_shutdown=", "after_shutdown="), ("ha.py", "mode: str)", "mode: str, reason=None)"),
                               ("postgresql/__init__.py", "STOP_POLLING_INTERVAL", "INTERVAL"), ("postgresql/rewind.py", " stderr=", "")):
            text = (package / name).read_text()
            (package / name).write_text(text.replace(old, new))
            self.other.kill_container()
            self.other.start_container()
            self.assertEqual(self.other.container.wait(60), 1, old)
            (package / name).write_text(text)
        self.other.start_container()
        self.wait_until_healthy()


unittest.main()
