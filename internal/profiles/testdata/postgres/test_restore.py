import datetime
import os
import pathlib
import signal
import subprocess
import unittest

import pod
from pod import EPOCH, GENERATION, NAME, OTHER, SETTINGS, STANDBY, backup, desired, lsn, quiet, segments

import clients
import restore
import verification
from clients import Failure
from repository import Contents, Repository

FORK_BEFORE_SURVIVOR = {2: "1\t0/2000500\tx\n"}  # the survivor ends in segment 3 of timeline 1
FORK_AFTER_SURVIVOR = {2: "1\t0/4000500\tx\n"}


def request(configuration=None, **options):
    return {"configuration": configuration or desired(), **options}


def contents_of(directory):
    """The fakes write the label of a backup, or "survivor", into this file."""
    return pathlib.Path(directory, "PG_VERSION").read_text()


class ChooseBackup(pod.TestCase):
    def choose(self, at, wal=(1, 2, 3, 4, 6, 7, 8), backups=(1, 3, 6, 7)):
        ranges = Contents([backup(number) for number in backups], segments(1, *wal), 1, []).ranges()
        target = datetime.datetime.fromtimestamp(EPOCH + at, datetime.UTC) if at else None
        [chosen, *_], found = restore.find_backups(Repository(SETTINGS, GENERATION), ranges, target)
        self.assertIn(chosen, found["backups"])
        return chosen["label"]

    def test_latest_backup_without_a_target(self):
        self.assertEqual(self.choose(None), "at-700")

    def test_latest_backup_that_certainly_ended_before_the_target(self):
        for at, want in (101, "at-100"), (300.9, "at-100"), (301, "at-300"), (400, "at-300"), (601, "at-600"), (701, "at-700"):
            self.assertEqual(self.choose(at), want, at)

    def test_open_range_extends_beyond_its_last_upload(self):
        self.assertEqual(self.choose(5000), "at-700")

    def test_target_outside_the_ranges(self):
        for at in 1, 100.9, 400.1, 600.9:
            with self.subTest(at), self.assert_failure("unrecoverable-time"):
                self.choose(at)
        with self.assert_failure("unrecoverable-time"):
            self.choose(900, wal=(1, 2, 3, 4, 6, 7, 8, 10))

    def test_no_backup(self):
        for at in None, 300:
            with self.assert_failure("no-backup"):
                self.choose(at, backups=())


class ChooseGeneration(pod.TestCase):
    def test_needs_exactly_one(self):
        with self.assert_failure("no-backup"):
            restore.choose_generation(SETTINGS)
        self.pgbackrest.fill([backup(1)], segments(1, 1))
        self.assertEqual(restore.choose_generation(SETTINGS), GENERATION)
        self.pgbackrest.fill([], {}, generation=GENERATION[:-1] + "0")
        with self.assert_failure("ambiguous-generation"):
            restore.choose_generation(SETTINGS)


class RestoreToTime(pod.TestCase):
    FIRST = {"recovery_target_time": "TARGET"}
    SECOND = {"recovery_target_time": "2026-03-01T00:05:00+00", "recovery_target_inclusive": "off"}
    DROPPED = {"time": "2026-03-01T00:05:00Z", "dropped": ["shop"], "next_xid": "42"}
    INTACT = {"time": "2026-03-01T00:04:00Z", "dropped": [], "next_xid": "41"}

    def check(self, *steps):
        """Each step has the expected parameters of a restore, and its outcome. The last outcome is the result."""
        remaining = list(steps)

        def restore_to(**parameters):
            want, outcome = remaining.pop(0)
            self.assertEqual(parameters, want)
            if isinstance(outcome, Failure):
                raise outcome
            return outcome

        self.assertEqual(restore.restore_to_time(restore_to, "TARGET"), steps[-1][1])
        self.assertEqual(remaining, [])

    def test_one_pass_without_a_dropped_database(self):
        self.check((self.FIRST, self.INTACT))

    def test_stops_after_the_last_commit_before_a_drop(self):
        self.check((self.FIRST, self.DROPPED), (self.SECOND, self.INTACT), ({"recovery_target_xid": "41"}, {"lsn": "0/1"}))

    def test_drop_that_began_before_the_target(self):
        self.check((self.FIRST, self.DROPPED), (self.SECOND, self.DROPPED), (self.FIRST, {"lsn": "0/1"}))

    def test_no_commit_after_the_backup(self):
        self.check((self.FIRST, {**self.DROPPED, "time": None}), ({"recovery_target": "immediate"}, self.INTACT))

    def test_last_commit_is_within_the_backup(self):
        failure = Failure("requested recovery stop point is before consistent recovery point")
        self.check((self.FIRST, self.DROPPED), (self.SECOND, failure), ({"recovery_target": "immediate"}, self.INTACT))

    def test_other_failures_are_not_hidden(self):
        with self.assert_failure():
            self.check((self.FIRST, self.DROPPED), (self.SECOND, Failure("disk full")), ({"recovery_target": "immediate"}, self.INTACT))


