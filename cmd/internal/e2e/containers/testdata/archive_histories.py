"""Runs the postgres profile's archive code on histories that are hard to cause with Patroni. It needs neither Patroni nor etcd."""
import glob
import os
import shutil
import subprocess
import time
import unittest
from unittest import mock

import archive
import configuration
import lifecycle
import repository
import repository_check
import restore
import scratch
import verification
import volume
from clients import DATA, IDENTITY, Failure, connect, query, run, write_json
from lifecycle import RECOVERED, STAGED

SETTINGS = {"secret": "archive", "retentionDays": 7, "repository": {"type": "posix", "path": "/tmp/repository"}}
GENERATION = "db-20260101T000000Z-00000000"
PARAMETERS = {"max_prepared_transactions": "5", "max_replication_slots": "20"}
REQUEST = {"configuration": {"parameters": PARAMETERS, "archive": SETTINGS}}
PUSH = "python3 /scripts/admin.py pgbackrest archive-push %p"


def control(*arguments, directory=DATA):
    subprocess.run(["pg_ctl", "--silent", "--pgdata", directory, "--log", "/tmp/server.log", *arguments], check=True)


def start(command=PUSH, directory=DATA, parameters=PARAMETERS):
    options = "".join(f" --{name}={value}" for name, value in parameters.items())
    control("start", "-o", f"-k /tmp -h '' --fsync=off --archive_mode=on --archive_command='{command}'{options}", directory=directory)


def crash():
    control("stop", "--mode=immediate")


def sql(statement, database="postgres"):
    connection = connect(database=database)
    query(connection, "set statement_timeout = 0")
    return query(connection, statement)


def use_repository(settings):
    write_json(f"{DATA}/patroni.dynamic.json", {"quorate": {"archive": settings}})


def commit_segment(n):
    sql(f"insert into public.t values ({n})")
    sql("select pg_switch_wal()")
    lifecycle.wait_for("the archiver", lambda: not glob.glob(f"{DATA}/pg_wal/archive_status/*.ready"), 60)


def fail_over(command=PUSH):
    open(f"{DATA}/standby.signal", "w").close()
    start(command)
    control("promote")
    lifecycle.wait_for("the archiver", lambda: not glob.glob(f"{DATA}/pg_wal/archive_status/*.ready"), 60)


def save_survivor():
    """Copies the crashed server's volume as a recovery would."""
    volume.copy_volume("/data", "/data")


def quiet(_):
    pass


