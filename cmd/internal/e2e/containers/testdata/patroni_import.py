"""An import under writes, failovers and interruptions."""
import os
import pathlib
import re
import threading
import time
import unittest
from unittest import mock

import import_case
from import_case import SECRET, TRACES
from patroni_cluster import sh, wait_for

LARGE = "n, '-'::char(1000) from generate_series(1, 20000) n"  # too large to be copied at the cutover

# Each type, and two equal values of it.
EQUAL = [
    ("numeric", "1.0", "1.00"), ("float8", "0", "-0"), ("float4", "0", "-0"), ("interval", "1 mon", "30 days"),
    ("citext", "a", "A"), ("bpchar", "a", "a "), ("text collate caseless", "a", "A"), ("numeric[]", "{1.0}", "{1.00}"),
    ("amount", "1.0", "1.00"), ("numrange", "[1.0,2)", "[1.00,2)"), ("nummultirange", "{[1.0,2)}", "{[1.00,2)}"),
    ("jsonb", "[1.0]", "[1.00]"), ("pair", "(a,1)", "(A,1)"),
]
RESULTS = """select now()::date = (now() at time zone 'Europe/Berlin')::date, '2026-05-01 22:30Z'::timestamptz::timestamp,
  '01/02/2026'::date, interval '1 day',
  to_tsvector('Kinder'), 1 = null, current_setting('search_path'), current_setting('transaction_isolation'),
  current_setting('client_encoding'), current_setting('pg_trgm.similarity_threshold'), tenant()"""


