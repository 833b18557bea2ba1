"""The main process of a member. It runs Patroni, and stops it and the server when the watchdog demands that. The container keeps running,
because it could not restart while a process waits for the volume."""
from __future__ import annotations

import contextlib
import json
import os
import signal
import sys
import threading
import time
import traceback
from typing import NoReturn

import etcd_leader
import fitness
from clients import LAUNCHER, NAME, ZONE, Failure, Store, api_headers, etcd, read_json, request
from verdict import RESTART, STEP_DOWN
from watchdog import Watchdog

# It is in memory, and outlives the container.
STEPPED_DOWN = "/dev/shm/stepped-down.json"

PR_SET_CHILD_SUBREAPER = 36

has_stepped_down = threading.Event()


def run(argv: list[str], store: Store) -> NoReturn:
    is_terminating = False

    def forward(number: int, _: object) -> None:
        nonlocal is_terminating
        is_terminating |= number != signal.SIGHUP
        if not has_stepped_down.is_set():
            os.kill(child, number)

    if os.getpid() != 1:  # the pod shares its process namespace, and Patroni detaches the server
        import ctypes

        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    child = os.posix_spawnp(argv[0], argv, {**os.environ, "QUORATE_WATCHDOG": str(LAUNCHER)})
    os.posix_spawnp("python3", ["python3", "/scripts/admin.py", "serve-commands"], os.environ)
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(number, forward)
    watchdog, is_released = Watchdog(store), threading.Event()
    threading.Thread(target=etcd_leader.keep_with_standby, daemon=True).start()
    threading.Thread(target=watch, args=(watchdog, api_headers(), is_released), daemon=True).start()
    with contextlib.suppress(ChildProcessError):
        while (exited := os.wait())[0] != child or has_stepped_down.is_set():
            pass
        os._exit(os.waitstatus_to_exitcode(exited[1]) & 255)
    is_released.wait()
    while not is_terminating:
        if watchdog.volume.pending_seconds() < fitness.STALL_SECONDS:
            os.execv(sys.executable, sys.orig_argv)
        time.sleep(0.5)
    os._exit(0)


def watch(watchdog: Watchdog, headers: dict[str, str], is_released: threading.Event) -> NoReturn:
    """Computing the headers would read the volume."""
    while True:
        time.sleep(0.5)
        try:
            verdict = watchdog.check()
            for pid in verdict.terminates:  # a process that is blocked on its socket needs the signal twice
                send_signal(pid, signal.SIGTERM)
            if verdict.action == RESTART:
                restart_server(verdict.reason)
            elif verdict.action == STEP_DOWN and not has_stepped_down.is_set():
                try:
                    step_down(verdict.reason, watchdog.store.failover_timeout(), list(watchdog.apis), headers)
                finally:
                    is_released.set()
        except Exception:
            traceback.print_exc()


def send_signal(pid: int, number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def restart_server(reason: str) -> None:
    """An immediate shutdown also kills a hung process, and Patroni starts the server again. Finding the postmaster reads the volume."""
    def stop() -> None:
        if pid := fitness.postmaster()[0]:
            send_signal(int(pid), signal.SIGQUIT)
            print(f"Restarting the server, because {reason}.", flush=True)

    threading.Thread(target=stop, daemon=True).start()


def step_down(reason: str, timeout: int, standbys: list[str], headers: dict[str, str]) -> None:
    """Any shutdown would write to the volume. Logging comes last, because it can block too."""
    def release(standby: str) -> None:
        with contextlib.suppress(Failure):  # the lease then expires
            if standby:
                request("Patroni", f"{standby}.{ZONE}", 8008, "/standby", {"released": NAME}, headers)
            else:
                Store().release(NAME)

    has_stepped_down.set()
    with contextlib.suppress(OSError), open(STEPPED_DOWN, "w") as file:
        json.dump({"format_version": "1.0", "until": time.monotonic() + 2 * timeout}, file)
    kill_descendants()
    threads = [threading.Thread(target=release, args=(name,), daemon=True) for name in ("", *standbys)]
    for thread in threads:
        thread.start()
    print(f"The primary steps down, because {reason}. It rejoins once its processes have exited and its volume responds.", flush=True)
    for thread in threads:
        thread.join(5)


def kill_descendants() -> None:
    """Commands that the kubelet has started, such as a switchover, are not among them."""
    known = {str(os.getpid())}
    while found := {pid for pid in os.listdir(fitness.PROCESSES) if pid.isdigit() and fitness.process(pid)[0] in known} - known:
        known |= found
        for pid in found:
            send_signal(int(pid), signal.SIGKILL)


def wait_for_successor() -> None:
    """After a step-down, Patroni would renew its lease or win the election. If no successor leads in time, this takes the leader key
    back. The server then starts as the primary without a promotion, so its synchronous standby remains eligible."""
    if not (until := read_json(STEPPED_DOWN).get("until")):
        return
    history = fitness.read_history()
    fitness.write_history({**history, "stopping": history.get("server", "")})  # it was no crash
    print("Waiting for a successor to become the primary.", flush=True)
    while True:
        is_late = time.monotonic() >= until
        with contextlib.suppress(Failure):
            if (store := Store()).json("sync").get("leader") != NAME:
                break
            if is_late and not store.text("leader"):
                store.put({"leader": NAME}, etcd("lease/grant", {"TTL": store.failover_timeout()})["ID"])
        if is_late:
            print("No successor leads, so this member resumes.", flush=True)
            break
        time.sleep(0.5)
    os.remove(STEPPED_DOWN)
