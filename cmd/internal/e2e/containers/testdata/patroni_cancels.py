"""Cancels commits that wait for a standby, with and without docs/examples/postgres/quorate_commit.c. patroni_cluster.py says how to run
it. CLIENTS_ROOTFS is the image with JDBC, and DRIVERS the directory drivers, in which pgx/client has been built."""
import contextlib
import glob
import json
import os
import pathlib
import subprocess
import sys
import time
import unittest

import patroni_faults
from patroni_cluster import INIT_SETTINGS, configuration, wait_for
from real_proxy import Proxy

PARAMETERS = {"shared_buffers": "16MB", "max_prepared_transactions": "10", "max_connections": "40", "log_min_duration_statement": "1s"}

# It runs its arguments, the last one after a line of input. It then prints the outcome, and that of another statement.
SESSION = """
import psycopg2, signal, sys, threading
connection = psycopg2.connect(host=sys.argv[1], dbname="postgres", user="app", password="app", application_name="session")
connection.autocommit, cursor = True, connection.cursor()
def run(statement):
    try:
        cursor.execute(statement)
        print("success", flush=True)
    except psycopg2.Error as error:
        print(error.pgcode or "disconnected", flush=True)
for statement in sys.argv[2:-1]:
    cursor.execute(statement)
print(flush=True), input()
(thread := threading.Thread(target=run, args=sys.argv[-1:])).start()
while sys.stdin.readline():
    connection.cancel()
thread.join()
run("select pg_sleep(0.2)")
"""

CANCELED = "57014"


def call(number, rest=""):
    return f"do $$ begin insert into commits values ({number}); commit; {rest} end $$"


