import json

import pod
from pod import NAME, STANDBY

import clients
import health

CONFIG = {"synchronous_mode": True, "synchronous_mode_strict": True, "failsafe_mode": True}
LIVE = {"synchronous_standby_names": f'"{STANDBY}"', "synchronous_commit": "on", "fsync": "on", "full_page_writes": "on"}


class Health(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()
        self.etcd.set(config=CONFIG, leader=NAME, sync={"leader": NAME, "sync_standby": STANDBY})
        self.patch("threading.Timer")

    def problem(self, is_standby=False, receiver="streaming", lag=None, is_paused=False, **live):
        """Returns the column of the health table that is set."""
        self.sql.rows["pg_is_in_recovery"] = [(is_standby, receiver, lag, is_paused, {**LIVE, **live})]
        row = json.loads(pod.output_of(health.member))
        return next((column for column, value in row.items() if value is True), None)

    def test_healthy(self):
        self.assertEqual(self.problem(), None)
        self.etcd.set(leader=STANDBY, sync={})
        self.assertEqual(self.problem(is_standby=True, synchronous_standby_names=""), None)

    def test_components_that_are_down(self):
        self.patroni.status["state"] = "starting"
        self.assertEqual(self.problem(), "stopped")
        self.etcd.set(config={**CONFIG, "pause": True})
        self.assertEqual(self.problem(), "paused")
        self.etcd.is_up = False
        self.assertEqual(self.problem(), "etcd_unhealthy")

    def test_primary_must_be_able_to_commit(self):
        for stall, want in ("volume-stalled", "stopped"), ("server-stalled", "stopped"), ("primary-unreachable", "no_failover_candidate"):
            self.publish(stall=stall)
            self.assertEqual(self.problem(), want)
        self.publish(stall="no-standby")
        self.assertEqual(self.problem(), "no_failover_candidate")
        self.etcd.set(config={**CONFIG, "quorate": {"single_copy": "blocked"}})
        self.assertEqual(self.problem(), None)
        self.free_bytes = 0
        self.assertEqual(self.problem(), "stopped")

    def test_patroni_settings_that_can_lose_commits(self):
        for name in CONFIG:
            for value, want in (False, "weakened"), (None, "weakened"), ("quorum", "weakened"), ("on", None):
                self.etcd.set(config={**CONFIG, name: value})
                self.assertEqual(self.problem(), want, (name, value))

    def test_server_settings_that_can_lose_commits(self):
        for name, safe, unsafe in (
            ("synchronous_commit", ["remote_apply"], ["local", "remote_write", "off"]), ("fsync", [], ["off"]),
            ("full_page_writes", [], ["off"]), ("synchronous_standby_names", ['2 ("a","b")', 'ANY 1 ("a")'], ["", "*", 'ANY 1 ("a","b")']),
        ):
            for value in safe + unsafe:
                self.assertEqual(self.problem(**{name: value}), "weakened" if value in unsafe else None, (name, value))

    def test_wildcard_of_an_earlier_launcher_blocks_no_restart(self):
        del self.patroni.status["tags"]
        self.assertEqual(self.problem(synchronous_standby_names="*"), None)

    def test_replacement_needs_evidence_that_the_standby_cannot_catch_up(self):
        def is_advised(oldest, history):
            self.etcd.set(leader=STANDBY, history=history)
            self.sql.rows = {"greatest": [(5 << 24,)], "pg_ls_dir": [(False, pod.segment_name(1, oldest)[8:])]}
            return "quorate replace" in health.why_not_streaming(clients.Store(), {"timeline": 1})

        self.assertEqual([is_advised(5, []), is_advised(5, [[1, 5 << 24, ""]]), is_advised(6, []), is_advised(5, [[1, 4 << 24, ""]])],
                         [False, False, True, True])
        self.free_bytes = 0
        self.assertFalse(is_advised(6, []))

    def test_primary_needs_the_leader_key_and_a_candidate(self):
        self.etcd.set(sync={"leader": NAME, "sync_standby": None})
        self.assertEqual(self.problem(), "no_failover_candidate")
        self.etcd.set(leader=STANDBY)
        self.assertEqual(self.problem(), "unlocked")

    def test_single_copy_needs_no_standby_and_only_an_accepted_one_may_commit(self):
        for state, is_strict, want in ("blocked", True, None), ("blocked", False, "weakened"), ("accepted", False, None):
            self.etcd.set(sync={}, config={**CONFIG, "synchronous_mode_strict": is_strict, "quorate": {"single_copy": state}})
            self.assertEqual(self.problem(synchronous_standby_names='"none"' if is_strict else ""), want, state)

    def test_standby_must_stream_and_replay(self):
        self.assertEqual(self.problem(True, receiver=None), "not_streaming")
        self.assertEqual(self.problem(True, lag=64 << 20), None)
        self.assertEqual(self.problem(True, lag=(64 << 20) + 1), "replay_lagging")

    def test_hangs(self):
        self.publish(closed_port=8008)
        self.assertEqual(self.problem(), "unreachable")
        for stall, want in ("wal-receiver-hung", "not_streaming"), ("replay-hung", "replay_lagging"), ("replay-blocked", "replay_lagging"):
            self.publish(stall=stall)
            self.assertEqual(self.problem(True, lag=0), want)
        self.patroni.status["pending_restart"] = True
        self.assertEqual(self.problem(True, lag=1, is_paused=True), None)

    def test_lag_does_not_block_the_restart_that_resumes_replay(self):
        for is_paused, is_pending, want in (True, True, None), (True, False, "replay_lagging"), (False, True, "replay_lagging"):
            self.patroni.status["pending_restart"] = is_pending
            self.assertEqual(self.problem(True, lag=1 << 30, is_paused=is_paused), want)

    def test_no_quorum_needs_no_leader_and_no_replication(self):
        self.assertEqual(pod.output_of(health.no_quorum), "")
        self.etcd.is_up = False
        self.assertEqual(pod.output_of(health.no_quorum), "no primary\n")
        self.sql.rows["pg_stat_replication"] = [(1,)]
        self.assertEqual(pod.output_of(health.no_quorum), "")

    def test_failed_queries_do_not_show_that_there_is_no_quorum(self):
        self.etcd.is_up = self.sql.is_up = False
        self.assertEqual(pod.output_of(health.no_quorum), "no primary\n")
        self.start_server()
        with self.assert_failure():
            health.no_quorum()

    def test_commit_runs_on_the_primary_and_needs_a_confirmation(self):
        self.etcd.set(leader=STANDBY)
        self.sql.rows["select n"] = [(1,), (2,)]
        self.assertEqual(pod.output_of(health.commit, "select n"), "1\n2\n")
        self.assertEqual(self.sql.logins[0]["host"], f"{STANDBY}.db.test")
        self.sql.notices.append("WARNING:  canceling wait for synchronous replication due to user request")
        with self.assert_failure():
            health.commit("select n")

    def test_quorum_read_writes_unless_there_is_a_single_copy(self):
        for own, writes in ({}, True), ({"single_copy": "blocked"}, False):
            self.etcd.set(config={**CONFIG, "quorate": own})
            health.quorum_read()
            self.assertEqual("pg_logical_emit_message" in self.sql.statements[-1][1], writes)

    def test_progress_rises_with_the_data_and_the_replay(self):
        def progress(title):
            pod.write(f"{self.root}/cmdline", title)
            return int(pod.output_of(health.progress).split()[-1])

        self.patch("glob.glob", lambda _: [f"{self.root}/cmdline", f"{self.root}/exited"])
        values = [progress("postgres")]
        pod.write(f"{self.data}/base/1", "page")
        values += [progress("postgres"), *(progress(f"postgres: startup recovering {pod.segment_name(1, n)}") for n in (254, 255, 256))]
        self.assertEqual(values, sorted(set(values)))
