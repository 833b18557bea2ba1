"""Parameters, authentication rules and repositories as users write them, judged by the real programs. QUORATE names the binary."""
import json
import os
import pathlib
import subprocess
import unittest

from patroni_cluster import TestCase, configuration, wait_for

TOPOLOGY = """apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: postgres
  image: example.com/postgres:17.1
  sidecars: {etcd: {image: "example.com/etcd:v3.6.16"}}
  storage: {size: 4Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}}
  dns: {zone: db.example.com}
  regions:
""" + "".join(f"    - {{name: r{name}, clusters: [{{name: {name}, replicas: 1, zones: [{name}1]}}]}}\n" for name in "abc")

# The settable parameters whose value in a running replica is refused.
REFUSED = {
    "the profile manages files and sockets": "cluster_name config_file data_directory external_pid_file hba_file ident_file "
        "listen_addresses port unix_socket_directories unix_socket_group unix_socket_permissions",
    "the profile manages TLS": "ssl ssl_ca_file ssl_cert_file ssl_ciphers ssl_crl_dir ssl_crl_file ssl_dh_params_file ssl_ecdh_curve "
        "ssl_groups ssl_key_file ssl_max_protocol_version ssl_passphrase_command ssl_passphrase_command_supports_reload "
        "ssl_prefer_server_ciphers ssl_tls13_ciphers",
    "the profile manages archiving": "archive_cleanup_command archive_command archive_library archive_mode",
    "0 would leave the latest commits of an idle server unarchived": "archive_timeout",
    "Patroni manages replication": "primary_conninfo primary_slot_name recovery_end_command recovery_min_apply_delay recovery_target "
        "recovery_target_action recovery_target_inclusive recovery_target_lsn recovery_target_name recovery_target_time "
        "recovery_target_timeline recovery_target_xid restore_command synchronous_standby_names wal_receiver_create_temp_slot "
        "wal_receiver_status_interval",
}

# The plan refuses this one where the server has it: --describe-config omits it, so Patroni would discard it.
DISCARDED = "composite_type_mismatch"


