import json
import pathlib
import re
from unittest import mock

import pod
from pod import GENERATION, SETTINGS, desired

import clients
import configuration
import repository_check
import scratch
from configuration import desired_document


def parameters_of(**changes):
    return desired_document(desired(**changes), {})["postgresql"]["parameters"]


class DesiredDocument(pod.TestCase):
    def test_replication_is_synchronous_and_strict(self):
        document = desired_document(desired(), {"synchronous_mode": False, "synchronous_node_count": 2, "nofailover": True})
        want = {"synchronous_mode": True, "synchronous_mode_strict": True, "synchronous_node_count": 1, "failsafe_mode": True,
                "nofailover": None, "pause": None, "quorate": {"archive": SETTINGS}}
        self.assertEqual({name: document.get(name) for name in want}, want)

    def test_keeps_a_pause_and_the_state_after_a_recovery(self):
        for state, is_strict in ("blocked", True), ("accepted", False):
            document = desired_document(desired(archive=None), {"pause": True, "quorate": {"single_copy": state, "archive": SETTINGS}})
            self.assertEqual((document["pause"], document["synchronous_mode_strict"], document["quorate"]),
                             (True, is_strict, {"single_copy": state}))

    def test_archive_changes_only_parameters_that_need_no_restart(self):
        with_archive, without = parameters_of(), parameters_of(archive=None)
        self.assertEqual(configuration.differences(with_archive, without), {"archive_command", "archive_timeout"})
        self.assertEqual((without["archive_mode"], without["archive_command"]), ("on", "true"))
        self.assertEqual(with_archive["archive_command"], "python3 /scripts/admin.py pgbackrest archive-push %p")

    def test_every_revision_has_the_same_configuration(self):
        document = desired_document(desired(), {})
        self.assertEqual((parameters_of()["tcp_user_timeout"], document["maximum_lag_on_failover"]), ("120000", 1 << 62))
        for revision in 1, 2:
            self.assertEqual(desired_document(desired(profileRevision=revision), {}), document)
        earlier = {**document, "quorate": {**document["quorate"], "revision": 2}}
        self.assertEqual(configuration.flatten(earlier), configuration.flatten(document))

    def test_only_a_changed_shared_buffers_needs_headroom(self):
        stored = desired_document(desired(parameters={"shared_buffers": "880MB"}), {})
        for size, percent in ("880MB", 100), ("881MB", 75):
            topology = desired(parameters={"shared_buffers": size}, archive=None, profileRevision=2)
            with mock.patch("validation.judge") as judge:
                configuration.judge(desired_document(topology, stored), topology, stored)
            self.assertEqual(judge.call_args.args[4], percent)

    def test_temporary_servers_use_no_huge_pages_and_the_database_keeps_the_default(self):
        scratch.initdb(self.staged)
        self.assertEqual(pathlib.Path(f"{self.staged}/postgresql.conf").read_text(), "#huge_pages = try\n")

    def test_slots_hold_a_quarter_of_the_volume(self):
        for size, want in (0, "128MB"), (10 << 30, "2560MB"):
            self.assertEqual(parameters_of(storageBytes=size)["max_slot_wal_keep_size"], want)

    def test_topology_overrides_defaults_in_any_case(self):
        self.assertEqual(parameters_of(parameters={"Max_Connections": "300"}), {**parameters_of(), "max_connections": "300"})

    def test_only_a_new_value_is_respelled(self):
        written = {"jit": "N", "application_name": "n", "wal_level": "hot_standby"}
        self.assertEqual(configuration.own_parameters(desired(parameters=written), {}), {**written, "jit": "off", "wal_level": "replica"})
        self.assertEqual(configuration.own_parameters(desired(parameters=written), {"postgresql": {"parameters": written}}), written)

    def test_internal_rules_come_first(self):
        internal = configuration.internal_rules(GENERATION)
        for own, want in ([], configuration.DEFAULT_RULES), (["hostssl all web all md5"],) * 2:
            self.assertEqual(desired_document(desired(clientAuthentication=own), {}, GENERATION)["postgresql"]["pg_hba"], internal + want)

    def test_internal_rules_admit_only_this_generation(self):
        rules = configuration.internal_rules(GENERATION)
        self.assertEqual(set(re.findall(r"_([0-9a-f]{8})\b", " ".join(rules))), {"0123abcd"})
        self.assertEqual(rules[-3:], ["host all postgres,/^(replicator|rewinder|quorate)_[0-9a-f]{8}$ all reject",
                                      "host replication all all reject", "hostnossl all all all reject"])


