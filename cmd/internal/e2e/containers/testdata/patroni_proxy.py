"""Tests the proxy of real_proxy.py. patroni_cluster.py says how to run it."""
import contextlib
import pathlib
import signal
import socket
import subprocess
import threading
import time
import unittest

import patroni_cluster
from patroni_cluster import ZONE, sh, wait_for
from real_proxy import Proxy


class TestProxy(patroni_cluster.TestCase):
    settings = {"failoverTimeoutSeconds": 20}

    def connect_members(self):
        """Patroni sends the headers and the body of a response separately. A busy one pauses between them."""
        for member in self.members:
            sh(f"""cd {member.root}/usr/lib/python3/dist-packages/patroni; rm __pycache__/api.*
                sed -i 's/self.wfile.write(body/time.sleep(0.05); &/' api.py; grep -q 'sleep(0.05)' api.py""")

    def setUp(self):
        super().setUp()
        self.expect_success(self.primary.psql("create role app login password 'secret'; grant all on commits to app"))
        self.proxy = Proxy(self)
        self.configuration = pathlib.Path(f"{self.proxy.root}/etc/proxy/haproxy.cfg")
        self.trusted = pathlib.Path(f"{self.proxy.root}/etc/trusted/ca.crt")
        self.wait_for_route(5432, self.primary)

    def psql(self, port, *arguments):
        return ["chroot", self.members[0].root, "psql", "-XAtq", f"postgresql://app:secret@127.0.0.1:{port}/postgres?connect_timeout=5"
                "&sslmode=verify-full&sslrootcert=/etc/quorate/certificates/ca.crt", *arguments]

    def route(self, port):
        return subprocess.run(self.psql(port, "-c", "select inet_server_addr()"), capture_output=True, text=True).stdout.strip()

    def wait_for_route(self, port, member):
        wait_for(f"port {port} to lead to {member.name}", lambda: self.route(port) == member.address)

    def open_session(self, port=5432):
        """The process exits when its connection is closed. It has no deadline of its own."""
        session = subprocess.Popen(self.psql(port, "-c", "select 1", "-c", "select pg_sleep(600)"), stdout=subprocess.PIPE)
        self.addCleanup(session.stdout.close)
        self.addCleanup(session.kill)
        self.assertEqual(session.stdout.readline(), b"1\n")
        return session

    def status(self):
        lines = subprocess.run([*self.proxy.command, "status"], capture_output=True, text=True, check=True).stdout.splitlines()
        return {line.split()[0]: line.split()[1] for line in lines if line}

    def update(self, file, text, key="configuration"):
        before = self.status().get(key)
        file.with_suffix(".new").write_text(text)
        file.with_suffix(".new").replace(file)
        wait_for("the proxy to notice the file", lambda: self.status().get(key) != before)

    def without(self, member):
        return "".join(line for line in self.configuration.read_text().splitlines(True) if member.name not in line)

    def test_switchover_and_the_order_of_reads(self):
        europe, local, asia = self.members
        self.wait_for_route(5433, local)
        self.assertEqual(self.status()["write"], europe.name)
        self.expect_success(europe.admin("switchover", local.name))
        self.wait_for_route(5432, local)
        self.wait_until_healthy()
        self.assertEqual({self.route(5432) for _ in range(10)}, {local.address})
        wait_for("the other standbys to be checked", lambda: self.route(5433) == local.address, 15)
        self.expect_success(local.admin("switchover", asia.name))
        self.wait_until_healthy()
        for hidden, fallback in (local, europe), (europe, asia):
            sh(f"ip route add unreachable {hidden.address}")  # only for the proxy
            self.addCleanup(sh, f"ip route delete unreachable {hidden.address}")
            self.wait_for_route(5433, fallback)

    def test_demoted_primary_gets_no_writes_before_it_is_marked_down(self):
        self.update(self.configuration, self.configuration.read_text().replace("fall 8", "fall 1000"))
        for member in self.members[1:]:
            member.kill()
        wait_for("the primary to restart as a standby", lambda: self.primary.query("select pg_is_in_recovery()") == "t")
        wait_for("the proxy to refuse connections", lambda: self.route(5432) == "", 10)
        for member in self.members[1:]:
            member.start()
        self.wait_for_route(5432, self.wait_for_commit())

    def test_silent_loss_closes_connections_from_before_and_after_a_reload(self):
        sessions = [self.open_session()]
        self.update(self.configuration, self.configuration.read_text().replace("nbthread 2", "nbthread 1"))
        sessions.append(self.open_session())
        sh("ip link set eu1 down")
        wait_for("the sessions to end", lambda: all(session.poll() is not None for session in sessions), 40)
        self.wait_for_route(5432, self.wait_for_commit(*self.members[1:]))
        sh("ip link set eu1 up")

    def test_reloads_drop_and_misroute_no_connection(self):
        session, original, routes = self.open_session(), self.configuration.read_text(), set()
        self.proxy.dns.is_failing = True
        done = threading.Event()
        client = threading.Thread(target=lambda: [routes.add(self.route(5432)) for _ in iter(done.is_set, True)])
        client.start()
        self.update(self.configuration, self.without(self.members[2]))
        self.update(self.configuration, original.replace("nbthread 2", "nbthread 1"))
        self.update(self.trusted, self.trusted.read_text() * 2, "trusted")
        time.sleep(35)  # longer than HAProxy's default hold periods
        done.set()
        client.join()
        self.assertEqual((routes, session.poll()), ({self.primary.address}, None))

    def test_removed_server_loses_its_connections(self):
        session = self.open_session()
        self.update(self.configuration, self.without(self.primary))
        wait_for("the session to end", lambda: session.poll() is not None, 10)
        self.assertEqual((self.route(5432), self.status().get("write")), ("", None))

    def test_removed_server_loses_many_connections(self):
        """Bash keeps a here-string of more than 64 KiB in a temporary file. The long name makes the list of sessions that large."""
        original = self.configuration.read_text()
        server = self.enterContext(socket.create_server(("127.0.0.1", 7002), backlog=1024))
        server.settimeout(60)
        self.update(self.configuration, original + "listen many\n  bind 127.0.0.1:7001\n"
                    f"  server {'s' * 200} 127.0.0.1:7002 no-check init-state fully-up\n")
        clients = []
        for _ in range(400):
            clients.append(self.enterContext(socket.create_connection(("127.0.0.1", 7001), timeout=60)))
            self.enterContext(server.accept()[0])
        self.update(self.configuration, original)
        for client in clients:
            with contextlib.suppress(ConnectionResetError):
                self.assertEqual(client.recv(1), b"")

    def test_rejected_configuration_leaves_the_previous_one(self):
        session, original = self.open_session(), self.configuration.read_text()
        self.update(self.configuration, original + "  no-such-keyword\n", "rejected-configuration")
        self.update(self.trusted, self.trusted.read_text() * 2, "trusted")
        self.assertIn("reason", self.status())
        self.assertEqual(self.route(5432), self.primary.address)
        self.update(self.configuration, original, "rejected-configuration")
        self.assertIsNone(session.poll())

    def test_stalled_patroni_closes_no_connection(self):
        session = self.open_session()
        self.primary.admin("reload")
        self.expect_success(self.primary.run("p=$(grep -l 'run_patron[i]' /proc/*/cmdline | cut -d/ -f3); kill -STOP $p; sleep 10; "
                                             "kill -CONT $p"))
        time.sleep(10)
        self.assertIsNone(session.poll())
        self.assertNotIn("Traceback", self.synchronous.log())

    def test_another_replica_at_a_stale_address_is_not_used(self):
        text = self.configuration.read_text()
        self.update(self.configuration, text.replace(f"verifyhost {self.primary.host}", f"verifyhost db-0.other.{ZONE}"))
        wait_for("the proxy to drop it", lambda: "write" not in self.status(), 30)

    def test_query_can_be_cancelled_and_the_proxy_stops(self):
        for port in 5432, 5433:
            session = self.open_session(port)
            time.sleep(1)
            session.send_signal(signal.SIGINT)
            self.assertEqual(session.wait(10), 1)
        self.proxy.process.send_signal(signal.SIGUSR1)
        self.assertEqual(self.proxy.process.wait(20), 0)


if __name__ == "__main__":
    unittest.main()
