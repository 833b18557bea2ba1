"""Imports the schemas, roles and extensions that applications have. pg_dump judges the result."""
import pathlib
import re
import shlex
import subprocess
import unittest

import import_case
from import_case import TRACES
from patroni_cluster import wait_for

IDENTITIES = ("select array_agg((relname, relreplident) order by relname), (select count(*) from pg_index where indisreplident) "
              "from pg_class where relkind = 'r' and oid >= 16384")

# The last statement deletes the first of two rows that are equal, and so could delete the other one in the target.
WRITES = [
    *(f"update {table} set note = random() where n < 5"
      for table in ("no_key", "by_index", "deferred_key", "with_json", "with_generated", "scratch")),
    "truncate kinds cascade; insert into kinds values (1); insert into events values (1, 1), (11, 1); insert into remarks values (1); "
    "insert into links values (11)", "set search_path = public, tools; insert into names values (random())",
    "delete from words where word::text = 'march'; insert into words values ('march')",
]

EXTENSION = """
create table queues (name text primary key, is_builtin bool);
insert into queues values ('default', true);
select pg_extension_config_dump('queues', 'where not is_builtin');
create table counters (id serial, n int);
create function add_queue(name text) returns void language plpgsql as $$ begin
  execute format('create table %I (n int); alter extension queue add table %1$I', name); end $$;
create function whoami() returns name security definer language sql as 'select current_user';
"""


