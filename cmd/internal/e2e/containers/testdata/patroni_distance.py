"""The postgres profile with latency between its members, while clients commit. patroni_cluster.py says how to run it."""
import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import time
import unittest

from patroni_cluster import INIT_SETTINGS, TestCase, sh, wait_for

# Each member has a client, which prints every commit that is acknowledged, and the time. It outlives the container.
CLIENT = """
import itertools, psycopg2, sys, time
numbers = itertools.count(int(sys.argv[1]))
while True:
    try:
        connection = psycopg2.connect("host=/tmp user=postgres target_session_attrs=read-write")
        connection.autocommit = True
        for number in numbers:
            connection.cursor().execute(f"insert into commits values ({number})")
            if not connection.notices:
                print(number, time.time(), flush=True)
            time.sleep(0.03)
    except psycopg2.Error:
        time.sleep(0.1)
"""


class Distant(TestCase):
    """near and far are the standbys, as seen from the first primary."""

    round_trips, settings = {"12": 20, "13": 80, "23": 100}, INIT_SETTINGS

    def connect_members(self):
        line = subprocess.Popen([sys.executable, pathlib.Path(__file__).with_name("delay_line.py"), json.dumps(self.round_trips)],
                                stdout=subprocess.PIPE)
        self.enterContext(line)
        self.addCleanup(line.kill)
        line.stdout.readline()
        for number, member in enumerate(self.members, 1):
            ip = f"ip -n {member.cluster}"
            sh(f"ip link set far{number} netns {member.cluster}; {ip} link set far{number} name far mtu 16000 up; {ip} link set eth0 down; "
               f"{ip} address flush eth0; {ip} address add {member.address}/24 dev far")

    def setUp(self):
        super().setUp()
        _, self.near, self.far = self.members
        self.clients = [member.spawn("commits", "chroot", "--userspec=999:999", member.root, "python3", "-c", CLIENT, f"{number}000000")
                        for number, member in enumerate(self.members, 1)]
        for client in self.clients:
            self.addCleanup(client.wait)
            self.addCleanup(client.kill)
        self.wait_for_standbys(*[self.near, self.far][:self.settings.get("synchronousStandbys", 1)] if self.is_uneven() else ())

    def is_uneven(self):
        return self.round_trips["12"] != self.round_trips["13"]

    def tearDown(self):
        self.wait_for_commit()
        for client in self.clients:
            client.kill()
        self.acknowledged += [number for number, _ in self.commits()]
        super().tearDown()

    def commits(self):
        lines = "".join(pathlib.Path(member.directory, "commits.log").read_text() for member in self.members).splitlines()
        lines = [line for line in lines if line[:1].isdigit()]  # libpq prints a warning that arrives during a login
        return sorted(((int(number), float(at)) for number, at in map(str.split, lines)), key=lambda commit: commit[1])

    @contextlib.contextmanager
    def pause(self, name):
        """Waits for commits after an event, and reports the longest time without one."""
        began = time.time()
        yield
        ended = time.time()
        wait_for("commits", lambda: len([at for _, at in self.commits() if at > ended]) > 20, 180)
        times = [began] + [at for _, at in self.commits() if at > began]
        seconds, at = max((after - before, before) for before, after in zip(times, times[1:], strict=False))
        print(f"{name}: no commits for {seconds:.2f}s from {time.strftime('%T', time.gmtime(at))}.{int(at % 1 * 1000):03}", file=sys.stderr)

    def recorded(self):
        names = json.loads(self.stored("sync") or "{}").get("sync_standby") or ""
        return {member for member in self.members if member.name in names.split(",")}

    def wait_for_standbys(self, *members):
        wait_for("the synchronous standbys", lambda: not members or self.recorded() == set(members), 180)

    def firewall(self, member, rule):
        sh(f"ip netns exec {member.cluster} iptables {rule}")

    def cut_off(self, member):
        self.firewall(member, "-A INPUT -i far -j DROP")
        self.firewall(member, "-A OUTPUT -o far -j DROP")

    def stall_replication(self, member):
        self.firewall(member, "-A INPUT -p tcp --sport 5432 -j DROP")

    def lose(self, member):
        self.cut_off(member)
        member.kill()

    def bring_back(self, member):
        self.firewall(member, "-F")
        member.start()
        self.wait_until_healthy()

    def etcd_leader(self):
        script = "cd /scripts; python3 -c 'import clients; s = clients.etcd(\"maintenance/status\", {}); " \
                 "exit(s[\"leader\"] != s[\"header\"][\"member_id\"])'"
        return next((member for member in self.running() if member.run(script).returncode == 0), None)

    def lose_primary_at(self, member, line, action):
        """Loses the primary's region as soon as a member logs a line, and expects a failover without an operator."""
        with open(f"{member.directory}/postgres.log", errors="replace") as log:
            log.seek(0, os.SEEK_END)
            action()
            text, deadline = "", time.monotonic() + 120
            while line not in (text := text[-1000:] + log.read()):
                self.assertLess(time.monotonic(), deadline, f"no line with {line}")
                time.sleep(0.002)
        self.primary.kill()
        self.cut_off(self.primary)
        self.firewall(self.near, "-F")
        self.wait_for_commit()


