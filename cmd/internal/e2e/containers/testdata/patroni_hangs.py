"""Single hangs, and what the members report and do about them. patroni_cluster.py says how to run it."""
import contextlib
import time
import unittest

from patroni_cluster import INIT_SETTINGS, wait_for
from patroni_endpoint import TestCase
from patroni_faults import TIMEOUT, commands


class Hangs(TestCase):
    # Without these, PostgreSQL's own timeouts would end some of the faults.
    settings = {**INIT_SETTINGS, "parameters": {"shared_buffers": "16MB", "wal_sender_timeout": "0", "wal_receiver_timeout": "0",
                                                "max_standby_streaming_delay": "-1"}}

    def setUp(self):
        super().setUp()
        self.find_standbys()
        self.began = time.monotonic()

    def tearDown(self):
        super().tearDown()
        self.wait_for_endpoint()
        self.report_gap(self.began)

    def wait_for_finding(self, member, code):
        wait_for(f"{member.name} to report {code}", lambda: code in member.findings() or time.sleep(1), 90)

    def followers(self):
        return [follower["replica"].split("/")[0] for follower in self.primary.report("diagnose").get("followers", [])]

    def checkpointers(self):
        """Each changes with a restart or a crash of its server."""
        return [member.processes(": checkpointer") for member in self.members]

    @contextlib.contextmanager
    def no_restart(self):
        before = self.checkpointers()
        yield
        self.assertEqual(self.checkpointers(), before)

    def hung_sender(self, standby):
        return self.primary.frozen_process(f"backend_type = 'walsender' and application_name = '{standby.name}'")


class Primary(Hangs):
    def make_earlier_sender_synchronous(self):
        """Among WAL senders of equal priority, PostgreSQL prefers the one in the earlier slot."""
        name = self.primary.query("select application_name from pg_stat_get_wal_senders() with ordinality s "
                                  "join pg_stat_activity using (pid) order by ordinality limit 1")
        if self.recorded() != name:
            with self.cut_between(self.primary, [self.synchronous], "-p tcp -m multiport --ports 5432"):
                wait_for("the swap", lambda: self.recorded() == name)
            self.wait_until_healthy()
            self.find_standbys()
        self.assertEqual(self.synchronous.name, name)
        self.began = time.monotonic()

    def test_wal_sender_of_the_synchronous_standby_hangs(self):
        self.make_earlier_sender_synchronous()
        with self.no_restart(), self.hung_sender(self.synchronous):
            self.wait_for_finding(self.primary, "wal-sender-hung")
            self.wait_for_endpoint()
            self.assertEqual((self.recorded(), self.followers()), (self.other.name, [self.other.cluster]))
            wait_for("its standby to be unhealthy", lambda: not self.synchronous.is_healthy())
            time.sleep(TIMEOUT)
        wait_for("priorities", lambda: "sync" in self.primary.query("select sync_state from pg_stat_replication").split())

    def test_commits_past_a_hung_wal_sender_survive_a_failover(self):
        self.make_earlier_sender_synchronous()
        with self.hung_sender(self.synchronous):
            wait_for("the quorum", lambda: "quorum" in self.primary.query("select sync_state from pg_stat_replication"))
            self.wait_for_endpoint()
            self.primary.kill()
            self.assertEqual(self.wait_for_client(), self.other)

    def test_hung_wal_sender_of_the_last_standby(self):
        with self.hung_sender(self.other):
            self.synchronous.kill()
            self.assertEqual(self.wait_for_client(), self.primary)

    def test_hung_wal_sender_is_removed_in_the_end(self):
        with self.hung_sender(self.other):
            self.wait_for_finding(self.primary, "wal-sender-hung")
            wait_for("its standby to stream", lambda: self.other.cluster in self.followers() or time.sleep(10), 420)
            self.wait_until_healthy()
            self.assertEqual((self.wait_for_client(), self.primary.findings()), (self.primary, []))

    def test_replication_connections_are_dropped_silently(self):
        """New connections work, as after a NAT reset."""
        ports = self.primary.query("select string_agg(client_port::text, ',') from pg_stat_replication")
        with self.no_restart(), self.cut_between(self.primary, [self.synchronous, self.other], f"-p tcp -m multiport --ports {ports}"):
            wait_for("it to be unhealthy", lambda: not self.primary.is_healthy())
            self.wait_for_endpoint()
            self.wait_until_healthy()

    def test_port_8008_of_the_primary_is_blocked(self):
        with self.primary.cut_inbound("8008"):
            self.wait_for_finding(self.primary, "api-unreachable")
            self.assertTrue(self.primary.report("member").get("unreachable"))
            wait_for("the promotion", lambda: self.synchronous.is_primary() or time.sleep(1))
            self.wait_for_endpoint()
            self.wait_for_finding(self.other, "standby-unreachable")
        self.assertNotIn("pg_rewind", self.primary.log())

    def test_no_failover_if_port_8008_is_blocked_everywhere(self):
        with self.no_restart(), contextlib.ExitStack() as stack:
            for member in self.members:
                stack.enter_context(member.cut_inbound("8008"))
            self.wait_for_finding(self.primary, "api-unreachable")
            time.sleep(2 * TIMEOUT)
            stack.close()
            time.sleep(TIMEOUT)

    def test_backend_of_patronis_api_hangs(self):
        with self.no_restart(), self.primary.frozen_process("application_name = 'Patroni restapi'"):
            time.sleep(2 * TIMEOUT)
            self.wait_for_endpoint()
            self.wait_until_healthy()

    def test_no_failover_if_its_name_does_not_resolve(self):
        with self.no_restart(), contextlib.ExitStack() as stack:
            for hosts in (f"{standby.root}/etc/hosts" for standby in (self.synchronous, self.other)):
                stack.enter_context(commands(f"sed -i.all /{self.primary.host}/d {hosts}", f"mv {hosts}.all {hosts}"))
            time.sleep(2.5 * TIMEOUT)
            self.wait_for_endpoint()

    def test_checkpointer_hangs_while_it_locks_a_page(self):
        """Commits to other tables continue."""
        table, link = self.primary.query("select pg_relation_filepath('commits')"), f"{self.primary.root}/tmp/write-hang"
        self.expect_success(self.primary.psql("create table heartbeat ()"))
        self.primary.run_in_background("while psql -U postgres -c 'insert into heartbeat default values'; do sleep 2; done")
        with commands(f"ln -s /data/pgdata/{table} {link}", f"rm {link}"):
            self.primary.run_in_background("psql -U postgres -c checkpoint")
            wait_for("the promotion", lambda: self.synchronous.is_primary() or time.sleep(1))
            self.wait_for_endpoint()