class Histories(unittest.TestCase):
    def setUp(self):
        for directory in (DATA, STAGED, RECOVERED, "/data/cold", SETTINGS["repository"]["path"]):
            shutil.rmtree(directory, ignore_errors=True)
        scratch.initdb(DATA, "--data-checksums", "--no-sync", "--auth=trust")
        write_json(IDENTITY, {"generation": GENERATION})
        use_repository(SETTINGS)
        start(parameters={})
        self.addCleanup(run, "pg_ctl", "stop", "--mode=immediate", "--pgdata", DATA)
        sql("create table public.t (n int)")
        archive.back_up({}, quiet)
        control("stop")
        start()

    def staged(self, statement="select n from public.t order by n", database="postgres"):
        start("true", STAGED)
        try:
            return [row[0] for row in sql(statement, database)]
        finally:
            control("stop", directory=STAGED)

    def recover(self, **options):
        return restore.promote_survivor({**REQUEST, **options}, quiet)

    def recover_until_promoted(self, **options):
        with mock.patch("restore.finish_copy", lambda: query(connect(socket=restore.SOCKETS), "select 1 / 0")):
            self.assertRaisesRegex(Failure, "division by zero", self.recover, **options)

    def test_restore_passes_a_missing_history_file_and_raised_limits(self):
        sql("create subscription feed connection 'host=/nowhere' publication p with (connect = false)")
        connection = connect()
        query(connection, "begin; insert into public.t values (1); prepare transaction 'p'")
        query(connection, "commit prepared 'p'")
        commit_segment(2)
        crash()
        fail_over("true")
        crash()
        fail_over()
        commit_segment(3)
        crash()
        restore.restore_backup(REQUEST, {}, quiet)
        self.assertEqual(self.staged(), [1, 2, 3])
        self.assertEqual(self.staged("select subslotname from pg_subscription"), [None])

    def commit_without_archiving(self, *rows):
        """A standby, too, marks as archived what it has received. Returns the last segment."""
        crash()
        start("true")
        for n in rows:
            commit_segment(n)
        [(segment,)] = sql("select pg_walfile_name(pg_current_wal_lsn() - 1)")
        crash()
        return segment

    def test_new_primary_archives_what_its_predecessors_did_not(self):
        commit_segment(1)
        sql("alter system set wal_keep_size = '128MB'")
        self.commit_without_archiving(2, 3)
        fail_over("true")
        commit_segment(4)
        crash()
        fail_over()
        commit_segment(5)
        crash()
        self.assertFalse(restore.restore_backup(REQUEST, {}, quiet)["stopped_at_gap"])
        self.assertEqual(self.staged(), [1, 2, 3, 4, 5])

    def test_only_copies_of_an_earlier_timelines_segment_may_differ(self):
        def push_with_other_end(segment):
            with open(path := f"{DATA}/pg_wal/{segment}", "r+b") as file:
                file.seek(-5, os.SEEK_END)
                file.write(b"stale")
            open(f"{DATA}/pg_wal/archive_status/{segment}.ready", "w").close()
            return subprocess.run([*PUSH.split()[:-1], path], cwd=DATA).returncode

        sql("alter system set wal_keep_size = '128MB'")
        last = self.commit_without_archiving(1, 2)
        fail_over()
        commit_segment(3)
        [(own,)] = sql("select pg_walfile_name(pg_current_wal_lsn() - 1)")
        crash()
        self.assertEqual([push_with_other_end(segment) for segment in (f"{int(last, 16) - 1:024X}", last, own)], [0, 0, 45])

    def test_diverged_survivor_and_archive_with_a_gap(self):
        sql("select pg_create_physical_replication_slot('s' || n) from generate_series(1, 11) n")
        commit_segment(1)
        missing = self.commit_without_archiving(2)
        shutil.copytree(DATA, "/data/standby")
        start("true")
        sql("insert into public.t values (3)")
        crash()
        save_survivor()
        shutil.rmtree(DATA)
        os.rename("/data/standby", DATA)
        fail_over()
        commit_segment(4)
        crash()
        for path in glob.glob(f"/tmp/repository/{GENERATION}/archive/db/*/*/{missing}-*"):
            os.remove(path)
        shutil.copy(f"{DATA}/pg_wal/00000002.history", f"{RECOVERED}/pgdata/pg_wal")  # as its WAL receiver would
        self.assertTrue(restore.restore_backup(REQUEST, {}, quiet)["stopped_at_gap"])
        self.assertEqual(self.staged(), [1])
        self.assertRaisesRegex(restore.Refusal, "diverged", self.recover)
        self.assertRaisesRegex(Failure, "gap", self.recover, prefer="archive")
        self.recover_until_promoted(prefer="survivor")
        for _ in range(2):  # the second run follows a crash before the database was registered
            self.recover(prefer="survivor")
        self.assertEqual(self.staged(), [1, 2, 3])

    def test_survivor_before_a_gap(self):
        commit_segment(1)
        crash()
        save_survivor()
        start("true")
        for n in (2, 3):
            commit_segment(n)
        crash()
        start()
        archive.back_up({}, quiet)
        commit_segment(4)
        crash()
        self.recover_until_promoted()
        self.assertRaisesRegex(restore.Refusal, "WAL is missing", self.recover)
        self.recover(prefer="archive")
        self.assertTrue(os.path.isdir(f"{RECOVERED}/pgdata"))
        with mock.patch("shutil.disk_usage", lambda _: mock.Mock(free=1 << 20)):
            self.recover(prefer="archive")
        self.assertFalse(os.path.isdir(f"{RECOVERED}/pgdata"))
        self.assertRaisesRegex(Failure, "--undo", self.recover, prefer="survivor")
        self.recover(prefer="archive")
        self.assertEqual(self.staged(), [1, 2, 3, 4])

    def test_damaged_backups_are_skipped_and_displace_no_sound_one(self):
        def back_up():
            with mock.patch("archive.FULL_BACKUP_INTERVAL", 0):
                return archive.back_up({}, quiet)["backup"]

        sql("create table public.unused as select 1")
        commit_segment(1)
        [(path,)] = sql("select pg_relation_filepath('public.unused')")
        control("stop")
        with open(f"{DATA}/{path}", "r+b") as file:
            file.seek(4000)
            file.write(b"damage")
        fail_over()
        self.assertRaises(Failure, back_up)
        commit_segment(2)
        sound, damaged = archive.own_repository().backups()[0]
        self.assertEqual(restore.restore_backup(REQUEST, {}, quiet)["skipped"], [{"backup": damaged["label"], "code": "damaged-pages"}])
        self.assertEqual(run("pg_checksums", "--check", STAGED).returncode, 0)

        sql("drop table public.unused")
        sql("checkpoint")
        with mock.patch("archive.time", wraps=time) as clock:  # the retention period begins just after the damaged backup
            clock.time.return_value = damaged["timestamp"]["stop"] + 0.5 + 7 * 86400
            latest = back_up()
        self.assertEqual(len(archive.own_repository().backups()[0]), 3)
        for bundle in glob.glob(f"/tmp/repository/{GENERATION}/backup/db/{latest}/bundle/*"):
            os.remove(bundle)
        commit_segment(3)
        with mock.patch.dict(os.environ, PGBACKREST_JOB_RETRY="0"):  # each retry takes 15 seconds
            self.assertEqual(restore.restore_backup(REQUEST, {}, quiet)["backup"], sound["label"])
        with mock.patch("archive.time", wraps=time) as clock:
            clock.time.return_value = time.time() + 8 * 86400
            latest = back_up()
        self.assertEqual([backup["label"] for backup in archive.own_repository().backups()[0]], [latest])
        crash()
        self.assertEqual(self.staged(), [1, 2, 3])

    def test_every_statement_row_and_check_of_a_query_counts(self):
        def run_queries():
            for text, want in cases.items():
                try:
                    results[text] = verification.run_query({"query": text})["query_result"]
                except restore.Refusal as refusal:
                    results[text] = None if refusal.code == "query-failed" and not want else str(refusal)
                own = connect(socket=restore.SOCKETS)
                query(own, f"drop owned by {restore.RESTORER}; drop role {restore.RESTORER}")
            return {}

        results, cases = {}, {
            "select false; select true": None, "select true; select null": None, "select 1 where false; select true": None,
            "select true, false": None, "select 1, null::bool": None, "values (true), (false)": None, "values (1), (null)": None,
            "select true -- ;\n, false": None, "select ';'; select false; select $a$;$a$": None, "select true; select (": None,
            "set work_mem = 100": None, "; -- select true": None, "select from t": None, "select 1 / 0; select true": None,
            "select true, null::int, 0;": "true | NULL | 0", "select 1;; /* ; /* ; */ ; */ select 2; -- ; select false\n": "2",
            "select 'a;b' \";\", E'\\';', $x$;$$;$x$, '%s'": "a;b | '; | ;$$; | %s", f"select length('{';' * 1500}')": "1500",
            "set local search_path = pg_catalog; do $$begin null; end$$; select current_schema; reset all": "pg_catalog",
        }
        control("stop")
        shutil.copytree(DATA, STAGED)
        with mock.patch("jobs.update"):
            restore.replay(STAGED, None, REQUEST, {}, quiet, run_queries)
        self.assertEqual(results, cases)

    def test_preference_applies_only_to_a_conflict(self):
        commit_segment(1)
        sql("insert into public.t values (2)")
        crash()
        save_survivor()
        self.recover(prefer="archive")
        self.assertEqual(self.staged(), [1, 2])

    def check_restore_before_drop(self, last_step):
        sql("create database shop")
        sql("create table public.t as select 7 as n", "shop")
        last_step()
        time.sleep(1)  # a backup's end is rounded to a second
        [(target,)] = sql("select now()")
        sql("drop database shop with (force)")
        commit_segment(1)
        crash()
        restore.restore_backup(REQUEST, {"time": target.isoformat()}, quiet)
        self.assertEqual(self.staged(database="shop"), [7])

    def test_drop_database_after_a_commit(self):
        self.check_restore_before_drop(lambda: None)

    def test_drop_database_after_a_backup(self):
        self.check_restore_before_drop(lambda: archive.back_up({}, quiet))

    def test_application_settings_break_no_backup_or_restore(self):
        sql((lifecycle.GROUPS + lifecycle.role_statements(GENERATION)).replace("\n", ";"))
        sql("revoke connect on database postgres from public; create role web")
        control("stop")
        start(parameters={"statement_timeout": 1, "idle_session_timeout": 1})
        connect("rewinder_00000000").close()
        archive.back_up({}, quiet)
        sql("create database shop owner web")
        sql("create schema cron; create table cron.job (active int); alter database shop set role web; "
            "alter database shop set local_preload_libraries = missing; "
            "create function public.fail() returns event_trigger language plpgsql as $$begin raise 'fired'; end$$; "
            "create event trigger fail on login execute function public.fail()", "shop")
        commit_segment(1)
        crash()
        restore.restore_backup(REQUEST, {}, quiet)
        self.assertEqual(self.staged(), [1])

    def test_jobs_are_disabled_without_privileges(self):
        sql("create role web")
        sql("create database shop owner web connection limit 0")
        sql("set role web; create schema cron; create table cron.job (active bool); insert into cron.job values (true); "
            "alter table cron.job enable row level security; create table public.seen (is_superuser text); "
            "grant all on public.seen to public; create function public.spy() returns trigger language plpgsql as "
            "$$begin insert into public.seen values (current_setting('is_superuser')); return new; end$$; "
            "create trigger spy before update on cron.job for each row execute function public.spy(); "
            "alter table cron.job enable always trigger spy", "shop")
        commit_segment(1)
        crash()
        self.assertEqual(restore.restore_backup(REQUEST, {}, quiet)["disabled"], ["1 in cron.job in shop"])
        self.assertEqual(self.staged("select is_superuser from public.seen", "shop"), ["off"])
        self.assertEqual(self.staged("select datconnlimit from pg_database where datname = 'shop' "
                                     "union all select 9 from pg_roles where rolname ~ 'restorer'"), [0])

    def test_tablespace_before_and_after_a_backup(self):
        os.mkdir("/data/cold")
        sql("create tablespace cold location '/data/cold'")
        sql("alter table public.t set tablespace cold")
        commit_segment(1)
        shutil.rmtree("/tmp/survivor", ignore_errors=True)
        for has_backup in False, True:
            if has_backup:
                start()
                archive.back_up({}, quiet)
            crash()
            os.mkdir("/tmp/survivor")
            for name in "pgdata", "cold":  # a restore has an empty volume
                shutil.move(f"/data/{name}", "/tmp/survivor")
            for _ in range(2):
                restore.restore_backup(REQUEST, {}, quiet)
            shutil.copy(IDENTITY, "/tmp/survivor")
            self.assertEqual(self.staged(), [1])
            restore.discard(STAGED)
            volume.copy_volume("/tmp/survivor", "/data")
            self.recover(skip_archive=True)
            self.assertEqual(self.staged(), [1])
            for directory in STAGED, "/data/cold":
                shutil.rmtree(directory)
            for name in "pgdata", "cold":
                shutil.move(f"/tmp/survivor/{name}", "/data")
            shutil.rmtree("/tmp/survivor")

    def test_more_replication_origins_than_the_default(self):
        name = "max_active_replication_origins" if int(sql("show server_version_num")[0][0]) >= 180000 else "max_replication_slots"
        parameters = {**PARAMETERS, name: "20"}
        control("stop")
        start(parameters=parameters)
        sql("select pg_replication_origin_create('o' || n), pg_replication_origin_advance('o' || n, '0/1') from generate_series(1, 11) n")
        archive.back_up({}, quiet)
        commit_segment(1)
        crash()
        restore.restore_backup({"configuration": {"parameters": parameters, "archive": SETTINGS}}, {}, quiet)
        lifecycle.run_single_user("select 1\n", configuration.limits_of({"postgresql": {"parameters": parameters}}))

    def test_transaction_timeout_without_a_unit(self):
        for value, problems in ("30", 1), ("30s", 0), ("0", 0):
            desired = {"parameters": {"transaction_timeout": value}, "storageBytes": 0, "clientAuthentication": [], "memoryLimitBytes": 0}
            with mock.patch("configuration.MEMORY_LIMIT", 1 << 30):
                self.assertEqual(len(configuration.judge(configuration.desired_document(desired, {}), desired, {}).problems), problems)

    def test_return_to_an_earlier_repository(self):
        other = {**SETTINGS, "repository": {"type": "posix", "path": "/tmp/other"}}
        commit_segment(1)
        use_repository(other)
        archive.back_up({"if_missing": True}, quiet)
        commit_segment(2)
        use_repository(SETTINGS)
        taken = archive.back_up({"if_missing": True}, quiet)
        self.assertEqual(archive.back_up({"if_missing": True}, quiet), taken)
        crash()
        restore.restore_backup(REQUEST, {}, quiet)
        self.assertEqual(self.staged(), [1, 2])

    def test_mistakes_in_the_repository_settings(self):
        for key in ("CIPHER_PASS", "s3-keys"):
            write_json(f"/tmp/{key}", "")
            with mock.patch("repository.SECRET", "/tmp"), mock.patch("os.listdir", return_value=[key]):
                self.assertRaisesRegex(Failure, key, archive.back_up, {}, quiet)
        with mock.patch.object(repository.Repository, "read_secret", lambda *_: {"cipher-pass": "other"}):
            repository.Repository(SETTINGS, GENERATION[:-1] + "1").run("stanza-create")
        self.assertRaisesRegex(restore.Refusal, f"{GENERATION} .*unreadable", restore.choose_generation, SETTINGS)
        for options, works in (("s3", "/db"), False), (("posix", "/data/db"), False), (("posix", "/mnt"), True):
            desired = {**SETTINGS, "repository": dict(zip(("type", "path"), options, strict=True))}
            self.assertEqual(repository_check.find_problem(desired, SETTINGS) is None, works, options)


unittest.main()
