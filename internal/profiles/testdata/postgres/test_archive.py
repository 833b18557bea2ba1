import os
from unittest import mock

import pod
from pod import EPOCH, GENERATION, SETTINGS, backup, desired, quiet, segments

import archive
import clients
import wal

MOVED = {**SETTINGS, "repository": {"type": "gcs", "path": "/db"}}


class Archive(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()
        self.pgbackrest.fill([backup(1)], segments(1, 1, 2))
        self.sql.rows["pg_stat_archiver"] = [(False, None)]

    def status(self, *keys, **changes):
        report = archive.status({"configuration": desired(**changes), "wait_seconds": 5})
        return [report.get(key) for key in keys]

    def test_healthy_primary_needs_no_backup(self):
        self.assertEqual(self.status("primary", "needs_backup", "failing"), [True, False, False])

    def test_backup_is_needed_without_an_open_range(self):
        for backups, error in ([], ""), ([backup(1)], ""), ([backup(3)], "timeout"):
            self.now += 100
            self.pgbackrest.fill(backups, segments(1, 1, 3))
            self.pgbackrest.error = error
            self.assertEqual(self.status("needs_backup"), [True], (backups, error))

    def test_backup_is_needed_for_another_repository(self):
        self.assertEqual(self.status("needs_backup", archive=MOVED), [True])

    def test_no_archive_needs_no_backup(self):
        self.assertEqual((self.status("primary", "needs_backup", archive=None), self.pgbackrest.commands), ([True, False], []))

    def test_standby_and_stopped_server_do_not_read_the_repository(self):
        self.sql.rows["pg_stat_archiver"] = [(True, None)]
        for self.sql.is_up in True, False:
            self.assertEqual((self.status("primary", "needs_backup"), self.pgbackrest.commands), ([False, False], []))

    def test_missing_secret_is_a_problem(self):
        os.remove(f"{self.root}/etc/quorate/archive/s3-key")
        self.assertEqual([bool(value) for value in self.status("problem", "needs_backup")], [True, True])

    def test_primary_is_known_before_the_first_repository_is_applied(self):
        self.create_data(archive=None)
        self.assertEqual([bool(value) for value in self.status("problem", "needs_backup", "primary")], [True, True, True])

    def test_archiving_fails_only_while_wal_waits(self):
        self.assertFalse(archive.waiting_wal(True)["failing"])
        pod.write(ready := f"{self.data}/pg_wal/archive_status/3.ready")
        for age, has_failed, want in (59, False, False), (1, True, True), (61, None, True):
            os.utime(ready, (self.now - age, self.now - age))
            self.sql.rows["pg_stat_archiver"] = [(False, has_failed)]
            self.assertEqual(self.status("failing", "needs_backup"), [want, want], age)

    def test_listing_is_reused_for_a_minute_and_only_for_its_repository(self):
        def has_listing():
            return "ranges" in archive.read_listing(archive.own_repository(), 0)

        self.assertFalse(has_listing())
        self.run_detached()
        self.now += 60
        self.assertTrue(has_listing())
        self.create_data(MOVED)
        self.assertFalse(has_listing())
        self.create_data()
        self.now += 1
        self.assertFalse(has_listing())

    def test_last_backup_is_printed_unless_a_gap_follows(self):
        self.assertEqual(pod.output_of(archive.last_backup), "2026-03-01T00:01:40Z\n")
        self.now += 100
        self.pgbackrest.fill([backup(1)], segments(1, 1, 3))
        self.assertEqual(pod.output_of(archive.last_backup), "")
        self.now += 100
        self.pgbackrest.error = "timeout"
        with self.assert_failure():
            archive.last_backup()

    def test_full_backup_every_week(self):
        week, existing = 7 * 86400, [backup(1), backup(2, kind="diff")]
        for backups, age, want in ([], 0, "full"), (existing, week - 1, "diff"), (existing, week, "full"):
            self.pgbackrest.fill(backups, segments(1, 1, 2))
            self.now = EPOCH + 100 + age
            self.assertEqual(archive.back_up({}, quiet)["type"], want)

    def test_damaged_backup_does_not_count(self):
        self.pgbackrest.fill([backup(1), backup(2, error=True)], segments(1, 1, 2))
        self.assertEqual(pod.output_of(archive.last_backup), "2026-03-01T00:01:40Z\n")
        self.now += 100
        self.pgbackrest.fill([backup(2, error=True)], segments(1, 2))
        self.assertEqual(self.status("needs_backup", "ranges", "last_backup"), [True, [], None])
        self.assertEqual(archive.back_up({"if_missing": True}, quiet)["backup"], "at-900")

    def test_retention_starts_at_a_sound_full_backup(self):
        self.now = EPOCH + 350 + 7 * 86400  # the first three are older than retentionDays
        for damaged, kept in ((), 3), ((3,), 4), ((2, 3), 5), ((1, 2, 3), 5), ((1, 4), 3):
            self.pgbackrest.fill([backup(n, error=n in damaged) for n in (1, 2, 3, 4)], segments(1, 1, 2, 3, 4))
            with mock.patch("archive.FULL_BACKUP_INTERVAL", 0):
                archive.back_up({}, quiet)
            self.assertEqual(self.pgbackrest.calls("expire")[-1], ["--repo1-retention-full-type=count", f"--repo1-retention-full={kept}"])

    def test_if_missing_backs_up_only_after_a_gap(self):
        self.assertEqual(archive.back_up({"if_missing": True}, quiet)["backup"], "at-100")
        self.assertEqual(self.pgbackrest.calls("check"), [[]])
        self.pgbackrest.fill([backup(1)], segments(1, 1, 3))
        self.assertEqual(archive.back_up({"if_missing": True}, quiet)["backup"], "at-900")

    def test_archive_command_writes_only_to_its_own_generation(self):
        self.assertEqual(archive.push_environment()["PGBACKREST_REPO1_PATH"], f"/db/{GENERATION}")
        os.remove(clients.IDENTITY)
        with self.assert_failure():
            wal.pgbackrest("archive-push", "pg_wal/1")

    def test_pushes_asynchronously_with_a_spool_for_each_destination(self):
        def settings(**changes):
            pod.write(f"{self.data}/patroni.dynamic.json", {"quorate": {"archive": {**pod.SETTINGS, **changes}}})
            return [archive.push_environment().get(f"PGBACKREST_{name}") for name in ("ARCHIVE_ASYNC", "PROCESS_MAX", "SPOOL_PATH")]

        self.assertEqual([settings()[:2], settings(processes=8)[:2]], [["y", "4"], ["y", "8"]])
        self.assertNotEqual(settings()[2], settings(repository={"type": "posix", "path": "/other"})[2])

    def test_only_a_push_that_times_out_is_repeated_until_the_limit(self):
        def push(*codes):
            def attempt(*_):
                self.now += wal.SECONDS_WITH_SERVER / 2.5
                return codes[attempts.call_count - 1]

            with mock.patch("wal.attempt_push", side_effect=attempt) as attempts:
                return wal.push(("archive-push", "pg_wal/1"), {}), attempts.call_count

        self.assertEqual([push(82, 0), push(82, 45), push(1), push(82, 82, 82)], [(0, 2), (45, 2), (1, 1), (82, 3)])

    def test_after_a_failure_only_a_running_server_pushes_again(self):
        def is_pushed(code=1):
            with mock.patch("wal.push", return_value=code) as push, self.assertRaises(SystemExit) as caught:
                wal.pgbackrest("archive-push", "pg_wal/1")
            self.assertEqual(bool(caught.exception.code), bool(code))
            if push.called and code:
                os.utime(wal.FAILED, (self.now, self.now))
            return push.called

        self.assertEqual([is_pushed(), is_pushed()], [True, False])
        self.now += wal.RETRY_SECONDS
        self.assertEqual([is_pushed(), is_pushed()], [True, False])
        self.start_server()
        self.assertEqual([is_pushed(), is_pushed(0)], [True, True])
        self.start_server("stopping")
        self.assertEqual([is_pushed(), is_pushed(), is_pushed()], [True, True, False])
