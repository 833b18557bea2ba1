import unittest

from pod import NAME, OTHER, STANDBY

from peers import Peer, find_obstacle
from stalls import Recovery, Sample, Sender
from verdict import HAND_OVER, RESTART, STEP_DOWN, Memory, Observations, judge

SUCCESSOR = Peer(STANDBY, True, True, True, position=100, reaches=frozenset({OTHER, "etcd"}))
FOLLOWER = Peer(OTHER, False, True, True, position=100, reaches=frozenset({STANDBY, "etcd"}))
CUT_OFF = [peer._replace(unreachable={NAME}) for peer in (SUCCESSOR, FOLLOWER)]
API_CUT_OFF = [peer._replace(api_unreachable={NAME}) for peer in (SUCCESSOR, FOLLOWER)]
LEADER = Peer(NAME, position=300, commits_through={STANDBY})
STARTUP, RECEIVER = 7, 8
NO_STALLS = {"volume-stalled": 0, "server-stalled": 0, "no-standby": 0}


def sample(now, sent=(200, 200), silent=()):
    """The primary has flushed its WAL up to 200. The IDs of its WAL senders are 1 and 2."""
    return Sample(True, 200, False, "", 1, [Sender(name, name == STANDBY, position, position, str(now // 10 * (name not in silent)), pid)
                                            for pid, name, position in zip((1, 2), (STANDBY, OTHER), sent, strict=True)])


def waiting(now, *waiters):
    return sample(now)._replace(lock_waiters=waiters)


def primary(now, stall="", **changes):
    """Returns the observations of a primary that commits, or that has had a stall since the time 0."""
    seen = Observations(now, NAME, timeout=20, leader=NAME, is_primary=True, is_paused=False, is_replaced=False, requested="",
                        sample=sample(now), stalls=NO_STALLS, quiet=0, flushing=0, accepting=0, late_at=0, peers=[SUCCESSOR, FOLLOWER],
                        primary=None, recovery=Recovery(), activity={})
    return seen._replace(**{**({"stalls": {**NO_STALLS, stall: now}, "quiet": now} if stall else {}), **changes})


def standby(now, hung=0, is_blocked=False, last_message=None, **changes):
    """Returns those of the asynchronous standby, which has received 200 and replayed 100. hung is the ID of a process."""
    return primary(now)._replace(**{
        "name": OTHER, "is_primary": False, "sample": Sample(False, 200, False, "", 0, []), "peers": [LEADER, SUCCESSOR], "primary": LEADER,
        "recovery": Recovery(STARTUP, RECEIVER, 100, is_blocked, last_message or str(now)),
        "activity": {pid: str(now * (pid != hung)) for pid in (STARTUP, RECEIVER)}, **changes})


def verdicts(observe, seconds=100):
    memory = Memory()
    for now in range(seconds + 1):
        verdict, memory = judge(observe(now), memory)
        yield now, verdict


class Verdicts(unittest.TestCase):
    def expect(self, table):
        """Each row has the observations at a time, and the time, the action and the stall of the first verdict with an action. If there
        is none, it has the stall of the last verdict."""
        for name, (observe, want) in table.items():
            with self.subTest(name):
                found = list(verdicts(observe))
                first = next(((now, verdict.action, verdict.stall) for now, verdict in found if verdict.action), found[-1][1].stall)
                self.assertEqual(first, want)

    def test_primary_that_cannot_commit(self):
        self.expect({
            "healthy": (primary, ""),
            "idle": (lambda t: primary(t, quiet=t), ""),
            "volume": (lambda t: primary(t, "volume-stalled"), (20, STEP_DOWN, "volume-stalled")),
            "server": (lambda t: primary(t, "server-stalled", sample=None), (20, STEP_DOWN, "server-stalled")),
            "longer timeout": (lambda t: primary(t, "volume-stalled", timeout=60), (60, STEP_DOWN, "volume-stalled")),
            "expired lease": (lambda t: primary(t, "volume-stalled", leader=""), (20, STEP_DOWN, "volume-stalled")),
            "switchover": (lambda t: primary(t, "volume-stalled", requested=STANDBY), (5, STEP_DOWN, "volume-stalled")),
            "switchover to the other standby": (lambda t: primary(t, "volume-stalled", requested=OTHER), "volume-stalled"),
            "switchover without a stall": (lambda t: primary(t, requested=STANDBY), ""),
            "locked page": (lambda t: primary(t, sample=waiting(t, "9 0", f"5 {t}")), (20, STEP_DOWN, "server-stalled")),
            "contended lock": (lambda t: primary(t, sample=waiting(t, f"9 {t // 9}")), ""),
            "lock held during slow flushes": (lambda t: primary(t, sample=waiting(t, "9 0"), flushing=t % 4), ""),
            "paused": (lambda t: primary(t, "volume-stalled", is_paused=True), "volume-stalled"),
            "no successor": (lambda t: primary(t, "volume-stalled", peers=[Peer(STANDBY), FOLLOWER]), "volume-stalled"),
            "a standby": (lambda t: primary(t, "volume-stalled", leader=STANDBY, is_primary=False), "volume-stalled"),
        })

    def test_primary_is_blamed_only_on_the_evidence_of_both_standbys(self):
        self.expect({
            "both report it": (lambda t: primary(t, "no-standby", peers=CUT_OFF), (20, STEP_DOWN, "primary-unreachable")),
            "idle behind a firewall": (lambda t: primary(t, quiet=t, peers=CUT_OFF), (20, STEP_DOWN, "primary-unreachable")),
            "one reports it": (lambda t: primary(t, "no-standby", peers=[CUT_OFF[0], FOLLOWER]), "no-standby"),
            "one is lost": (lambda t: primary(t, "no-standby", peers=[CUT_OFF[0], Peer(OTHER)]), "no-standby"),
            "there is only one": (lambda t: primary(t, "no-standby", peers=CUT_OFF[:1]), "no-standby"),
            "they have just returned": (lambda t: primary(t, "no-standby", peers=CUT_OFF if 50 < t < 60 else []), "no-standby"),
            "it sends no WAL": (lambda t: primary(t, "no-standby", sample=sample(t, (100, 100))), (20, STEP_DOWN, "server-stalled")),
            "the required sender sends none": (lambda t: primary(t, "no-standby", sample=sample(t, (100, 200))),
                                               (20, STEP_DOWN, "server-stalled")),
            "the other sender sends none": (lambda t: primary(t, "no-standby", sample=sample(t, (200, 100))), "no-standby"),
            "they receive no WAL": (lambda t: primary(t, "no-standby", sample=sample(t, (150, 150))), "no-standby"),
        })

    def test_primary_that_commits_but_accepts_no_new_clients(self):
        everywhere = [peer._replace(api_unreachable={NAME, STANDBY, OTHER} - {peer.name}) for peer in API_CUT_OFF]
        self.expect({
            "port 8008": (lambda t: primary(t, peers=API_CUT_OFF), (20, HAND_OVER, "")),
            "port 5432": (lambda t: primary(t, peers=CUT_OFF), (20, HAND_OVER, "")),
            "postmaster": (lambda t: primary(t, peers=CUT_OFF if t > 9 else [], accepting=t), (20, STEP_DOWN, "")),
            "DNS": (lambda t: primary(t, peers=[peer._replace(unresolved={NAME}) for peer in CUT_OFF]), ""),
            "load": (lambda t: primary(t, peers=API_CUT_OFF, late_at=t // 14), ""),
            "one reports it": (lambda t: primary(t, peers=[API_CUT_OFF[0], FOLLOWER]), ""),
            "there is only one": (lambda t: primary(t, peers=API_CUT_OFF[:1]), ""),
            "the successor's port is blocked too": (lambda t: primary(t, peers=everywhere), ""),
            "all have just been unblocked": (lambda t: primary(t, peers=everywhere if t < 50 else API_CUT_OFF if t < 62 else []), ""),
            "paused": (lambda t: primary(t, peers=API_CUT_OFF, is_paused=True), ""),
        })
        found = dict(verdicts(lambda t: primary(t, peers=API_CUT_OFF)))
        self.assertEqual([found[4].closed_port, found[5].closed_port, found[29].action, found[30].action], [0, 8008, HAND_OVER, STEP_DOWN])

    def test_silent_wal_sender_is_terminated_only_if_its_standby_works(self):
        found = dict(verdicts(lambda t: primary(t, sample=sample(t, silent=[OTHER]))))
        self.assertEqual([(found[t].terminates, found[t].hung_senders) for t in (14, 15, 20)], [((), ()), ((2,), ()), ((2,), (OTHER,))])
        self.assertEqual((found[100].action, found[100].commits_through), ("", (STANDBY,)))
        for peer in Peer(OTHER), FOLLOWER._replace(is_running=False), FOLLOWER._replace(is_fit=False):
            found = verdicts(lambda t, peer=peer: primary(t, sample=sample(t, silent=[OTHER]), peers=[SUCCESSOR, peer]))
            self.assertFalse(any(verdict.terminates for _, verdict in found))

    def test_primary_restarts_for_the_hung_wal_sender_of_its_last_standby(self):
        def alone(now, **changes):
            return primary(now, "no-standby", sample=sample(now, silent=[OTHER]), peers=[Peer(STANDBY), FOLLOWER])._replace(**changes)

        self.expect({
            "last standby": (alone, (40, RESTART, "no-standby")),
            "commits flow": (lambda t: alone(t, stalls=NO_STALLS), ""),
            "paused": (lambda t: alone(t, is_paused=True), "no-standby"),
        })
        self.assertEqual(dict(verdicts(alone))[5].commits_through, ())

    def test_hung_wal_sender_is_tolerated_for_five_minutes(self):
        for sample_at, want in (lambda t: sample(t, silent=[OTHER]), 320), (lambda t: sample(t)._replace(is_checkpoint_blocked=True), 300):
            found = verdicts(lambda t, sample_at=sample_at: primary(t, sample=sample_at(t)), 330)
            self.assertEqual([(now, verdict.action) for now, verdict in found if verdict.action], [(want, RESTART)])

    def test_standby_restarts_only_while_the_primary_commits_without_it(self):
        self.expect({
            "healthy": (standby, ""),
            "replay": (lambda t: standby(t, STARTUP), (20, RESTART, "replay-hung")),
            "receiver": (lambda t: standby(t, RECEIVER), (20, RESTART, "wal-receiver-hung")),
            "its server stops responding too": (lambda t: standby(t, STARTUP, sample=None), (20, RESTART, "replay-hung")),
            "silent primary": (lambda t: standby(t, STARTUP, primary=None), "replay-hung"),
            "receiver of a silent primary": (lambda t: standby(t, RECEIVER, primary=None), ""),
            "commits wait": (lambda t: standby(t, STARTUP, primary=Peer(NAME)), "replay-hung"),
            "it is synchronous": (lambda t: standby(t, STARTUP, primary=Peer(NAME, commits_through={STANDBY, OTHER})), "replay-hung"),
            "Patroni is paused": (lambda t: standby(t, STARTUP, is_paused=True), "replay-hung"),
            "slow volume": (lambda t: standby(t, STARTUP, flushing=t % 8), ""),
            "unknown activity": (lambda t: standby(t, activity={STARTUP: "", RECEIVER: ""}), ""),
            "blocked replay": (lambda t: standby(t, STARTUP, is_blocked=True), "replay-blocked"),
            "blocked replay and a hung receiver": (lambda t: standby(t, RECEIVER, is_blocked=True), "wal-receiver-hung"),
            "briefly blocked replay": (lambda t: standby(t, is_blocked=t > 69), ""),
        })

    def test_restarts_back_off(self):
        restarts = [now for now, verdict in verdicts(lambda t: standby(t, STARTUP), 1000) if verdict.action]
        self.assertEqual(restarts, [20, 80, 200, 440, 920])

    def test_wal_receiver_is_terminated_only_if_the_primary_has_more_wal(self):
        for leader, want in (LEADER, 15), (LEADER._replace(position=200), None), (None, None):
            found = verdicts(lambda t, leader=leader: standby(t, last_message="the same", primary=leader))
            self.assertEqual(next((now for now, verdict in found if verdict.terminates == (RECEIVER,)), None), want)

    def test_replaced_primary_stops(self):
        self.expect({
            "replaced": (lambda t: primary(t, leader=STANDBY, is_replaced=True), (5, STEP_DOWN, "")),
            "demoted in time": (lambda t: primary(t, leader=STANDBY, is_replaced=True, is_primary=t < 4), ""),
            "paused": (lambda t: primary(t, leader=STANDBY, is_replaced=True, is_paused=True), ""),
        })

    def test_successor_needs_every_condition(self):
        self.assertFalse(find_obstacle([SUCCESSOR, FOLLOWER]))
        for change in {"is_running": False}, {"is_paused": True}, {"reaches": {"etcd"}}, {"reaches": {STANDBY, OTHER}}:
            self.assertTrue(find_obstacle([SUCCESSOR._replace(**change), FOLLOWER]), change)
            self.assertTrue(find_obstacle([SUCCESSOR, FOLLOWER._replace(**change)]), change)
        for field in "is_synchronous", "is_fit":
            self.assertTrue(find_obstacle([SUCCESSOR._replace(**{field: False}), FOLLOWER]))

    def test_switchover_needs_a_synchronous_target_but_no_other_standby(self):
        self.assertFalse(find_obstacle([SUCCESSOR, Peer(OTHER)], STANDBY))
        self.assertTrue(find_obstacle([SUCCESSOR, FOLLOWER], OTHER))
