"""Faults for the members of patroni_cluster.py, which get XFS volumes here, and a client that commits over the network."""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

import patroni_cluster
from patroni_cluster import INIT_SETTINGS, sh, wait_for

TIMEOUT = INIT_SETTINGS["failoverTimeoutSeconds"]
PORTS = {"server": "5432", "patroni": "8008", "sidecar": "2380", "network": "5432,8008,2380"}

# Each flush takes a tenth of a second for every byte of /tmp/flush-delay, until that file is removed. /tmp/flush-error fails it,
# and /tmp/sender-error fails the reads of WAL senders. Writes hang for the file to which /tmp/write-hang links.
SLOW_FLUSH = r"""
#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static int delayed(long number, int file) {
  struct stat delay;
  for (long waited = 0; stat("/tmp/flush-delay", &delay) == 0 && waited < delay.st_size; waited++) usleep(100000);
  return access("/tmp/flush-error", F_OK) ? syscall(number, file) : (errno = EIO, -1);
}
int fsync(int file) { return delayed(SYS_fsync, file); }
int fdatasync(int file) { return delayed(SYS_fdatasync, file); }
extern char am_walsender __attribute__((weak));
ssize_t pread(int file, void *buffer, size_t size, off_t at) {
  if (&am_walsender && am_walsender && access("/tmp/sender-error", F_OK) == 0) return errno = EIO, -1;
  return syscall(SYS_pread64, file, buffer, size, at);
}
ssize_t pwrite(int file, const void *buffer, size_t size, off_t at) {
  struct stat hung, own;
  while (stat("/tmp/write-hang", &hung) == 0 && fstat(file, &own) == 0 && own.st_ino == hung.st_ino) usleep(100000);
  return syscall(SYS_pwrite64, file, buffer, size, at);
}
"""

# It has a connection to every member, so it also finds a second primary. It prints each acknowledged commit.
CLIENT = """
import itertools, os, psycopg2, sys, threading, time
numbers = itertools.count(1000000)
def write(host):
    while True:
        try:
            connection = psycopg2.connect(host=host, dbname="postgres", user="app", password="app", connect_timeout=5,
                                          application_name="direct", keepalives_idle=5, keepalives_interval=2, tcp_user_timeout=10000)
            connection.autocommit, cursor = True, connection.cursor()
            while True:
                time.sleep(0.2)
                cursor.execute("select pg_is_in_recovery()")
                if cursor.fetchone() == (False,):
                    cursor.execute(f"insert into commits values ({(number := next(numbers))})")
                    os.write(1, f"{number} {time.monotonic()} {host}\\n".encode())
        except psycopg2.Error:
            time.sleep(0.5)
for host in sys.argv[1:]:
    threading.Thread(target=write, args=(host,)).start()
"""


@contextlib.contextmanager
def commands(begin, end):
    sh(begin)
    try:
        yield
    finally:
        sh(end)


@contextlib.contextmanager
def repeating(action, pause):
    def repeat():
        action()
        while not done.wait(pause):
            action()

    done, thread = threading.Event(), threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def send(pids, number):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


