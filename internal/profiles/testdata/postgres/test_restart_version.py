"""A fix that a member loads at its start takes effect only if the version rises."""
import hashlib
import unittest

from pod import SCRIPTS

import clients

# The scripts that only Patroni and its supervisor run.
LOADED_AT_START = ("backends", "catch_up", "eligibility", "logical", "patches", "peers", "primary", "read_slots", "run_patroni", "stalls",
                   "standbys", "supervisor", "upkeep", "verdict", "waits", "watchdog")


class RestartVersion(unittest.TestCase):
    def test_plan_and_members_have_the_same_version(self):
        self.assertEqual((SCRIPTS / "restart-version.txt").read_text(), f"{clients.LAUNCHER}\n")

    def test_a_change_decides_on_the_version(self):
        digest = hashlib.sha256("".join((SCRIPTS / f"{name}.py").read_text() for name in LOADED_AT_START).encode()).hexdigest()[:12]
        self.assertEqual((clients.LAUNCHER, digest), (7, "21502c268ff6"), "raise LAUNCHER if running members need this change")
