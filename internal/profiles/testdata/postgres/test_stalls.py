import unittest

from pod import OTHER, STANDBY

import stalls
from stalls import Sample, Sender


def sample(second, position=100, confirmed=None, **changes):
    senders = [Sender(name, name == STANDBY, confirmed or position, confirmed or position, str(second // 10), 0)
               for name in (STANDBY, OTHER)]
    return Sample(True, position, False, "", 1, senders)._replace(**changes)


class Stalls(unittest.TestCase):
    def stalled(self, sample_at, volume=0, server=0, segments_at=lambda _: 0):
        """Returns the stalls that have lasted 20 seconds after a minute."""
        progress = stalls.Progress(0)
        for second in range(61):
            progress.observe(second, sample_at(second), segments_at(second))
        return [code for code, seconds in progress.stalls(60, volume, server).items() if seconds >= 20]

    def test_idle_server_is_judged_by_its_probes(self):
        self.assertEqual([self.stalled(sample), self.stalled(sample, volume=19), self.stalled(lambda _: None)], [[], [], []])
        self.assertEqual([self.stalled(sample, volume=20), self.stalled(sample, server=20)], [["volume-stalled"], ["server-stalled"]])

    def test_any_flush_outweighs_the_probes(self):
        self.assertEqual(self.stalled(lambda t: sample(t, 100 + t // 19, has_wal_waiters=True), volume=60, server=60), [])

    def test_waiting_for_wal_is_a_stall_unless_a_call_completes(self):
        self.assertEqual(self.stalled(lambda t: sample(t, has_wal_waiters=True)), ["server-stalled"])
        self.assertEqual(self.stalled(lambda t: sample(t, has_wal_waiters=True, wal_calls=str(t // 9))), [])
        self.assertEqual(self.stalled(lambda t: sample(t, has_wal_waiters=True), segments_at=lambda t: t // 9), [])

    def test_every_required_standby_must_confirm(self):
        for sample_at in lambda t: sample(t, 200 + t, 100), lambda _: sample(0), lambda t: sample(t, 100 + t, required=2):
            self.assertEqual(self.stalled(sample_at), ["no-standby"])
        for sample_at in lambda t: sample(t, 900, 100 + t), lambda t: sample(t, required=0, senders=[]):
            self.assertEqual(self.stalled(sample_at), [])
