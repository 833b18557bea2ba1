"""Every single fault of every member, and seeded combinations of them, under applications that commit through a proxy.
patroni_cluster.py says how to run it. test_list prints the other tests: one for each process and port that it finds in a running member."""
import contextlib
import itertools
import os
import pathlib
import random
import re
import sys
import time
import unittest

from patroni_endpoint import TestCase
from patroni_faults import PORTS, TIMEOUT, stopped

ROLES = "primary", "synchronous", "other"
FAULTS = [*itertools.product(PORTS, ("killed", "frozen", "slow", "cut_inbound", "cut_outbound")),
          *itertools.product(("data_volume", "etcd_volume"), ("killed", "frozen", "slow")), ("both_volumes", "frozen")]
# The faults that are more than one hung process or one blocked port.
BROAD_FAULTS = [(part, mode) for part, mode in FAULTS
                if part not in ("server", "patroni", "sidecar") or mode in ("killed", "slow") or (part, mode) == ("server", "frozen")]

# With these faults, a primary still commits, and renews its lease or is in failsafe mode.
HARMLESS = {(part, mode) for part, mode in FAULTS if mode in ("slow", "cut_outbound") or part in ("sidecar", "etcd_volume")} \
    - {("network", "cut_outbound")}
# Of the primary's processes and ports, only these need a failover.
ESSENTIAL = {("postmaster", "hung"), ("run_patroni", "hung"), ("5432", "cut_inbound"), ("8008", "cut_inbound")}

SERVER_PROCESSES = "select pid, backend_type || ' ' || application_name from pg_stat_activity"


class Matrix(TestCase):
    def find_processes(self, member):
        """Returns the ID of each process by a name that is the same in every run. Of several equal ones, it returns the oldest."""
        described = {member.host_pid(pid): text for pid, text in (line.split("|") for line in member.query(SERVER_PROCESSES).splitlines())}
        found = {}
        for pid in sorted(member.processes("pod")):
            with contextlib.suppress(OSError):
                if pid == member.sidecar.pid or os.path.exists(f"/proc/{pid}/root/scripts"):
                    found.setdefault(self.name_of(described.get(pid) or pathlib.Path(f"/proc/{pid}/cmdline").read_text()), pid)
        return found

    def name_of(self, description):
        for role in ROLES:
            description = description.replace(getattr(self, role).name, role)
        description = re.sub(r"^\S*/postgres\0-D.*", "postmaster", description)
        description = re.sub(r"^\S*/etcd\0.*", "etcd", description)
        description = re.sub(r"\S*python3[\d.]*\0|/scripts/|\.py|/tmp/.*|\d+", " ", description)
        return "_".join(re.findall("[a-z]+", description.lower()))

    def test_list(self):
        """A process that exists only for a moment is not in both lists."""
        earlier = {role: self.find_processes(getattr(self, role)) for role in ROLES}
        time.sleep(5)
        for role in ROLES:
            member = getattr(self, role)
            cells = [(name, "hung") for name, _ in sorted(earlier[role].items() & self.find_processes(member).items())]
            for port, address in sorted(member.listening_ports().items()):
                cells += [(port, "cut_inbound"), *[(port, "cut_outbound")] * (address != "127.0.0.1")]
            self.assertLessEqual(ESSENTIAL, set(cells))
            print(*(f"test_{role}-{part}-{mode}" for part, mode in cells + BROAD_FAULTS), sep="\n")
        print(*(f"test_random-{seed}" for seed in os.environ.get("QUORATE_SEED", "").split() or range(1, 7)), sep="\n")

    def single_fault(self, role, part, mode):
        self.exceed_wal_keep_size()
        member, began = getattr(self, role), time.monotonic()
        is_harmless = (part, mode) in HARMLESS if (part, mode) in BROAD_FAULTS else (part, mode) not in ESSENTIAL
        with self.no_failover() if role != "primary" or is_harmless else contextlib.nullcontext():
            with stopped([self.find_processes(member)[part]]) if mode == "hung" else getattr(member, mode)(part):
                time.sleep(1.5 * TIMEOUT)
                self.wait_for_endpoint()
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
            self.wait_for_endpoint()


# The last argument selects one test, and its name describes the faults.
name = sys.argv[-1].rpartition(".")[2]
match name.removeprefix("test_").split("-"):
    case ["random", seed]:
        setattr(Matrix, name, lambda self: self.random_rounds(int(seed)))
    case [role, part, mode]:
        setattr(Matrix, name, lambda self: self.single_fault(role, part, mode))
unittest.main()
