"""Changes the primary."""
from __future__ import annotations

import contextlib
import json
import threading
import time
from collections.abc import Callable, Iterator

import probes
from clients import IS_MEMBER, NAME, ZONE, Failure, Store, connect, etcd, patroni, query, replica_of
from fitness import SEGMENT
from lifecycle import wait_for

# The first launcher with POST /standby.
SELECTS_STANDBYS = 3

# For how long a switchover waits for the primary, and its request outlives a command that is killed.
SWITCHOVER_SECONDS, LEASE_SECONDS = 45, 10

# The limits of fill_segment.
PIECE, FILL_SECONDS, RESERVE, RESERVE_SECONDS = 1 << 20, 8, 256 << 10, 3


def switchover(target: str) -> None:
    def has_selected_standby() -> bool:
        sync = Store().json("sync")
        return sync.get("leader") == target and bool(sync.get("sync_standby"))

    wait_for(f"the name of {target} to lead to it", lambda: patroni("/patroni", host=f"{target}.{ZONE}", timeout=2), 10)
    require_fit(target)
    if stall := probes.find_stall():
        require_eligible(Store(), target, f"{replica_of(NAME)} cannot commit ({stall}), and {replica_of(target)}")
        request_switchover(NAME, target)
    else:
        run_for_at_most(12, checkpoint)
        is_current = patroni("/patroni").get("tags", {}).get("launcher", 1) >= SELECTS_STANDBYS
        with (request_standby if is_current else select_all_standbys)(target):
            wait_for(f"{target} to become a synchronous standby", lambda: target in Store().synchronous_standbys(), 30)
            run_for_at_most(FILL_SECONDS + 2, fill_segment)
            request_switchover(NAME, target)
    wait_for(f"{target} to select a synchronous standby", has_selected_standby, 15)


def run_for_at_most(seconds: float, prepare: Callable[[], None]) -> None:
    """statement_timeout does not interrupt a write to a stalled volume."""
    thread = threading.Thread(target=prepare, daemon=True)
    thread.start()
    thread.join(seconds)


def request_switchover(leader: str, target: str) -> None:
    """Returns once the target has the leader key. A request through Patroni's API would remain until the primary can act on it, however
    late. This one has a lease, which ends with the command."""
    def find_outcome() -> Store | None:
        etcd("lease/keepalive", lease)
        store = Store()
        return store if store.text("leader") not in ("", leader) or store.switchover_target() != target else None

    lease = {"ID": etcd("lease/grant", {"TTL": LEASE_SECONDS})["ID"]}
    try:
        Store().put({"failover": json.dumps({"leader": leader, "member": target})}, lease["ID"])
        with contextlib.suppress(Failure):  # it only ends the wait for the next cycle
            patroni("/standby", {"name": target}, f"{leader}.{ZONE}", timeout=1)
        store = wait_for(f"{replica_of(leader)} to give up its role. It keeps that role, unless it has begun to shut down",
                         find_outcome, SWITCHOVER_SECONDS, 0.5)
    finally:
        with contextlib.suppress(Failure):
            etcd("lease/revoke", lease)
    if store.text("leader") != target:
        raise Failure(f"Patroni has rejected the switchover, or another request has replaced it; see `quorate logs {replica_of(leader)}`")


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
            set_count(len(store.member_names()) - 1)
        yield
    finally:
        if needs_selection or store.json("config").get("synchronous_node_count") != usual:
            wait_for("synchronous_node_count to be reset", lambda: set_count(usual), 10)


def require_eligible(store: Store, member: str, subject: str) -> None:
    if member not in store.eligible_members():
        others = [replica_of(name) for name in store.synchronous_standbys()]
        raise Failure(f"{subject} may lack acknowledged commits. " + (
            f"Run `quorate switchover {others[0]}`, which has them all" if others else
            "No standby is recorded as synchronous, so repair the last primary, or see `quorate explain guides/postgres-recovery`"))


def check_take_over() -> str:
    """Fails unless this standby may replace a primary that cannot commit. Returns the holder of the leader key."""
    require_eligible(store := Store(), NAME, "it")
    if store.json("config").get("pause"):
        raise Failure("Patroni is paused. Run `patronictl resume` in any replica")
    require_fit(NAME)
    if store.text("leader") not in ("", NAME):
        store.require_launcher(2, "a switchover while the primary is down")
    return store.text("leader")


def take_over() -> None:
    """Patroni's failover would promote any standby. This is a switchover, which promotes only one that the key /sync names."""
    if (leader := check_take_over() or Store().json("sync").get("leader")) and leader != NAME:  # a stalled primary's lease may expire
        request_switchover(leader, NAME)
    wait_for(f"{replica_of(NAME)} to become the primary", lambda: patroni("/patroni")["role"] == "primary", 40)


def require_fit(member: str) -> None:
    status = patroni("/patroni", host=f"{member}.{ZONE}")
    if status["state"] != "running" or status.get("tags", {}).get("nofailover"):
        raise Failure(f"{replica_of(member)} cannot serve: its server is down or keeps crashing, or its volume is nearly full, "
                      "read-only, stalled or corrupt. Run `quorate status`")