class SchemaTests(import_case.TestCase):
    schema = pathlib.Path(__file__).with_name("import_schemas.sql").read_text()

    def notes(self, action="start", **fields):
        return "\n".join(self.request("check", action=action, **fields)["notes"]).replace('"', "")

    def keep_writing(self):
        script = "".join(f"psql -Xq -U app -d shop -c {shlex.quote(statement)}; " for statement in WRITES)
        writer = self.source.run_in_background(f"until [ -e /tmp/stop ]; do {script} done")
        self.addCleanup(writer.wait)
        self.addCleanup(self.source.run, "touch /tmp/stop")

    def expect_same_dump(self, *options, superuser="postgres"):
        """The rows can be in another order, and PostgreSQL 14 qualifies the columns of a view."""
        self.in_source(f"alter role {superuser} password 'secret'", user=superuser)
        dumps = [self.expect_success(self.leader().run(f"PGPASSWORD=secret pg_dump -d shop {side} {' '.join(options)}")).splitlines()
                 for side in (f"-h {self.source.address} -U {superuser}", "-U postgres")]
        self.maxDiff = None
        self.assertCountEqual(*([re.sub(r"^( SELECT \(?)\w+\.", r"\1", line) for line in dump
                                 if not re.match(r"-- Dumped|\\(un)?restrict", line)] for dump in dumps))

    def test_ordinary_schemas_need_no_manual_work(self):
        identities, statements = self.in_source(IDENTITIES), self.request("check", action="start")["statements"]
        self.assertEqual({found[1]: found[2] for text in reversed(statements)
                          if (found := re.search(r'"(\w+)" REPLICA IDENTITY (.*)', text))},
                         {"no_key": "FULL", "by_index": 'USING INDEX "by index"', "nothing": "DEFAULT", "deferred_key": "FULL",
                          "words": "FULL"})
        self.keep_writing()
        blocker = self.source.run_in_background("psql -U app -d shop -c 'begin; select from no_key; select pg_sleep(8)'")
        wait_for("the lock", lambda: self.in_source("select 1 from pg_stat_activity where wait_event = 'PgSleep'"))
        poll = self.begin("start")
        while blocker.poll() is None:  # the ALTER TABLE must not keep others waiting until the blocker ends
            self.in_source("set lock_timeout = '4s'; select from no_key")
        wait_for("the start", lambda: poll()["state"] == "done")
        for statement in WRITES:
            self.assertNotEqual(self.as_role("app", self.source, f"begin; {statement}; rollback"), "failed")
        fields = {"action": "abort", "skip_source": True}
        self.assertRegex(self.notes(**fields), "(?s)DROP PUBLICATION.*nothing REPLICA IDENTITY NOTHING")
        self.perform("abort")
        self.assertEqual((self.in_source(IDENTITIES), self.source.sql(TRACES).stdout), (identities, self.untouched))

        self.follow()
        self.in_target("alter database shop connection limit -1; insert into scratch values (-1)")
        self.perform("cutover", "failed")
        self.assertEqual(self.in_target("alter database shop connection limit 0; select n from scratch"), "-1")
        self.kill_cutover_after("require_unchanged")  # every constraint is back by then
        self.assertEqual(self.obstacles("start"), {"state"})
        self.assertIn("The schemas match. ", self.perform("cutover"))
        self.assertEqual((self.in_source(IDENTITIES), self.in_target(IDENTITIES)), (identities, identities))
        self.expect_same_dump()
        constraints = "select array_agg((conrelid::regclass, convalidated, conparentid > 0)::text order by conrelid::regclass::text, " \
                      "convalidated, conparentid > 0) from pg_constraint where contype in ('c', 'f') and oid >= 16384"
        self.assertEqual(self.in_target(constraints), self.in_source(constraints))
        self.assertEqual(self.in_target("select distinct at, odd from days"), "2026-05-02|2")
        self.assertEqual(self.as_role("app", self.leader(), "insert into events values (12, 7)"), "failed")

    def test_an_identity_stays_while_another_publication_needs_it(self):
        self.follow()
        self.in_source("create publication later for table no_key")
        self.assertIn('"no_key" REPLICA IDENTITY DEFAULT', self.perform("abort"))
        self.in_source("update no_key set n = n; drop publication later")

        self.in_source("create database other")
        self.in_source("revoke connect on database postgres, template1, other from public")
        self.assertEqual(self.obstacles(), {"privileges"})
        self.in_source("grant connect on database other to importer")
        self.follow()
        self.in_source("revoke connect on database other from importer")
        self.assertEqual((self.obstacles("cutover"), self.status()["state"]), ({"privileges"}, "following"))
        self.in_source("grant connect on database template1 to importer")
        self.kill_cutover_after("decided")
        self.assertRegex(self.notes("cutover", skip_source=True), "(?s)DROP PUBLICATION.*by_index REPLICA IDENTITY DEFAULT")
        self.in_source("\n".join(line for line in self.perform("cutover").splitlines() if line.endswith(";")))
        self.assertEqual(self.in_source("select pubname from pg_publication"), "audit")
        self.expect_same_dump()

    def install_extension(self):
        for side in self.source, *self.members:
            directory = pathlib.Path(side.root + side.query("select setting from pg_config where name = 'SHAREDIR'"), "extension")
            (directory / "queue.control").write_text("default_version = '1'\nsuperuser = false\n")
            (directory / "queue--1.sql").write_text(EXTENSION)

    def test_every_object_is_copied_or_listed(self):
        self.install_extension()
        self.in_source("""
            create publication feed for table kinds; comment on database shop is 'the shop'; comment on role app is 'the application';
            alter role app set role = owner; alter role app set synchronous_commit = off; alter role all set work_mem = '3MB';
            create function pg_catalog.stray() returns int return 1; create index broken on kinds (n);
            update pg_index set indisvalid = false where indexrelid = 'broken'::regclass;
            create schema vendor; create extension hstore schema vendor; create table vendor.secrets (h vendor.hstore);
            create function vendor.audit() returns event_trigger language plpgsql as 'begin end';
            create event trigger audit on sql_drop execute function vendor.audit(); comment on event trigger audit is 'of the vendor';
            create extension ltree; set role owner; create extension queue; select add_queue('jobs');
            insert into queues values ('mine', false); insert into counters (n) values (5);
            create table logs (id serial primary key); create table log_tags (id int primary key references logs);
            create view recent as select * from logs; grant select on recent to app; create table paths (path ltree)""")
        self.assertEqual(self.obstacles(), {"extension-data", "broken-objects"})
        self.in_source("alter extension queue drop table jobs; create index by_n on counters (n); revoke pg_read_all_data from importer; "
                       "grant select on of_superuser to importer")
        options = {"exclude_functions": ["pg_catalog.stray"]}
        self.assertEqual(self.obstacles(options=options), {"privileges"})
        options |= {"exclude_schemas": ["vendor"], "exclude_tables": ["public.logs"], "exclude_extensions": ["ltree"]}
        self.assertEqual(self.obstacles(options=options), {"exclusions"})
        options["exclude_tables"].append("public.paths")
        self.assertEqual(self.obstacles(options={**options, "exclude_extensions": ["absent"]}), {"exclusions"})
        self.assertEqual(self.obstacles(options={**options, "exclude_tables": ["public.paths", "public.events_low"]}), {"exclusions"})
        notes = self.notes(options=options)
        for name in "stray", "broken", "by_n", "synchronous_commit", "work_mem", "audit", "recent", "log_tags_id_fkey", "hstore":
            self.assertIn(name, notes)
        self.follow(options=options)
        self.assertEqual((self.obstacles(options={"exclude_schemas": ["vendor"]}), self.request("check", action="start")["summary"]),
                         ({"state"}, ""))
        self.in_source("alter database shop set lock_timeout = '1h'; alter table logs add later int; insert into counters (n) values (6)")
        self.assertEqual({line.partition(": ")[2] for line in self.notes("cutover").splitlines() if re.search("not copied: |since", line)},
                         {"index public.broken, index public.by_n",
                          "the setting lock_timeout of the database"})
        self.in_source("alter table queues enable row level security")
        self.assertEqual(self.obstacles("cutover"), {"extension-data"})
        self.in_target("alter table queues enable row level security; alter function whoami security invoker")
        self.assertEqual(self.obstacles("cutover"), {"broken-objects"})
        self.in_target("alter function whoami security definer")
        self.assertRegex(self.perform("cutover"), "Excluded: .*logs")
        for statement in ("select current_user, current_setting('work_mem'), whoami()", "table queues", "table counters",
                          "select nextval('counters_id_seq')", "select add_queue('more')", "select count(*) from pg_publication_tables",
                          "select shobj_description(oid, 'pg_database') from pg_database where datname = 'shop'"):
            self.in_source("alter database shop connection limit -1")
            self.assertEqual(self.as_role("app", self.leader(), statement), self.as_role("app", self.source, statement), statement)
            self.assertNotEqual(self.as_role("app", self.source, statement.replace("more", "other")), "failed")
        self.in_source("drop schema vendor cascade; drop table logs, paths cascade; drop extension ltree")
        self.expect_same_dump("--schema-only")

    def test_privileges_keep_their_meaning(self):
        self.in_source("create role admin superuser login")
        self.in_source("alter role postgres rename to provider", user="admin")
        self.in_source("""
            create role postgres login createrole password 'secret'; grant postgres to importer; grant create on schema public to postgres;
            create role worker login password 'secret' in role postgres; create role reader login password 'secret'; set role postgres;
            create table tenants (name text primary key); insert into tenants values ('reader'), ('postgres'), ('other');
            alter table tenants enable row level security, force row level security;
            create policy "TO postgres" on tenants to postgres, reader using (name = session_user);
            create view mine as with postgres as (select * from tenants) select * from postgres; grant select on mine to reader;
            create function is_superuser() returns bool security definer return (select rolsuper from pg_roles
              where rolname = current_user);
            comment on view mine is 'OWNER TO postgres; TO "postgres"'; alter default privileges grant select on tables to reader;
            reset role; revoke all on names from owner; grant all on names to owner; grant select on kinds to postgres with grant option;
            create view of_admin as select 1; set role postgres; grant select on kinds to reader""", user="admin")
        self.expect_success(self.primary.psql("create role reader login bypassrls password 'secret'"))
        for renames in {}, {"postgres": "quorate"}, {"postgres": "app"}, {"postgres": "boss", "app": "postgres"}, {"postgres": "boss"}:
            self.assertEqual(self.obstacles(options={"rename_roles": renames}), {"roles"}, renames)
        self.expect_success(self.primary.psql("alter role reader nobypassrls"))
        self.assertIn("postgres loses CREATEROLE", self.notes(options={"rename_roles": {"postgres": "boss"}}))
        self.follow(options={"rename_roles": {"postgres": "boss", "admin": "postgres", "provider": "postgres"}})

        session = self.source.run_in_background("psql -U postgres -d shop -c 'select pg_sleep(600)'")
        self.addCleanup(session.wait)
        for change in ("select", "set password_encryption = md5; alter role boss password 'secret'",
                       "alter role boss password 'secret' valid until '2020-01-01'", "alter role boss valid until 'infinity' nologin"):
            self.expect_success(self.primary.psql(change))
            wait_for(change, lambda: self.obstacles("cutover") == {"passwords"}, 20)
        self.expect_success(self.primary.psql("alter role boss login; alter role worker password 'secret'"))
        self.configure(**self.settings, clientAuthentication=["hostssl shop +boss all reject", "hostssl all all all scram-sha-256"])
        self.assertEqual(self.obstacles("cutover"), {"passwords"})
        self.configure(**self.settings)
        for change, undo in (("grant owner to worker", "revoke owner from worker"),
                             ("grant boss to worker with admin true", "grant boss to worker with admin false"),
                             ("alter view mine owner to postgres", "alter view mine owner to boss")):
            self.in_target(change)
            self.assertEqual(self.obstacles("cutover"), {"roles"})
            self.in_target(undo)
        self.perform("cutover")
        self.assertEqual(self.as_role("reader", self.leader(), "select *, is_superuser() from mine"), "reader|f")
        self.assertEqual(self.as_role("worker", self.leader(), "select count(*) from tenants"), "0")
        self.in_source("alter role postgres rename to boss; alter role provider rename to postgres; reassign owned by admin to postgres",
                       user="admin")
        self.expect_same_dump()

    def test_views_and_functions_keep_working(self):
        self.in_source("""create role admin superuser; create role reports login password 'secret' in role owner;
            create role boss createrole; create extension postgres_fdw; create server far foreign data wrapper postgres_fdw;
            create user mapping for app server far options (user 'remote');
            create function hire() returns void security definer language plpgsql as 'begin create role hired; end';
            create view report as select count(*) from nothing; alter function hire owner to boss; alter view report owner to reports;
            set role admin; create table own (n int); create view harmless as table own; grant select on harmless, report to app""")
        self.expect_success(self.primary.psql("create role reports login"))
        for create, undo in (
            ("set role admin; create view v as table nothing", "drop view v"),
            ("set role admin; create view v as select rolname from pg_authid", "drop view v"),
            ("alter table own enable row level security, force row level security", "alter table own no force row level security"),
            ("create rule r as on insert to own do delete from nothing", "drop rule r on own"),
            ("create table tools.t (n int primary key references tools.t); alter table tools.t owner to admin", "drop table tools.t"),
            ("set role admin; create function f() returns int security definer return 1", "drop function f"),
            ("grant postgres to reports", "revoke postgres from reports"),
            ("create index i on names (fold(name))", "drop index i"),
        ):
            with self.subTest(create):
                self.in_source(f"set search_path = public, tools; {create}")
                found = self.obstacles()
                self.in_source(undo)
                self.assertEqual(found, {"broken-objects"})
        for change, codes in ("create schema authorization boss", {"session-defaults"}), ("alter role boss set search_path = boss", set()):
            self.in_source(change)
            self.assertEqual(self.obstacles(options={"rename_roles": {"boss": "chief"}}), codes)
        self.in_source("""alter role boss reset all; drop schema boss;
            set role admin; create view total as select count(*) from nothing; grant select on total to app;
            create function total() returns bigint security definer language sql as 'select count(*) from nothing';
            create materialized view later as select total(); alter function total set search_path = public""")
        self.follow(options={"rename_roles": {"admin": "postgres"}})
        self.assertEqual(len(statements := self.remedies("cutover")), 2)
        self.in_target(" ".join(statements))
        self.assertEqual(self.obstacles("cutover"), {"broken-objects"})
        self.in_target("alter user mapping for app server far options (add user 'remote')")
        self.perform("cutover")
        self.assertEqual(self.as_role("app", self.leader(), "select total(), *, hire() from total, report"), "20|20|20|")
        self.assertEqual(self.in_target("refresh materialized view later; table later"), "20")

    def test_a_copy_that_fails_slowly_is_reported(self):
        self.in_source("""set role owner; create table slow (n int primary key); insert into slow values (1), (2);
            create function judge(n int) returns int immutable language plpgsql as $$ begin
              if inet_server_addr() is null and current_user = 'postgres' and n = 2 then perform pg_sleep(20); raise 'bad row'; end if;
              return n; end $$; create index on slow (judge(n)); create materialized view unlucky as select 1 / count(*) from slow
                where n = 2""")
        self.perform("start")
        self.wait_for_state("stalled")
        self.assertRegex(wait_for("the error", lambda: "bad row" in (text := self.status()["message"]) and text), '"slow": bad row')
        self.assertEqual(self.primary.findings(), ["import-interrupted"])
        self.in_source("delete from slow where n = 2")
        self.follow()
        self.assertIn("--skip-refresh", self.perform("cutover", "failed"))
        self.assertEqual(self.obstacles("cutover", skip_refresh=["unlucky"]), {"schema"})
        self.perform("cutover", skip_refresh=["public.unlucky"])
        self.assertEqual(self.in_target("select n, (select relispopulated from pg_class where relname = 'unlucky') from slow"), "1|f")

    def statements_behind_the_fence(self):
        """Omits those that poll."""
        closed = self.source.log().rpartition("CONNECTION LIMIT 0")[2].partition("DROP PUBLICATION")[0]
        return [text for text in re.findall("statement: (.*)", closed) if not re.search("confirmed_flush_lsn|pg_locks|terminate", text)]

    def test_the_pause_takes_no_round_trip_per_table_or_session(self):
        counts = []
        for tables in 0, 60:
            self.in_source("alter database shop connection limit -1; set role owner;" + "".join(
                f"create table t{n} (id serial primary key); create unlogged table u{n} as select 1;" for n in range(tables)) +
                "insert into t59 default values" * bool(tables))
            self.follow()
            self.in_source("alter role importer set log_statement = 'all'")
            sessions = [self.source.run_in_background("psql -U app -d shop -c 'select pg_sleep(600)'") for _ in range(tables // 2)]
            if tables:
                self.in_target("delete from t59")
                self.assertIn('"t59"', self.perform("cutover", "failed"))
                self.in_target("insert into t59 values (1)")
            self.perform("cutover")
            counts.append(len(self.statements_behind_the_fence()))
            for session in sessions:
                session.wait()
            self.expect_success(self.leader().psql("drop database shop"))
        self.assertTrue(0 < counts[0] == counts[1], counts)
        self.assertLess(self.source.log().count("SELECT pg_terminate_backend(pid) FROM"), 30)

    def use_scripts(self, commit, names):
        """Replaces the import's scripts in the primary by those of a commit, and returns a function that undoes that."""
        directory, base = pathlib.Path(f"{self.leader().root}/scripts"), "internal/profiles/postgres/base"
        current = {name: (directory / name).read_bytes() for name in names}
        for name in names:
            (directory / name).write_bytes(subprocess.check_output(["git", "show", f"{commit}:{base}/{name}"]))
        return lambda: [(directory / name).write_bytes(text) for name, text in current.items()]

    def test_an_import_of_the_previous_release_is_finished_or_aborted(self):
        self.in_source("drop schema public, tools cascade; create schema authorization owner; set role owner; "
                       "create table a (id serial primary key); create table b (id int primary key references a); "
                       "create unlogged table c as select 1; create publication feed for table a")
        names = ["imports.py", *(f"import_{name}.py" for name in ("check", "copy", "cutover", "source", "state"))]
        for action in "abort", "cutover":
            upgrade = self.use_scripts("1fcec4ee", names)
            self.follow()
            upgrade()
            self.assertEqual(self.primary.query("select record ->> 'format_version' from quorate.imports"), "1.0")
            self.in_source("insert into owner.a default values")
            if action == "cutover":
                self.assertIn("publication feed", self.notes("cutover"))
            self.perform(action)
            self.assertEqual(self.in_source("select count(*) from pg_replication_slots"), "0")
        self.expect_same_dump("--no-publications", "--schema=owner", "--exclude-table-data=owner.c")

    def test_later_obstacles_do_not_stop_an_import_of_version_1_1(self):
        self.configure_source("max_slot_wal_keep_size = -1", "DateStyle = 'German'")
        self.in_source("""create role admin superuser; set role admin; create view total as select count(*) from nothing; set role owner;
            create unlogged table big as select '-'::char(1000) from generate_series(1, 20000); create table amounts (n numeric);
            insert into amounts values (1.0), (1.00); set search_path = public, tools; create index on names (fold(name))""")
        self.expect_success(self.primary.psql("create role writer login password 'secret' in role pg_write_all_data, pg_read_all_data"))
        self.assertEqual(self.obstacles(), {"broken-objects", "unlogged-tables", "wal-retention"})
        names = ["accounts.py", *(path.name for path in pathlib.Path(f"{self.leader().root}/scripts").glob("import*.py"))]
        for action in "abort", "cutover":
            upgrade = self.use_scripts("ae066ec9", names)
            self.follow()
            upgrade()
            self.in_source("delete from amounts where n::text = '1.00'; insert into amounts values (1.00); "
                           "set search_path = public, tools; insert into names values (random())")
            self.assertEqual(self.obstacles(), set())
            self.assertEqual(self.as_role("writer", self.leader(), "delete from quorate.imports", "postgres"), "failed")
            self.assertEqual(self.primary.query("select record ->> 'format_version' from quorate.imports"), "1.1")
            self.perform(action)
            self.assertEqual(self.in_source("select count(*) from pg_replication_slots"), "0")
        self.assertEqual(self.in_target("select n::text from amounts order by 1").split(), ["1.0", "1.00"])


if __name__ == "__main__":
    unittest.main()
