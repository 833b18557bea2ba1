"""Before its promotion, a standby fetches the WAL that only the other standby has received. That standby would otherwise diverge, and
commits would wait for its pg_rewind, which copies all of pg_wal. No acknowledged commit depends on this. patches.py installs the wrapper.
"""
from __future__ import annotations

import contextlib
import hashlib
import logging
import threading
import time

from patroni import psycopg
from patroni.dcs import Member, RemoteMember
from patroni.exceptions import PatroniException
from patroni.postgresql import Postgresql

from clients import DATA, ZONE, Failure, connect, query, role
from eligibility import is_eligible
from fitness import ROOMY, SEGMENT, volume_problem
from waits import Method, poll

TYPE_CHECKING = False
if TYPE_CHECKING:
    from patroni.ha import Ha  # it cannot be imported before patroni.postgresql

# Patroni's loop waits for that long, and must then renew a lease of at least 20 seconds.
SECONDS, MAX_BYTES = 8, 64 << 20
# The space that each byte of WAL may need once it is replayed. A COPY of narrow rows needs about four.
GROWTH = 32

POSITIONS = """
select (pg_catalog.pg_last_wal_replay_lsn() - '0/0')::bigint,
  (greatest(pg_catalog.pg_last_wal_receive_lsn(), pg_catalog.pg_last_wal_replay_lsn()) - '0/0')::bigint
"""

log = logging.getLogger("patroni.quorate")
attempted: set[tuple[str, int]] = set()  # Patroni can postpone a promotion many times


def process_sync_replication_prepromote(original: Method, ha: Ha) -> bool:
    if ha.state_handler.role == "replica" and not ha.is_paused() and is_eligible(ha, ha.state_handler.name):
        attempts = len(attempted)
        try:
            catch_up(ha.state_handler, ha.cluster.members)
        except (psycopg.Error, PatroniException, OSError) as error:
            log.warning("Cannot fetch the WAL of the other standby: %s", error)
            if len(attempted) > attempts:  # the server may have crashed, so the last primary must remain eligible for now
                return False
    return bool(original(ha))


def catch_up(server: Postgresql, members: list[Member]) -> None:
    deadline = time.monotonic() + SECONDS
    [(replayed, received)] = server.query(POSITIONS, retry=False)
    timeline = next((member.data.get("timeline") for member in members if member.name == server.name), None)
    ahead = [member for member in members if member.name != server.name and not member.nofailover
             and (member.data.get("state"), member.data.get("role"), member.data.get("timeline")) == ("running", "replica", timeline)
             and received < position_of(member) <= replayed + MAX_BYTES] if timeline and replayed else []
    source = max(ahead, key=position_of, default=None)
    if not timeline or not source or (source.name, position_of(source)) in attempted:
        return
    attempted.add((source.name, target := position_of(source)))
    if volume_problem(ROOMY + GROWTH * (target - replayed)):
        log.warning("Promoting without the further WAL of %s, because its replay could fill the volume.", source.name)
        return
    log.info("Fetching %d bytes of WAL from %s, so that it needs no rewind.", target - received, source.name)
    if not has_same_wal(source.name, segment_parts(timeline, replayed, received)):
        log.warning("Promoting without that WAL, because the preceding WAL of %s differs or cannot be read.", source.name)
        return
    server.follow(RemoteMember(source.name, {"conn_url": source.conn_url, "no_replication_slot": True}), do_reload=True)
    if not poll(lambda: server.query(POSITIONS, retry=False)[0][1] >= target, deadline - time.monotonic()):
        log.warning("Promoting without that WAL, because it has not arrived within %d seconds.", SECONDS)


def position_of(member: Member) -> int:
    return int(member.data.get("xlog_location") or 0)


def segment_parts(timeline: int, replayed: int, received: int) -> dict[str, int]:
    """Returns the WAL files that streaming may write again, because it starts at the beginning of a segment, and their valid bytes."""
    return {f"pg_wal/{timeline:08X}{number >> 8:08X}{number & 255:08X}": min(received - number * SEGMENT, SEGMENT)
            for number in range((replayed - 1) // SEGMENT, (received - 1) // SEGMENT + 1)}


def has_same_wal(member: str, parts: dict[str, int]) -> bool:
    """Damaged WAL, or that of another history with the same timeline, must not overwrite acknowledged commits. A thread compares them,
    because no timeout ends a query that waits for a volume."""
    def compare() -> None:
        with contextlib.suppress(Failure, OSError), contextlib.closing(connect(role("rewinder"), f"{member}.{ZONE}")) as connection:
            columns = ", ".join(f"encode(sha256(pg_read_binary_file('{path}', 0, {size}, false)), 'hex')" for path, size in parts.items())
            if query(connection, f"select {columns} where pg_is_in_recovery()") == [tuple(map(checksum, parts, parts.values()))]:
                is_same.set()

    is_same, thread = threading.Event(), threading.Thread(target=compare, daemon=True)
    thread.start()
    thread.join(SECONDS / 2)
    return is_same.is_set()


def checksum(path: str, size: int) -> str:
    with open(f"{DATA}/{path}", "rb") as file:
        return hashlib.sha256(file.read(size)).hexdigest()
