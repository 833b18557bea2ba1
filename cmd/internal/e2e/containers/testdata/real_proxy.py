"""Runs the proxy that `quorate render` writes for us1, with real HAProxy, in front of the members of patroni_cluster.py. PROXY_ROOTFS is
the directory of its image, and QUORATE the program."""
import os
import pathlib
import socket
import subprocess
import threading

from patroni_cluster import CLUSTERS, ZONE, sh

HOST = "192.0.2.100"
TOPOLOGY = f"""apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {{name: db}}
spec:
  profile: postgres
  image: quorate.test/postgres:17
  sidecars: {{etcd: {{image: "quorate.test/etcd:v3.6.16"}}}}
  endpoints: {{image: "quorate.test/haproxy:3.2"}}
  storage: {{size: 1Gi, className: standard}}
  resources: {{requests: {{cpu: "1", memory: 1Gi}}}}
  dns: {{zone: {ZONE}}}
  regions:
""" + "".join(f"    - {{name: r-{name}, clusters: [{{name: {name}, replicas: 1}}]}}\n" for name in CLUSTERS)


class NameServer:
    """Answers A queries for the members, or SERVFAIL while it is failing."""

    def __init__(self, members):
        self.addresses, self.is_failing = {member.host: member.address for member in members}, False
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((HOST, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode())
                at += 1 + query[at]
            address = query[at + 2] == 1 and not self.is_failing and self.addresses.get(".".join(labels))
            answer = b"\xc0\x0c\0\1\0\1\0\0\0\5\0\4" + socket.inet_aton(address) if address else b""
            header = query[:2] + bytes([0x85, 0x82 if self.is_failing else 0x80, 0, 1, 0, bool(address), 0, 0, 0, 0])
            self.socket.sendto(header + query[12:at + 5] + answer, client)


class Proxy:
    """It listens on 127.0.0.1 of the test's own network namespace."""

    def __init__(self, test):
        self.root = f"{test.directory}/proxy/root"
        pathlib.Path(f"{test.directory}/topology.yaml").write_text(TOPOLOGY)
        sh(f"""ip link set lo up; ip address replace {HOST}/24 dev regions; cd {test.directory}; {os.environ["QUORATE"]} render -o out
            mkdir proxy; cd proxy; mkdir upper work root
            mount -t overlay overlay -o lowerdir={os.environ["PROXY_ROOTFS"]},upperdir=upper,workdir=work root; mount --rbind /dev root/dev
            mkdir -p root/etc/trusted root/run/proxy; chown 99 root/run/proxy; echo nameserver {HOST} > root/etc/resolv.conf
            cp -r ../out/overlays/us1/endpoints root/etc/proxy; cp ../certificates/ca.crt root/etc/trusted
            chmod -R a+rX root/etc/proxy root/etc/trusted
            pod=../pod/root; mkdir -p $pod; mount --rbind root $pod; mount -o remount,bind,ro $pod
            mount --bind root/run/proxy $pod/run/proxy""")
        self.dns = NameServer(test.members)
        # As in the pod, only /run/proxy is writable.
        self.command = ["chroot", "--userspec=99:99", f"{test.directory}/pod/root", "bash", "/etc/proxy/run.sh"]
        self.process = subprocess.Popen(self.command, stdout=2)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)
