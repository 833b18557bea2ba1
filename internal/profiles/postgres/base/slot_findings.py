"""What `quorate status` shows about logical replication slots. A finding that blocks keeps a planned disruption from losing a slot."""
from __future__ import annotations

import time

import fitness
from clients import Failure, connect, query, role

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator

    from clients import Connection
    from diagnosis import Finding

LOGICAL_SLOTS = "select slot_name from pg_replication_slots where slot_type = 'logical' and not temporary and "
VALID = "invalidation_reason is null"

# A slot lags once it has used half of max_slot_wal_keep_size, or has had no consumer for ten minutes.
LAGS = "(pg_current_wal_lsn() - restart_lsn > coalesce(safe_wal_size, 1 << 30) or not active and inactive_since < now() - interval '10min')"

# The repair of a member needs one slot, and two WAL senders.
HAS_NO_ROOM = """
select current_setting('max_replication_slots')::int - (select count(*) from pg_replication_slots) < 1
  or current_setting('max_wal_senders')::int - (select count(*) from pg_stat_replication) < 2
"""

OLDEST_HORIZON = """
select slot_name, age(xmin) from pg_replication_slots
where slot_type = 'physical' and not active and inactive_since < now() - interval '30s' and age(xmin) > 0 order by 2 desc limit 1
"""

# For how long a new primary reports the slots that it lacked, even if their consumers have created them again.
LOST_SECONDS = 86400

DROP = "drop it with pg_drop_replication_slot"


def slots(connection: Connection, condition: str) -> set[str]:
    return {name for [name] in query(connection, LOGICAL_SLOTS + condition)}


def describe(names: set[str]) -> str:
    return f"logical slot {min(names)}" + (f" (and {len(names) - 1} more)" if len(names) > 1 else "")


def on_primary(connection: Connection) -> Iterator[Finding]:
    lost, missing = slots(connection, f"not {VALID}"), fitness.read_missing_slots()
    if lost:
        yield {"code": "slot-lost", "message": f"{describe(lost)} is invalid, so its consumer needs a new snapshot", "next": DROP}
    elif missing.get("slots") and time.time() - missing.get("promoted", time.time()) < LOST_SECONDS:
        yield {"code": "slot-lost", "message": f"{describe(set(missing['slots']))} was lost in the last change of the primary",
               "next": "give its consumer a new snapshot. This warning ends after a day"}
    if names := slots(connection, f"{VALID} and not failover"):
        yield {"code": "slot-without-failover", "message": f"{describe(names)} would be lost in a change of the primary", "blocks": True,
               "next": f"enable failover for it, let its initial copy or import finish, or {DROP}"}
    if names := slots(connection, f"{VALID} and {LAGS}"):
        yield {"code": "slot-lagging", "message": f"{describe(names)} has no consumer or is far behind, and will become invalid",
               "next": f"check its consumer, or {DROP}"}
    if query(connection, HAS_NO_ROOM) == [(True,)]:
        yield {"code": "slots-exhausted", "message": "too few replication slots or WAL senders are free to repair a member",
               "next": "drop unused slots, or raise max_replication_slots and max_wal_senders in spec.parameters"}


def on_standby(connection: Connection) -> Iterator[Finding]:
    """The health check reports a standby that does not stream."""
    if not (senders := query(connection, "select sender_host from pg_stat_wal_receiver where status = 'streaming'")):
        return
    try:
        names = slots(connect(role("rewinder"), senders[0][0]), f"{VALID} and failover") - slots(connection, f"{VALID} and synced")
    except Failure as failure:
        yield {"code": "slot-unsynchronised", "message": f"it cannot compare its slots with the primary's: {failure}", "blocks": True,
               "next": "check the primary"}
        return
    if names:
        yield {"code": "slot-unsynchronised", "message": f"it has no copy of {describe(names)} that would survive its promotion",
               "blocks": True, "next": f"let the slot's consumer run for a minute, or {DROP} on the primary"}


def find(connection: Connection, is_standby: bool) -> list[Finding]:
    found: list[Finding] = [
        {"code": "slot-holds-xmin", "message": f"the inactive slot {name} has an xmin age of {age}, so VACUUM keeps newer dead rows",
         "next": "bring its standby back. The primary releases the xmin after a minute, unless commits wait for that standby"}
        for name, age in ([] if is_standby else query(connection, OLDEST_HORIZON))]
    if query(connection, "show wal_level") == [("logical",)]:
        found += on_standby(connection) if is_standby else on_primary(connection)
    return found
