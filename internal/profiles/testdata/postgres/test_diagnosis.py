import json
import os
import shutil

import pod
from pod import NAME, STANDBY

import diagnosis
import fitness

SERVER = {"standby": False, "connections": 10, "connection_limit": 94, "id_age": 1000, "oldest_database": "shop",
          "has_synchronous_standby": True, "seconds_since_crash": None, "standbys": None, "archiver_failed": None,
          "checksum_failures": 0, "has_module": True, "is_streaming": False, "asynchronous_settings": None}


class Diagnosis(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()
        self.start_server()
        self.publish()
        self.etcd.set(initialize="7", leader=NAME, sync={"leader": NAME, "sync_standby": STANDBY})

    def diagnose(self, **server):
        """Returns whether the database is writable, or the code of the cause, and the codes of the findings."""
        self.sql.rows["row_to_json"] = [({**SERVER, **server},)]
        report = json.loads(pod.output_of(diagnosis.diagnose))
        return report.get("cause", {}).get("code", report.get("writable")), [finding["code"] for finding in report["findings"]]

    def test_warnings(self):
        self.assertEqual(self.diagnose(connections=84, id_age=999_999_999, seconds_since_crash=601), (True, []))
        self.assertEqual(self.diagnose(connections=85, id_age=1_000_000_000, seconds_since_crash=5),
                         (True, ["recent-crash", "connections-exhausted", "transaction-id-age"]))
        pod.write(f"{self.data}/pg_wal/archive_status/6.ready")
        os.makedirs(f"{self.data}/pg_tblspc")
        os.symlink("/mnt/cold", f"{self.data}/pg_tblspc/16384")
        del self.patroni.status["tags"]
        self.assertEqual(self.diagnose(archiver_failed=True), (True, ["archiving-fails", "tablespace-outside-volume", "restart-pending"]))

    def test_followers_are_the_members_among_the_replication_clients(self):
        self.publish(replying=[STANDBY])  # its clock is behind
        standbys = [[STANDBY, True, 0.02, False], [pod.OTHER, False, None, False], ["pg_basebackup", False, None, True]]
        self.sql.rows["row_to_json"] = [({**SERVER, "standbys": standbys},)]
        report = json.loads(pod.output_of(diagnosis.diagnose))
        self.assertEqual(report["followers"], [{"replica": "us1/db-0", "acknowledges": True, "delay_seconds": 0.02}])

    def test_stalled_standby_is_no_follower(self):
        self.etcd.set(**{f"members/{pod.OTHER}": {"tags": {"stall": "replay-hung"}}})
        self.sql.rows["row_to_json"] = [({**SERVER, "standbys": [[STANDBY, True, None, True], [pod.OTHER, False, None, True]]},)]
        self.assertEqual([found["replica"] for found in json.loads(pod.output_of(diagnosis.diagnose))["followers"]], ["us1/db-0"])

    def test_missing_module_and_hangs_leave_the_database_writable(self):
        self.assertEqual(self.diagnose(has_module=False), (True, ["commit-module-missing"]))
        self.publish(closed_port=8008, hung_senders=[pod.OTHER])
        self.assertEqual(self.diagnose(), (True, ["api-unreachable", "wal-sender-hung"]))
        self.etcd.set(leader=STANDBY)
        self.publish(stall="replay-hung")
        self.assertEqual(self.diagnose(standby=True, is_streaming=True, has_module=False), (None, ["replay-hung", "commit-module-missing"]))
        self.publish()
        self.etcd.set(**{f"members/{STANDBY}": {"tags": {"hung_senders": [NAME]}}})
        self.assertEqual(self.diagnose(standby=True), (None, ["wal-sender-hung"]))

    def test_causes(self):
        self.assertEqual(self.diagnose(has_synchronous_standby=False)[0], "no-standby")
        self.assertEqual(self.diagnose(id_age=diagnosis.ID_AGE_LIMIT)[0], "transaction-id-age")
        self.assertEqual(self.diagnose(standby=True)[0], "server-down")
        for self.free_bytes, want in (20 << 20, True), (4096, "volume-full"):
            self.assertEqual(self.diagnose(), (want, ["volume-full"]))
        self.etcd.set(leader="")
        self.assertEqual(self.diagnose(standby=True)[0], "volume-full")
        self.free_bytes = 1 << 30
        self.assertEqual(self.diagnose(standby=True)[0], "no-leader")

    def test_stalls(self):
        for code, findings in ("volume-stalled", 1), ("server-stalled", 1), ("primary-unreachable", 0), ("no-standby", 0):
            self.publish(stall=code)
            self.assertEqual(self.diagnose(), (code, [code] * findings))
        self.now += 60
        self.assertEqual(self.diagnose(), (True, ["watchdog-down"]))
        self.patch("probes.flushes_within", lambda seconds: self.sleep(seconds))
        self.assertEqual(self.diagnose()[0], "volume-stalled")
        self.publish(flushed=self.now + 4)
        self.assertEqual(self.diagnose(), (True, []))

    def test_stored_findings(self):
        pod.write(fitness.CHECKSUM_FAILURE, '{"format_version": "1.0", "at": 1772323200.5}')
        pod.write(fitness.REJOIN_FAILURE, '{"format_version": "1.0", "code": "rewind-fails", "message": "text"}')
        self.assertEqual(self.diagnose(standby=True)[1], ["checksum-failures", "rewind-fails"])

    def test_unknown_slots_block_a_disruption(self):
        pod.write(f"{diagnosis.DATA}/patroni.dynamic.json", {"ignore_slots": [{"type": "logical"}]})
        self.sql.is_up = False
        self.assertEqual([found["blocks"] for found in json.loads(pod.output_of(diagnosis.diagnose))["findings"]], [True])

    def test_missing_evidence_decides_nothing(self):
        self.sql.is_up = False
        self.assertEqual(self.diagnose(), (None, []))
        shutil.rmtree(f"{self.root}/proc")
        self.assertEqual(self.diagnose(), ("server-down", []))
        self.etcd.has_leader = False
        self.assertEqual(self.diagnose(), (None, ["cut-off"]))
        self.etcd.is_up = False
        self.assertEqual(self.diagnose(), (None, []))


class Crashes(pod.TestCase):
    def start_checkpointer(self, started):
        pod.write(f"{self.root}/proc/21/cmdline", "postgres: postgres: checkpointer ")
        pod.write(f"{self.root}/proc/21/stat", "21 (post) gres) S 20 " + "0 " * 17 + str(started))

    def test_only_an_unexpected_exit_counts_and_the_count_survives_the_container(self):
        self.start_server()
        for started in range(5):
            history = fitness.read_history()
            if started == 2:
                history["stopping"] = history["server"]
            self.start_checkpointer(started)
            fitness.observe(history)
            fitness.observe(history)
            self.assertEqual(fitness.is_crash_looping(history), started == 4)
        for step in fitness.CRASH_LOOP_SECONDS, -3600:
            self.now += step
            self.assertFalse(fitness.is_crash_looping(history))
