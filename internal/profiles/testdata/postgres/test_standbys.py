import itertools
import random
import unittest

import pod
from pod import NAME, OTHER, STANDBY

import etcd_leader
from standbys import Handover, Selector, Standby

NEAR, FAR = "near", "far"


class Selection(unittest.TestCase):
    """A cycle takes two seconds, in which the primary writes. The selected standbys are recorded at once."""

    def setUp(self):
        self.selector, self.now, self.recorded, self.changes = Selector(), 0, {FAR}, 0
        self.delays, self.positions, self.connections, self.stalled, self.unfit = {NEAR: 0.02, FAR: 0.08}, {}, {NEAR: 1, FAR: 2}, (), ()
        self.count, self.requested, self.noise = 1, "", lambda: 0

    def run_for(self, seconds):
        for _ in range(seconds // 2):
            self.now += 2
            self.positions.update({name: self.now for name in self.delays if name not in self.stalled})
            self.selector.observe(self.now, self.now, [Standby(name, self.connections[name], self.positions[name], delay + self.noise(),
                                                               name not in self.unfit) for name, delay in self.delays.items()])
            selected = self.selector.select(self.recorded, self.count, self.requested) or self.recorded
            self.recorded, self.changes = selected, self.changes + (selected != self.recorded)
        return self.recorded

    def test_nearer_standby_must_stay_healthy_first(self):
        self.assertEqual(self.run_for(16), {FAR})
        self.connections[NEAR] = 3
        self.assertEqual(self.run_for(16), {FAR})
        self.assertEqual(self.run_for(8), {NEAR})

    def test_a_fifth_is_nearer(self):
        self.delays = {NEAR: 0.08, FAR: 0.1}
        self.assertEqual(self.run_for(24), {NEAR})

    def test_similar_distances_do_not_flap(self):
        for seed, (near, far) in itertools.product(range(5), ((0.04, 0.04), (0.04, 0.043), (0.001, 0.002))):
            with self.subTest(seed=seed, near=near, far=far):
                self.setUp()
                self.delays, self.noise = {NEAR: near, FAR: far}, lambda source=random.Random(seed): source.expovariate(1 / 0.004)  # noqa: B008
                self.run_for(3600)
                self.assertLessEqual(self.changes, 1)

    def test_stalled_standby_is_replaced_and_waits_longer_after_a_relapse(self):
        self.run_for(24)
        for probation in 20, 60:
            self.stalled = (NEAR,)
            self.assertEqual(self.run_for(4), {FAR})
            self.stalled = ()
            self.assertEqual(self.run_for(probation - 2), {FAR})
            self.assertEqual(self.run_for(4), {NEAR})

    def test_nothing_changes_if_all_standbys_stall(self):
        self.run_for(24)
        self.stalled = (NEAR, FAR)
        self.assertEqual(self.run_for(60), {NEAR})

    def test_standby_that_cannot_take_over_is_the_last_resort(self):
        self.unfit = (NEAR,)
        self.assertEqual(self.run_for(60), {FAR})
        self.stalled = (FAR,)
        self.assertEqual(self.run_for(4), {NEAR})

    def test_switchover_keeps_its_target(self):
        self.requested = FAR
        self.assertEqual(self.run_for(60), {FAR})
        self.requested = ""
        self.assertEqual(self.run_for(2), {NEAR})
        self.requested = FAR
        self.assertEqual(self.run_for(2), {NEAR, FAR})
        self.stalled = (FAR,)
        self.assertEqual(self.run_for(4), {NEAR})

    def test_both_standbys_while_they_are_healthy(self):
        self.count = 2
        self.assertEqual(self.run_for(24), {NEAR, FAR})
        self.assertEqual((self.run_for(600), self.changes), ({NEAR, FAR}, 1))
        self.stalled = (FAR,)
        self.assertEqual(self.run_for(4), {NEAR})

    def test_idle_primary_writes_only_until_the_delays_are_known(self):
        self.run_for(4)
        self.assertTrue(self.selector.needs_wal())
        self.run_for(20)
        self.assertFalse(self.selector.needs_wal())


class Primary:
    """Between any two calls, clients commit and standbys catch up. Writes to etcd can fail, or take effect later. Reads can be stale."""

    def __init__(self, source, is_faulty=True):
        self.random, self.is_faulty = source, is_faulty
        self.position, self.acknowledged, self.received, self.names = 0, 0, dict.fromkeys("abc", 0), None
        self.versions, self.read, self.delayed, self.loading = [set()], 0, [], []

    def happens(self, probability):
        return self.is_faulty and self.random.random() < probability

    def step(self):
        self.position += self.random.randrange(3)
        for name in self.received:
            if not self.happens(0.6):
                self.received[name] = self.position
        if self.loading and self.happens(0.5):
            self.names = self.loading.pop()
        if self.names:
            self.acknowledged = max(self.acknowledged, min(self.received[name] for name in self.names))
        if self.delayed and self.happens(0.3):
            self.write(*self.delayed.pop(0))
        if behind := [name for name in self.versions[-1] if self.received[name] < self.acknowledged]:
            raise AssertionError(f"{behind} may be promoted, but lack acknowledged commits")

    def write(self, version, names):
        if is_current := version == len(self.versions) - 1:
            self.versions.append(names)
        return is_current

    def recorded(self):
        self.read = self.random.randrange(len(self.versions)) if self.happens(0.2) else len(self.versions) - 1
        return self.versions[self.read]

    def required(self):
        self.step()
        return self.names

    def require(self, names):
        self.step()
        self.loading = [names or None]
        if self.happens(0.2):
            return None
        self.names = self.loading.pop()
        return self.position

    def wait_until_confirmed(self, names, position):
        self.step()
        return all(self.received[name] >= position for name in names)

    def record(self, names):
        self.step()
        if self.happens(0.3):
            self.delayed.append((self.read, names))
            return False
        is_written = self.write(self.read, names)
        self.read += is_written
        self.step()
        return is_written


class Handovers(unittest.TestCase):
    def test_recorded_standbys_have_every_acknowledged_commit(self):
        for seed in range(300):
            with self.subTest(seed=seed):
                source = random.Random(seed)
                primary, handover = Primary(source), Handover(is_promoted=True)
                for _ in range(60):
                    if primary.happens(0.05):  # the container restarts
                        primary.names, primary.loading, handover = None, [], Handover()
                    handover.advance(primary, primary.recorded(), set(source.sample("abc", source.randrange(3))))
                primary.is_faulty = False
                handover.advance(primary, primary.recorded(), {"a"})
                self.assertEqual((primary.versions[-1], primary.names), ({"a"}, {"a"}))

    def test_a_standby_is_recorded_throughout_a_change(self):
        primary, handover = Primary(random.Random(1), is_faulty=False), Handover(is_promoted=True)
        for selected in {"a"}, {"a"}, {"b"}, set(), {"b"}:
            handover.advance(primary, primary.recorded(), selected)
        self.assertEqual(primary.versions, [set(), {"a"}, {"b"}])

    def test_standby_that_commits_did_not_wait_for_is_no_longer_recorded(self):
        primary = Primary(random.Random(1), is_faulty=False)
        primary.versions, primary.names = [{"a"}], {"b"}  # from ALTER SYSTEM
        Handover().advance(primary, primary.recorded(), set())
        self.assertEqual((primary.versions[-1], primary.names), (set(), None))


class EtcdLeader(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.etcd.members = [{"ID": str(number), "name": name} for number, name in enumerate((NAME, STANDBY, OTHER), 1)]
        self.etcd.set(leader=NAME, sync={"leader": NAME, "sync_standby": STANDBY})

    def check_twice(self):
        etcd_leader.transfer_if_settled(etcd_leader.transfer_if_settled(""))
        return self.etcd.transfers

    def test_it_moves_to_the_synchronous_standby_once_that_is_settled(self):
        etcd_leader.transfer_if_settled("")
        self.assertEqual(self.etcd.transfers, [])
        self.assertEqual(self.check_twice(), ["2"])

    def test_it_stays(self):
        for keys in {"leader": ""}, {"failover": {"member": OTHER}}, {"sync": {"sync_standby": f"{OTHER},{NAME}"}}, {"sync": {}}:
            with self.subTest(keys):
                self.etcd.set(**{"leader": STANDBY, "failover": {}, "sync": {"sync_standby": OTHER}, **keys})
                self.assertEqual(self.check_twice(), [])

    def test_lease_of_a_lost_primary_is_not_renewed(self):
        self.etcd.set(leader=OTHER)
        self.patroni.respond = lambda *_: (_ for _ in ()).throw(ConnectionRefusedError())
        with self.assert_failure():
            self.check_twice()
        self.assertEqual(self.etcd.transfers, [])
