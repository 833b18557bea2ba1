"""Runs the postgres profile's scripts with real Patroni, etcd and PostgreSQL, but without Kubernetes. Each member has a network namespace,
the image's root file system, and a tmpfs as its volume. The caller must be root, in new mount, network and PID namespaces.

ROOTFS, ETCD and SCRIPTS name the image's directory, etcd, and the directory of the scripts."""
import base64
import glob
import itertools
import json
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest

ZONE, CLUSTERS = "db.test", ("eu1", "us1", "ap1")
MIB = 1 << 20
INIT_SETTINGS = {"failoverTimeoutSeconds": 20}  # what quorate sends by default


def sh(command):
    return subprocess.run(["sh", "-ec", command], check=True, capture_output=True, text=True).stdout


def wait_for(what, condition, seconds=120):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {seconds}s waiting for {what}")
        time.sleep(0.3)
    return result


def configuration(**changes):
    return json.dumps({"format_version": "1.1", "parameters": {"shared_buffers": "16MB"}, "clientAuthentication": [], "replicas": 3,
                       "storageBytes": 4 << 30, "memoryLimitBytes": 0, **changes})


class Member:
    pod, flushes_etcd = "db-0", False

    def __init__(self, directory, cluster, address):
        self.cluster, self.address, self.name = cluster, address, f"{self.pod}.{cluster}"
        self.host, self.directory, self.root = f"{self.name}.{ZONE}", f"{directory}/{cluster}", f"{directory}/{cluster}/root"
        self.container = self.sidecar = None
        self.environment = ["env", "-i", "PATH=/usr/bin", f"QUORATE_POD={self.pod}", f"QUORATE_CLUSTER={cluster}",
                            f"QUORATE_DNS_ZONE={ZONE}",
                            "QUORATE_MEMBER_STATE=bootstrapping", "QUORATE_LISTEN=0.0.0.0", f"QUORATE_MEMORY_LIMIT={1 << 30}", "HOME=/tmp",
                            "QUORATE_API_SECRET=secret", "PGHOST=/tmp", "LANG=C.UTF-8", "PATRONICTL_CONFIG_FILE=/tmp/patroni.yaml"]
        sh(f"""mkdir {self.directory}; cd {self.directory}; mkdir upper work root
            mount -t overlay overlay -o lowerdir={os.environ["ROOTFS"]},upperdir=upper,workdir=work root
            mkdir -p root/scripts root/data root/repository root/etc/quorate/archive
            cp {os.environ["SCRIPTS"]}/*.py root/scripts; cp -r ../certificates root/etc/quorate; cp ../hosts root/etc
            echo passphrase > root/etc/quorate/archive/cipher-pass; : > root/etc/resolv.conf
            mount --rbind /dev root/dev; mount -t tmpfs shm root/dev/shm; mount --bind ../repository root/repository
            mount -t tmpfs -o size=1g,uid=999 data root/data; mount -t tmpfs tmp root/tmp
            ip netns add {cluster}; ip link add {cluster} master regions up type veth peer eth0 netns {cluster}
            ip -n {cluster} address add {address}/24 dev eth0; ip -n {cluster} link set eth0 up; ip -n {cluster} link set lo up""")

    def spawn(self, log, *argv):
        with open(f"{self.directory}/{log}.log", "a") as file:
            return subprocess.Popen(["ip", "netns", "exec", self.cluster, *argv], stdout=file, stderr=file)

    def start(self):
        self.start_etcd()
        self.start_container()

    def start_etcd(self):
        files = f"{self.root}/etc/quorate/certificates"
        tls = {"cert-file": f"{files}/member.crt", "key-file": f"{files}/member.key", "trusted-ca-file": f"{files}/ca.crt"}
        flags = {
            **tls, **{f"peer-{name}": file for name, file in tls.items()}, "name": self.name, "data-dir": f"{self.directory}/etcd",
            "listen-peer-urls": "https://0.0.0.0:2380", "initial-advertise-peer-urls": f"https://{self.address}:2380",
            "listen-client-urls": "https://127.0.0.1:2379", "advertise-client-urls": "https://127.0.0.1:2379",
            "initial-cluster": ",".join(f"db-0.{name}=https://192.0.2.{i}:2380" for i, name in enumerate(CLUSTERS, 1)),
            "heartbeat-interval": 250, "election-timeout": 2500, "log-level": "error", "unsafe-no-fsync": not self.flushes_etcd,
        }
        self.sidecar = self.spawn("etcd", os.environ["ETCD"], *(f"--{name}={value}" for name, value in flags.items()))

    def start_container(self):
        """`unshare --fork` would exit once the container has been stopped and continued."""
        self.container = self.spawn("postgres", "unshare", "--pid", "sh", "-c", '"$@"; exit', "sh", "unshare",
                                    f"--mount-proc={self.root}/proc", "chroot", "--userspec=999:999", self.root, *self.environment,
                                    "python3", "/scripts/admin.py", "start")
        children = pathlib.Path(f"/proc/{self.container.pid}/task/{self.container.pid}/children")
        self.pid = int(wait_for("the container to start", children.read_text))
        wait_for("its root", lambda: os.path.exists(f"/proc/{self.pid}/root/scripts"))

    def kill_container(self):
        if self.container and self.container.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
            self.container.wait()

    def stop_container(self):
        os.kill(self.pid, signal.SIGTERM)
        self.container.wait()

    def kill(self):
        self.kill_container()
        self.sidecar.kill()
        self.sidecar.wait()

    def command(self, script):
        return ["nsenter", f"--target={self.pid}", "--net", "--pid", "--mount", "--root", "--wd", "--setuid=999", "--setgid=999",
                *self.environment, "bash", "-c", script]

    def run(self, script):
        return subprocess.run(self.command(script), stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def run_in_background(self, script):
        return subprocess.Popen(self.command(script), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def admin(self, *arguments):
        return self.run(shlex.join(["python3", "/scripts/admin.py", *arguments]))

    def report(self, *arguments):
        """Returns a command's JSON output, or {} if it fails."""
        return json.loads(self.admin(*arguments).stdout or "{}")

    def findings(self):
        return [finding["code"] for finding in self.report("diagnose")["findings"]]

    def psql(self, statement, seconds=60):
        """A commit that is still waiting after the time limit is not cancelled, and exits with code 124."""
        return self.run(f"timeout {seconds} psql -XAtq -U postgres -c {shlex.quote(statement)}")

    def query(self, statement):
        return self.psql(statement).stdout.strip()

    def is_primary(self):
        return self.query("select pg_is_in_recovery()") == "f"

    def is_healthy(self):
        return set(self.report("member")) == {"role", "database_system_identifier"}

    def crash_backend(self):
        pid = wait_for("a process to kill", lambda: self.query("select pid from pg_stat_activity where backend_type = 'checkpointer'"))
        self.run(f"kill -9 {pid}")

    def fill_volume(self):
        """The server may take space between the two commands, and then nothing is allocated."""
        fill = "fallocate -l $(($(df --output=avail -B1 /data | tail -1) - 65536)) /data/filler"
        wait_for("the volume to be full", lambda: self.run(fill).returncode == 0)

    def free_volume(self):
        os.remove(f"{self.root}/data/filler")

    def log(self):
        return pathlib.Path(f"{self.directory}/postgres.log").read_text(errors="replace")


class TestCase(unittest.TestCase):
    """primary, synchronous and other are the members' roles after setUp. Every test ends by looking for lost commits."""

    settings, member_type = {}, Member

    def connect_members(self):
        """They are on one bridge."""

    def setUp(self):
        self.directory = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.directory)
        self.addCleanup(sh, f"ip -all netns delete; for link in regions {' '.join(CLUSTERS)}; do ip link delete $link || true; done; "
                            f"umount --lazy {self.directory}/*/root")
        hosts = {f"192.0.2.{i}": f"db-0.{cluster}.{ZONE}" for i, cluster in enumerate(CLUSTERS, 1)}
        names = ",".join(["IP:127.0.0.1", *(f"IP:{address},DNS:{host}" for address, host in hosts.items()), f"DNS:*.{ZONE}"])
        pathlib.Path(f"{self.directory}/hosts").write_text("".join(f"{address} {host} join-{i}.{ZONE}\n"
                                                                   for i, (address, host) in enumerate(hosts.items())))
        sh(f"""cd {self.directory}; mkdir -m 777 repository; mkdir certificates; cd certificates
            new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes'
            $new -subj /CN=ca -addext keyUsage=critical,keyCertSign -keyout ca.key -out ca.crt
            $new -subj /CN=member.{ZONE} -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false -addext subjectAltName={names} \\
              -keyout member.key -out member.crt
            chmod 640 member.key; ip link add regions up type bridge""")
        self.members = [self.member_type(self.directory, cluster, address) for cluster, address in zip(CLUSTERS, hosts, strict=True)]
        self.connect_members()
        for member in self.members:
            os.chown(f"{member.root}/etc/quorate/certificates/member.key", 0, 999)
            member.start()
            self.addCleanup(member.kill)
        self.addCleanup(self.print_logs_if_failed)
        self.primary = self.members[0]
        self.expect_success(self.primary.admin("initialise", configuration(**self.settings)))
        self.wait_until_healthy()
        # The primary's first promotion can abort a clone, and the watchdog clears that warning up to five seconds after the member streams.
        wait_for("warnings of failed clones to end", lambda: not glob.glob(f"{self.directory}/*/root/tmp/rejoin-failure.json"))
        self.synchronous = self.synchronous_standby()
        [self.other] = set(self.members) - {self.primary, self.synchronous}
        self.expect_success(self.primary.psql("create table commits (n int primary key)"))
        self.numbers, self.acknowledged = itertools.count(), []
        self.wait_for_commit()

    def tearDown(self):
        primary = self.wait_for_commit()
        self.assertEqual(set(self.acknowledged) - set(map(int, primary.query("select n from commits").split())), set())

    def print_logs_if_failed(self, replicas=()):
        problems = self._outcome.result.failures + self._outcome.result.errors
        if "LOG_LINES" in os.environ or not self._outcome.success or any(test is self for test, _ in problems):
            for member in replicas or self.members:
                print(f"== {member.name}", *member.log().splitlines()[-int(os.environ.get("LOG_LINES", 60)):], sep="\n", file=sys.stderr)

    def expect_success(self, result):
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def running(self):
        return [member for member in self.members if member.container.poll() is None]

    def configure(self, **changes):
        self.expect_success(self.primary.admin("configure", text := configuration(**changes)))
        wait_for("all members to load it", lambda: all(member.report("compare", text).get("loaded") for member in self.members))

    def stored(self, key):
        body = json.dumps({"key": base64.b64encode(f"/service/postgres/{key}".encode()).decode()})
        found = json.loads(self.running()[-1].run(f"cd /scripts; python3 -c 'import clients, json, sys; print(json.dumps(clients.etcd("
                                                  f"\"kv/range\", json.loads(sys.argv[1]))))' '{body}'").stdout or "{}")
        return base64.b64decode(found["kvs"][0]["value"]).decode() if "kvs" in found else ""

    def synchronous_standby(self):
        names = wait_for("a synchronous standby", lambda: json.loads(self.stored("sync") or "{}").get("sync_standby"))
        return next(member for member in self.members if member.name in names)

    def wait_until_healthy(self):
        wait_for("all members to be healthy", lambda: all(member.is_healthy() for member in self.members), 180)

    def commit(self, member, seconds=2):
        number = next(self.numbers)
        if member.psql(f"insert into commits values ({number})", seconds).returncode != 0:
            return False
        self.acknowledged.append(number)
        return True

    def wait_for_commit(self, *members, seconds=120):
        """Returns the member that has acknowledged it."""
        return wait_for("a commit", lambda: next((member for member in members or self.running() if self.commit(member)), None), seconds)

    def keep_committing(self):
        def write():
            while not done.wait(0.2):
                any(map(self.commit, self.running()))

        done, writer = threading.Event(), threading.Thread(target=write)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(done.set)

    def expect_leader_for(self, seconds, member):
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            self.assertIn(self.stored("leader"), (member.name, ""))
            time.sleep(1)