class Inputs(TestCase):
    def refused_by_validate(self, **fields):
        """Returns the paths of the errors."""
        file = pathlib.Path(self.directory, "topology.yaml")
        file.write_text(TOPOLOGY + "".join(f"  {name}: {json.dumps(value)}\n" for name, value in fields.items()))
        result = subprocess.run([os.environ["QUORATE"], "validate", "-f", file, "--output", "json"], capture_output=True, text=True)
        return {problem["path"] for problem in json.loads(result.stdout)["problems"] if problem["severity"] == "error"}

    def compare(self, parameters=(), **changes):
        text = configuration(parameters={"shared_buffers": "16MB", **dict(parameters)}, **changes)
        return json.loads(self.expect_success(self.primary.admin("compare", text)))

    def store_unchecked(self, **parameters):
        """An earlier version stored values without these checks."""
        options = " ".join(f"--pg '{name}=\"{value}\"'" for name, value in parameters.items())
        self.expect_success(self.primary.run(f"patronictl edit-config --force {options}"))
        wait_for("the primary to load them", lambda: self.compare(parameters)["loaded"])

    def test_every_parameter_as_show_prints_it(self):
        shown = json.loads(self.primary.query("select json_object_agg(name, current_setting(name)) from pg_settings "
                                              "where context <> 'internal'"))
        self.assertGreater(len(shown), 300)
        names = sorted(shown)
        paths = {path for part in (names[::2], names[1::2]) for path in self.refused_by_validate(parameters={n: shown[n] for n in part})}
        refused = {path.removeprefix("spec.parameters.") for path in paths}
        self.assertEqual(refused, set(" ".join(REFUSED.values()).split()) & set(shown))
        accepted = {name.lower(): value for name, value in shown.items() if name not in refused}
        if value := accepted.pop(DISCARDED, None):
            self.assertEqual([DISCARDED in problem for problem in self.compare({DISCARDED: value})["problems"]], [True])
        report = self.compare(accepted)
        self.assertEqual((report["problems"], report.get("warnings")), ([], None))
        self.configure(parameters=accepted)
        self.assertLessEqual(accepted.items(), json.loads(self.stored("config"))["postgresql"]["parameters"].items())
        self.assertEqual([member.report("compare", configuration(parameters=accepted)).get("ineffective") for member in self.members],
                         [None] * 3)

    def test_configuration_with_which_no_server_starts(self):
        started, files = self.primary.query("select pg_postmaster_start_time()"), os.listdir(f"{self.primary.root}/data")
        for parameters in (
            {"min_wal_size": "16MB"}, {"max_wal_size": "31"}, {"huge_pages": "on"}, {"huge_pages": "yes", "shared_memory_type": "sysv"},
            {"logging_collector": "on", "log_directory": "/var/lib/postgresql-logs"}, {"logging_collector": "on", "log_filename": "a/b"},
            {"shared_preload_libraries": "missing"}, {"session_preload_libraries": "missing"}, {"reserved_connections": "100"},
            {"max_connections": "100000"}, {"work_mem": "8 megabytes"}, {"log_destination": "syslog", "min_wal_size": "2MB"},
            {"logging_collector": "on", "log_filename": "%D.log"}, {"logging_collector": "on", "log_directory": ""},
            {"client_encoding": "MULE_INTERNAL"}, {"shared_preload_libraries": "auto_explain", "auto_explain.log_min_duration": "5sec"},
        ):
            self.assertNotEqual(self.compare(parameters)["problems"], [], parameters)
        for parameters in (
            {"min_wal_size": "32MB", "max_wal_size": "32"}, {"huge_pages": "try"}, {"logging_collector": "on", "log_directory": "/data/l"},
            {"shared_buffers": "600MB", "max_connections": "300", "reserved_connections": "50"}, {"statement_timeout": "1"},
            {"shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.max": "400000"}, {"client_encoding": "SJIS"},
        ):
            self.assertEqual(self.compare(parameters)["problems"], [], parameters)
        self.assertEqual(self.primary.query("select pg_postmaster_start_time()"), started)
        self.assertEqual(os.listdir(f"{self.primary.root}/data"), files)

    def test_values_take_effect_or_are_reported(self):
        spellings = {"jit": "n", "log_checkpoints": "OF", "application_name": "n", "synchronous_commit": "true", "fsync": "t",
                     "archive_timeout": "5 min", "wal_level": "hot_standby", "datestyle": "iso, dmy"}
        self.assertEqual(self.refused_by_validate(parameters=spellings), set())
        self.configure(parameters={"shared_buffers": "16MB", **spellings})
        shown = "select " + ", ".join(f"current_setting('{name}')" for name in ("jit", "log_checkpoints", "archive_timeout", "datestyle"))
        self.assertEqual(self.other.query(shown), "off|off|5min|ISO, DMY")
        self.assertEqual(self.compare(spellings), {"changes": [], "loaded": True, "problems": [], "restarts": []})
        self.assertEqual(len(self.compare({"log_min_messages": "debug"})["problems"]), 1)  # only the server knows that name
        for name, value in ("wal_keep_size", "16GB"), ("max_wal_size", "3072"), ("max_slot_wal_keep_size", "-1"):
            self.assertEqual([name in warning for warning in self.compare({name: value})["warnings"]], [True])

    def test_values_that_an_earlier_version_stored(self):
        stored = {"jit": "n", "track_commit_timestamp": "y", "shared_preload_libraries": "", "wal_keep_size": "3GB"}
        self.store_unchecked(**stored)
        report = self.compare(stored)
        self.assertEqual((report["changes"], report["problems"], report["restarts"]), ([], [], []))
        self.assertEqual((report["ineffective"], len(report["warnings"])), (["jit", "track_commit_timestamp"], 1))
        del stored["shared_preload_libraries"]  # it was null
        self.assertEqual(self.compare(stored)["restarts"], [])
        self.configure(parameters={"shared_buffers": "16MB", **stored})
        self.assertEqual(self.compare(stored)["restarts"], [])
        self.wait_until_healthy()
        self.store_unchecked(**stored, min_wal_size="16MB")
        self.assertEqual(len(self.compare({**stored, "min_wal_size": "16MB"})["problems"]), 1)

    def test_authentication_rules(self):
        rules = ['hostssl "shop" "web" 10.8.0.0/16 scram-sha-256', "hostssl shop ana@example.com all cert # the analyst",
                 r'hostssl "/^shop_\d{1,3}$" /^app_.*$ all md5', 'hostssl\tshop, "a b"\t+web\t10.0.0.0 255.0.0.0\t"cert" clientname=DN',
                 '  hostssl "replication" "a#b" ::1/128 reject', 'hostssl sameuser "@ana" .example.com md5 clientcert="verify-full"']
        self.assertEqual((self.refused_by_validate(clientAuthentication=rules), self.compare(clientAuthentication=rules)["problems"]),
                         (set(), []))
        for rule in ("hostssl all all all trust", 'hostssl "a b" all all "password"', "hostssl all /( all md5", "hostssl a b ::/200 md5",
                     "hostssl all all all md5 clientcert=1", "hostssl all all all cert clientname=cn"):
            self.assertEqual(len(self.compare(clientAuthentication=[rule])["problems"]), 1, rule)

    def test_repository(self):
        s3 = {"type": "s3", "path": "/", "s3-bucket": "b", "s3-region": "r", "s3-endpoint": "s3.invalid"}
        for options, count in (s3, 0), ({**s3, "s3-uri-style": "virtual"}, 1), ({**s3, "s3-end-point": "x"}, 1), (
                {**s3, "storage-port": "https"}, 1), ({"type": "azure", "path": "/db/"}, 0), ({"type": "sftp", "path": "/db"}, 0):
            report = self.compare(archive={"repository": options, "secret": "s", "retentionDays": 7})
            self.assertEqual(len(report["problems"]), count, (options, report))

        def check(member, path="/repository", **request):
            archive = {"repository": {"type": "posix", "path": path}, "secret": "s", "retentionDays": 7}
            return member.admin("check-repository", json.dumps({"id": "run", "cluster": member.cluster, "archive": archive, **request}))

        first, second, third = self.members
        self.expect_success(check(first))
        self.expect_success(check(second, previous=first.cluster))
        self.expect_success(check(third, previous=second.cluster, last=True))
        self.assertEqual(os.listdir(f"{self.directory}/repository"), [])
        self.assertNotEqual(check(first, path="/usr/repository").returncode, 0, "it is read-only")
        self.assertNotEqual(check(second, previous=first.cluster).returncode, 0, "it is not shared")
        self.expect_success(check(first))
        pathlib.Path(f"{second.root}/etc/quorate/archive/cipher-pass").write_text("another")
        self.assertNotEqual(check(second, previous=first.cluster).returncode, 0, "its passphrase differs")
        self.assertEqual(os.listdir(f"{self.directory}/repository"), [])


unittest.main()
