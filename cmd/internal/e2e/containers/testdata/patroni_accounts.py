"""The command for spec.databases and spec.roles, alone and during an import."""
import base64
import hashlib
import hmac
import json
import re
import shlex
import subprocess
import unittest

import import_case
from patroni_cluster import wait_for

DRILL_TABLE = "create table if not exists quorate.drill (n bigint check (pg_has_role('quorate', 'usage')))"  # hooks.writeAudit.prepare
ODD = 'o\'d"d; $$ é %s'


def verifier(password):
    salt = b"quorate0123456789"
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 4096)
    keys = salt, hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest(), hmac.digest(salted, b"Server Key", "sha256")
    return "SCRAM-SHA-256$4096:{}${}:{}".format(*(base64.b64encode(key).decode() for key in keys))


class AccountTests(import_case.TestCase):
    schema = """create role app login password 'secret'; create database shop owner app;
        create role importer login replication in role app, pg_signal_backend, pg_read_all_stats; create role later login;
        \\connect shop
        set role app; create table orders as select 1 n; grant select on orders to later"""

    def accounts(self, roles, databases=(), apply=False, keeps=False, **verifiers):
        request = {"format_version": "1.0", "apply": apply, "databases": list(databases), "roles": roles, "verifiers": verifiers,
                   "keeps_existing": keeps}
        return json.loads(self.expect_success(subprocess.run(self.leader().command("python3 /scripts/admin.py accounts"),
                                                             input=json.dumps(request) + "\n", capture_output=True, text=True)))

    def log_in(self, role, password, database):
        variables = {"PGUSER": role, "PGPASSWORD": password, "PGDATABASE": database, "PGHOST": self.leader().address}
        return self.source.run(shlex.join(["env", *map("=".join, variables.items()), "psql", "-XAtc", "select user"])).stdout.strip()

    def test_roles_and_databases_are_created_or_adopted(self):
        self.configure(parameters={**self.settings["parameters"], "log_statement": "all", "log_min_duration_statement": "0"})
        self.primary.psql("create role old password 'theirs' connection limit 3 in role pg_monitor; create role root superuser; "
                          "create role wheel in role root; create role files in role pg_read_server_files")
        self.primary.psql("create database adopted")
        roles = [{"name": ODD, "memberOf": ["old"], "connectionLimit": 5}, {"name": "old"}]
        databases = [{"name": ODD, "owner": ODD, "extensions": ["earthdistance"]}, {"name": "adopted", "owner": "old"}]
        for refused in ([{"name": "root"}], [{"name": "a", "memberOf": ["wheel"]}], [{"name": "files"}], [{"name": "a", "memberOf": ["b"]}],
                        [{"name": "a", "memberOf": ["b"]}, {"name": "b", "memberOf": ["a"]}]):
            self.assertTrue(self.accounts([*refused, *roles], databases, apply=True)["problems"], refused)
        self.assertTrue(self.accounts(roles, [{**databases[1], "extensions": ["absent"]}])["problems"])
        self.assertEqual({change["name"] for change in self.accounts(roles, databases)["changes"] if change["before"]},
                         {"role old", "database adopted: owner"})
        self.assertEqual([change for change in self.accounts(roles, databases, keeps=True)["changes"] if change["before"]], [])
        self.accounts(roles, databases, apply=True, **{ODD: verifier("new")})
        report = self.accounts(roles, databases)
        self.assertEqual((report["changes"], report["problems"], report["verifiers"][ODD]), ([], [], verifier("new")))
        self.assertEqual((self.log_in(ODD, "new", ODD), self.log_in("old", "theirs", "adopted")), (ODD, "old"))
        self.assertEqual(self.accounts([{"name": ODD}], apply=True)["changes"], [])
        self.assertEqual(self.primary.query("select rolconnlimit, pg_has_role(oid, 'pg_monitor', 'USAGE') from pg_roles where "
                                            "rolname ~ '^o' order by 1"), "3|t\n5|t")
        self.assertNotIn(verifier("new")[-20:], self.primary.log())

    def test_memberships_grant_what_they_say_and_no_more(self):
        self.configure(parameters={**self.settings["parameters"], "shared_preload_libraries": "auto_explain",
                                   "auto_explain.log_min_duration": "0"})
        self.expect_success(self.primary.admin("restart"))
        self.wait_until_healthy()
        primary = self.leader()
        primary.psql("create role maker login createrole; create role adopted login noinherit; set role maker; create role readers")
        primary.psql("create table secrets as select 1 n; grant select on secrets to readers")
        primary.psql("create table quorate.databases (oid oid primary key, name text not null)")  # as ae066ec9 created it
        roles = [{"name": name, "memberOf": ["readers"]} for name in ("maker", "adopted")]
        roles.append({"name": "w", "memberOf": ["pg_write_all_data"]})
        self.accounts(roles, apply=True, w=verifier("logged"))
        for name in "maker", "adopted":
            with self.subTest(name):
                self.expect_success(primary.psql(f"set session authorization {name}; table secrets; set role readers"))
        forge = "set session authorization w; insert into quorate.databases values (1, 'forged')"
        with self.subTest("an existing table"):
            self.assertEqual(primary.psql(forge).returncode, 1)
        with self.subTest("the log"):
            self.assertIn("pg_logical_emit_message", primary.log())
            self.assertNotIn(verifier("logged")[-20:], primary.log())
        primary.psql("drop table quorate.databases; alter role w bypassrls")
        databases = [{"name": "new", "owner": "w"}]
        self.accounts(roles, databases, apply=True)
        self.assertEqual((primary.psql(forge).returncode, self.accounts(roles, databases)["changes"]), (1, []))
        self.expect_success(primary.admin("commit", DRILL_TABLE))
        self.expect_success(primary.admin("commit", "insert into quorate.drill values (1)"))
        self.assertEqual(primary.psql("set session authorization w; insert into quorate.drill values (2)").returncode, 1)

    def test_asynchronous_commits_are_reported_but_are_no_health_problem(self):
        def reported():
            findings = json.loads(self.expect_success(self.primary.admin("diagnose")))["findings"]
            return [finding for finding in findings if finding.get("loses_commits")]

        self.primary.psql('create role "Web" login; create role idle; alter role idle set synchronous_commit = off')
        self.primary.psql('alter role "Web" set synchronous_commit = remote_apply')
        self.assertEqual(reported(), [])
        for subject, value in (('role "Web"', "OFF"), ("database postgres", "local"), ("role all", "remote_write"),
                               ("role postgres in database postgres", "0")):
            self.expect_success(self.primary.psql(f"alter {subject} set synchronous_commit = '{value}'"))
            [finding] = reported()
            self.assertEqual((finding["code"], self.primary.is_healthy()), ("asynchronous-commits", True))
            self.expect_success(self.primary.psql(re.search("ALTER .* synchronous_commit", finding["next"])[0]))
            self.assertEqual(reported(), [])
        self.primary.psql("alter role all set synchronous_commit = off")
        self.assertEqual(self.expect_success(self.primary.admin("commit", "show synchronous_commit")).strip(), "on")

    def test_an_import_replaces_only_an_empty_declared_database(self):
        roles, databases = [{"name": "app"}], [{"name": "shop", "owner": "app", "extensions": ["citext"]}]
        self.primary.psql("create database shop")
        self.accounts(roles, databases, apply=True, app=verifier("secret"))
        self.assertEqual(self.obstacles(), {"target-exists"})
        self.primary.psql("drop database shop")
        self.accounts(roles, databases, apply=True)
        for create, drop in ("create table t ()", "drop table t"), ("select lo_create(7)", "select lo_unlink(7)"):
            self.in_target(create)
            self.assertEqual(self.obstacles(), {"target-exists"})
            self.in_target(drop)
        client = self.primary.run_in_background("psql -U postgres -d shop -c 'select pg_sleep(600)'")
        self.addCleanup(client.wait)
        self.perform("start")
        self.assertEqual(self.accounts([*roles, {"name": "later"}], databases, apply=True, later=verifier("own"))["changes"], [])
        self.perform("abort", declared_roles=["app", "later"])
        self.assertEqual((self.log_in("app", "secret", "postgres"), self.log_in("later", "own", "postgres")), ("app", "later"))
        self.accounts(roles, databases, apply=True)
        self.perform("start")
        self.wait_for_state("following")
        session = self.source.run_in_background("psql -U app -d shop -c 'select pg_sleep(600)'")
        self.addCleanup(session.wait)
        wait_for("the session", lambda: self.source.query("select 1 from pg_stat_activity where usename = 'app'"))
        self.perform("cutover")
        self.assertEqual((self.log_in("app", "secret", "shop"), self.in_target("table orders")), ("app", "1"))
        self.assertEqual([change["name"] for change in self.accounts(roles, databases)["changes"]], ["database shop: extension citext"])


if __name__ == "__main__":
    unittest.main()
