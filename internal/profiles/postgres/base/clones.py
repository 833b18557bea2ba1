"""Patroni's method for creating a replica. Its own would retry the same source every five seconds, and only log why that fails."""
from __future__ import annotations

import contextlib
import itertools
import os
import time

import fitness
import rewinds
from clients import DATA, NAME, TLS, ZONE, Failure, Store, replica_of, role, run


def list_sources(store: Store) -> list[str]:
    """A member that may be promoted must have every acknowledged commit, so it copies only the primary."""
    leader = store.text("leader")
    if leader in ("", NAME) or leader != store.json("sync").get("leader", leader):
        return []
    standbys = [name for name in set(store.member_names()) - {NAME, leader} if store.member(name).get("replication_state") == "streaming"]
    return [leader, *([] if NAME in store.eligible_members() else sorted(standbys))]


def wait_for_sources(seconds: float, previous: list[str]) -> list[str]:
    """Commits may be waiting for this member after a failover, so a new primary ends the delay."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(Failure):
            if (sources := list_sources(Store())) and (time.monotonic() >= deadline or sources[:1] != previous[:1]):
                return sources
        time.sleep(1)


def copy(source: str) -> str:
    """Returns the error, if any. With a slot of its own, pg_basebackup could acknowledge commits of a primary that lacks patches.py. The
    member's slot retains the WAL."""
    print(f"Copying {source}.", flush=True)
    settings = {"host": f"{source}.{ZONE}", "user": role("replicator"), **TLS}
    result = run("pg_basebackup", f"--pgdata={DATA}", "--wal-method=stream", "--no-slot", "--checkpoint=fast",
                 "--dbname=" + " ".join(f"{name}={value}" for name, value in settings.items()))
    return (result.stderr or f"exit code {result.returncode}") if result.returncode else ""


def clone() -> None:
    """Runs until it succeeds, or Patroni cancels it."""
    sources, attempt = wait_for_sources(0, []), 0
    rewinds.empty_data_directory()
    for failures in itertools.count(1):
        if not (error := copy(source := sources[attempt % len(sources)])):
            break
        rewinds.empty_data_directory()  # after a checksum failure, the copy looks complete
        rewinds.report_failure("clone-fails", f"attempt {failures} to clone, from {replica_of(source)}, has failed", error)
        previous, sources = sources, wait_for_sources(rewinds.backoff(attempt), sources)
        attempt = attempt + 1 if sources[0] == previous[0] else 0
    with contextlib.suppress(FileNotFoundError):
        os.remove(fitness.CHECKSUM_FAILURE)