@contextlib.contextmanager
def stopped(pids):
    assert pids
    send(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        send(pids, signal.SIGCONT)


class Member(patroni_cluster.Member):
    """Each fault is a context manager, and takes the name of a part."""

    flushes_etcd = True

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.volumes = {"data_volume": f"{self.root}/data", "etcd_volume": f"{self.directory}/etcd"}
        self.devices = f"/run/{self.cluster}"
        for part, path in self.volumes.items():
            sh(f"mkdir -p {path} {self.devices}; cd {self.devices}; truncate -s 3G {part}; mkfs.xfs -q {part}")
            self.mount(part)
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", f"{self.root}/usr/lib/slow.so", "-"], input=SLOW_FLUSH.encode(), check=True)
        pathlib.Path(self.root, "etc/ld.so.preload").write_text("/usr/lib/slow.so\n")

    def mount(self, part):
        sh(f"mount -o loop,nouuid {self.devices}/{part} {self.volumes[part]}; chown 999 {self.volumes[part]}")

    def processes(self, part):
        """The harness has started every process in this member's network namespace."""
        texts = {"server": (b"postgres: ", b"bin/postgres\0"), "patroni": (b"run_patroni.py",), "sidecar": (b"--listen-peer-urls",),
                 "pod": (b"",)}.get(part) or (part.encode(),)
        found = []
        for pid in sh(f"ip netns pids {self.cluster}").split():
            with contextlib.suppress(OSError):
                title = pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
                found += [int(pid)] * any(text in title for text in texts)
        return found

    def restart_containers(self):
        """As the kubelet does."""
        if self.sidecar.poll() is not None:
            self.start_etcd()
        if self.container.poll() is not None:
            self.start_container()

    def firewall(self, *rules):
        return commands(*(";".join(f"ip netns exec {self.cluster} iptables -w {verb} {rule}" for rule in rules) for verb in ("-A", "-D")))

    @contextlib.contextmanager
    def killed(self, part):
        """A container stays down until the fault ends. A volume returns I/O errors, and is then mounted in a new container."""
        if part == "network":
            with self.firewall(*(f"{chain} eth0 -p tcp -j REJECT --reject-with tcp-reset" for chain in ("INPUT -i", "OUTPUT -o"))):
                yield
        elif part in self.volumes:
            sh(f"xfs_io -x -c shutdown {self.volumes[part]}")
            yield
            if part == "data_volume":
                self.kill_container()
            else:
                self.sidecar.kill()
                self.sidecar.wait()
            # The other members' mount namespaces still have the failed file system, so this mounts a copy.
            sh(f"umount --lazy {self.volumes[part]}; cd {self.devices}; cp --sparse=always {part} copy; mv copy {part}")
            self.mount(part)
        else:
            send(self.processes(part), signal.SIGKILL)
            yield

    @contextlib.contextmanager
    def frozen(self, part):
        if part == "network":
            with self.firewall("INPUT -i eth0 -j DROP", "OUTPUT -o eth0 -j DROP"):
                yield
        elif part == "both_volumes":
            with self.frozen("data_volume"), self.frozen("etcd_volume"):
                yield
        elif part in self.volumes:
            assert os.path.ismount(self.volumes[part])
            with commands(f"fsfreeze --freeze {self.volumes[part]}", f"fsfreeze --unfreeze {self.volumes[part]}"):
                yield
        else:
            with stopped(self.processes(part)):
                yield

    def slow(self, part):
        def stutter():
            with self.frozen(part):
                time.sleep(2)

        if part == "network":
            links = f"-n {self.cluster} qdisc {{}} dev eth0 root", f"qdisc {{}} dev {self.cluster} root"
            return commands(";".join(f"tc {link.format('add')} tbf rate 256kbit burst 4k latency 1s" for link in links),
                            ";".join(f"tc {link.format('delete')}" for link in links))
        return self.slow_flushes(2) if part == "data_volume" else repeating(stutter, 0.4)

    def slow_flushes(self, seconds):
        return commands(f"truncate -s {int(seconds * 10)} {self.root}/tmp/flush-delay", f"rm {self.root}/tmp/flush-delay")

    def flag(self, name):
        return commands(f"touch {self.root}/tmp/{name}", f"rm {self.root}/tmp/{name}")

    def cut_inbound(self, part):
        """part may be a port."""
        interface = "lo" if self.listening_ports().get(part) == "127.0.0.1" else "eth0"
        return self.firewall(f"INPUT -i {interface} -p tcp -m multiport --dports {PORTS.get(part, part)} -j DROP")

    def cut_outbound(self, part):
        return self.firewall(f"OUTPUT -o eth0 -p tcp -m multiport --dports {PORTS.get(part, part)} -j DROP")

    def listening_ports(self):
        """Returns the address of each."""
        addresses = (line.split()[3].rpartition(":") for line in sh(f"ip netns exec {self.cluster} ss -Hltn").splitlines())
        return {port: host for host, _, port in addresses}

    def host_pid(self, pid):
        """Translates an ID in the container's namespace."""
        for candidate in self.processes("pod"):
            with contextlib.suppress(OSError):
                if re.search(rf"^NSpid:\t\d+\t{pid}$", pathlib.Path(f"/proc/{candidate}/status").read_text(), re.MULTILINE):
                    return candidate
        return None

    def frozen_process(self, condition):
        """Stops the server process that a condition on pg_stat_activity selects."""
        return stopped([self.host_pid(int(self.query(f"select pid from pg_stat_activity where {condition}")))])

    def cause(self):
        return self.report("diagnose").get("cause", {}).get("code")

    def mark_data(self):
        """A clone gives the file another inode."""
        sh(f"ln -f {self.root}/data/pgdata/base/1/1259 {self.root}/data/mark")

    def was_cloned(self):
        return os.stat(f"{self.root}/data/mark").st_nlink == 1


class TestCase(patroni_cluster.TestCase):
    settings, member_type, is_idle = INIT_SETTINGS, Member, False

    def connect_members(self):
        sh("ip address add 192.0.2.100/24 dev regions")
        self.addCleanup(sh, f"umount --lazy {self.directory}/*/etcd")

    def setUp(self):
        super().setUp()
        self.expect_success(self.primary.psql("create role app login password 'app' in role pg_write_all_data"))
        self.output = pathlib.Path(self.directory, "commits")
        self.client = self.start_client(CLIENT, *(member.address for member in self.members if not self.is_idle))
        for member in self.members:
            member.mark_data()

    def outside(self, *argv):
        """Returns a command that runs in the image, but outside the members."""
        return ["chroot", "--userspec=999:999", self.members[0].root, "env", "-i", "PATH=/usr/bin", *argv]

    def start_client(self, script, *arguments):
        with self.output.open("a") as file:
            client = subprocess.Popen(self.outside("python3", "-c", script, *arguments), stdout=file)
        self.addCleanup(client.wait)
        self.addCleanup(client.kill)
        return client

    def tearDown(self):
        self.expect_recovery()

    def commits(self, since=0):
        """Returns the number, the time and the member of each commit that the client has seen."""
        members = {member.address: member for member in self.members}
        rows = [line.split() for line in self.output.read_text().split("\n")[:-1]]
        return [(int(number), float(at), members[host]) for number, at, host in rows if float(at) > since]

    def wait_for_client(self, seconds=120):
        """Returns the member that acknowledges its commits."""
        began = time.monotonic()
        return wait_for("the client to commit", lambda: self.commits(began)[2:], seconds)[-1][2]

    def report_gap(self, since):
        times = sorted([since, *(at for _, at, _ in self.commits(since))])
        print(f"longest gap: {max(after - before for before, after in zip(times, times[1:], strict=False)):.1f}s", file=sys.stderr)

    def expect_recovery(self):
        """Every member rejoins, and has every acknowledged commit."""
        def is_healthy(member):
            for each in self.members:
                each.restart_containers()
            return member.is_healthy() or time.sleep(2)

        for member in self.members:
            wait_for(f"{member.name} to rejoin", lambda member=member: is_healthy(member), 240)
        self.primary = self.wait_for_commit()
        expected = {*self.acknowledged, *(number for number, *_ in self.commits())}
        for member in self.members:
            wait_for(f"{member.name} to have every acknowledged commit",
                     lambda member=member: expected <= set(map(int, member.query("select n from commits").split())), 40)
        self.find_standbys()

    def find_standbys(self):
        self.synchronous = self.synchronous_standby()
        [self.other] = set(self.members) - {self.primary, self.synchronous}

    @contextlib.contextmanager
    def cut_between(self, member, others, match=""):
        """Drops packets on arrival, so that no sender sees an error."""
        with contextlib.ExitStack() as stack:
            for other in others:
                stack.enter_context(member.firewall(f"INPUT -s {other.address} {match} -j DROP"))
                stack.enter_context(other.firewall(f"INPUT -s {member.address} {match} -j DROP"))
            yield

    def isolated_primary(self):
        """Clients still reach it."""
        return self.cut_between(self.primary, [self.synchronous, self.other])

    def recorded(self):
        return json.loads(self.stored("sync") or "{}").get("sync_standby")

    def exceed_wal_keep_size(self):
        """Afterwards, only the last checkpoint retains its WAL."""
        self.expect_success(self.primary.psql("checkpoint;" + "select pg_logical_emit_message(false, '', ''), pg_switch_wal();" * 11))
        end = self.primary.query("select pg_current_wal_flush_lsn()")
        wait_for("the standbys", lambda: self.primary.query(f"select count(*) from pg_stat_replication where replay_lsn >= '{end}'") == "2")
        self.find_standbys()

    @contextlib.contextmanager
    def no_failover(self):
        """The primary's server is not even restarted."""
        before = self.expect_success(self.primary.psql(statement := "select pg_postmaster_start_time(), pg_is_in_recovery()"))
        yield
        self.assertEqual((self.wait_for_commit(), self.primary.psql(statement).stdout), (self.primary, before))
