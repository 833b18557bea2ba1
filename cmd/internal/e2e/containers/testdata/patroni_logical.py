"""Logical replication out of real members. patroni_cluster.py describes the environment."""
import json
import re
import time
import unittest

import patroni_cluster
from patroni_cluster import ZONE, configuration, sh, wait_for
from patroni_outside import Outside

SETTINGS = {**patroni_cluster.INIT_SETTINGS, "logicalReplication": True}
CONSUMER = (f"host={','.join(f'db-0.{name}.{ZONE}' for name in patroni_cluster.CLUSTERS)} user=consumer password=secret dbname=postgres "
            "sslmode=require target_session_attrs=primary connect_timeout=2 tcp_user_timeout=4000 keepalives_idle=2 keepalives_interval=1")


class LogicalTests(patroni_cluster.TestCase):
    settings = SETTINGS

    def add_consumer(self):
        self.expect_success(self.primary.psql("create role consumer login replication password 'secret'; grant select on commits to "
                                              "consumer; create publication changes for table commits"))
        self.outside = Outside(self)

    def stream(self):
        """Starts pg_recvlogical, which reconnects by itself."""
        self.expect_success(self.primary.psql("select pg_create_logical_replication_slot('stream', 'test_decoding', failover => true)"))
        self.outside.run_in_background(f"while :; do /usr/lib/postgresql/*/bin/pg_recvlogical -d '{CONSUMER}' -S stream --start -f "
                                       "/data/changes -F 1 -s 1 --no-loop; sleep 0.2; done")

    def streamed(self):
        return set(map(int, re.findall(r"n\[integer]:(-?\d+)", self.outside.run("cat /data/changes").stdout)))

    def wait_until_synchronised(self):
        wait_for("the slots to be synchronised", lambda: not any("slot" in code for m in self.members for code in m.findings()), 180)

    def switch_over(self, target):
        primary = self.wait_for_commit()
        self.expect_success(primary.admin("switchover", target.name))
        self.wait_for_commit(target)

    def test_consumers_miss_nothing_and_get_nothing_that_is_discarded(self):
        self.add_consumer()
        self.outside.start_server()
        self.expect_success(self.outside.psql("create table commits (n int primary key)"))
        self.expect_success(self.outside.psql(f"create subscription copy connection '{CONSUMER}' publication changes with (failover)"))
        self.stream()
        earlier = set(self.acknowledged)  # than the slot
        self.keep_committing()
        for failover in range(2):
            self.wait_until_synchronised()
            primary = self.wait_for_commit()
            for member in set(self.members) - {primary}:  # the consumers still reach the primary
                sh(f"ip -n {primary.cluster} route add blackhole {member.address}")
            self.assertEqual(primary.psql(f"insert into commits values ({-1 - failover})", 4).returncode, 124)
            primary.kill()
            self.wait_for_commit()
            sh(f"ip -n {primary.cluster} route flush type blackhole")  # any earlier, the kernel would still deliver the WAL
            primary.start()
            self.wait_until_healthy()
        for member in self.members:  # a rolling restart
            self.wait_until_synchronised()
            if member.is_primary():
                self.switch_over(self.synchronous_standby())
            member.stop_container()
            member.start_container()
            self.wait_until_healthy()
        primary, expected = self.wait_for_commit(), set(self.acknowledged) - earlier
        copied = lambda: set(map(int, self.outside.query("select n from commits").split()))  # noqa: E731
        wait_for("the last commit", lambda: max(expected) in copied() & self.streamed())
        self.assertEqual((expected - copied(), expected - self.streamed()), (set(), set()))
        received = copied() | self.streamed()
        self.assertEqual(received - set(map(int, primary.query("select n from commits").split())), set())
        self.assertEqual(received & {-1, -2}, set())

    def test_the_listed_slots_follow_the_synchronous_standby(self):
        def listed():
            return self.primary.query("show synchronized_standby_slots")

        self.assertEqual(listed(), f"db_0_{self.synchronous.cluster}")
        self.assertEqual(self.other.query("show synchronized_standby_slots"), "quorate_no_standby")
        self.add_consumer()
        self.stream()
        self.synchronous.stop_container()
        self.wait_for_commit()
        wait_for("the other standby's slot", lambda: listed() == f"db_0_{self.other.cluster}")
        self.other.stop_container()
        self.assertEqual(self.primary.psql("insert into commits values (-1)", 2).returncode, 124)
        self.primary.psql("checkpoint")
        time.sleep(25)  # Patroni would recreate the slot of a member whose key has expired
        self.assertNotIn(-1, self.streamed())
        self.other.start_container()
        wait_for("the commit, once a standby has it", lambda: -1 in self.streamed())

    def test_a_stalled_consumer_does_not_delay_a_switchover(self):
        self.add_consumer()
        self.stream()
        self.wait_until_synchronised()
        self.assertTrue(self.primary.is_healthy())
        self.expect_success(self.outside.run("kill -STOP $(grep -l ^pg_recvlogical /proc/*/comm | cut -d/ -f3)"))
        self.wait_for_commit()
        self.switch_over(self.synchronous)
        self.assertIn("terminating connection due to administrator command", self.primary.log())
        self.assertEqual(self.synchronous.query("select slot_name from pg_replication_slots where failover"), "stream")

    def test_slots_at_risk_are_reported(self):
        def finding(member, code):
            return next((found for found in member.report("diagnose")["findings"] if found["code"] == code), {})

        self.other.stop_container()
        self.primary.psql("select pg_create_logical_replication_slot('local', 'pgoutput')")
        self.primary.psql("select pg_create_logical_replication_slot('idle', 'pgoutput', failover => true)")
        self.assertTrue(finding(self.primary, "slot-without-failover")["blocks"])
        for _ in range(2):
            self.wait_for_commit()
            self.primary.psql("checkpoint")
        self.other.start_container()
        self.assertTrue(wait_for("the standby to report", lambda: finding(self.other, "slot-unsynchronised"))["blocks"])
        disabled = configuration(**patroni_cluster.INIT_SETTINGS)
        self.assertEqual(len(self.primary.report("compare", disabled)["problems"]), 2)
        wait_for("the standby to know", lambda: "local" in self.synchronous.run("cat /data/missing-slots.json").stdout)
        self.switch_over(self.synchronous)
        self.assertNotIn("blocks", wait_for("the new primary to report", lambda: finding(self.synchronous, "slot-lost")))
        wait_for("the former primary to drop its own", lambda: self.primary.query(
            "select count(*) from pg_replication_slots where slot_type = 'logical' and not synced") == "0")


class EnablingTests(patroni_cluster.TestCase):
    settings = patroni_cluster.INIT_SETTINGS

    def test_it_is_enabled_and_disabled_with_restarts(self):
        for settings, level in (SETTINGS, "logical"), (self.settings, "replica"):
            self.configure(**settings)
            for member in self.other, self.synchronous, self.primary:
                [restart] = member.report("compare", configuration(**settings))["restarts"]
                self.assertEqual(restart["parameters"], ["wal_level"])
                self.expect_success(member.admin("restart"))
                self.wait_until_healthy()
            for member in self.members:
                self.assertEqual(member.query("show wal_level"), level)
                self.assertEqual(member.query("show sync_replication_slots"), "on" if level == "logical" else "off")
                self.assertEqual(member.query("show synchronized_standby_slots") != "", level == "logical")
                self.assertEqual(member.report("compare", configuration(**settings))["restarts"], [])
        conflicting = configuration(**SETTINGS, parameters={"hot_standby_feedback": "off"})
        self.assertEqual(len(json.loads(self.primary.admin("compare", conflicting).stdout)["problems"]), 1)


if __name__ == "__main__":
    unittest.main()