class RestoreBackup(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.pgbackrest.fill([backup(1), backup(3)], segments(1, 1, 2, 3, 4, 5))
        self.end_replay_at(5)

    def restore(self, **source):
        return restore.restore_backup(request(), source, quiet)

    def test_latest_state(self):
        pod.write(f"{self.staged}/stale")
        point = self.restore()
        self.assertEqual((point["backup"], point["stopped_at_gap"]), ("at-300", False))
        self.assertEqual(contents_of(self.staged), "at-300")
        self.assertNotIn("stale", os.listdir(self.staged))
        self.assertNotIn("recovery_target_time", self.postgres.replays[0])

    def test_restore_command_reads_the_generation_into_the_copy(self):
        self.restore()
        environment = self.environments["postgres"]
        self.assertEqual((environment["PGBACKREST_REPO1_PATH"], environment["PGBACKREST_PG1_PATH"]), (f"/db/{GENERATION}", self.staged))

    def test_named_generation(self):
        self.pgbackrest.fill([backup(5)], segments(1, 5), generation=GENERATION[:-1] + "0")
        self.assertEqual(self.restore(generation=GENERATION[:-1] + "0")["backup"], "at-500")

    def test_time(self):
        self.end_replay_at(2)
        self.assertEqual(self.restore(time="2026-03-01T00:03:20.5Z")["backup"], "at-100")
        self.assertEqual(self.postgres.replays[0]["recovery_target_time"], "2026-03-01 00:03:20.500000+00:00")

    def test_replay_must_reach_the_last_segment(self):
        self.end_replay_at(4)
        with self.assert_failure("wal-missing"):
            self.restore()

    def test_replay_may_end_at_the_start_of_the_last_segment(self):
        self.assertFalse(restore.describe_shortfall({"lsn": lsn(5)}, 6 << 24))
        self.assertTrue(restore.describe_shortfall({"lsn": lsn(4, 0xFFFFFF)}, 6 << 24))

    def test_gap_is_reported_only_without_a_target(self):
        self.pgbackrest.fill([backup(3)], segments(1, 3, 4, 5, 7))
        self.assertIs(self.restore()["stopped_at_gap"], True)
        self.assertIs(self.restore(time="2026-03-01T00:06:00Z")["stopped_at_gap"], False)

    def test_gap_names_the_first_missing_segment(self):
        self.pgbackrest.fill([backup(3)], segments(1, 3) | segments(2, 4, 5, 7), FORK_AFTER_SURVIVOR)
        self.assertEqual(self.restore()["missing_wal"], "000000020000000000000006")

    def test_later_backup_without_its_wal_shows_a_gap(self):
        self.pgbackrest.fill([backup(3), backup(8)], segments(1, 3, 4, 5))
        self.assertIs(self.restore()["stopped_at_gap"], True)

    def test_skips_damaged_backups_and_those_that_depend_on_them(self):
        self.pgbackrest.fill([backup(1), backup(2, error=True), backup(3, kind="diff", prior="at-200"),
                              backup(4, timeline=2, kind="incr", prior="at-300")],
                             segments(1, 1, 2, 3) | segments(2, 4, 5), {2: "1\t0/4000000\tx\n"})
        for source, skipped in ({}, 3), ({"allow_damaged": True}, 3), ({"time": "2026-03-01T00:03:30Z"}, 1):
            point = self.restore(**source)
            self.assertEqual((contents_of(self.staged), len(point["skipped"]), point.get("damaged")), ("at-100", skipped, None))
        self.assertEqual(point["skipped"], [{"backup": "at-200", "code": "damaged-pages"}])

    def test_damaged_backup_must_be_asked_for(self):
        abandoned = [backup(3), backup(5, timeline=2, error=True)], segments(1, 1, 2, 3) | segments(2, 2, 3, 4, 5), FORK_BEFORE_SURVIVOR
        before_a_gap = [backup(1), backup(5, error=True)], segments(1, 1, 5)
        for contents in abandoned, before_a_gap, ([backup(5, error=True)], segments(1, 5)):
            self.pgbackrest.fill(*contents)
            self.pgbackrest.commands.clear()
            for source in {}, {"time": "2026-03-01T00:09:00Z"}:
                with self.assert_failure("damaged-backup"):
                    self.restore(**source)
            self.assertEqual(self.pgbackrest.calls("restore"), [])
            point = self.restore(allow_damaged=True)
            self.assertEqual((point["backup"], point["damaged"]), ("at-500", True))

    def test_falls_back_only_if_the_backups_own_files_are_damaged(self):
        self.pgbackrest.restore_errors["at-300"] = "ERROR: [055]: unable to open missing file"
        point = self.restore()
        self.assertEqual((contents_of(self.staged), point["skipped"]), ("at-100", [{"backup": "at-300", "code": "unreadable-backup"}]))
        for errors in {"at-300": "ERROR: [049]: unable to connect"}, dict.fromkeys(("at-100", "at-300"), "ERROR: [026]: checksum"):
            self.pgbackrest.restore_errors = errors
            with self.assert_failure("unreadable-backup"):
                self.restore()

    def test_random_time_does_not_hide_a_damaged_latest_backup(self):
        self.pgbackrest.fill([backup(1), backup(3, error=True)], segments(1, 1, 2, 3, 4, 5))
        point = verification.verify(request(source={"generation": GENERATION}, random=0), quiet)
        self.assertEqual((point.get("request"), point["skipped"]), (None, [{"backup": "at-300", "code": "damaged-pages"}]))

    def test_time_is_the_backups_if_no_commit_follows(self):
        self.end_replay_at(5, at=None)
        self.assertEqual(self.restore()["time"], "2026-03-01T00:05:00Z")

    def test_follows_the_archives_timeline(self):
        self.pgbackrest.fill([backup(3)], segments(1, 3) | segments(2, 4, 5), FORK_AFTER_SURVIVOR)
        self.restore()
        self.assertEqual(self.postgres.replays[0]["recovery_target_timeline"], "2")

    def test_verify_deletes_its_copy_even_after_a_failure(self):
        verification.verify(request(source={}), quiet)
        self.assertEqual(os.listdir(clients.VOLUME), [])
        self.end_replay_at(3)
        with self.assert_failure("wal-missing"):
            verification.verify(request(source={}), quiet)
        self.assertEqual(os.listdir(clients.VOLUME), [])

    def test_verify_keeps_a_copy_for_its_check(self):
        self.assertIs(verification.verify(request(source={}, keep=True), quiet)["kept"], True)
        self.assertNotEqual(os.listdir(clients.VOLUME), [])

    def test_random_time_is_in_a_range(self):
        ranges = [{"from": 10, "to": 19}, {"from": 100, "to": 129}]
        self.assertEqual([verification.choose_time(ranges, f) for f in (0, 0.24, 0.25, 0.999, 1)], [10, 19, 100, 129, 129])
        point = verification.verify(request(source={"generation": GENERATION}, random=0), quiet)
        self.assertEqual(self.postgres.replays[0]["recovery_target_time"], point["request"]["time"].replace("T", " ")[:-1] + "+00:00")

    def test_random_time_after_the_last_commit_is_chosen_again(self):
        def restore_backup(_, source, __):
            times.append(source.get("time"))
            if source.get("time", "") > clients.rfc3339(last_commit):
                raise restore.Refusal("target-not-reached", "", last_commit)
            return {}

        self.patch("restore.restore_backup", restore_backup)
        for at, second in (EPOCH + 150, "2026-03-01T00:02:29Z"), (0, None):
            times, last_commit = [], at
            verification.verify(request(source={"generation": GENERATION}, random=0.999), quiet)
            self.assertEqual(times[1:], [second])

    def test_restore_can_be_repeated_but_never_overwrites(self):
        origin = restore.restore(request(source={}), quiet)
        self.assertEqual(restore.restore(request(source={}), quiet), origin)
        with self.assert_failure("has-data"):
            restore.restore(request(source={"time": "2026-03-01T00:03:20Z"}), quiet)
        self.assertEqual((contents_of(self.data), len(self.postgres.replays)), ("at-300", 1))

    def test_restore_refuses_an_initialised_database(self):
        self.etcd.set(initialize="7", identity={"generation": GENERATION, "origin": None})
        with self.assert_failure("has-data"):
            restore.restore(request(source={}), quiet)


class Replay(pod.TestCase):
    def replay(self, **parameters):
        os.makedirs(self.staged, exist_ok=True)
        self.end_replay_at(5)
        return restore.replay(self.staged, None, request(desired(parameters=parameters)), {}, quiet)

    def test_server_is_isolated(self):
        for name in "standby.signal", "postmaster.pid", "patroni.dynamic.json", "postgresql.auto.conf":
            pod.write(f"{self.staged}/{name}", "primary_conninfo = 'host=original'")
        self.replay(max_worker_processes="8")
        want = {"listen_addresses": "", "max_worker_processes": "0", "config_file": "/dev/null", "restore_command": "false",
                "hot_standby": "off", "recovery_target_action": "promote"}
        self.assertEqual({name: self.postgres.replays[0][name] for name in want}, want)
        self.assertEqual({path.name: path.read_text() for path in pathlib.Path(self.staged).iterdir()}, {"postgresql.auto.conf": ""})

    def test_limits_are_the_higher_of_the_backups_and_the_topologys(self):
        self.replay(max_connections="50", MAX_PREPARED_TRANSACTIONS="5")
        self.assertEqual([self.postgres.replays[0][name] for name in restore.CONTROL_LIMITS], ["200", "5", "64"])

    def test_returns_the_transaction_that_it_stopped_before(self):
        self.postgres.log[:0] = ["LOG:  recovery stopping before commit of transaction 741, time 2026-03-01 00:05:00+00", "LOG:  redo done"]
        self.assertEqual(self.replay()["next_xid"], "741")

    def test_archive_ends_before_the_target(self):
        self.postgres.log = ["FATAL:  recovery ended before configured recovery target was reached"]
        with self.assert_failure("target-not-reached"):
            self.replay()
        self.postgres.log[:0] = ["LOG:  last completed transaction was at log time 2026-03-01 00:05:00+00"]
        with self.assert_failure("target-not-reached") as caught:
            self.replay()
        self.assertIn("2026-03-01T00:05:00+00:00", str(caught.exception))

    def test_server_that_exits_has_not_promoted(self):
        for self.postgres.log in [], ["PANIC:  could not locate a valid checkpoint record"]:
            with self.assert_failure():
                self.replay()

    def test_server_is_stopped_even_after_a_failure(self):
        self.replay()
        self.sql.is_up = False
        with self.assert_failure():
            self.replay()
        self.assertEqual(self.signals, [signal.SIGINT] * 2)

    def test_disables_subscriptions_and_scheduled_jobs(self):
        self.sql.rows = {
            "datallowconn": [("postgres",), ("shop",)], "datconnlimit = -2": [("old",)],
            "from pg_subscription": lambda database: [("feed",)] if database == "shop" else [],
            "datconnlimit from": [("shop", -1)], "to_regclass('cron.job')": [(1,)],
            "update cron.job": lambda database: [(1,), (1,)] if database == "shop" else [],
        }
        point = self.replay()
        self.assertEqual((point["dropped"], point["disabled"][1:]), (["old"], ["subscription feed in shop", "2 in cron.job in shop"]))
        self.assertEqual([entry for entry in self.sql.statements if entry[1].startswith(("alter subscription", "update"))], [
            ("postgres", "update cron.job set active = false where active returning 1"),
            ("shop", "alter subscription feed disable; alter subscription feed set (slot_name = none)"),
            ("shop", "update cron.job set active = false where active returning 1"),
        ])
        self.assertEqual({(login["host"], login["user"]) for login in self.sql.logins},
                         {(restore.SOCKETS, "postgres"), (restore.SOCKETS, restore.RESTORER)})


class RestoreCommand(unittest.TestCase):
    def test_only_a_missing_file_ends_the_replay(self):
        for code, want in (0, 0), (1, 1), (2, 255), (103, 255):
            script = f"pgbackrest() {{ return {code}; }}; {restore.RESTORE_COMMAND}"
            self.assertEqual(subprocess.run(["sh", "-c", script]).returncode, want)


class Inspect(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_data()

    def inspect(self, *keys, **options):
        report = restore.inspect(request(**options))
        return [report.get(key) for key in keys]

    def test_survivor_has_diverged_only_if_it_is_past_a_fork(self):
        for timeline, wal, histories, want in (
            (1, segments(1, 1, 2), {}, False), (1, segments(2, 4), FORK_AFTER_SURVIVOR, False),
            (1, segments(2, 2), FORK_BEFORE_SURVIVOR, True), (2, segments(1, 1, 2), {}, False),
        ):
            self.postgres.checkpoint = timeline, lsn(3, 0x28)
            self.pgbackrest.fill([], wal, histories)
            self.assertEqual(self.inspect("diverged"), [want], (timeline, wal))

    def test_reports_that_only_a_damaged_backup_reaches_the_end(self):
        for backups, want in ([backup(1), backup(2, error=True)], False), ([backup(2, error=True)], True):
            self.pgbackrest.fill(backups, segments(1, 1, 2))
            self.assertEqual(self.inspect("restorable", "only_damaged"), [True, want])

    def test_empty_archive(self):
        self.assertEqual(self.inspect("archive", "diverged", "restorable"), [None, False, False])

    def test_unusable_data(self):
        self.postgres.checkpoint = None
        self.assertEqual(set(restore.inspect(request())), {"generation", "primary", "problem"})

    def test_unreachable_repository_and_etcd(self):
        self.pgbackrest.error, self.etcd.is_up = "timeout", False
        self.assertEqual(set(restore.inspect(request())), {"generation", "primary", "position", "repository_error"})
        self.assertEqual(set(restore.inspect(request(skip_archive=True))), {"generation", "primary", "position"})

    def test_only_the_leader_and_synchronous_standbys_fail_over(self):
        for leader, standby, want in (NAME, STANDBY, True), (STANDBY, NAME, True), (STANDBY, OTHER, False):
            self.etcd.set(sync={"leader": leader, "sync_standby": standby})
            self.assertEqual(self.inspect("fails_over"), [want])


class Recover(pod.TestCase):
    def setUp(self):
        super().setUp()
        self.create_survivor()
        self.end_replay_at(5)

    def promote(self, **options):
        """Returns the origin of the staged data, and whether each replay has read the archive."""
        self.postgres.replays.clear()
        self.assertEqual(restore.promote_survivor(request(**options), quiet)["generation"], GENERATION)
        return contents_of(self.staged), [replay["restore_command"] != "false" for replay in self.postgres.replays]

    def diverge(self, *numbers):
        self.pgbackrest.fill([backup(1)], segments(1, 1) | segments(2, *numbers or (2, 3, 4, 5)), FORK_BEFORE_SURVIVOR)

    def test_survivor_catches_up_from_the_archive_whatever_the_preference(self):
        self.pgbackrest.fill([backup(1)], segments(1, 1, 2, 3, 4, 5))
        for prefer in "", "survivor", "archive":
            self.create_survivor()
            self.assertEqual(self.promote(prefer=prefer), ("survivor", [True]), prefer)

    def test_a_recovery_drops_the_slots(self):
        pod.write(f"{self.recovered}/pgdata/pg_replslot/consumer/state")
        self.promote()
        self.assertEqual(os.listdir(f"{self.staged}/pg_replslot"), [])

    def test_survivor_follows_the_archives_timeline(self):
        self.pgbackrest.fill([backup(1)], segments(1, 1, 2, 3) | segments(2, 4, 5), FORK_AFTER_SURVIVOR)
        pod.write(f"{self.recovered}/pgdata/pg_wal/00000003.history", "1\t0/1000000\tx\n")
        self.assertEqual(self.promote(), ("survivor", [True]))
        self.assertEqual((self.postgres.replays[0]["recovery_target_timeline"], os.listdir(f"{self.staged}/pg_wal")), ("2", []))

    def test_archive_that_is_empty_older_or_not_configured(self):
        self.assertEqual(self.promote(), ("survivor", [False]))
        self.create_survivor()
        self.postgres.checkpoint = 2, lsn(3, 0x28)
        self.pgbackrest.fill([backup(1)], segments(1, *range(1, 9)))
        self.assertEqual(self.promote(), ("survivor", [False]))
        self.create_survivor()
        self.assertEqual(self.promote(configuration=desired(archive=None)), ("survivor", [False]))

    def test_skipped_archive_is_not_read(self):
        self.diverge()
        self.assertEqual((self.promote(skip_archive=True), self.pgbackrest.commands), (("survivor", [False]), []))

    def test_divergence_is_refused_before_any_replay(self):
        self.diverge()
        with self.assert_failure("diverged"):
            self.promote()
        self.assertEqual(self.postgres.replays, [])
        self.assertEqual(self.promote(prefer="survivor"), ("survivor", [False]))

    def test_preferred_archive_retains_the_survivor(self):
        self.diverge()
        self.assertEqual(self.promote(prefer="archive"), ("at-100", [True]))
        self.assertEqual(contents_of(f"{self.recovered}/pgdata"), "survivor")

    def test_preferred_archive_must_have_no_gap(self):
        self.diverge(2, 3, 5)
        with self.assert_failure():
            self.promote(prefer="archive")

    def test_preferred_archive_needs_a_sound_backup_before_the_survivor_is_deleted(self):
        self.pgbackrest.fill([backup(1, error=True)], segments(1, 1) | segments(2, 2, 3, 4, 5), FORK_BEFORE_SURVIVOR)
        self.free_bytes = 1
        with self.assert_failure("damaged-backup"):
            self.promote(prefer="archive")
        self.assertEqual(contents_of(f"{self.recovered}/pgdata"), "survivor")
        self.assertEqual(self.promote(prefer="archive", allow_damaged=True), ("at-100", [True]))

    def test_survivor_is_deleted_only_for_lack_of_space(self):
        self.diverge()
        self.free_bytes = 1
        self.assertEqual(self.promote(prefer="archive"), ("at-100", [True]))
        self.assertFalse(os.path.exists(f"{self.recovered}/pgdata"))
        for prefer in "", "survivor":
            with self.assert_failure():
                self.promote(prefer=prefer)
        self.assertEqual(self.promote(prefer="archive"), ("at-100", [True]))

    def test_gap_after_the_survivor_is_still_a_conflict_after_its_promotion(self):
        self.pgbackrest.fill([backup(6)], segments(1, 6))
        for _ in range(2):
            with self.assert_failure("diverged"):
                self.promote()
            self.postgres.checkpoint = 2, lsn(5, 0x200)
        self.assertEqual(self.promote(prefer="survivor"), ("survivor", [False]))
        self.assertEqual(self.promote(skip_archive=True), ("survivor", [False]))

    def test_interrupted_replay_reads_the_archive_again(self):
        self.diverge()
        with self.assert_failure("diverged"):
            self.promote()
        self.pgbackrest.fill([backup(1)], segments(1, 1, 2, 3, 4, 5))
        self.assertEqual(self.promote(), ("survivor", [True]))

    def test_needs_a_copy(self):
        os.remove(f"{self.recovered}/identity.json")
        with self.assert_failure():
            self.promote()

    def recover(self, replicas, **options):
        restore.recover(request(desired(replicas=replicas), **options), quiet)
        config = self.etcd.get("config")
        return config["quorate"].get("single_copy"), config["synchronous_mode_strict"]

    def test_single_replica_blocks_commits_until_that_is_allowed(self):
        self.assertEqual(self.recover(1), ("blocked", True))
        self.assertEqual(self.recover(1), ("blocked", True))
        self.assertEqual(self.recover(1, allow_single_copy=True), ("accepted", False))

    def test_repeated_recovery_does_not_weaken_a_database_with_standbys(self):
        self.assertEqual(self.recover(3), (None, True))
        self.assertEqual(self.recover(3, allow_single_copy=True), (None, True))


class Handle(pod.TestCase):
    def test_check_empty(self):
        for name, want in ("lost+found", "done"), ("pgdata", "failed"):
            os.mkdir(f"{clients.VOLUME}/{name}")
            self.assertEqual(restore.handle({"operation": "check-empty"})["state"], want)

    def test_job_is_identified_by_all_but_its_caller(self):
        poll = self.patch("jobs.poll")
        for caller, source in ("a", {}), ("b", {}), ("a", {"generation": GENERATION}):
            restore.handle(request(operation="restore", id=caller, source=source))
        first, same, other = (call.args[1] for call in poll.call_args_list)
        self.assertEqual(first, same)
        self.assertNotEqual(first, other)
