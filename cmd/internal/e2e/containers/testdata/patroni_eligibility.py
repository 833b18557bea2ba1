"""A former primary returns after its successor has acknowledged commits. patroni_cluster.py says how to run it."""
import time
import unittest

from patroni_cluster import wait_for
from patroni_faults import TIMEOUT, TestCase


class StalePrimary(TestCase):
    def fail_over(self):
        self.wait_for_commit(self.synchronous)
        wait_for("the record of its standby", lambda: self.recorded() == self.other.name)
        self.assertEqual(self.wait_for_client(), self.synchronous)

    def let_the_leader_key_expire(self):
        """The sidecars keep running."""
        for member in self.other, self.synchronous:
            member.kill_container()
        time.sleep(TIMEOUT + 3)

    def return_without_a_leader(self, part):
        with self.primary.frozen(part):
            self.fail_over()
            self.let_the_leader_key_expire()
        time.sleep(TIMEOUT)
        self.assertEqual((self.primary.is_primary(), self.stored("leader"), self.recorded()), (False, "", self.other.name))

    def test_partitioned_primary_returns_while_there_is_no_leader(self):
        self.return_without_a_leader("network")

    def test_frozen_primary_returns_while_there_is_no_leader(self):
        self.return_without_a_leader("pod")

    def test_frozen_primary_returns_to_a_successor(self):
        with self.primary.frozen("pod"):
            self.fail_over()
        self.assertFalse(self.commit(self.primary))

    def test_stale_primary_in_failsafe_mode_does_not_block_the_election(self):
        with self.primary.frozen("sidecar"):
            with self.primary.frozen("python3"):
                self.fail_over()
                self.let_the_leader_key_expire()
                self.other.start_container()
                self.synchronous.start_container()
            self.assertNotEqual(self.wait_for_client(), self.primary)

    def test_no_member_rewinds_from_a_stale_holder_of_the_key(self):
        """The former primary has recreated its keys, and freezes again before it reads /sync."""
        record = self.stored(f"members/{self.primary.name}")
        with self.primary.frozen("python3"):
            self.fail_over()
            self.let_the_leader_key_expire()
            script = "cd /scripts; python3 - << 'END'\nfrom clients import *\n{}\nEND"
            keys = {"leader": self.primary.name, f"members/{self.primary.name}": record}
            self.expect_success(self.primary.run(script.format(f"Store().put({keys!r})")))
            for member in self.synchronous, self.other:
                member.start_container()
            time.sleep(30)
            self.expect_success(self.primary.run(script.format("etcd('kv/deleterange', {'key': encode(Store.PREFIX + 'leader')})")))
            self.assertNotEqual(self.wait_for_client(), self.primary)

    def test_operator_can_force_a_failover_to_the_asynchronous_standby(self):
        self.client.kill()
        self.expect_recovery()
        self.primary.run(f"patronictl failover --force --candidate {self.other.name}")
        self.wait_for_commit(self.other)


unittest.main()
