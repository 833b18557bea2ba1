import contextlib
import json
import os
import signal
import ssl
import sys
from unittest import mock

import pod
from pod import GENERATION, NAME, OTHER, STANDBY, desired

import clients
import clones
import leadership
import lifecycle
import repository
import rewinds
import upkeep
from clients import Failure


class Start(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.etcd.set(initialize="7", identity={"generation": GENERATION, "origin": None})

    def start(self):
        """Returns Patroni's settings."""
        with self.assertRaises(pod.Exit):
            pod.output_of(lifecycle.start)
        return clients.read_json(lifecycle.PATRONI_FILE)

    def test_empty_etcd_volume_needs_an_admission_and_no_data(self):
        for has_etcd, has_data, state, joiner, want in (
            (True, True, "running", "", True), (False, False, "bootstrapping", "", True), (False, False, "running", clients.HOST, True),
            (False, False, "running", f"{OTHER}.db.test", False), (False, True, "bootstrapping", clients.HOST, False),
        ):
            with (self.subTest(etcd=has_etcd, data=has_data, state=state), mock.patch("os.path.isdir", return_value=has_etcd),
                  mock.patch("lifecycle.has_data", return_value=has_data),
                  mock.patch.dict(os.environ, QUORATE_MEMBER_STATE=state, QUORATE_JOINER=joiner)):
                if want:
                    lifecycle.check_volumes()
                else:
                    self.assertRaises(Failure, lifecycle.check_volumes)

    def test_copy_that_was_interrupted_in_a_tablespace_is_removed(self):
        for path in f"{self.data}/pg_wal/1", f"{self.root}/data/cold/PG_17_202406281/5/1", f"{self.root}/data/notes/PG_17":
            pod.write(path)
        self.start()
        self.assertEqual([os.listdir(f"{self.root}/data/{name}") for name in ("pgdata", "cold", "notes")], [[], [], ["PG_17"]])

    def test_full_volume_does_not_prevent_a_start(self):
        self.patch("lifecycle.write_json", side_effect=OSError(28, "No space left on device"))
        with self.assert_failure():  # a new replica
            pod.output_of(lifecycle.start)
        self.create_data()
        pod.write(clients.IDENTITY, {"generation": GENERATION, "origin": None})
        self.assertEqual(self.start()["name"], NAME)

    def test_new_replica_adopts_the_generation_and_cannot_bootstrap(self):
        self.create_survivor()
        settings = self.start()
        self.assertNotIn("bootstrap", settings)
        self.assertEqual(settings["postgresql"]["authentication"]["replication"]["username"], "replicator_0123abcd")
        self.assertEqual(os.listdir(clients.VOLUME), ["identity.json"])

    def test_data_of_another_generation_or_major_version(self):
        for path, contents in (clients.IDENTITY, {"generation": "earlier"}), (f"{self.data}/PG_VERSION", "16\n"):
            self.create_data()
            pod.write(path, contents)
            with self.assert_failure():
                self.start()

    def test_only_an_interrupted_copy_is_removed(self):
        self.create_data()
        for name in "backup_label", "global/pg_control":
            pod.write(f"{self.data}/{name}")
        self.start()
        self.assertTrue(clients.has_data())
        os.remove(f"{self.data}/global/pg_control")
        self.start()
        self.assertEqual(os.listdir(self.data), [])

    def test_waits_until_etcd_has_a_version_and_a_database(self):
        def initialise():
            self.etcd.entries = entries

        def set_version():
            self.etcd.version = "3.6.0"

        steps = [lambda: None, set_version, lambda: None, initialise]
        entries, self.etcd.entries, self.etcd.version = self.etcd.entries, {}, "3.0.0"
        self.assertFalse(lifecycle.read_usable_store())
        self.patch("time.sleep", lambda _: steps.pop(0)())
        self.start()
        self.assertEqual(steps, [])

    def test_member_that_has_stepped_down_waits_for_a_successor(self):
        for leader, waited, holder in (STANDBY, 0, ""), (NAME, 40, NAME):
            self.etcd.set(sync={"leader": leader})
            pod.write(f"{self.root}/dev/shm/stepped-down.json", f'{{"format_version": "1.0", "until": {(began := self.now) + 40}}}')
            self.start()
            self.assertEqual((self.now - began, clients.Store().text("leader")), (waited, holder))

    def test_single_copy_ends_with_the_first_synchronous_standby(self):
        config = {"synchronous_mode_strict": False, "quorate": {"single_copy": "accepted"}}
        self.etcd.set(config=config)

        def add_standby():
            self.assertEqual(self.etcd.get("config"), config)
            self.etcd.set(sync={"sync_standby": STANDBY})

        self.detach(add_standby)
        self.assertRaises(pod.Exit, lifecycle.end_single_copy)
        self.assertEqual((self.etcd.get("config"), self.detached), ({"synchronous_mode_strict": True, "quorate": {}}, []))


class CreateDatabase(pod.TestCase):
    def test_only_a_new_database_needs_memory_headroom(self):
        self.postgres.shown["shared_memory_size"] = 900
        topology = desired(parameters={"shared_buffers": "880MB"})
        with self.assert_failure():
            lifecycle.create_database(topology, None, self.fail)
        lifecycle.create_database(topology, {"prefer": ""}, lambda: pod.write(f"{self.staged}/PG_VERSION"))
        self.assertTrue(clients.has_data())

    def initialise(self, **changes):
        lifecycle.initialise(json.dumps(desired(**changes)))

    def assert_refused(self, **changes):
        with self.assert_failure():
            self.initialise(**changes)
        self.assertEqual(self.etcd.entries, {})

    def test_registers_one_generation_with_its_roles(self):
        self.initialise()
        identity = self.etcd.get("identity")
        self.assertRegex(identity["generation"], repository.GENERATION)
        self.assertIn(f"create role {clients.role('replicator')} login replication", self.postgres.statements[-1])
        self.initialise()
        self.assertEqual((clients.has_data(), clients.read_identity(), self.etcd.get("identity"), self.etcd.get("initialize")),
                         (True, identity, identity, 7))

    def test_resumes_after_a_crash_before_the_rename(self):
        self.initialise()
        os.rename(self.data, self.staged)
        self.initialise()
        self.assertTrue(clients.has_data())

    def test_replica_that_loses_the_race_does_not_use_its_data(self):
        def prepare():
            pod.write(f"{self.staged}/PG_VERSION")
            self.etcd.set(initialize="8", identity={"generation": GENERATION, "origin": None})

        lifecycle.create_database(desired(), None, prepare)
        self.assertEqual((clients.has_data(), self.etcd.get("initialize")), (False, 8))

    def test_refuses_existing_data(self):
        self.create_data()
        self.assert_refused()

    def test_refuses_after_the_bootstrap(self):
        self.enterContext(mock.patch.dict(os.environ, QUORATE_MEMBER_STATE="running"))
        self.assert_refused()

    def test_refuses_invalid_parameters(self):
        self.assert_refused(parameters={"max_connections": "1"})

    def test_empty_database_does_not_replace_a_failed_restore(self):
        self.assertRaises(Failure, lifecycle.create_database, desired(), {}, mock.Mock(side_effect=Failure))
        self.assert_refused()

    def test_empty_database_does_not_replace_a_recovery(self):
        self.create_survivor()
        self.assert_refused()


class Members(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.etcd.set(config={"synchronous_node_count": 1}, sync={"leader": NAME, "sync_standby": STANDBY},
                      **{f"members/{name}": {} for name in (NAME, STANDBY, OTHER)})
        self.sql.rows["pg_current_wal_insert_lsn"] = [((32 << 20) - 8,)]

    def test_switchover_requests_its_target(self):
        def follow_request():
            if self.etcd.get("failover") == {"leader": NAME, "member": OTHER}:
                self.etcd.set(leader=OTHER, sync={"leader": OTHER, "sync_standby": NAME})
            elif self.patroni.posts[-1][1]["name"]:
                self.assertIn(("postgres", "checkpoint"), self.sql.statements)
                self.detach(lambda: self.etcd.set(sync={"leader": NAME, "sync_standby": f"{STANDBY},{OTHER}"}))

        self.patroni.on_post = follow_request
        pod.output_of(leadership.switchover, OTHER)
        self.assertEqual(self.patroni.posts, [("/standby", {"name": name}) for name in (OTHER, OTHER, "")])

    def test_segment_is_filled_except_for_what_applications_write(self):
        def write(_):
            self.now += 0.1
            self.position += rate // 10 + int(self.sql.statements[-1][1].split("' ', ")[1].split(")")[0])
            return [("0/0",)]

        for rate, left in (0, range(256 << 10, 320 << 10)), (1 << 20, range(2 << 20, 4 << 20)), (40 << 20, range(10 << 20, 12 << 20)):
            with self.subTest(rate=rate):
                self.position = 16 << 20
                self.sql.rows = {"pg_current_wal_insert_lsn": lambda _: [(self.position,)], "pg_logical_emit_message": write}
                leadership.fill_segment()
                self.assertIn((32 << 20) - self.position, left)

    def test_earlier_launcher_makes_all_standbys_synchronous_first(self):
        def select_standbys():
            self.assertEqual((self.etcd.get("config"), self.patroni.posts), ({"synchronous_node_count": 2}, []))
            self.etcd.set(sync={"leader": NAME, "sync_standby": f"{STANDBY},{OTHER}"})

        def promote():
            self.assertEqual(self.etcd.get("failover"), {"leader": NAME, "member": OTHER})
            self.etcd.set(leader=OTHER, sync={"leader": OTHER})
            self.detach(lambda: self.etcd.set(sync={"leader": OTHER, "sync_standby": NAME}))

        self.detach(select_standbys)
        self.patroni.status["tags"] = {"launcher": 2}
        self.patroni.on_post = promote
        pod.output_of(leadership.switchover, OTHER)
        self.assertEqual((self.etcd.get("config"), self.detached), ({"synchronous_node_count": 1}, []))

    def test_only_a_fit_synchronous_standby_takes_over(self):
        self.patroni.on_post = lambda: self.etcd.set(leader=self.etcd.get("failover")["member"])
        self.etcd.members = [{"ID": "1", "name": name} for name in (NAME, STANDBY, OTHER)]
        for sync, tags, launcher, is_allowed in (
            (NAME, {}, 2, True), (OTHER, {}, 2, False), (None, {}, 2, False), (NAME, {"nofailover": True}, 2, False), (NAME, {}, 1, False),
        ):
            with self.subTest(sync=sync, tags=tags, launcher=launcher):
                self.patroni.status["tags"], self.patroni.posts = tags, []
                self.etcd.set(leader=STANDBY, sync={"leader": STANDBY, "sync_standby": sync},
                              **{f"members/{name}": {"tags": {"launcher": 2}} for name in (NAME, STANDBY)})
                self.etcd.set(**{f"members/{OTHER}": {"tags": {"launcher": launcher}}})
                with contextlib.nullcontext() if is_allowed else self.assert_failure():
                    leadership.take_over()
                self.assertEqual(clients.Store().text("leader"), NAME if is_allowed else STANDBY)

    def test_failed_switchover_resets_the_synchronous_count(self):
        self.patroni.status["tags"] = {}
        with self.assert_failure():
            leadership.switchover(OTHER)
        self.assertEqual((self.etcd.get("config"), self.patroni.posts), ({"synchronous_node_count": 1}, []))

    def test_switchover_fails_if_the_leader_is_unchanged(self):
        with self.assert_failure():
            pod.output_of(leadership.switchover, STANDBY)
        self.assertIsNone(self.etcd.get("failover"))

    def test_member_is_removed_only_while_another_is_the_primary(self):
        self.etcd.members = [{"ID": "1", "name": NAME}, {"ID": "2", "name": STANDBY}]
        lifecycle.remove_member("3")
        for leader in "", STANDBY:
            self.etcd.set(leader=leader)
            with self.assert_failure():
                lifecycle.remove_member("2")
        self.etcd.set(leader=NAME)
        lifecycle.remove_member("2")
        self.assertEqual(self.etcd.members, [{"ID": "1", "name": NAME}])


class Reload(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.killed = []
        self.patch("lifecycle.PROCESSES", f"{self.root}/proc")
        self.patch("os.kill", lambda *arguments: self.killed.append(arguments))
        self.patch("http.client.HTTPSConnection", mock.Mock(side_effect=ssl.SSLCertVerificationError("certificate has expired")))

    def add_process(self, pid, script, caught_signals):
        pod.write(f"{self.root}/proc/{pid}/cmdline", f"python3\0{script}\0{lifecycle.PATRONI_FILE}\0")
        pod.write(f"{self.root}/proc/{pid}/status", f"Name:\tpython3\nSigCgt:\t{caught_signals:016x}\n")

    def test_expired_certificate_is_reloaded_with_a_signal(self):
        pod.write(lifecycle.PATRONI_FILE)
        self.add_process(7, lifecycle.PATRONI_SCRIPT, 0x4003)
        self.add_process(8, "/scripts/admin.py", 0x4003)
        os.mkdir(f"{self.root}/proc/9")  # it has exited
        lifecycle.reload()
        self.assertEqual(self.killed, [(7, signal.SIGHUP)])

    def test_starting_patroni_gets_no_signal(self):
        lifecycle.reload()  # it will read the new certificate
        pod.write(lifecycle.PATRONI_FILE)
        self.add_process(7, lifecycle.PATRONI_SCRIPT, 0x0002)
        with self.assert_failure():
            lifecycle.reload()
        self.assertEqual(self.killed, [])


class Rewind(pod.TestCase):
    def test_only_data_that_a_failed_rewind_has_changed_is_removed(self):
        def rewind():
            if changes:
                pod.write(f"{self.data}/global/pg_filenode.map")
            return succeeds

        for changes, succeeds, is_kept in (True, True, True), (False, False, True), (True, False, False):
            with self.subTest(changes=changes, succeeds=succeeds):
                pod.write(f"{self.data}/global/pg_filenode.map", "old")
                for path in "global", "global/pg_filenode.map":
                    os.utime(f"{self.data}/{path}", (0, 0))
                pod.output_of(rewinds.pg_rewind, rewind)
                self.assertEqual((bool(os.listdir(self.data)), os.listdir(f"{self.root}/data")), (is_kept, ["pgdata"]))

    def test_wal_is_retained_from_the_last_confirmed_checkpoint_for_a_limited_time(self):
        tasks = upkeep.Upkeep()
        for seconds, redo, recyclable in (1, 2, 5), (2, 2, 2), (30, 4, 2), (0, 4, 5), (2, 4, 4), (100, 4, 5):
            pod.write(f"{self.data}/global/pg_control", "\0" * 40 + (redo << 24).to_bytes(8, sys.byteorder).decode())
            for number in range(5):
                pod.write(f"{self.data}/pg_wal/archive_status/{pod.segment_name(1, number)}.done")
            tasks.maintain_volume(clients.Store(), seconds, False)
            self.assertEqual(len(os.listdir(f"{self.data}/pg_wal/archive_status")), recyclable)

    def test_each_promotion_copies_the_partial_segment_for_standbys_but_not_for_the_archive(self):
        tasks, wal = upkeep.Upkeep(), f"{self.data}/pg_wal"
        for timeline in 2, 3:
            name = pod.segment_name(timeline, 13)
            pod.write(f"{wal}/{name}.partial", "records")
            pod.write(f"{wal}/archive_status/{name}.partial.ready")
            for is_primary in False, True:
                tasks.maintain_volume(clients.Store(), 0, is_primary)
                self.assertEqual([os.path.exists(f"{wal}/{path}") for path in (name, f"archive_status/{name}.done")], [is_primary] * 2)
            copy = os.stat(f"{wal}/{name}")
            self.assertEqual((copy.st_size, copy.st_nlink), (len("records"), 1))

    def test_source_must_still_be_the_primary(self):
        self.etcd.set(leader=STANDBY, sync={"leader": OTHER, "sync_standby": STANDBY})
        pod.output_of(rewinds.attempt, f"{STANDBY}.db.test", self.fail)
        self.assertEqual([rewinds.attempts.is_due(name) for name in (STANDBY, OTHER)], [False, True])
        self.assertEqual(clones.list_sources(clients.Store()), [])

    def test_clone_backs_off_and_copies_a_standby_only_if_it_may_not_be_promoted(self):
        def copy(source):
            attempts.append((self.now - began, source))
            return "error" * (len(attempts) < 4)

        self.patch("clones.copy", copy)
        for synchronous, second in (OTHER, OTHER), (NAME, STANDBY):
            attempts, began = [], self.now
            self.etcd.set(leader=STANDBY, sync={"leader": STANDBY, "sync_standby": synchronous},
                          **{f"members/{OTHER}": {"replication_state": "streaming"}})
            pod.output_of(clones.clone)
            self.assertEqual(attempts, [(0, STANDBY), (5, second), (15, STANDBY), (35, second)])
