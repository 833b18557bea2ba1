import pod
from pod import EPOCH, GENERATION, SETTINGS, backup, lsn, segments

import repository
from repository import Contents, Repository

FORK = 4 << 24 | 0x500  # within segment 4


def ranges(backups, wal, timeline=1, history=()):
    found = Contents(backups, wal, timeline, list(history)).ranges()
    return [(r["from"] - EPOCH, r["to"] - EPOCH, r["open"], [b["label"] for b in r["backups"]]) for r in found]


class Positions(pod.TestCase):
    def test_lsn(self):
        for text, number in ("0/0", 0), ("0/FFFFFFFF", (1 << 32) - 1), ("1A/28", 26 << 32 | 40):
            self.assertEqual((repository.parse_lsn(text), repository.format_lsn(number)), (number, text))

    def test_segment_numbers_are_consecutive_across_4_gib(self):
        self.assertEqual(repository.parse_segment("0000000A00000000000000FF"), (10, 255))
        self.assertEqual(repository.parse_segment("0000000A0000000100000000"), (10, 256))

    def test_history(self):
        text = "1\t0/4000500\tno recovery target specified\n\n10\t1/0\tbefore 2026-03-01\n"
        self.assertEqual(repository.parse_history(text), [(1, FORK), (10, 1 << 32)])

    def test_is_ancestor(self):
        contents = Contents([], {}, 3, [(1, FORK)])
        for timeline, at, want in (3, 1 << 40, True), (1, FORK - 1, True), (1, FORK, False), (2, 1, False), (4, 1, False):
            self.assertEqual(contents.is_ancestor(timeline, at), want, (timeline, at))

    def test_target_timeline(self):
        self.assertEqual(Contents([], {}, 3, [(1, FORK)]).target_timeline(), 3)
        self.assertEqual(Contents([], {}, 1, []).target_timeline(), "latest")


class Ranges(pod.TestCase):
    def test_wal_without_a_backup(self):
        self.assertEqual(ranges([], segments(1, 1, 2)), [])

    def test_backups_share_continuous_wal(self):
        self.assertEqual(ranges([backup(1), backup(3)], segments(1, 1, 2, 3, 4)), [(101, 400, True, ["at-100", "at-300"])])

    def test_range_does_not_end_before_its_backup(self):
        self.assertEqual(ranges([backup(1, at=150)], segments(1, 1)), [(151, 151, True, ["at-150"])])

    def test_gap_closes_a_range(self):
        self.assertEqual(ranges([backup(1)], segments(1, 1, 2, 4)), [(101, 200, False, ["at-100"])])

    def test_backup_after_a_gap_opens_a_range(self):
        self.assertEqual(ranges([backup(1), backup(4)], segments(1, 1, 2, 4, 5)),
                         [(101, 200, False, ["at-100"]), (401, 500, True, ["at-400"])])

    def test_backup_needs_all_of_its_own_wal(self):
        for numbers in (2, 3), (1, 3), (1, 2):
            self.assertEqual(ranges([backup(1, 3)], segments(1, *numbers)), [], numbers)

    def test_backup_that_ends_with_a_segment_does_not_need_the_next(self):
        self.assertEqual(ranges([{**backup(1), "lsn": {"stop": lsn(2)}}], segments(1, 1)), [(101, 101, True, ["at-100"])])

    def test_range_follows_a_failover(self):
        self.assertEqual(ranges([backup(2)], segments(1, 2, 3) | segments(2, 4, 5), 2, [(1, FORK)]), [(201, 500, True, ["at-200"])])

    def test_abandoned_wal_and_backups_do_not_count(self):
        self.assertEqual(ranges([backup(2), backup(5)], segments(1, 2, 3, 4, 5, 6) | segments(2, 4, 5), 2, [(1, FORK)]),
                         [(201, 500, True, ["at-200"])])

    def test_wal_that_the_previous_primary_did_not_archive_is_a_gap(self):
        for new in segments(2, 4), {}:
            self.assertEqual(ranges([backup(1)], segments(1, 1, 2) | new, 2, [(1, FORK)]), [(101, 200, False, ["at-100"])])

    def test_new_timeline_without_segments_is_no_gap(self):
        self.assertEqual(ranges([backup(2)], segments(1, 2, 3), 2, [(1, FORK)]), [(201, 300, True, ["at-200"])])


