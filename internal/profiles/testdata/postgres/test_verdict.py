import unittest

from pod import NAME, OTHER, STANDBY

from peers import Peer, find_obstacle
from stalls import Sample, Sender
from verdict import STEP_DOWN, Memory, Observations, judge

SUCCESSOR = Peer(STANDBY, True, True, True, position=100, reaches=frozenset({OTHER, "etcd"}))
FOLLOWER = Peer(OTHER, False, True, True, position=100, reaches=frozenset({STANDBY, "etcd"}))
CUT_OFF = [peer._replace(unreachable={NAME}) for peer in (SUCCESSOR, FOLLOWER)]
NO_STALLS = {"volume-stalled": 0, "server-stalled": 0, "no-standby": 0}


def sample(now, sent=(200, 200)):
    """The primary has flushed its WAL up to 200."""
    return Sample(True, 200, False, "", 1, [Sender(name, name == STANDBY, position, position, str(now // 10))
                                            for name, position in zip((STANDBY, OTHER), sent, strict=True)])


def primary(now, stall="", **changes):
    """Returns the observations of a primary that commits, or that has had a stall since the time 0."""
    seen = Observations(now, NAME, timeout=20, leader=NAME, is_primary=True, is_paused=False, is_replaced=False, requested="",
                        sample=sample(now), stalls=NO_STALLS, quiet=0, peers=[SUCCESSOR, FOLLOWER])
    return seen._replace(**{**({"stalls": {**NO_STALLS, stall: now}, "quiet": now} if stall else {}), **changes})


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
            "they receive no WAL": (lambda t: primary(t, "no-standby", sample=sample(t, (150, 150))), "no-standby"),
        })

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