class Standby(Hangs):
    def expect_restart(self, standby, process, code):
        """Afterwards, the standby can take over, although the fault has not ended."""
        with standby.frozen(process):
            with self.no_failover():
                self.wait_for_finding(standby, code)
                self.assertFalse(standby.is_healthy())
                wait_for("it not to count", lambda: standby.cluster not in self.followers())
                self.wait_until_healthy()
                self.assertEqual(standby.findings(), [])
            self.primary.kill()
            self.wait_for_endpoint()

    def test_standby_whose_wal_receiver_hangs_is_not_healthy(self):
        self.expect_restart(self.other, ": walreceiver", "wal-receiver-hung")

    def test_standby_whose_replay_hangs_is_not_healthy(self):
        self.expect_restart(self.other, ": startup", "replay-hung")

    def test_synchronous_standby_whose_replay_hangs_is_replaced(self):
        self.expect_restart(self.synchronous, ": startup", "replay-hung")

    def expect_report_without_restart(self, standby):
        with self.no_restart():
            self.wait_for_finding(standby, "replay-blocked")
            self.assertFalse(standby.is_healthy())
            wait_for("it not to count", lambda: standby.cluster not in self.followers())
            time.sleep(TIMEOUT)

    def test_paused_replay_is_reported_but_not_restarted(self):
        """Patroni resumes replay, unless it is paused itself."""
        self.expect_success(self.primary.run("patronictl pause --wait"))
        self.expect_success(self.other.psql("select pg_wal_replay_pause()"))
        self.expect_report_without_restart(self.other)
        self.expect_success(self.primary.run("patronictl resume"))

    def test_replay_that_waits_for_a_query_is_reported_but_not_restarted(self):
        self.expect_success(self.primary.psql("create table report as select 1 n"))
        wait_for("the table", lambda: self.other.query("table report"))
        self.other.run_in_background("psql -U postgres -c 'select pg_sleep(900) from report'")
        wait_for("the query", lambda: self.other.query("select 1 from pg_stat_activity where wait_event = 'PgSleep'"))
        self.expect_success(self.primary.psql("drop table report"))
        self.expect_report_without_restart(self.other)
        self.assertEqual(self.other.query("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'"), "t")

    def test_silent_primary_restarts_no_standby(self):
        """Without etcd, no standby is promoted."""
        before = self.checkpointers()[1:]
        with self.other.frozen("sidecar"), self.primary.frozen("pod"), self.other.frozen(": startup"):
            time.sleep(3 * TIMEOUT)
            self.assertEqual(self.checkpointers()[1:], before)


unittest.main()
