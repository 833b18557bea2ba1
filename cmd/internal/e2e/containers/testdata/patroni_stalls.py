"""When a primary that cannot commit gives up its role, and when it must not. patroni_cluster.py says how to run it."""
import contextlib
import time
import unittest

from patroni_cluster import INIT_SETTINGS, sh, wait_for
from patroni_faults import TIMEOUT, TestCase

FOR_EVER = 3600

REJECT_RENEWALS = """
import os
from patroni.dcs import etcd3
def keep_alive(*arguments, original=etcd3.Etcd3Client.lease_keepalive, **options):
    if os.path.exists("/tmp/reject"):
        raise etcd3.Unknown(2, "not a primary lessor", 200)
    return original(*arguments, **options)
etcd3.Etcd3Client.lease_keepalive = keep_alive
"""


class Stalls(TestCase):
    def expect_cause(self, code):
        wait_for(f"the cause {code}", lambda: self.primary.cause() == code, 60)
        self.assertFalse(self.primary.is_healthy())

    def expect_takeover(self):
        wait_for("the promotion", lambda: self.synchronous.is_primary() or time.sleep(1))
        self.wait_for_commit(self.synchronous)

    def wait_for_step_down(self):
        wait_for("the step-down", lambda: not self.primary.processes("patroni"))

    def wait_until_settled(self):
        """The primary writes WAL until it has measured its standbys."""
        time.sleep(30)
        self.find_standbys()