class Problems(pod.TestCase):
    def count(self, **changes):
        return len(configuration.judge(desired_document(desired(**changes), {}), desired(**changes), {}).problems)

    def test_parameters(self):
        for name, value, want in (
            ("max_connections", "25", 0), ("max_connections", "24", 1), ("max_connections", "0100", 1), ("transaction_timeout", "0", 0),
            ("transaction_timeout", "4999", 1), ("transaction_timeout", "5000", 0),
        ):
            self.assertEqual(self.count(parameters={name: value}), want, (name, value))

    def test_all_problems_are_reported_together(self):
        wrong = {"sync_replication_slots": "on", "synchronized_standby_slots": "a", "max_wal_senders": "10", "max_replication_slots": "9",
                 "transaction_timeout": "1"}
        self.assertEqual(self.count(parameters=wrong, logicalReplication=True, readReplicas=[f"db-read-{n}.eu1" for n in range(5)],
                                    archive={**SETTINGS, "repository": {"type": "posix", "path": "/tmp"}}), len(wrong) + 1)

    def test_values_are_quoted(self):
        self.count(parameters={"search_path": "a'b\\c"})
        self.assertIn("search_path = 'a''b\\\\c'\n", pathlib.Path(scratch.SCRATCH, "desired.conf").read_text())

    def test_shared_memory_must_fit_the_current_and_the_desired_limit(self):
        for needed, limit, want in (150, 0, 0), (150, 150, 1), (1024, 0, 1), (1024, 4096, 1):
            self.postgres.shown["shared_memory_size"] = needed
            self.assertEqual(self.count(memoryLimitBytes=limit << 20), want, (needed, limit))

    def test_repository_must_outlive_the_pod(self):
        for kind, path, want in ("posix", "/data/db", 1), ("cifs", "/tmp", 1), ("posix", "/mnt/data", 0), ("s3", "/data", 0):
            self.assertEqual(self.count(archive={**SETTINGS, "repository": {"type": kind, "path": path}}), want, path)

    def test_new_repository_is_tried_if_its_secret_is_mounted(self):
        self.pgbackrest.error = "denied"
        previous = {**SETTINGS, "repository": {"type": "s3", "path": "/old"}}
        for current, want in (None, False), (SETTINGS, False), ({**previous, "secret": "old"}, False), (previous, True):
            self.assertEqual(bool(repository_check.find_problem(SETTINGS, current)), want, current)