class Cancels(patroni_faults.TestCase):
    settings, is_idle = {**INIT_SETTINGS, "parameters": PARAMETERS}, True

    def open_session(self, *statements):
        session = self.enterContext(subprocess.Popen(self.outside("python3", "-c", SESSION, self.primary.address, *statements),
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
        self.addCleanup(session.kill)
        self.assertEqual(session.stdout.readline(), "\n")
        return session

    def count_waiting(self, condition="true"):
        return int(self.primary.query(f"select count(*) from pg_stat_activity where wait_event = 'SyncRep' and {condition}"))

    def begin_commits(self, *sessions):
        for session in sessions:
            session.stdin.write("\n")
        wait_for("the commits to wait", lambda: self.count_waiting("application_name = 'session'") == len(sessions), 20)

    @contextlib.contextmanager
    def waiting_commits(self):
        """The standbys are at fault, so the primary keeps its role."""
        with self.no_failover(), self.synchronous.frozen(": walreceiver"), self.other.frozen(": walreceiver"):
            yield


class Module(Cancels):
    def expect_no_success_in_a_partition(self, *statements, cancels):
        session = self.open_session(*statements)
        with self.isolated_primary():
            outcome = session.communicate("\n") if not cancels else self.cancel(session)
            successor = self.wait_for_commit(self.synchronous)
        self.assertEqual((outcome[0].split()[0] == "success", successor.query("select count(*) from commits where n < 0")), (False, "0"))

    def cancel(self, session):
        self.begin_commits(session)
        return session.communicate("\n")

    def test_commit_that_succeeds_after_a_cancel_request_survives(self):
        """JDBC's setQueryTimeout sends one."""
        self.expect_no_success_in_a_partition("insert into commits values (-1)", cancels=True)

    def test_procedure_that_succeeds_under_statement_timeout_survives(self):
        """The client neither cancels anything nor sees a timeout."""
        self.expect_no_success_in_a_partition("set statement_timeout = '2s'", call(-1), cancels=False)

    def test_every_kind_of_commit_outlasts_every_cancel(self):
        def prepared(number):
            return "begin", f"insert into commits values ({number})", f"prepare transaction '{number}'"

        table = {
            ("insert into commits values (-1)",): "success",
            ("begin", "insert into commits values (-2)", "commit"): "success",
            ("begin", "insert into commits values (-3)", "commit and chain"): "success",
            ("begin; insert into commits values (-4); commit; select pg_sleep(0.2)",): "success",
            prepared(-5): "success",
            (*prepared(-6), "commit prepared '-6'"): "success",
            (*prepared(-7), "rollback prepared '-7'"): "success",
            (call(-8, "perform pg_sleep(600);"),): CANCELED,
            (call(-9, "insert into commits values (-10);"),): CANCELED,
        }
        for timeout in "0", "2s":
            with self.subTest(statement_timeout=timeout):
                sessions = [self.open_session(*statements[:-1], f"set statement_timeout = '{timeout}'", statements[-1])
                            for statements in table]
                with self.waiting_commits():
                    self.begin_commits(*sessions)
                    for session in sessions if timeout == "0" else ():
                        session.stdin.write("\n")
                        self.primary.query("select pg_cancel_backend(pid) from pg_stat_activity where application_name = 'session'")
                    time.sleep(3)
                    self.assertEqual((self.count_waiting(), self.primary.query("select n from commits where n < 0")), (len(table), ""))
                self.assertEqual([session.communicate()[0].split() for session in sessions], [[want, "success"] for want in table.values()])
                self.expect_success(self.primary.psql("commit prepared '-5'"))
                self.assertEqual(self.primary.query("with found as (delete from commits where n < 0 returning n) "
                                                    "select -n from found order by 1").split(), list("12345689"))

    def test_queries_can_still_be_cancelled(self):
        self.expect_success(self.primary.psql("create table checked (n int unique deferrable initially deferred)"))
        failed_commit = "do $$ begin insert into checked values (1), (1); commit; exception when others then null; end $$"
        session = self.open_session("insert into commits values (-1)", "begin; set transaction read only; commit", failed_commit,
                                    "set statement_timeout = '1s'", "select pg_sleep(600)")
        self.assertEqual(session.communicate("\n")[0].split(), [CANCELED, "success"])

    def test_only_a_connection_option_exempts_a_session(self):
        for statement in "set", "alter role app set", "alter database postgres set":
            self.assertEqual(self.primary.psql(f"{statement} quorate_commit.cancellable = on").returncode, 1)
        with self.waiting_commits():
            self.primary.run("timeout -s INT -k 3 2 psql -U postgres -c 'insert into commits values (-1)'")
            self.assertEqual(self.count_waiting(), 1)

    def test_own_sessions_neither_pile_up_nor_are_locked_out(self):
        """The applications' commits use every connection that they may."""
        request = json.dumps({"host": self.primary.host, "port": 5432, "write": True, "interval_seconds": 0.5, "timeout_seconds": 4,
                              "idle_seconds": 10})
        probe = f"(echo start; sleep 10) | python3 /scripts/admin.py probe-endpoint '{request}'"
        accounts = json.dumps({"format_version": "1.0", "apply": True, "databases": [], "roles": [{"name": "web"}]})

        def successes():
            lines = map(json.loads, self.expect_success(self.other.run(probe)).splitlines())
            return {not line["error"] for line in lines if "error" in line}

        self.assertEqual(successes(), {True})
        with self.waiting_commits():
            self.assertEqual(successes(), {False})
            wait_for("the probes to end", lambda: self.count_waiting() == 0, 10)
            for number in range(1, 41):
                self.primary.run_in_background(f"PGPASSWORD=app psql -h {self.primary.address} -U app postgres "
                                               f"-c 'insert into commits values (-{number})'")
            wait_for("the connections to run out", lambda: "connections-exhausted" in self.primary.findings() and self.count_waiting() > 28)
            probing = self.other.run_in_background(probe)
            time.sleep(5)
            self.assertLessEqual(self.count_waiting("usename <> 'app'"), 1)
            self.assertIn("no standby confirmed", self.other.admin("quorum-read").stderr)
            self.assertIn("no standby confirmed", self.primary.run(f"echo '{accounts}' | python3 /scripts/admin.py accounts").stderr)
            probing.wait()
            self.assertEqual(self.count_waiting("usename <> 'app'"), 0)

    def test_remaining_exceptions(self):
        """The guide lists them."""
        self.expect_success(self.primary.psql("grant select on commits to app"))
        local = self.open_session("set synchronous_commit = local", "insert into commits values (-1)")
        terminated = self.open_session("insert into commits values (-2)")
        retry = self.open_session("set lock_timeout = '1s'", "insert into commits values (-2) on conflict do nothing")
        reading = self.open_session("insert into commits values (-2) on conflict do nothing")
        writing = self.open_session("insert into commits values (-2) on conflict (n) do update set n = -2")
        with self.cut_between(self.primary, [self.synchronous, self.other], "-p tcp -m multiport --ports 5432"):
            self.begin_commits(terminated)
            outcomes = [session.communicate("\n")[0].split()[0] for session in (local, retry)]
            self.primary.query("select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'SyncRep'")
            outcomes += [terminated.communicate()[0].split()[0], reading.communicate("\n")[0].split()[0]]
            self.begin_commits(writing)
            self.primary.kill()
            successor = self.wait_for_commit(self.synchronous)
        self.assertEqual([outcome == "success" for outcome in outcomes], [True, False, False, True])
        self.assertEqual(successor.query("select count(*) from commits where n < 0"), "0")


class Images(Cancels):
    def libraries(self):
        return [member.query("show shared_preload_libraries") for member in self.members]

    def test_module_is_loaded_with_the_topologys_libraries(self):
        for libraries in "pg_stat_statements", "":
            changes = {**self.settings, "parameters": {**PARAMETERS, **({"shared_preload_libraries": libraries} if libraries else {})}}
            self.configure(**changes)
            text = configuration(**changes)
            for member in self.synchronous, self.other, self.primary:
                wait_for("a pending restart", lambda member=member, text=text: member.report("compare", text)["restarts"])
                self.expect_success(member.admin("restart"))
                self.wait_until_healthy()
                report = member.report("compare", text)
                self.assertEqual((report["restarts"], report["changes"], report.get("ineffective"), member.findings()), ([], [], None, []))
            self.assertEqual(self.libraries(), [f"{libraries},$libdir/quorate_commit".lstrip(",")] * 3)

    def test_member_whose_image_lacks_the_module_still_starts(self):
        """The primary has crashed with the module in its postgresql.conf, and needs a rewind."""
        with self.isolated_primary():
            self.primary.psql("insert into commits values (-1)", 1)
            self.primary.kill_container()
        self.wait_for_commit(self.synchronous)
        os.remove(*glob.glob(f"{self.primary.root}/usr/lib/postgresql/*/lib/quorate_commit.so"))
        self.expect_recovery()
        self.assertEqual(["commit-module-missing" in member.findings() for member in self.members], [True, False, False])
        self.assertFalse(self.members[0].was_cloned())


class Drivers(Cancels):
    def start_driver(self, name, *argv):
        root, output = os.environ["CLIENTS_ROOTFS"], pathlib.Path(self.directory, name)
        enter = 'mount --bind "$1" "$0/mnt"; mount --rbind /dev "$0/dev"; mount -t proc proc "$0/proc"; shift; exec chroot "$0" "$@"'
        with output.open("w") as file:
            driver = subprocess.Popen(["unshare", "--mount", "sh", "-ec", enter, root, os.environ["DRIVERS"], "env", "-C", "/mnt", "-i",
                                       "PATH=/usr/bin", "PGPASSWORD=app", "CANCEL_SECONDS=2", *argv], stdout=file)
        self.addCleanup(driver.wait)
        self.addCleanup(driver.kill)
        return lambda: [line.split()[2] for line in output.read_text().split("\n")[:-1] if line.startswith("committed")]

    def test_drivers_with_timeouts_lose_nothing_in_ten_partitions(self):
        Proxy(self)
        uri = "postgresql://127.0.0.1/postgres?user=app&sslmode=require"
        drivers = {
            "psycopg": self.start_driver("psycopg", "python3", "libpq.py", uri, "1000000"),
            "pgx": self.start_driver("pgx", "pgx/client", uri, "2000000"),
            "JDBC": self.start_driver("jdbc", "java", "-cp", "/usr/share/java/postgresql.jar", "Jdbc.java", f"jdbc:{uri}", "3000000"),
        }

        def wait_for_drivers():
            for name, commits in drivers.items():
                count = len(commits())
                wait_for(f"{name} to commit", lambda commits=commits, count=count: len(commits()) > count + 10)

        for _ in range(10):
            wait_for_drivers()
            with self.isolated_primary():
                wait_for("the drivers' commits to wait", lambda: self.count_waiting("usename = 'app'") >= len(drivers), 10)
                self.wait_for_commit(self.synchronous, self.other)
            self.expect_recovery()
            acknowledged = {name: commits() for name, commits in drivers.items()}
            stored = set(self.primary.query("select n from commits").split())
            self.assertEqual({name: set(numbers) - stored for name, numbers in acknowledged.items()}, dict.fromkeys(drivers, set()))
        print({name: len(numbers) for name, numbers in acknowledged.items()}, "successful statements", file=sys.stderr)


unittest.main()