class ImportTests(import_case.TestCase):
    schema = pathlib.Path(__file__).with_name("import_shop.sql").read_text()

    def setUp(self):
        super().setUp()
        self.orders = []

    def order(self, side):
        """An application places an order. It is the same statement on both sides."""
        result = side.run(f"timeout 5 psql -XAtq 'host={side.address} user=app password=secret dbname=shop connect_timeout=2' -c \"insert "
                          "into orders (tenant, day, note) values ('app', '2026-01-01', 'new') returning id\"")
        if result.returncode == 0:
            self.orders.append(int(result.stdout))
        return result.returncode == 0

    def keep_ordering(self):
        def write():
            while not done.wait(0.05):
                self.order(self.source)

        done, writer = threading.Event(), threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)

    def is_open(self, side):
        return side.query("select datconnlimit from pg_database where datname = 'shop'") not in ("0", "")

    def expect_moved(self):
        self.assertFalse(self.order(self.source))
        self.assertTrue(wait_for("an order", lambda: self.order(self.leader()), 20))
        self.assertEqual(len(set(self.orders)), len(self.orders))
        self.assertEqual(set(self.orders) - set(map(int, self.in_target("select id from sales.orders").split())), set())
        self.assertEqual(self.source.query("select count(*) from pg_replication_slots"), "0")
        self.assertEqual(self.status()["state"], "done")

    def fail_over(self):
        """The primary first applies rows that no standby receives."""
        primary = self.leader()
        for member in set(self.members) - {primary}:
            sh(f"ip -n {primary.cluster} route add blackhole {member.address}")
        time.sleep(3)
        primary.kill()
        self.wait_for_commit()
        sh(f"ip -n {primary.cluster} route flush type blackhole")  # any earlier, the kernel would still deliver the WAL
        primary.start()
        self.wait_until_healthy()

    def test_a_database_moves_in_under_writes(self):
        self.keep_ordering()
        self.assertEqual((self.obstacles(), self.source.sql(TRACES).stdout), (set(), self.untouched))
        self.follow()
        self.assertFalse(self.order(self.primary))
        self.assertEqual((self.primary.findings(), self.request("check", action="start")["summary"]), ([], ""))
        self.assertIn("retained_bytes", self.status())
        self.assertEqual(self.primary.run("grep -rl 'not in any log' /data").stdout, "")
        pooled = self.source.run_in_background("psql -U app -d shop -c 'create temp table t (n int primary key)' -c 'select pg_sleep(25)'")
        self.addCleanup(pooled.wait)
        self.assertIn("6 of 7 tables were compared completely, 1 by a sample", self.perform("cutover"))
        self.expect_moved()
        for check in ("select count(*) from sales.totals", "select array_agg(x order by x) from unnest('{B,a,c}'::text[]) x",
                      "select pg_get_userbyid(relowner), relforcerowsecurity from pg_class where relname ~ '^(orders|people)$' order by 1"):
            self.assertEqual(self.in_target(check), self.source.sql(check).stdout.strip())
        self.assertEqual(self.source.sql("select count(*) from pg_publication").stdout, "0\n")
        self.assertEqual(self.obstacles("abort"), {"state"})
        self.assertEqual(self.primary.run("grep -rls 'not in any log' /data /tmp").stdout, "")
        self.assertNotIn("not in any log", self.primary.log())

    def test_it_resumes_after_a_failover_and_starts_again_during_the_copy(self):
        self.keep_ordering()
        self.expect_success(self.source.sql("create function wait(int) returns bool immutable language sql as $$select "
                                            "count(pg_sleep(600)) = 0 from pg_roles where rolname = 'hold' and $1 = 1$$; "
                                            "create index on people (wait(id))"))
        self.expect_success(self.primary.psql("create role hold"))
        self.perform("start")
        self.assertEqual(self.status()["state"], "copying")
        self.fail_over()
        self.expect_success(self.leader().psql("drop role hold"))
        self.assertEqual((self.status()["state"], self.obstacles("cutover")), ("failed", {"state"}))
        self.follow()
        self.fail_over()
        self.assertEqual((self.status()["state"], self.leader().findings()), ("interrupted", ["import-interrupted"]))
        self.perform("start")
        self.wait_for_state("following")
        print(self.perform("cutover", full_comparison=True))
        self.expect_moved()

    def test_obstacles_are_reported_and_an_abort_leaves_nothing(self):
        for code, change, undo in (
            ("replica-identity", f"create table t as select '1'::json, {LARGE}", "drop table t"),
            ("replica-identity", f"create table t as select {LARGE}; alter table t add g int generated always as (n) stored primary key",
             "drop table t"),
            ("privileges", f"reset role; create table t as select {LARGE}; grant select on t to owner", "drop table t"),
            ("privileges", "reset role; create table t ()", "drop table t"),
            ("partitioning", "create type e as enum (); create table t (e e[]) partition by hash (e)", "drop table t; drop type sales.e"),
            ("large-objects", "select lo_create(5000)", "select lo_unlink(5000)"),
            ("row-security", "reset role; alter role importer nobypassrls", "alter role importer bypassrls"),
            ("privileges", "reset role; revoke pg_signal_backend from importer", "grant pg_signal_backend to importer"),
            ("privileges", "reset role; alter role importer noreplication", "alter role importer replication"),
            ("prepared-transactions", "begin; prepare transaction 'p'", "rollback prepared 'p'"),
            ("extensions", "reset role; update pg_extension set extname = 'absent' where extname = 'citext'",
             "update pg_extension set extname = 'citext' where extname = 'absent'"),
            ("source", "alter database shop connection limit 0", "alter database shop connection limit -1"),
            ("replica-triggers", "alter table sales.notes enable always trigger stamp", "alter table sales.notes enable trigger stamp"),
            ("locale", "reset role; create collation pg_catalog.absent (locale = 'C'); create type word as (w text collate absent)",
             "drop type sales.word; drop collation absent"),
            ("background-writers", "reset role; create subscription s connection 'host=/none' publication p with (connect = false); "
             "alter subscription s enable",
             "alter subscription s disable; alter subscription s set (slot_name = none); drop subscription s"),
            ("settings", "reset role; update pg_db_role_setting set setconfig = '{TimeZone=No/Where}' where setrole = 'app'::regrole",
             "update pg_db_role_setting set setconfig = '{work_mem=8MB}' where setrole = 'app'::regrole"),
        ):
            with self.subTest(change):
                self.expect_success(self.source.sql(f"set role owner; set search_path = sales; {change}"))
                self.assertEqual(self.obstacles(), {code})
                self.expect_success(self.source.sql(undo.replace("table t", "table sales.t")))
        self.source.sql("alter system set synchronous_standby_names = '*'")
        self.source.sql("select pg_reload_conf()")
        wait_for("the wildcard", lambda: self.obstacles() == {"settings"}, 20)
        self.source.sql("alter system reset synchronous_standby_names")
        self.source.sql("select pg_reload_conf()")
        self.source.run_in_background("timeout 20 psql -U postgres -d shop -c '\\! sleep 20'")
        wait_for("the superuser", lambda: self.obstacles() == {"superuser-sessions"}, 20)
        wait_for("it to leave", lambda: not self.obstacles())
        self.primary.run("fallocate -l 850M /data/filler")
        self.assertEqual(self.obstacles(), {"space"})
        self.primary.free_volume()
        self.primary.psql("create database shop")
        self.assertEqual(self.obstacles(), {"target-exists"})
        self.primary.psql("drop database shop")
        wrong = self.request("check", secret={**SECRET, "password": "wrong"}, action="start")["obstacles"]
        self.assertEqual([found["code"] for found in wrong], ["source"])
        roles = self.primary.query("select count(*) from pg_roles")
        self.follow()
        name = self.in_target("select subname from pg_subscription")
        self.in_target(f"alter subscription {name} disable; alter subscription {name} set (slot_name = none); drop subscription {name}")
        self.primary.psql("update pg_database set datconnlimit = -2 where datname = 'shop'")  # an interrupted DROP DATABASE
        self.perform("abort")
        self.assertEqual((self.source.sql(TRACES).stdout, self.request("status")), (self.untouched, {"imports": []}))
        self.assertEqual(self.primary.query("select count(*), to_regrole('app') from pg_roles"), f"{roles}|")

    def test_results_stay_the_same(self):
        self.in_source("""create function public.tenant() returns text return current_setting('app.tenant');
            create text search configuration public.words (copy = german); alter database shop reset search_path; set role owner;
            create table sales.lists (n int primary key, list text[] default array[null]); insert into sales.lists values (1);
            create table sales.names (name text primary key); insert into sales.names values ('M' || chr(252) || 'ller')""")
        self.configure_source("timezone = 'US/Eastern'")
        with self.subTest("a name that the target's image lacks"):
            self.assertEqual(self.obstacles(), {"settings"})
        self.configure_source("timezone = 'Europe/Berlin'", "DateStyle = 'SQL, DMY'", "IntervalStyle = iso_8601", "array_nulls = off",
                              "default_text_search_config = 'public.words'", "transform_null_equals = on", "search_path = 'sales, public'",
                              "default_transaction_isolation = 'repeatable read'", "client_encoding = LATIN9", "app.tenant = 'first'",
                              "pg_trgm.similarity_threshold = 0.5", "bytea_output = escape")
        self.configure(**{**self.settings, "parameters": {**self.settings["parameters"], "bytea_output": "hex"}})
        self.in_source("alter role importer set DateStyle = 'German'")
        with self.subTest("a hidden value"):
            self.assertEqual(self.obstacles(), {"session-defaults"})
        self.in_source("alter role importer reset DateStyle")
        expected = self.as_role("app", self.source, RESULTS)
        self.assertIn("02/05/2026 00:30:00", expected)
        self.follow()
        self.in_source("insert into sales.lists values (2)")
        self.configure_source("extra_float_digits = 0")
        with self.subTest("a change since the start"):
            self.assertEqual((self.obstacles("cutover"), self.obstacles("abort")), ({"session-defaults"}, set()))
            self.in_target(*self.remedies("cutover"))
        self.kill_cutover_after("decided")
        self.configure_source("extra_float_digits = -1", "max_slot_wal_keep_size = -1")
        self.perform("cutover")
        self.assertEqual(self.as_role("app", self.leader(), RESULTS), expected)
        self.assertEqual(self.in_target("select count(list[1]), current_setting('bytea_output') from sales.lists"), "0|hex")
        self.assertEqual(self.in_target("select octet_length(name) from sales.names"), "7")

    def test_a_cutover_refuses_a_copy_that_differs(self):
        self.follow()
        self.in_target("delete from sales.people where id = 7")
        self.perform("cutover", "failed")
        self.assertTrue(self.order(self.source) and not self.is_open(self.primary))
        self.in_target("insert into sales.people (id, name) values (7, 'Person 7')")
        self.source.sql("set role owner; create table sales.later (n int primary key)")
        self.in_target("set role owner; create table sales.later (n int primary key)")
        self.perform("cutover", "failed")
        self.source.sql("drop table sales.later")
        self.in_target("drop table sales.later")
        self.expect_success(self.source.run("pg_ctl stop -D /data/pgdata && touch /data/pgdata/standby.signal"))
        self.source.start_server()
        self.expect_success(self.source.run("pg_ctl promote -D /data/pgdata"))
        self.assertEqual((self.status()["state"], self.obstacles("cutover")), ("failed", {"state"}))
        self.follow()
        self.perform("cutover")
        self.expect_moved()

    def test_a_stalled_import_is_reported_and_a_decided_one_needs_no_source(self):
        self.expect_success(self.source.sql("create role other superuser login"))
        self.expect_success(self.source.sql("alter role postgres rename to founder; create function public.one() returns int return 1; "
                                            "alter function public.one owner to founder", user="other"))
        self.expect_success(self.source.sql("alter role other rename to postgres", user="founder"))
        self.expect_success(self.source.sql("alter table sales.totals owner to postgres"))
        self.follow()
        self.assertEqual(self.in_target("select proowner::regrole from pg_proc where proname = 'one'"), "founder")
        self.in_target("insert into sales.people (id, name) values (101, 'conflict')")
        self.source.sql("insert into sales.people (name) values ('new')")
        self.wait_for_state("stalled")
        self.assertEqual(self.primary.findings(), ["import-interrupted"])
        pattern = wait_for("the pattern", lambda: self.status().get("log_pattern"), 30)
        self.assertRegex(" ".join(re.findall(pattern, self.primary.log())[-1]), "people_pkey.*sales.people")
        self.in_target("delete from sales.people where id = 101")
        self.wait_for_state("following")
        self.assertTrue(self.request("check", action="cutover", skip_source=True)["obstacles"])
        self.kill_cutover_after("decided")
        self.expect_success(self.source.run("pg_ctl stop -D /data/pgdata"))
        self.perform("cutover", skip_source=True)
        self.assertEqual((self.status()["state"], self.in_target("select name from sales.people where id = 101")), ("done", "new"))
        self.assertTrue(wait_for("an order", lambda: self.order(self.leader()), 20))

    def test_a_cutover_is_killed_after_each_step(self):
        self.keep_ordering()
        self.follow()
        for step, state, is_open in (
            ("fencing", "fenced", (True, False)), ("fence", "fenced", (False, False)), ("reopen", "following", (True, False)),
            ("copy_sequences", "fenced", (False, False)), ("compare", "fenced", (False, False)), ("decided", "decided", (False, False)),
            ("drop_subscription", "decided", (False, False)), ("opened", "decided", (False, True)),
        ):
            self.kill_cutover_after(step)
            self.assertEqual((self.status()["state"], (self.is_open(self.source), self.is_open(self.primary))), (state, is_open), step)
            if step == "decided":
                self.assertEqual(self.obstacles("abort"), {"state"})
        self.perform("cutover")
        self.expect_moved()

    def test_a_fenced_source_survives_a_failover_an_abort_and_a_restore(self):
        def fence():
            self.kill_cutover_after("fence")
            self.assertEqual(self.leader().findings(), ["import-fenced"])

        self.keep_ordering()
        self.follow()
        fence()
        self.perform("abort")
        self.assertEqual(self.source.sql(TRACES).stdout, self.untouched)
        self.follow()
        fence()
        generation = "update quorate.imports set record = jsonb_set(record, '{generation}', to_jsonb(reverse(record ->> 'generation')))"
        self.primary.psql(generation)
        self.assertEqual((self.status()["state"], self.obstacles("cutover"), self.obstacles("start")), ("restored", {"state"}, {"state"}))
        self.assertEqual(self.request("check", action="abort")["statements"], [])
        self.primary.psql(generation)
        self.fail_over()
        self.perform("cutover", full_comparison=True)
        self.expect_moved()