class Busy(Stalls):
    def test_flushes_hang(self):
        """The primary measures a standby again once that has reconnected."""
        self.other.query("select pg_terminate_backend(pid) from pg_stat_wal_receiver")
        wait_for("the standby", lambda: self.primary.query("select count(*) from pg_stat_replication where state = 'streaming'") == "2")
        with self.primary.slow_flushes(FOR_EVER):
            self.expect_cause("volume-stalled")
            self.expect_takeover()
            self.assertEqual(self.primary.findings(), ["volume-stalled"])
        self.expect_recovery()
        self.assertEqual(self.members[0].findings(), [])

    def test_wal_senders_are_frozen(self):
        with self.primary.frozen(": walsender"):
            self.expect_takeover()

    def test_wal_senders_cannot_read_the_wal(self):
        self.primary.psql("select pg_logical_emit_message(true, '', repeat('x', 2000000))")  # more than wal_buffers
        with self.primary.flag("sender-error"):
            self.primary.query("select pg_terminate_backend(pid) from pg_stat_replication")
            self.assertNotEqual(self.wait_for_client(), self.primary)

    def test_switchover_ends_a_shutdown_that_hangs(self):
        with self.primary.frozen(": background writer"):
            self.expect_success(self.primary.admin("switchover", self.synchronous.name))
            self.expect_takeover()

    def test_only_etcd_connects_the_primary(self):
        with self.primary.cut_inbound("server"), self.primary.cut_inbound("patroni"), self.primary.cut_outbound("patroni"):
            self.expect_takeover()

    def test_replaced_primary_is_stopped_while_its_patroni_is_frozen(self):
        with self.primary.frozen("patroni"):
            self.expect_takeover()
            wait_for("it to stop accepting writes", lambda: not self.primary.is_primary())

    def test_primary_stays_out_after_a_restart_and_resumes_without_a_successor(self):
        """The successor publishes that it is ready, but then takes no part in the election."""
        sh(f"cd {self.synchronous.root}/scripts; echo 'is_healthiest_node = lambda *_: False' >> eligibility.py")
        self.synchronous.stop_container()
        self.synchronous.start_container()
        with self.other.cut_outbound("server"):
            wait_for("it to be synchronous again", lambda: self.synchronous.is_healthy() and self.recorded() == self.synchronous.name)
        self.wait_until_healthy()
        with self.primary.slow_flushes(FOR_EVER):
            self.wait_for_step_down()
        self.primary.kill_container()
        self.primary.start_container()
        time.sleep(TIMEOUT)
        self.assertEqual(self.primary.processes("patroni"), [])
        self.assertEqual(self.wait_for_client(), self.primary)
        self.assertEqual(self.primary.query("select timeline_id from pg_control_checkpoint()"), "2")  # it was not promoted again

    def expect_primary_to_wait(self, *faults):
        with self.no_failover(), contextlib.ExitStack() as stack:
            for fault in faults:
                stack.enter_context(fault)
            time.sleep(2 * TIMEOUT)
            self.assertFalse(self.primary.is_healthy())
            return self.primary.cause()

    def test_no_step_down_while_paused(self):
        self.expect_success(self.primary.run("patronictl pause --wait"))
        self.assertEqual(self.expect_primary_to_wait(self.primary.frozen("data_volume")), "volume-stalled")
        self.expect_success(self.primary.run("patronictl resume"))

    def test_no_step_down_if_the_standbys_cannot_reach_each_other(self):
        with self.other.firewall(f"OUTPUT -d {self.synchronous.address} -p tcp --dport 5432 -j DROP"):
            wait_for("the warning", lambda: "standby-unreachable" in self.other.findings())
            self.expect_primary_to_wait(self.primary.frozen("data_volume"))

    def test_no_step_down_when_both_standbys_return(self):
        with self.no_failover():
            self.expect_primary_to_wait(self.synchronous.cut_outbound("server"), self.other.cut_outbound("server"))
            time.sleep(TIMEOUT)

    def test_no_step_down_for_refused_logins(self):
        alter = "set synchronous_commit = local; alter role " + self.primary.query("select min(usename) from pg_stat_replication")
        self.expect_success(self.primary.psql(f"{alter} nologin"))
        self.primary.query("select pg_terminate_backend(pid) from pg_stat_replication")
        (undo := contextlib.ExitStack()).callback(self.primary.psql, f"{alter} login")
        self.assertEqual(self.expect_primary_to_wait(undo), "no-standby")

    def test_no_step_down_if_the_successor_has_no_etcd(self):
        self.expect_primary_to_wait(self.synchronous.killed("sidecar"), self.primary.frozen("data_volume"))

    def test_no_step_down_if_every_volume_is_slow(self):
        self.expect_primary_to_wait(self.synchronous.slow_flushes(12), self.other.slow_flushes(12), self.primary.slow_flushes(FOR_EVER))

    def test_no_step_down_if_the_standbys_are_stalled(self):
        self.assertEqual(self.expect_primary_to_wait(*(m.frozen(": walreceiver") for m in (self.synchronous, self.other))), "no-standby")

    def test_no_step_down_for_lock_waits(self):
        """No session can log in or commit, and the watchdog loses its own."""
        disconnect = "select pg_terminate_backend(pid) from pg_stat_activity where state = 'idle' and application_name = ''"
        with self.no_failover():
            self.expect_success(self.primary.psql(f"lock commits, pg_authid, pg_class; {disconnect}; select pg_sleep({2 * TIMEOUT})"))

    def test_primary_without_a_postmaster_is_replaced_although_it_commits(self):
        """No application can open a connection."""
        self.wait_for_client()
        with self.primary.frozen("bin/postgres\0"):
            self.assertFalse(self.primary.is_healthy())
            self.expect_takeover()

    def test_primary_behind_a_stateful_firewall_is_replaced_although_it_commits(self):
        self.wait_for_client()
        with self.primary.firewall("INPUT -p tcp --syn --dport 5432 -j DROP"):
            self.expect_takeover()

    def test_no_demotion_if_etcd_rejects_a_renewal(self):
        """A sidecar that was etcd's leader does so after a stall, but only if a request is pending at that moment."""
        with open(f"{self.primary.root}/scripts/eligibility.py", "a") as file:
            file.write(REJECT_RENEWALS)
        self.primary.kill_container()
        self.expect_recovery()
        with self.no_failover(), self.primary.flag("reject"):
            time.sleep(8)
        self.assertIn("not a primary lessor", self.primary.log())

    def test_interrupted_switchover_does_not_happen_later(self):
        with self.no_failover():
            with self.primary.frozen(": checkpointer"):
                command = self.primary.run_in_background(f"python3 /scripts/admin.py switchover {self.synchronous.name}")
                wait_for("Patroni to begin", lambda: "demoting myself" in self.primary.log())
                with self.primary.killed("admin.py\0switchover"):
                    command.wait()
                wait_for("the request to expire", lambda: not self.stored("failover"), 40)
            time.sleep(10)

    def test_switchover_that_has_timed_out_does_not_happen_later(self):
        with self.no_failover():
            with self.primary.frozen(": checkpointer"):
                self.assertEqual(self.synchronous.admin("take-over").returncode, 1)
            time.sleep(10)