class Reading(pod.TestCase):
    def test_contents_have_the_latest_timeline(self):
        wal = segments(1, 2, 3) | segments(2, 4)
        self.pgbackrest.fill([backup(2)], wal, {2: "1\t0/4000500\tx\n", 3: "1\t0/4000500\tx\n2\t0/5000500\tx\n"})
        contents = Repository(SETTINGS, GENERATION).read()
        self.assertEqual((contents.backups, contents.segments, contents.timeline, contents.history, contents.last),
                         ([backup(2)], wal, 3, [(1, FORK), (2, FORK + (1 << 24))], 4))

    def test_empty_generation(self):
        contents = Repository(SETTINGS, GENERATION).read()
        self.assertEqual((contents.timeline, contents.ranges()), (0, []))

    def test_other_directories_are_not_generations(self):
        self.pgbackrest.generations = dict.fromkeys([GENERATION, "photos", GENERATION + ".old"])
        self.assertEqual(Repository(SETTINGS).generations(), [GENERATION])

    def test_unreadable_repository_is_not_empty(self):
        info = '[{"status": {"code": 99}, "repo": [{"status": {"message": "\x01"}}], "backup": []}]'
        for result in (0, info, ""), (1, "", "ERROR: [039]"), (0, "[]", "WARN: environment contains invalid option 'repo1-s3-x'"):
            self.pgbackrest.respond = lambda *_, result=result: result
            with self.subTest(result), self.assert_failure():
                Repository(SETTINGS, GENERATION).read()

    def test_errors_omit_request_headers(self):
        self.assertEqual(repository.first_lines("HTTP 403\n  denied\n*** Path/Query ***\nauthorization: x"), "HTTP 403 denied")


class Options(pod.TestCase):
    def options(self, *names):
        return [Repository(SETTINGS, GENERATION).environment.get(f"PGBACKREST_REPO1_{name}") for name in names]

    def test_each_generation_has_its_own_path(self):
        self.assertEqual(self.options("PATH", "RETENTION_FULL", "S3_KEY", "CIPHER_TYPE"), [f"/db/{GENERATION}", "7", "key", "none"])

    def test_secret_enables_encryption_and_names_files(self):
        for key in "cipher-pass", "ca.crt", "..data":
            pod.write(f"{repository.SECRET}/{key}", "x")
        self.assertEqual(self.options("CIPHER_TYPE", "CIPHER_PASS", "STORAGE_CA_FILE"), ["aes-256-cbc", "x", f"{repository.SECRET}/ca.crt"])

    def test_secret_from_windows_files(self):
        # The passphrase keeps a UTF-8 mark, with which 1fcec4ee has encrypted the repository.
        for encoding, passphrase in ("utf-8", "x"), ("utf-8-sig", "\ufeffx"), ("utf-16", "x"):
            for key in "cipher-pass", "s3-key":
                pod.write(f"{repository.SECRET}/{key}")
                with open(f"{repository.SECRET}/{key}", "wb") as file:
                    file.write("x\r\n".encode(encoding))
            self.assertEqual(self.options("S3_KEY", "CIPHER_PASS"), ["x", passphrase], encoding)
        self.assertEqual(repository.encoding_advice(), "")
        with open(f"{repository.SECRET}/gcs-key", "wb") as file:
            file.write("{}".encode("utf-16"))
        self.assertIn("gcs-key", repository.encoding_advice())

    def test_misspelt_secret_key(self):
        pod.write(f"{repository.SECRET}/CIPHER_PASS", "x")
        with self.assert_failure():
            Repository(SETTINGS)

    def test_missing_settings_or_secret(self):
        with self.assert_failure():
            Repository(None)
        self.patch("repository.SECRET", f"{self.root}/missing")
        with self.assert_failure():
            Repository(SETTINGS)
