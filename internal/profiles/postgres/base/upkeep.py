"""Small tasks that the watchdog's probes perform, because they must not wait for Patroni's loop, or block it."""
from __future__ import annotations

import glob
import os
import shutil
import socket
import struct
import time

import fitness
import rewinds
from clients import DATA, ZONE, Store, query, read_json, role, write_json

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection

INTERVAL_SECONDS = 4

# While replay waits for a query, a standby is neither promoted nor follows another primary. The server does not name that query.
WAITS_FOR_QUERY = "backend_type = 'startup' and (wait_event ~ '^RecoveryConflict' or wait_event_type in ('Lock', 'BufferPin'))"
REPLAY = f"""
select (select sender_host from pg_stat_wal_receiver where status = 'streaming'),
  exists (select from pg_stat_get_activity(null) where {WAITS_FOR_QUERY})
"""
END_TRANSACTIONS = """
select count(pg_terminate_backend(pid)) from pg_stat_get_activity(null)
where backend_type = 'client backend' and state <> 'idle' and pid <> pg_backend_pid() and application_name !~ '^Patroni'
"""

CHECKSUMS = "select date_part('epoch', max(checksum_last_failure)), date_part('epoch', max(stats_reset)) from pg_stat_database"

# Consumers wait for the listed slots, whose standbys need their catalog_xmin after a promotion.
IDLE_HORIZONS = """
select slot_name, pg_current_wal_flush_lsn()::text from pg_replication_slots
where slot_type = 'physical' and not active and inactive_since < now() - interval '1min' and coalesce(xmin, catalog_xmin) is not null
  and invalidation_reason is null and slot_name <> all (string_to_array(current_setting('synchronized_standby_slots'), ','))
"""


class Upkeep:
    def __init__(self) -> None:
        self.due, self.is_corrupt = 0.0, False
        self.has_last_segments = False  # of the earlier timelines, since this member became the primary
        self.redo = 0  # of the last checkpoint before the standbys stopped confirming WAL
        self.checksums: tuple[float, float] | None = None  # the times of the last failure and of the last reset, until they are recorded

    def maintain_server(self, connection: Connection, store: Store, is_primary: bool) -> None:
        if not is_primary and store.text("leader"):
            unblock_replay(connection, store.text("leader"))
        if time.monotonic() < self.due:
            return
        self.due = time.monotonic() + INTERVAL_SECONDS
        if os.path.exists(fitness.REJOIN_FAILURE) and (is_primary or query(connection, REPLAY)[0][0]):
            os.remove(fitness.REJOIN_FAILURE)
        [(failed, reset)] = query(connection, CHECKSUMS)
        self.checksums = failed or 0, reset or 0
        for slot, position in query(connection, IDLE_HORIZONS) if is_primary else ():
            print(f"Releasing the xmin of replication slot {slot}, whose standby is absent.", flush=True)
            release_horizon(slot, position)

    def maintain_volume(self, store: Store, unconfirmed_seconds: float, is_primary: bool) -> None:
        if checksums := self.checksums:
            self.checksums, self.is_corrupt = None, record_checksum_failure(*checksums)
        if 1.5 < unconfirmed_seconds < 3 * store.failover_timeout() and not store.json("config").get("quorate", {}).get("archive"):
            self.redo = self.redo or rewinds.read_redo_position()
            rewinds.retain_wal(self.redo)
        else:
            self.redo = 0
        if is_primary and not self.has_last_segments and not fitness.volume_problem(fitness.ROOMY):
            copy_partial_segments()
            self.has_last_segments = True
        self.has_last_segments &= is_primary


def copy_partial_segments() -> None:
    """A promotion renames the last segment of the previous timeline to NAME.partial. If that timeline also began in the segment, a standby
    on an earlier one asks for NAME forever. The copy must not be archived, nor be a link, because both names can be recycled."""
    for partial in glob.glob(f"{DATA}/pg_wal/{'[0-9A-F]' * 24}.partial"):
        if os.path.exists(segment := partial.removesuffix(".partial")):
            continue
        copy = shutil.copy(partial, f"{DATA}/pg_wal/xlogtemp.copy")  # the server removes such a file after a crash
        open(mark := f"{DATA}/pg_wal/archive_status/{os.path.basename(segment)}.done", "a").close()
        for path in copy, os.path.dirname(mark):
            descriptor = os.open(path, os.O_RDONLY)
            try:
                os.fsync(descriptor)
            finally:
                os.close(descriptor)
        os.rename(copy, segment)


def unblock_replay(connection: Connection, leader: str) -> None:
    """Clients may reconnect at once, and conflict again."""
    for _ in range(20):
        [(upstream, is_blocked)] = query(connection, REPLAY)
        if upstream == f"{leader}.{ZONE}" or not is_blocked:
            return
        if count := query(connection, END_TRANSACTIONS)[0][0]:
            print(f"Terminated {count} sessions, because a query held up replay after a change of the primary.", flush=True)
        time.sleep(0.1)


def record_checksum_failure(failed: float, reset: float) -> bool:
    """A crash resets the server's statistics, but only pg_stat_reset() or a clone ends the record. Returns whether there is one."""
    recorded = read_json(fitness.CHECKSUM_FAILURE).get("at", 0)
    if failed > recorded:
        write_json(fitness.CHECKSUM_FAILURE, {"format_version": "1.0", "at": failed})
    elif not failed and reset > recorded > 0:
        os.remove(fitness.CHECKSUM_FAILURE)
    return os.path.exists(fitness.CHECKSUM_FAILURE)


def release_horizon(slot: str, position: str) -> None:
    """Sends empty hot standby feedback, for which there is no SQL function or client. Recreating the slot would release its WAL too
    (PostgreSQL's manual, "Streaming Replication Protocol")."""
    def message(kind: bytes, body: bytes) -> bytes:
        return kind + struct.pack("!I", len(body) + 4) + body

    login = f"user\0{role('replicator')}\0replication\0true\0application_name\0read:feedback\0\0"
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as responses:
        connection.settimeout(2)
        connection.connect(fitness.SOCKET)
        connection.sendall(message(b"", struct.pack("!HH", 3, 0) + login.encode())
                           + message(b"Q", f'START_REPLICATION SLOT "{slot}" PHYSICAL {position}\0'.encode())
                           + message(b"d", b"h" + bytes(24)) + message(b"X", b""))
        responses.read(1 << 20)