class RowTests(import_case.TestCase):
    schema = ImportTests.schema

    def setUp(self):
        with mock.patch.dict(os.environ, OUTSIDE_ROOTFS=os.environ["ROOTFS"]):  # the older server lacks ICU
            super().setUp()

    def test_rows_arrive_as_they_are_unless_their_table_is_named(self):
        self.in_source("""create collation caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            create domain amount as numeric; create type pair as (a text collate caseless, n int); set role owner;""" + "".join(
            f"create table t{i} (v {kind}, n int default 0); insert into t{i} values ('{a}'), ('{b}');"
            for i, (kind, a, b) in enumerate(EQUAL)))
        self.in_source(f"""set role owner; create unlogged table big as select {LARGE}; alter table big add primary key (n);
            create unlogged table child (n int references big); insert into cache values (1);
            create table exact (a numeric(5, 2)[], b char(2), c text, d int4range, e uuid)""")
        self.configure_source("max_slot_wal_keep_size = -1")
        options = {"exclude_table_data": ["sales.big", "sales.child"]}
        for fields, codes in (({}, {"unlogged-tables", "wal-retention"}), ({**options, "allow_unlimited_wal": True}, set()),
                              *(({"exclude_table_data": names}, {"exclusions", "wal-retention"})
                                for names in (["sales.big"], ["sales.big", "sales.child", "sales.people"]))):
            with self.subTest(fields):
                self.assertEqual(self.obstacles(options=fields), codes)
        for statement in self.remedies(options=options):
            self.in_source(statement)
        with self.subTest("the tables that lengthen the pause"):
            notes = " ".join(self.request("check", action="start", options=options)["notes"])
            self.assertEqual(set(re.findall(r'"(\w+)" \(0 MiB\)', notes)), {f"t{i}" for i in range(len(EQUAL))})
        self.follow(options=options)
        self.in_source("".join(f"update t{i} set n = 1 where ctid = '(0,2)';" for i in range(len(EQUAL))))
        for attribute in "nobypassrls", "bypassrls":
            self.primary.psql(f"drop role if exists writer; create role writer login {attribute} password 'secret' "
                              "in role pg_write_all_data, pg_read_all_data")
            with self.subTest(attribute):
                self.assertEqual({self.as_role("writer", self.leader(), f"begin; {statement}; rollback", "postgres") for statement in (
                    "insert into quorate.imports values ('other', 1, '{}')", "update quorate.imports set version = 0",
                    "delete from quorate.imports")}, {"failed"})
        self.primary.psql("alter role writer nobypassrls")
        like_pg_dump = "set row_security = off; select count(*) from quorate.imports"
        self.assertEqual(self.as_role("writer", self.leader(), like_pg_dump, "postgres"), "1")
        self.perform("cutover")
        rows = " union all ".join(f"select {i}, t::text collate \"C\" from t{i} t" for i in range(len(EQUAL))) + " order by 1, 2"
        self.assertEqual(self.in_target(rows), self.in_source(rows))
        self.assertEqual(self.in_target("select count(*), (table cache) from big"), "0|1")


if __name__ == "__main__":
    unittest.main()
