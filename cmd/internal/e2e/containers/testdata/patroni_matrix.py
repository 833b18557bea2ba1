"""Every single fault of every member, and seeded combinations of them. patroni_cluster.py says how to run it; --list prints the tests."""
import contextlib
import itertools
import os
import random
import sys
import time
import unittest

from patroni_faults import PORTS, TIMEOUT, TestCase

ROLES = "primary", "synchronous", "other"
FAULTS = [*itertools.product(PORTS, ("killed", "frozen", "slow", "cut_inbound", "cut_outbound")),
          *itertools.product(("data_volume", "etcd_volume"), ("killed", "frozen", "slow")), ("both_volumes", "frozen")]

# With these faults, a primary still commits, and renews its lease or is in failsafe mode.
HARMLESS = {(part, mode) for part, mode in FAULTS if mode in ("slow", "cut_outbound") or part in ("sidecar", "etcd_volume")} \
    - {("network", "cut_outbound")} | {("patroni", "cut_inbound")}


class Matrix(TestCase):
    def single_fault(self, role, part, mode):
        self.exceed_wal_keep_size()
        began = time.monotonic()
        with self.no_failover() if role != "primary" or (part, mode) in HARMLESS else contextlib.nullcontext():
            with getattr(getattr(self, role), mode)(part):
                time.sleep(1.5 * TIMEOUT)
                self.wait_for_client()
        self.expect_recovery()
        self.report_gap(began)
        self.assertEqual([member.name for member in self.members if member.was_cloned()], [])

    def random_rounds(self, seed):
        """One fault stops the primary. All overlap, and end in any order. Commits may stop meanwhile."""
        generator = random.Random(seed)
        parts = sorted({part for part, _ in FAULTS} - {"both_volumes"})
        for _ in range(3):
            self.exceed_wal_keep_size()
            chosen = [("primary", *generator.choice([fault for fault in FAULTS if fault[0] in parts and fault not in HARMLESS]))]
            others = [pair for pair in itertools.product(ROLES, parts) if pair != chosen[0][:2]]
            for role, part in generator.sample(others, generator.choice((1, 2))):
                chosen.append((role, *generator.choice([fault for fault in FAULTS if fault[0] == part])))
            with contextlib.ExitStack() as everything:
                faults = []
                for role, part, mode in generator.sample(chosen, len(chosen)):
                    print(time.strftime("%T"), getattr(self, role).name, role, part, mode, file=sys.stderr)
                    faults.append(everything.enter_context(contextlib.ExitStack()))
                    faults[-1].enter_context(getattr(getattr(self, role), mode)(part))
                    time.sleep(generator.choice((0, 3, TIMEOUT, 1.5 * TIMEOUT)))
                for fault in generator.sample(faults, len(faults)):
                    time.sleep(generator.choice((0, 5, TIMEOUT)))
                    fault.close()
            self.expect_recovery()


for role, fault in itertools.product(ROLES, FAULTS):
    setattr(Matrix, f"test_{role}_{'_'.join(fault)}", lambda self, cell=(role, *fault): self.single_fault(*cell))
for seed in [int(os.environ["QUORATE_SEED"])] if os.environ.get("QUORATE_SEED") else range(1, 7):
    setattr(Matrix, f"test_random_{seed}", lambda self, seed=seed: self.random_rounds(seed))

if "--list" in sys.argv:
    print(*(name for name in vars(Matrix) if name.startswith("test_")), sep="\n")
else:
    unittest.main()