class Nearest(Distant):
    def test_nearest_standby_is_synchronous_again_after_its_restart(self):
        installation = len(self.primary.log())
        with self.pause("restart of the synchronous standby"):
            self.near.stop_container()
        self.wait_for_standbys(self.far)
        with self.pause("its return"):
            self.near.start_container()
            self.wait_for_standbys(self.near)
        self.assertNotIn("for promotion: none", self.primary.log()[installation:])
        wait_for("commits to wait for it alone", lambda: self.primary.query("show synchronous_standby_names") == f'"{self.near.name}"')
        followers = self.primary.report("diagnose")["followers"]
        self.assertEqual({row["replica"]: row["acknowledges"] for row in followers}, {"us1/db-0": True, "ap1/db-0": False})

    def test_synchronous_standby_is_lost(self):
        wait_for("etcd's leader to follow it", lambda: self.etcd_leader() == self.near)
        with self.pause("loss of the synchronous standby"):
            self.lose(self.near)
        self.assertEqual(self.primary.query("select count(*) from pg_stat_replication"), "2")  # before wal_sender_timeout
        self.assertEqual((self.stored("leader"), self.recorded()), (self.primary.name, {self.far}))

    def test_restart_does_not_wait_for_a_lost_standby(self):
        self.lose(self.far)
        with self.pause("restart of the primary"):
            self.expect_success(self.primary.admin("restart"))
        self.assertNotIn("replication timeout", self.primary.log())

    def test_configuration_file_always_names_a_standby(self):
        """A server process can reload it at any time."""
        file = pathlib.Path(self.primary.root, "data/pgdata/postgresql.conf")
        file.with_name("postgresql.conf.new").symlink_to("/dev/full")  # as on a full volume
        for standby, other in (self.near, self.far), (self.far, self.near):
            self.stall_replication(standby)
            deadline = time.monotonic() + 60
            while f"synchronous_standby_names = '\"{other.name}\"'" not in (text := file.read_text()):
                self.assertIn("synchronous_standby_names", text)
                self.assertLess(time.monotonic(), deadline)
            self.firewall(standby, "-F")
            file.with_name("postgresql.conf.new").unlink(missing_ok=True)
            self.wait_until_healthy()

    def test_primary_is_lost(self):
        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        with self.pause("loss of the primary"):
            self.lose(self.primary)
        self.assertTrue(self.near.is_primary())

    def lose_primary_with_far_standby_ahead(self, size=200000):
        """The nearest standby remains synchronous, because it takes seconds to replace it."""
        self.stall_replication(self.near)
        self.primary.psql(f"set synchronous_commit = local; select pg_logical_emit_message(true, '', repeat('x', {size}))")
        time.sleep(0.4)
        self.lose(self.primary)
        self.firewall(self.near, "-F")

    def test_successor_fetches_the_wal_of_a_standby_that_is_ahead(self):
        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        with self.pause("loss of the primary, with the other standby ahead"):
            self.lose_primary_with_far_standby_ahead()
        self.assertTrue(self.near.is_primary())
        self.assertIn(f"WAL from {self.far.name}", self.near.log())
        self.assertNotIn("pg_rewind", self.far.log())
        self.bring_back(self.primary)

    def test_successor_does_not_fetch_wal_that_differs_from_its_own(self):
        """Streaming would overwrite the start of its segment."""
        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        self.primary.psql("select pg_logical_emit_message(true, '', repeat('intact', 100))")
        self.primary.psql("checkpoint")
        segment = self.primary.query("select pg_walfile_name(pg_current_wal_lsn())")
        with self.pause("loss of the primary, with damaged WAL on the other standby"):
            self.lose_primary_with_far_standby_ahead()
            with open(f"{self.far.root}/data/pgdata/pg_wal/{segment}", "r+b") as file:
                file.seek(file.read().index(b"intactintact"))
                file.write(b"BROKEN")
        files = list(pathlib.Path(self.near.root, "data/pgdata/pg_wal").glob(f"*{segment[8:]}*"))
        self.assertEqual({b"BROKEN" in file.read_bytes() for file in files}, {False})
        self.assertIn("Promoting without that WAL", self.near.log())

    def test_standby_that_is_ahead_acknowledges_nothing_until_it_is_rewound(self):
        """It streams the old timeline for a moment, and reports a position that covers the new primary's commits. It answers
        queries but cannot send WAL, so the successor waits for that in vain."""
        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        self.firewall(self.far, "-A OUTPUT -p tcp --sport 5432 -m connbytes --connbytes 30000 --connbytes-dir reply --connbytes-mode bytes "
                                "-j DROP")
        with self.pause("loss of the primary, with a rewind"):
            self.lose_primary_with_far_standby_ahead()
            wait_for("the promotion", self.near.is_primary, 120)
            self.assertEqual(self.near.report("diagnose")["cause"]["code"], "no-standby")
        self.assertIn("running pg_rewind", self.far.log())
        rewound = max(line[:23] for line in self.far.log().splitlines() if "running pg_rewind" in line)
        required = min(line[:23] for line in self.near.log().splitlines() if f"Synchronous standbys: {self.far.name}" in line)
        self.assertGreater(required, rewound)

    def test_successor_without_space_fetches_nothing(self):
        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        self.near.run("fallocate -l $(($(df --output=avail -B1 /data | tail -1) - (150 << 20))) /data/filler")
        with self.pause("loss of the primary, whose successor has little space"):
            self.lose_primary_with_far_standby_ahead(1 << 20)
        self.assertIn("running pg_rewind", self.far.log())
        self.assertNotIn("Fetching", self.near.log())

    def test_partial_record_of_the_old_timeline_acknowledges_nothing(self):
        """The other standby receives it from the successor, and is still confirming it after the promotion has discarded it."""
        def received(member):
            return int(member.query("select pg_last_wal_receive_lsn() - '0/0'"))

        wait_for("etcd's leader to leave the primary", lambda: self.etcd_leader() == self.near)
        self.stall_replication(self.far)
        sh(f"tc -n {self.primary.cluster} qdisc add dev far root tbf rate 60mbit burst 256k latency 100ms")
        start = received(self.near)
        self.primary.run_in_background("""psql -U postgres -c "select pg_logical_emit_message(true, '', repeat('x', 60 << 20))" """)
        wait_for("a part of the record", lambda: received(self.near) > start + (8 << 20))
        self.lose(self.primary)
        self.firewall(self.far, "-F")
        sh(f"tc -n {self.near.cluster} qdisc add dev far root tbf rate 6mbit burst 64k latency 200ms")
        startup = self.near.query("select pid from pg_stat_activity where backend_type = 'startup'")
        self.near.run(f"kill -STOP {startup}")  # as if its replay delayed the promotion
        wait_for("the other standby to receive some of it", lambda: received(self.far) > start + (1 << 20))
        self.near.run(f"kill -CONT {startup}")
        self.wait_for_commit(self.near)
        self.stall_replication(self.far)
        self.assertFalse(self.commit(self.near, 3))
        self.firewall(self.far, "-F")

    def test_isolated_primary_demotes_itself_before_its_successor_is_promoted(self):
        self.cut_off(self.primary)
        wait_for("the demotion", lambda: "received immediate shutdown request" in self.primary.log(), 60)
        self.assertNotIn("received promote request", self.near.log() + self.far.log())

    def test_switchovers(self):
        for source, target in (self.primary, self.near), (self.near, self.far), (self.far, self.primary):
            with self.pause(f"switchover to {target.cluster}"):
                self.expect_success(source.admin("switchover", target.name))
            self.assertTrue(target.is_primary())
            self.wait_until_healthy()
        self.wait_for_standbys(self.near)
        with self.pause("shutdown of the primary"):
            self.primary.stop_container()
        self.assertNotIn("pg_rewind", "".join(member.log() for member in self.members))

    def test_short_partition_and_saturated_link_cause_no_failover(self):
        for member in self.primary, self.near, self.primary:
            with self.pause(f"partition of {member.cluster}"):
                self.cut_off(member)
                time.sleep(5)
                self.firewall(member, "-F")
            self.expect_leader_for(20, self.primary)
        sh(f"tc -n {self.primary.cluster} qdisc add dev far root tbf rate 20mbit burst 64k latency 400ms")
        bulk = "create table bulk as select repeat('x', 1000) from generate_series(1, 60000)"
        self.primary.run_in_background(f'psql -U postgres -c "{bulk}"')
        self.expect_leader_for(45, self.primary)
        self.assertNotIn("demot", self.primary.log().lower())
        self.assertNotIn("received promote request", self.near.log() + self.far.log())


