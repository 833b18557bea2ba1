"""Keeps logical replication consumers from getting ahead of a standby that may be promoted. patches.py installs the wrappers.
"""
from __future__ import annotations

import contextlib
import json
import logging
import os
import time
from typing import Any

from patroni import psycopg
from patroni.collections import CaseInsensitiveDict
from patroni.dcs import slot_name_from_member_name
from patroni.exceptions import PatroniException
from patroni.postgresql import Postgresql
from patroni.postgresql.slots import SlotsHandler
from patroni.postgresql.sync import parse_sync_standby_names

import fitness
from primary import NO_STANDBY, write_in_background
from waits import Method

STATE = """
select pg_catalog.pg_is_in_recovery(), exists (select from pg_catalog.pg_stat_wal_receiver where status = 'streaming'),
  pg_catalog.current_setting('synchronized_standby_slots')
"""
SLOTS = """
select slot_name, slot_type = 'logical', synced, not temporary and invalidation_reason is null, active_pid
from pg_catalog.pg_replication_slots order by 1
"""

# A standby's copy of a slot becomes permanent only once the consumer has passed a later snapshot, which an idle primary would not log.
SNAPSHOT_SECONDS = 10

log = logging.getLogger("patroni.quorate")


class Observed:
    listed: frozenset[str] = frozenset()  # in synchronized_standby_slots
    names: list[str] | None = None  # of the logical slots, on the primary
    snapshot_at = 0.0


def add_settings(configuration: CaseInsensitiveDict) -> None:
    """Consumers wait for the standbys that commits wait for, which include every one that may be promoted."""
    if configuration.get("wal_level") != "logical":
        Observed.listed = frozenset()
        return
    setting = configuration.get("synchronous_standby_names") or NO_STANDBY
    parsed = parse_sync_standby_names(setting)
    Observed.listed = frozenset(() if setting == NO_STANDBY or parsed.has_star else map(slot_name_from_member_name, parsed.members))
    configuration["synchronized_standby_slots"] = ",".join(sorted(Observed.listed)) or fitness.PLACEHOLDER_SLOT
    # A standby can synchronise slots only once it has restarted with the new wal_level.
    configuration["sync_replication_slots"] = "on" if not fitness.postmaster()[0] or has_started_logical() else "off"


def has_started_logical() -> bool:
    with contextlib.suppress(OSError), open(f"{fitness.DATA}/postmaster.opts") as file:
        return "--wal_level=logical" in file.read()
    return False


def drop_replication_slot(original: Method, handler: SlotsHandler, name: str) -> None:
    """Patroni recreates an absent member's slot at the last checkpoint, which that member may not have received."""
    if name not in Observed.listed:
        original(handler, name)


def sync_replication_slots(original: Method, handler: SlotsHandler, cluster: Any, *arguments: Any) -> Any:
    Observed.names = None
    if handler._postgresql.role != "primary":
        forget_import_sources()
    if handler._postgresql.config._server_parameters.get("wal_level") == "logical":
        with contextlib.suppress(psycopg.Error, PatroniException, OSError):
            maintain(handler._postgresql, cluster.leader)
    return original(handler, cluster, *arguments)


def maintain(server: Postgresql, leader: Any) -> None:
    [(is_standby, streams, setting)] = server.query(STATE, retry=False)
    slots = server.query(SLOTS, retry=False)
    if fitness.PLACEHOLDER_SLOT not in [row[0] for row in slots]:  # it retains no WAL, and never advances
        server.query("select pg_catalog.pg_create_physical_replication_slot(%s)", fitness.PLACEHOLDER_SLOT, retry=False)
    if setting != (",".join(sorted(Observed.listed)) or fitness.PLACEHOLDER_SLOT):  # a reload can reject a slot that is missing
        server.config.write_postgresql_conf()
        server.reload()
    valid = [name for name, is_logical, _, is_valid, _ in slots if is_logical and is_valid and not name.startswith("pg_")]
    missing = fitness.read_missing_slots()
    if not is_standby:
        Observed.names = valid[:100]
        if missing.get("slots") and "promoted" not in missing:
            write_missing_slots({**missing, "promoted": time.time()})
        if valid and time.monotonic() >= Observed.snapshot_at + SNAPSHOT_SECONDS:
            Observed.snapshot_at = time.monotonic()
            write_in_background("select pg_log_standby_snapshot()")
    elif streams and leader and leader.name != server.name:
        expected = leader.member.tags.get("logical_slots")
        if expected is not None and (latest := sorted(set(expected) - set(valid)), False) != (missing.get("slots"), "promoted" in missing):
            write_missing_slots({"format_version": "1.0", "slots": latest})
        for name, is_logical, is_copy, _, pid in slots:
            if is_logical and not is_copy:
                log.info("Dropping logical slot %s, so that the primary's can be synchronised.", name)
                server.query("select pg_catalog.pg_terminate_backend(%s, 200)", pid, retry=False)
                server.query("select pg_catalog.pg_drop_replication_slot(%s)", name, retry=False)


def write_missing_slots(content: fitness.MissingSlots) -> None:
    with open(f"{fitness.MISSING_SLOTS}.new", "w") as file:
        json.dump(content, file)
    os.replace(file.name, fitness.MISSING_SLOTS)


def forget_import_sources() -> None:
    """An import's subscription must not reconnect on a new primary, which may lack rows that the source believes to have delivered."""
    with contextlib.suppress(FileNotFoundError):
        os.remove(fitness.IMPORT_SERVICES)


def process_sync_replication_prepromote(original: Method, *arguments: Any) -> Any:
    forget_import_sources()
    return original(*arguments)
