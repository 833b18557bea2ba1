"""Keeps the read replicas from filling a member's volume, and from delaying its shutdown. patches.py installs the wrappers."""
from __future__ import annotations

import contextlib
import logging
import os
import re
import signal
import threading
from typing import Any

from patroni import psycopg
from patroni.exceptions import PatroniException
from patroni.postgresql.slots import SlotsHandler

import fitness
from waits import POLL_SECONDS, Method

SLOTS = """
select slot_name, active_pid, wal_status = 'lost', (case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_last_wal_replay_lsn()
  else pg_catalog.pg_current_wal_lsn() end - restart_lsn)::bigint
from pg_catalog.pg_replication_slots where slot_type = 'physical'
"""

# Dropping a slot that retains less frees no space, because the server keeps that much WAL anyway.
HARMLESS_BYTES = 4 * fitness.SEGMENT

log = logging.getLogger("patroni.quorate")
senders: list[str] = []  # of the read replicas in the last cycle, as fitness.process identifies them


def sync_replication_slots(original: Method, handler: SlotsHandler, cluster: Any, *arguments: Any) -> Any:
    """Patroni creates a dropped slot again. A read replica that still needed its WAL then copies the database."""
    if names := cluster.config and cluster.config.data.get("slots"):
        with contextlib.suppress(psycopg.Error, PatroniException, OSError):
            rows = [row for row in handler._postgresql.query(SLOTS, retry=False) if row[0] in names]
            senders[:] = [fitness.process(str(pid))[1] for _, pid, *_ in rows if pid]
            for name, pid, is_lost, retained in rows:
                if is_lost or (retained or 0) > max(HARMLESS_BYTES, fitness.free_bytes() // 2):
                    drop(handler, name, pid)
    return original(handler, cluster, *arguments)


def drop(handler: SlotsHandler, name: str, pid: int | None) -> None:
    log.warning("Dropping replication slot %s, because its read replica is too far behind.", name)
    if pid:
        handler._postgresql.query("select pg_catalog.pg_terminate_backend(%s, 200)", pid, retry=False)
    handler._postgresql.query("select pg_catalog.pg_drop_replication_slot(%s)", name, retry=False)
    handler.schedule()


def end_senders(stopped: threading.Event) -> None:
    """A shutdown waits until every WAL sender has caught up. Once it has begun, neither a read replica nor a consumer can connect again."""
    while fitness.postmaster()[1] != "stopping":
        if stopped.wait(POLL_SECONDS):
            return
    for identity, title in fitness.find_processes(b": walsender").items():
        if identity in senders or not re.search(rb": walsender replicator_[0-9a-f]{8} ", title):
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(identity.split("@")[0]), signal.SIGTERM)