class Idle(Stalls):
    is_idle = True

    def test_probes_write_no_wal(self):
        def is_quiet():
            before = self.primary.query(position := "select pg_current_wal_insert_lsn()")
            for member in self.members:
                self.assertEqual((member.is_healthy(), member.findings()), (True, []))
                time.sleep(7)
            return self.primary.query(position) == before

        wait_for("twenty seconds without WAL", is_quiet, 180)

    def test_idle_primary_with_a_frozen_volume(self):
        self.wait_until_settled()
        with self.primary.frozen("data_volume"):
            self.assertFalse(self.primary.is_healthy())
            self.expect_cause("volume-stalled")
            self.expect_takeover()

    def test_idle_primary_with_a_blocked_port(self):
        self.wait_until_settled()
        with self.primary.cut_inbound("server"):
            self.assertFalse(self.synchronous.is_healthy())
            self.expect_cause("primary-unreachable")
            self.expect_takeover()

    def test_idle_primary_behind_a_stateful_firewall(self):
        self.wait_until_settled()
        with self.primary.firewall("INPUT -p tcp --syn --dport 5432 -j DROP"):
            self.expect_cause("primary-unreachable")
            self.expect_takeover()

    def test_idle_primary_whose_flushes_fail(self):
        self.wait_until_settled()
        with self.primary.flag("flush-error"):
            self.expect_takeover()
            self.assertIn("volume-read-only", self.primary.findings())

    def test_idle_synchronous_standby_with_a_frozen_volume(self):
        self.wait_until_settled()
        with self.no_failover(), self.synchronous.frozen("data_volume"):
            wait_for("the swap", lambda: self.recorded() == self.other.name)
            self.assertEqual(self.synchronous.findings(), ["volume-stalled"])


class Switchover(Stalls):
    settings = {**INIT_SETTINGS, "failoverTimeoutSeconds": 300}

    def test_switchover_leaves_a_frozen_volume(self):
        with self.primary.frozen("data_volume"):
            self.assertEqual(self.primary.admin("switchover", self.other.name).returncode, 1)
            self.assertEqual(self.other.admin("take-over").returncode, 1)
            self.expect_success(self.primary.admin("switchover", self.synchronous.name))
            self.expect_takeover()

    def test_take_over_from_a_frozen_server(self):
        with self.primary.frozen("server"):
            self.expect_success(self.synchronous.admin("take-over"))
            self.expect_takeover()


class LongQuery(Stalls):
    settings = {**INIT_SETTINGS, "parameters": {"shared_buffers": "16MB", "max_standby_streaming_delay": "15min"}}

    def block_replay(self, *standbys):
        self.expect_success(self.primary.psql("create table report as select generate_series(1, 1000) n"))
        for standby in standbys:
            wait_for("the table", lambda standby=standby: standby.query("select count(*) from report") == "1000")
            standby.run_in_background("psql -U postgres -c 'select pg_sleep(900), count(*) from report'")
            wait_for("the query", lambda standby=standby: standby.query("select 1 from pg_stat_activity where wait_event = 'PgSleep'"))
        self.expect_success(self.primary.psql("delete from report where n % 2 = 0"))
        self.expect_success(self.primary.psql("vacuum report"))

    def test_queries_hold_up_neither_the_promotion_nor_the_other_standby(self):
        self.block_replay(self.synchronous, self.other)
        with self.primary.frozen("network"):
            self.expect_takeover()

    def test_standby_with_blocked_replay_is_replaced(self):
        self.block_replay(self.synchronous)
        wait_for("the swap", lambda: self.recorded() == self.other.name)
        self.assertEqual(self.synchronous.query("select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'"), "t")


unittest.main()
