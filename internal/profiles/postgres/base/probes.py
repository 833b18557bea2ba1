"""The probes of the watchdog and of the commands. None writes WAL."""
from __future__ import annotations

import contextlib
import errno
import fcntl
import os
import select
import signal
import socket
import time

import fitness
from clients import VOLUME, ZONE, Failure, connect, query, role, tls_context

FLUSHED, FLUSH_LOCK = f"{VOLUME}/flush-probe", "/dev/shm/flush-probe.lock"
SSL_REQUEST = bytes.fromhex("0000000804d2162f")


def flush_volume() -> bool:
    """Returns False after an I/O error. fitness.volume_problem finds the other errors itself."""
    try:
        with open(os.open(FLUSHED, os.O_WRONLY | os.O_CREAT, 0o660), "wb", buffering=0) as file:
            file.write(b"\n")
            os.fdatasync(file)
    except OSError as error:
        return error.errno != errno.EIO
    return True


def flushes_within(seconds: int) -> bool:
    """No signal ends a process that waits for a volume. So a child without the caller's output waits, and only one at a time."""
    reader, writer = os.pipe()
    if not (child := os.fork()):
        try:
            os.closerange(0, 3)
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            signal.alarm(seconds + 1)
            with contextlib.suppress(OSError):
                fcntl.flock(os.open(FLUSH_LOCK, os.O_WRONLY | os.O_CREAT, 0o660), fcntl.LOCK_EX)
            flush_volume()
            os.write(writer, b".")
        finally:
            os._exit(0)
    os.close(writer)
    if is_flushed := bool(select.select([reader], [], [], seconds)[0] and os.read(reader, 1)):
        os.waitpid(child, 0)
    os.close(reader)
    return is_flushed


def wait_for_postmaster() -> None:
    """Returns once it has started a backend, or is found to be down. That needs no login, lock or connection slot."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
        connection.connect(fitness.SOCKET)
        connection.sendall(SSL_REQUEST)
        connection.recv(1)


def prompt_activity(pid: int) -> str:
    """Returns the I/O counters of a server process, or "" if they are unknown. SIGURG only wakes the process, which reads that signal from
    a descriptor, so the next call returns other counters unless it hangs."""
    with contextlib.suppress(OSError), open(f"{fitness.PROCESSES}/{pid}/io") as file:
        counters = file.read()
        os.kill(pid, signal.SIGURG)
        return counters
    return ""


def cpu_ticks(pid: int) -> list[str]:
    with contextlib.suppress(OSError), open(f"{fitness.PROCESSES}/{pid}/stat") as file:
        return file.read().rpartition(")")[2].split()[11:13]
    return []


def has_timed_out(failure: Failure) -> bool:
    """libpq has no code for a failed connection. The second text means that the socket's backlog is full."""
    return "timeout expired" in str(failure) or "Resource temporarily unavailable" in str(failure)


def why_unreachable(member: str) -> str:
    """Returns "" if that member's server responds, even with a refusal. The result needs several full packets, as WAL does."""
    try:
        with contextlib.closing(connect(role("quorate"), f"{member}.{ZONE}")) as connection:
            query(connection, "select repeat(' ', 10000)")
    except Failure as failure:
        return "" if "FATAL" in str(failure) or has_timed_out(failure) and completes_handshake(f"{member}.{ZONE}") else str(failure)
    return ""


def completes_handshake(host: str) -> bool:
    """Unlike a login, that waits for no lock."""
    with contextlib.suppress(OSError), socket.create_connection((host, 5432), timeout=2) as connection:
        connection.sendall(SSL_REQUEST)
        connection.recv(1)
        with tls_context().wrap_socket(connection, server_hostname=host):
            return True
    return False


def accepts_replication(member: str) -> bool:
    with contextlib.suppress(Failure):
        connect(role("replicator"), f"{member}.{ZONE}", replication="true", application_name="read:probe").close()
        return True
    return False


def find_stall() -> str:
    """Returns the code of this replica's stall, or "". The watchdog needs a few seconds to notice one, and an earlier launcher has none."""
    stall, began = fitness.read_watchdog().get("stall", ""), time.monotonic()
    if stall == fitness.VOLUME_STALLED or flushes_within(fitness.STALL_SECONDS):
        return stall
    return stall if fitness.read_watchdog().get("flushed", 0) > began + 2 else fitness.VOLUME_STALLED


def describe_stall(code: str) -> str:
    obstacle = fitness.read_watchdog().get("obstacle")
    return {
        fitness.VOLUME_STALLED: "its data volume completes no writes",
        fitness.SERVER_STALLED: "its server does not respond, or makes no progress with its WAL",
        fitness.UNREACHABLE: "no standby can connect to its port 5432 and stream its WAL",
        fitness.RECEIVER_HUNG: "its WAL receiver hangs",
        fitness.REPLAY_HUNG: "its startup process hangs, so it replays no WAL",
        fitness.REPLAY_BLOCKED: "its replay of WAL is paused, or waits for a query",
    }.get(code, "no standby confirms its WAL, so commits wait") + (f", and it remains the primary because {obstacle}" if obstacle else "")


def describe_closed_api() -> str:
    obstacle = fitness.read_watchdog().get("obstacle")
    return f"no standby gets a response from its port {fitness.API_PORT}, which the endpoints need to find the primary" + (
        f", and it remains the primary because {obstacle}" if obstacle else "")
