import os
import signal
import tempfile
import unittest
from unittest import mock

import pod

import jobs
from clients import Failure, read_json


class Poll(pod.TestCase):
    def poll(self, caller, key="backup", work=lambda _: {"backup": "b"}):
        return jobs.poll(caller, key, work)

    def hold_slot(self):
        """As the job's process does until it exits."""
        return self.enterContext(jobs.try_lock(f"{jobs.STATE}.running"))

    def test_finished_job_is_repeated_only_for_a_new_caller_or_key(self):
        for caller, key in ("a", "backup"), ("b", "backup"), ("b", "restore"):
            self.assertEqual((self.poll(caller, key)["state"], len(self.detached)), ("running", 1))
            self.run_detached()
            job = self.poll(caller, key)
            self.assertEqual((job["state"], job["result"], self.detached), ("done", {"backup": "b"}, []))

    def test_caller_joins_an_equal_job(self):
        self.poll("a")
        with self.hold_slot():
            self.assertEqual((self.poll("b")["state"], len(self.detached)), ("running", 1))
            self.run_detached()
        self.assertEqual([self.poll(caller)["state"] for caller in "ab"], ["done", "done"])

    def test_replaced_caller_cannot_kill_its_successor(self):
        kill = self.patch("os.killpg")
        self.poll("a")
        with self.hold_slot():
            self.assertEqual(self.poll("b", "restore")["state"], "running")
        self.poll("b", "restore")
        with self.hold_slot():
            self.assertEqual(self.poll("a")["state"], "failed")
        kill.assert_called_once_with(4242, signal.SIGKILL)

    def test_killed_job_has_failed(self):
        self.poll("a")
        self.assertEqual((self.poll("a")["state"], len(self.detached)), ("failed", 1))

    def test_only_a_refusal_has_a_code(self):
        for caller, error, want in ("a", jobs.Refusal("diverged", "x"), "diverged"), ("b", Failure("x"), ""), ("c", KeyError("x"), None):
            self.poll(caller, work=mock.Mock(side_effect=error))
            self.run_detached()
            job = self.poll(caller)
            self.assertEqual((job["state"], job.get("code")), ("failed", want))

    def test_progress_counts_calls_that_it_does_not_publish(self):
        progress = jobs.Progress()
        for seconds, want in (0, 1), (0.25, 1), (0.5, 3):
            self.now += seconds
            progress("copying")
            self.assertEqual(read_json(jobs.STATE)["progress"], want)


class Process(unittest.TestCase):
    def test_job_inherits_the_slot_and_releases_the_state(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch("jobs.STATE", f"{directory}/job.json"))
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)

        def work(_):
            signal.alarm(30)  # ends a deadlock
            os.read(reader, 1)
            return {"is_group_leader": os.getpgrp() == os.getpid()}

        jobs.poll("a", "key", work)
        running = jobs.poll("a", "key", work)
        os.write(writer, b".")
        os.waitpid(read_json(jobs.STATE)["pid"], 0)
        self.assertEqual((running["state"], jobs.poll("a", "key", work).get("result")), ("running", {"is_group_leader": True}))
