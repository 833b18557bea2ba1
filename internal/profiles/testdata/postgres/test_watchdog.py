import json
import pathlib

import pod
from pod import NAME, OTHER, STANDBY

import clients
import fitness
import watchdog
from stalls import Sample, Sender


class Watchdog(pod.TestCase):
    def test_published_observations(self):
        """The probes do not run, and the test sets their results."""
        self.patch("threading.Thread")
        standby = {"state": "running", "role": "replica", "tags": {"api_unreachable": [NAME]}}
        self.etcd.set(leader=NAME, sync={"leader": NAME, "sync_standby": STANDBY},
                      **{f"members/{name}": standby for name in (STANDBY, OTHER)})
        subject = watchdog.Watchdog(clients.Store())
        subject.etcd.result = clients.Store()
        for _ in range(25):
            self.now += 1
            senders = [Sender(STANDBY, True, 9, 9, str(self.now), 1), Sender(OTHER, False, 9, 9, "", 2)]
            subject.server.result = Sample(True, 9, False, "", 1, senders)
            verdict = subject.check()
        self.assertEqual(verdict.terminates, (2,))
        published = json.loads(pathlib.Path(fitness.WATCHDOG).read_text())
        self.assertTrue(published.pop("obstacle"))
        self.assertEqual(published, {
            "format_version": "1.1", "at": self.now, "flushed": self.now - 24, "stall": "", "closed_port": 8008, "hands_over": False,
            "commits_through": [STANDBY], "hung_senders": [OTHER], "restarting": False, "slow": False, "corrupt": False, "failing": False,
            "replying": [STANDBY], "reaches": ["etcd"], "unreachable": [], "api_unreachable": [], "unresolved": [OTHER, STANDBY],
        })
