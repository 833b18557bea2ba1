"""A busy primary is not a stalled one. patroni_cluster.py says how to run it."""
import os
import subprocess
import sys
import time
import unittest

from patroni_cluster import INIT_SETTINGS
from patroni_faults import TestCase

LOAD = "truncate bulk; insert into bulk select repeat('x', 1000) from generate_series(1, 100000)"


class Load(TestCase):
    settings = {**INIT_SETTINGS, "parameters": {"shared_buffers": "128MB", "max_wal_size": "256MB"}}

    def test_twenty_minutes_of_bulk_load_with_slow_flushes(self):
        """Only the primary's volume is slow, so that a successor is always ready."""
        self.expect_success(self.primary.psql("create table bulk (filler text)"))
        for _ in range(os.cpu_count()):
            self.addCleanup(self.enterContext(subprocess.Popen(["sh", "-c", "while :; do :; done"])).kill)
        began, loads = time.monotonic(), 0
        with self.no_failover(), self.primary.slow_flushes(2):
            while time.monotonic() - began < 20 * 60:
                self.expect_success(self.primary.psql(LOAD, 400))
                loads += 1
        print(f"{loads} loads of 100 MB", file=sys.stderr)
        self.report_gap(began)


unittest.main()