class Reconcile(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()
        self.stored = desired_document(desired(), {})
        self.etcd.set(initialize="7", config=self.stored)
        pod.write(f"{self.data}/patroni.dynamic.json", self.stored)
        self.sql.rows["pg_settings"] = [("shared_buffers", "16384", False, "16384"),
                                        *((name, parameters_of()[name], False, "") for name in configuration.STANDBY_LIMITS)]

    def compare(self, **parameters):
        return json.loads(pod.output_of(configuration.compare, json.dumps(desired(parameters=parameters))))

    def test_limit_below_the_stored_objects(self):
        self.sql.rows.update({"count(*) from pg_replication_slots": [(12,)], "pg_prepared_xacts": [(1,)]})
        for slots, prepared, want in ("12", "1", 0), ("11", "1", 1), ("12", "0", 1):
            self.assertEqual(len(self.compare(max_replication_slots=slots, max_prepared_transactions=prepared)["problems"]), want)

    def test_discarded_value_is_a_problem_only_if_it_is_new(self):
        self.assertEqual(len(self.compare(jit="discarded")["problems"]), 1)
        self.etcd.set(config=desired_document(desired(parameters={"jit": "discarded"}), {}))
        report = self.compare(jit="discarded", work_mem="8MB")
        self.assertEqual((report["problems"], len(report["warnings"])), ([], 1))

    def test_no_change(self):
        self.assertEqual(self.compare(), {"problems": [], "loaded": True, "restarts": [], "changes": []})

    def test_changes(self):
        self.assertEqual(self.compare(work_mem="8MB", max_connections="200")["changes"], [
            {"name": "max_connections", "before": "100", "after": "200", "restart": True},
            {"name": "work_mem", "before": "", "after": "8MB", "restart": False},
        ])

    def test_standbys_raise_a_limit_first_and_lower_it_last(self):
        parameters = {"max_connections": "50", "max_wal_senders": "20", "shared_buffers": "64MB"}
        self.assertEqual(self.compare(**parameters)["restarts"], [{"order": 2, "parameters": sorted(parameters)}])
        self.patroni.status["role"] = "replica"
        self.assertEqual(self.compare(**parameters)["restarts"], [{"order": 1, "parameters": ["max_wal_senders", "shared_buffers"]},
                                                                  {"order": 3, "parameters": ["max_connections"]}])

    def test_only_a_running_server_can_lag_behind_etcd(self):
        pod.write(f"{self.data}/patroni.dynamic.json", {**self.stored, "quorate": {}})
        self.assertFalse(self.compare()["loaded"])
        self.postgres.is_ready = self.sql.is_up = False
        self.assertTrue(self.compare()["loaded"])

    def test_edited_internal_rules_are_a_change(self):
        self.stored["postgresql"]["pg_hba"].insert(0, "host all all all trust")
        self.etcd.set(config=self.stored)
        self.assertIn("internal authentication rules", [change["name"] for change in self.compare()["changes"]])

    def test_configure_writes_only_a_valid_document(self):
        with self.assert_failure():
            configuration.configure(json.dumps(desired(parameters={"max_connections": "1"})))
        self.assertEqual(clients.Store().json("config"), self.stored)
        configuration.configure(json.dumps(desired(parameters={"max_connections": "50"})))
        self.assertEqual(self.etcd.get("config")["postgresql"]["parameters"]["max_connections"], "50")

    def test_configure_needs_a_database(self):
        self.etcd.entries.clear()
        with self.assert_failure():
            configuration.configure(json.dumps(desired()))


class Replication(pod.TestCase):
    def test_the_first_read_replica_needs_every_launcher(self):
        self.etcd.members = [{"ID": "1", "name": name} for name in (pod.NAME, pod.STANDBY)]
        wanted = desired(readReplicas=["db-read-0.eu1"])
        for other, slots, expected in (
            (4, {}, (True, False, False)), (3, {}, (True, True, False)), (0, {}, (False, False, True)),
            (0, {"a": {}}, (True, False, False)),
        ):
            with self.subTest(other=other, slots=slots):
                self.etcd.entries.clear()
                running = {name: version for name, version in ((pod.NAME, 4), (pod.STANDBY, other)) if version}
                self.etcd.set(config={"slots": slots}, **{f"members/{name}": {"tags": {"launcher": n}} for name, n in running.items()})
                admitted, verdict, deferred = configuration.admit_replication_clients(clients.Store(), wanted)
                self.assertEqual((admitted == wanted, bool(verdict.problems), bool(deferred)), expected)

    def test_a_refusal_names_every_feature_that_needs_the_launcher(self):
        self.etcd.members = [{"ID": "1", "name": pod.NAME}]
        self.etcd.set(config={}, **{f"members/{pod.NAME}": {"tags": {"launcher": 3}}})
        both = desired(readReplicas=["db-read-0.eu1"], logicalReplication=True)
        alone = [{**both, "readReplicas": []}, {**both, "logicalReplication": False}]
        together, *separately = (configuration.admit_replication_clients(clients.Store(), d)[1].problems for d in (both, *alone))
        self.assertCountEqual(together, [problem for [problem] in separately])

    def test_timing_changes_only_with_the_topology(self):
        keys = "ttl", "loop_wait", "retry_timeout", "synchronous_node_count"
        for changes, expected in ({}, [20, 2, 9, 1]), ({"failoverTimeoutSeconds": 30, "synchronousStandbys": 2}, [30, 2, 14, 2]):
            document = configuration.desired_document(pod.desired(**changes), {})
            self.assertEqual([document[key] for key in keys], expected)