class Similar(Distant):
    round_trips = {"12": 40, "13": 40, "23": 40}

    def test_similar_distances_change_nothing(self):
        changes = self.primary.log().count("Synchronous standbys:")
        self.expect_leader_for(90, self.primary)
        self.assertEqual(self.primary.log().count("Synchronous standbys:"), changes)


class Both(Distant):
    settings = {**INIT_SETTINGS, "synchronousStandbys": 2}

    def test_standby_that_is_ahead_is_promoted(self):
        with self.pause("loss of the primary"):
            self.stall_replication(self.near)
            time.sleep(0.4)
            self.lose(self.primary)
            self.firewall(self.near, "-F")
        self.assertTrue(self.far.is_primary())
        self.assertNotIn("pg_rewind", self.near.log())

    def test_wal_switches_change_nothing(self):
        """While a standby receives the padding, it reports that it has replayed more than the primary has sent."""
        sh(f"tc -n {self.primary.cluster} qdisc add dev far root tbf rate 300mbit burst 256k latency 50ms")
        changes = self.primary.log().count("Synchronous standbys:")
        standbys = self.expect_success(self.primary.run("cd /scripts; python3 -c 'import primary; print(primary.STANDBYS)'"))
        poll = shlex.quote(f"select count(*) from ({standbys}) s \\watch interval=0.05 count=50")
        for _ in range(5):
            self.expect_success(self.primary.psql("set synchronous_commit = local; select pg_switch_wal()"))
            self.assertEqual(set(self.primary.run(f"echo {poll} | psql -XAtq -U postgres").stdout.split()), {"2"})
        self.assertEqual(self.primary.log().count("Synchronous standbys:"), changes)

    def test_commits_continue_with_one_standby(self):
        with self.pause("loss of a standby"):
            self.lose(self.far)
        self.bring_back(self.far)
        self.wait_for_standbys(self.near, self.far)
        self.expect_success(self.primary.admin("switchover", self.far.name))
        self.wait_for_standbys(self.near, self.primary)


