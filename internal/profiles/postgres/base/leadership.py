"""Changes the primary."""
from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterator

from clients import IS_MEMBER, NAME, ZONE, Failure, Store, connect, patroni, query, replica_of
from fitness import SEGMENT
from lifecycle import wait_for

# The first launcher with POST /standby.
SELECTS_STANDBYS = 3

# The limits of fill_segment.
PIECE, FILL_SECONDS, RESERVE, RESERVE_SECONDS = 1 << 20, 8, 256 << 10, 3


def switchover(target: str) -> None:
    def has_selected_standby() -> bool:
        sync = Store().json("sync")
        return sync.get("leader") == target and bool(sync.get("sync_standby"))

    wait_for(f"the name of {target} to lead to it", lambda: patroni("/patroni", host=f"{target}.{ZONE}", timeout=2), 10)
    require_fit(target)
    checkpoint()
    is_current = patroni("/patroni").get("tags", {}).get("launcher", 1) >= SELECTS_STANDBYS
    with (request_standby if is_current else select_all_standbys)(target):
        wait_for(f"{target} to become a synchronous standby", lambda: target in Store().synchronous_standbys(), 30)
        fill_segment()
        print(patroni("/switchover", {"leader": NAME, "candidate": target}, timeout=40))
    wait_for(f"{target} to select a synchronous standby", has_selected_standby, 15)


def checkpoint() -> None:
    """Writes the dirty buffers now, so that the shutdown checkpoint, during which commits pause, is short."""
    with contextlib.suppress(Failure):  # after a timeout, it continues
        connection = connect()
        query(connection, "set statement_timeout = '10s'")
        query(connection, "checkpoint")


def fill_segment() -> None:
    """A shutdown pads the current WAL segment, and waits for the standbys to receive up to 16 MiB of zeros. This sends most of them
    beforehand, in pieces that hardly delay commits. It leaves space for what the applications write until the shutdown."""
    def position() -> int:
        return int(query(connection, "select pg_current_wal_insert_lsn() - '0/0'")[0][0])

    def wait_until_received(end: str) -> None:
        behind = f"select pid from pg_stat_replication where state = 'streaming' and flush_lsn < '{end}' and {IS_MEMBER}"
        wait_for("the standbys", lambda: not query(connection, behind), 2, interval=0.02)

    with contextlib.suppress(Failure):
        connection = connect()
        began, first, filled = time.monotonic(), position(), 0
        while (seconds := time.monotonic() - began) < FILL_SECONDS:
            current = position()
            rate = (current - first - filled) / max(seconds, 0.2)
            size = min(int((first // SEGMENT + 1) * SEGMENT - current - RESERVE - rate * RESERVE_SECONDS), PIECE)
            if size < PIECE // 16:
                return
            [(end,)] = query(connection, f"select pg_logical_emit_message(false, 'quorate', repeat(' ', {size}), true)")
            filled += size
            wait_until_received(end)


@contextlib.contextmanager
def request_standby(target: str) -> Iterator[None]:
    """Patroni promotes only a synchronous standby. The request also keeps a nearer one from replacing it, and expires by itself."""
    patroni("/standby", {"name": target}, timeout=15)
    try:
        yield
    finally:
        with contextlib.suppress(Failure):
            patroni("/standby", {"name": ""})


@contextlib.contextmanager
def select_all_standbys(target: str) -> Iterator[None]:
    """An earlier launcher cannot select one."""
    def set_count(count: int) -> bool:
        store = Store()
        store.put({"config": json.dumps({**store.json("config"), "synchronous_node_count": count})})
        return True

    store = Store()
    usual = store.json("config").get("quorate", {}).get("synchronous_standbys", 1)
    needs_selection = target not in store.synchronous_standbys()
    try:
        if needs_selection:
            set_count(len([key for key in store.entries if key.startswith("members/")]) - 1)
        yield
    finally:
        if needs_selection or store.json("config").get("synchronous_node_count") != usual:
            wait_for("synchronous_node_count to be reset", lambda: set_count(usual), 10)


def check_take_over() -> str:
    """Fails unless this standby may replace a primary whose server is down. Returns the holder of the leader key."""
    store = Store()
    if NAME not in (store.json("sync").get("leader"), *store.synchronous_standbys()):
        others = [replica_of(name) for name in store.synchronous_standbys()]
        raise Failure("it may lack acknowledged commits. " + (
            f"Run `quorate switchover {others[0]}`, which has them all" if others else
            "No standby is recorded as synchronous, so repair the last primary, or see docs/guides/postgres-recovery.md"))
    if store.json("config").get("pause"):
        raise Failure("Patroni is paused. Run `patronictl resume` in any replica")
    require_fit(NAME)
    if store.text("leader") not in ("", NAME):
        store.require_launcher(2, "a switchover while the primary is down")
    return store.text("leader")


def take_over() -> None:
    """Patroni's failover would promote any standby. This is a switchover, which promotes only one that the key /sync names."""
    cause = ""
    if (leader := check_take_over()) not in ("", NAME):
        try:
            patroni("/switchover", {"leader": leader, "candidate": NAME}, timeout=40)
        except Failure as failure:  # if the primary's Patroni is down too, the request takes effect once its leader key has expired
            cause = f" ({failure}). It may still be promoted after the failover timeout, so check with `quorate status`"
    wait_for(f"{replica_of(NAME)} to become the primary{cause}", lambda: patroni("/patroni")["role"] == "primary", 40)


def require_fit(member: str) -> None:
    status = patroni("/patroni", host=f"{member}.{ZONE}")
    if status["state"] != "running" or status.get("tags", {}).get("nofailover"):
        raise Failure(f"{replica_of(member)} cannot serve: its server is down or keeps crashing, or its volume is nearly full or "
                      "read-only. Run `quorate status`")
