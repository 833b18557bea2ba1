import json
import os

import pod
from pod import GENERATION, lsn, segment_name

import volume

CHECKPOINT = 3 << 24 | 0x28


def invalid_record(at):
    return f"pg_waldump: error: error in WAL record at {at}: invalid record length at 0/9000000: expected at least 24, got 0"


def missing_file(timeline, number):
    return f'pg_waldump: error: could not find file "{segment_name(timeline, number)}": No such file or directory'


class Volume(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()

    def test_end_of_wal(self):
        for error, want in (
            ("", CHECKPOINT), (invalid_record(lsn(4, 0x50)), 4 << 24 | 0x50), (invalid_record("0/0"), CHECKPOINT),
            (missing_file(1, 5), (5 << 24) - 1), (missing_file(1, 3), CHECKPOINT),
        ):
            self.postgres.waldump = {1: error}
            self.assertEqual(volume.end_of_wal(self.data), (1, want), error)

    def test_later_timeline_counts_only_with_its_wal(self):
        pod.write(f"{self.data}/pg_wal/00000002.history", "1\t0/4000500\tx\n")
        for error, want in (invalid_record(lsn(6)), (2, 6 << 24)), (missing_file(2, 4), (1, 5 << 24)):
            self.postgres.waldump = {1: invalid_record(lsn(5)), 2: error}
            self.assertEqual(volume.end_of_wal(self.data), want)

    def test_only_later_histories_without_wal_are_removed(self):
        needed = {"00000002.history", "00000003.history", segment_name(3, 4)}
        for name in *needed, "0000000A.history":
            pod.write(f"{self.data}/pg_wal/{name}")
        volume.remove_unused_histories(self.data, 2)
        self.assertEqual(set(os.listdir(f"{self.data}/pg_wal")), needed)

    def test_copy_needs_space_for_the_replay(self):
        pod.write(f"{self.staged}/base/1", "x" * 100)
        for self.free_bytes, want in (150, False), (151, True):
            self.assertEqual(volume.has_space_for_copy(self.staged), want)

    def copy(self):
        pod.write(f"{self.root}/new/recovered/comparison.json")
        return json.loads(pod.output_of(volume.copy_volume, f"{self.root}/data", f"{self.root}/new"))

    def test_copy_replaces_an_earlier_one(self):
        self.assertEqual(self.copy(), {"generation": GENERATION, "position": {"timeline": 1, "lsn": "0/3000028", "offset": CHECKPOINT}})
        self.assertEqual(sorted(os.listdir(f"{self.root}/new/recovered")), ["identity.json", "pgdata"])
        self.assertEqual(sorted(os.listdir(f"{self.root}/new/recovered/pgdata")), sorted(os.listdir(self.data)))

    def test_incomplete_data_is_not_copied(self):
        self.postgres.checkpoint = None
        self.assertEqual((list(self.copy()), os.listdir(f"{self.root}/new")), (["problem"], []))