class Losses(Distant):
    """The first two are the sequences in which Patroni's quorum mode loses commits."""

    def test_last_current_standby_leaves_before_the_primary_is_lost(self):
        self.stall_replication(self.far)
        time.sleep(3)
        self.near.stop_container()
        self.expect_leader_for(8, self.primary)
        self.lose(self.primary)
        self.firewall(self.far, "-F")
        self.expect_leader_for(35, self.primary)
        self.near.start_container()
        self.assertEqual(self.wait_for_commit(), self.near)

    def test_switchover_to_a_standby_that_has_just_stalled(self):
        self.stall_replication(self.far)
        self.assertEqual(self.primary.admin("switchover", self.far.name).returncode, 1)
        self.assertEqual(self.wait_for_commit(), self.primary)
        self.firewall(self.far, "-F")
        self.wait_until_healthy()
        self.stall_replication(self.near)  # it is synchronous, so the request may pass
        self.primary.admin("switchover", self.near.name)
        self.firewall(self.near, "-F")

    def lose_primary_in_a_handover(self, line):
        self.lose_primary_at(self.primary, line, lambda: self.stall_replication(self.near))

    def test_primary_is_lost_while_both_standbys_are_required(self):
        self.lose_primary_in_a_handover(f"Synchronous standbys: {self.far.name} and")

    def test_primary_is_lost_once_the_other_standby_is_recorded(self):
        self.lose_primary_in_a_handover(f"for promotion: {self.far.name}.")

    def test_primary_is_lost_as_it_releases_the_first_standby(self):
        self.lose_primary_in_a_handover(f"Synchronous standbys: {self.far.name}.")

    def lose_primary_in_a_switchover(self, line, member=None):
        self.lose_primary_at(member or self.primary, line,
                             lambda: self.primary.run_in_background(f"python3 /scripts/admin.py switchover {self.far.name}"))

    def test_primary_is_lost_while_the_target_catches_up(self):
        self.lose_primary_in_a_switchover(f"Synchronous standbys: {self.far.name} and")

    def test_primary_is_lost_once_the_target_is_recorded(self):
        self.lose_primary_in_a_switchover(f"for promotion: {self.far.name} or")

    def test_primary_is_lost_before_its_shutdown(self):
        self.lose_primary_in_a_switchover("Demoting self")

    def test_primary_is_lost_during_its_shutdown(self):
        self.lose_primary_in_a_switchover("received fast shutdown request")

    def test_primary_is_lost_after_releasing_the_leader_key(self):
        self.lose_primary_in_a_switchover("Leader key released")

    def test_primary_is_lost_during_the_promotion(self):
        self.lose_primary_in_a_switchover("received promote request", self.far)


unittest.main()
