"""Observes a member from outside Patroni's loop, which can block, and publishes the verdict of verdict.py (decision 51). Each probe has a
thread of its own. The thread that decides never touches the volume or the server."""
from __future__ import annotations

import contextlib
import functools
import math
import os
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, Generic, TypeVar

import fitness
import probes
import stalls
import upkeep
from clients import DATA, IS_MEMBER, NAME, ZONE, Failure, Store, connect, patroni, query
from fitness import STALL_SECONDS
from peers import Peer, parse_peer
from stalls import Sample, Sender
from verdict import FRESH_SECONDS, Memory, Observations, Verdict, judge

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection

Result = TypeVar("Result")

SAMPLE = rf"""
select not pg_is_in_recovery(),
  (coalesce(case when pg_is_in_recovery() then pg_last_wal_receive_lsn() else pg_current_wal_flush_lsn() end, '0/0') - '0/0')::bigint,
  count(*) > 0, coalesce(string_agg(pid || wait_event, ',' order by pid) filter (where wait_event_type = 'IO'), ''),
  (select coalesce(substring(names from '^\d+')::int, (names <> '')::int) from current_setting('synchronous_standby_names') names),
  (select json_agg(json_build_array(application_name, sync_state = 'sync', sent_lsn - '0/0', coalesce(case
    when current_setting('synchronous_commit') = 'remote_apply' and 'SyncRep' in (select wait_event from pg_stat_get_activity(null))
    then replay_lsn else flush_lsn end - '0/0', 0), coalesce(reply_time::text, '')))
    from pg_stat_replication where sent_lsn is not null and {IS_MEMBER})
from pg_stat_get_activity(null)
where wait_event in ('WALInsert', 'WALBufMapping', 'WALWrite', 'WalWrite', 'WalSync', 'WalInitWrite', 'WalInitSync')
"""

# The upstream of a standby that has replayed all its WAL, and whose last attempt to stream has failed.
RETRYING = r"""
select substring(current_setting('primary_conninfo') from 'host=(\S+)') from pg_stat_get_activity(null)
where wait_event = 'RecoveryRetrieveRetryInterval'
"""

# The seconds between two probes of another member.
PEER_SECONDS = 5


class Probe(Generic[Result]):
    """Repeats a call that may block for ever. A Failure is a response without a result, unless it is a timeout."""

    def __init__(self, call: Callable[[], Result], interval: float) -> None:
        self.result: Result | None = None
        self.began: float | None = None
        self.is_wanted = True
        threading.Thread(target=self.repeat, args=(call, interval), daemon=True).start()

    def repeat(self, call: Callable[[], Result], interval: float) -> None:
        while self.is_wanted:
            self.began = self.began or time.monotonic()
            try:
                self.result, self.began = call(), None
            except Failure as failure:
                self.result, self.began = None, self.began if probes.has_timed_out(failure) else None
            except Exception:
                self.result = self.began = None
                traceback.print_exc()
            time.sleep(interval)

    def pending_seconds(self) -> float:
        return time.monotonic() - began if (began := self.began) else 0

    def latest(self, seconds: float = FRESH_SECONDS) -> Result | None:
        return self.result if self.pending_seconds() < seconds else None


def read_peer(name: str, store: Store | None) -> Peer:
    """Either the member's API or its record in etcd suffices, so that this works without the local sidecar or without that port."""
    status: dict[str, Any] = {}
    try:
        status = dict(patroni("/patroni", host=f"{name}.{ZONE}", timeout=2))
    except (Failure, ValueError):
        if store:
            status = {**store.member(name), "sync_standby": name in store.synchronous_standbys()}
    return parse_peer(name, status)


class Watchdog:
    def __init__(self, store: Store) -> None:
        self.store, self.checked = store, time.monotonic()  # the last store that could be read
        self.progress, self.memory = stalls.Progress(self.checked), Memory()
        self.is_primary = self.is_suspect = False
        self.slow_at, self.flush_errors = -math.inf, 0
        self.retried: dict[str, float] = {}  # by upstream
        self.connection: Connection | None = None
        self.upkeep = upkeep.Upkeep()
        self.routes: dict[str, Probe[str]] = {}
        self.peers: dict[str, Probe[Peer | None]] = {}
        self.etcd, self.postmaster = Probe(Store, 2), Probe(probes.wait_for_postmaster, 2)
        self.volume, self.server = Probe(self.probe_volume, 1), Probe(self.probe_server, 1)

    def probe_volume(self) -> int:
        with contextlib.suppress(OSError):
            self.upkeep.maintain_volume(self.store, self.progress.standbys.seconds(time.monotonic()))
        self.flush_errors = 0 if probes.flush_volume() else self.flush_errors + 1
        with contextlib.suppress(OSError):
            return os.stat(f"{DATA}/pg_wal").st_mtime_ns
        return 0

    def probe_server(self) -> Sample | None:
        """The connection stays open, so that it works while all others are in use."""
        if not self.connection or self.connection.closed:
            self.is_primary, self.connection = False, None
            try:
                self.connection = connect()
            except Failure:
                if any(title.rstrip(b" \0").endswith(b" waiting") for title in fitness.find_processes(b"[local]").values()):
                    return None  # the login waits for a lock
                raise
        [(self.is_primary, position, has_waiters, calls, required, senders)] = query(self.connection, SAMPLE)
        with contextlib.suppress(Failure, OSError):
            for [upstream] in () if self.is_primary else query(self.connection, RETRYING):
                self.retried[upstream] = time.monotonic()
            self.upkeep.maintain_server(self.connection, self.store, self.is_primary)
        return Sample(self.is_primary, position, has_waiters, calls, required, [Sender(*row) for row in senders or ()])

    def probe_route(self, name: str) -> str:
        if time.monotonic() - self.retried.get(f"{name}.{ZONE}", -math.inf) < 3 and probes.accepts_replication(name):
            return "it sends no WAL"
        return "" if self.is_primary else probes.why_unreachable(name)

    def probe_peer(self, name: str) -> Peer | None:
        return read_peer(name, self.etcd.latest()) if self.is_suspect else None

    def follow_members(self) -> None:
        """The record of a primary whose loop is blocked expires."""
        names = {*self.store.member_names(), *self.store.eligible_members()} - {NAME}
        for name in set(self.routes) - names:
            self.routes.pop(name).is_wanted = self.peers.pop(name).is_wanted = False
        for name in names - set(self.routes):
            self.routes[name] = Probe(functools.partial(self.probe_route, name), PEER_SECONDS)
            self.peers[name] = Probe(functools.partial(self.probe_peer, name), 1)

    def check(self) -> Verdict:
        seen = self.observe()
        verdict, self.memory = judge(seen, self.memory)
        self.publish(verdict)
        return verdict

    def observe(self) -> Observations:
        now, current, sample = time.monotonic(), self.etcd.latest(), self.server.latest(STALL_SECONDS)
        if now - self.checked > STALL_SECONDS:  # the probes may have been suspended too
            self.progress, self.memory = stalls.Progress(now), Memory()
        self.checked, self.store = now, current or self.store
        self.follow_members()
        peers = [probe.latest() or Peer(name) for name, probe in self.peers.items()]
        self.progress.observe(now, sample, self.volume.result)
        if not sample and (received := max((peer.position for peer in peers), default=0)) > self.progress.position:
            self.progress.advance(now, received)  # the server is too busy for the probe, but commits
        durations = self.progress.stalls(now, self.volume.pending_seconds(),
                                         max(self.server.pending_seconds(), self.postmaster.pending_seconds()))
        leader, timeout = self.store.text("leader"), self.store.failover_timeout()
        is_reported = any(NAME in self.store.member(name).get("tags", {}).get("unreachable", ()) for name in self.peers)
        self.is_suspect = (leader == NAME or self.is_primary) and (is_reported or max(durations.values()) > STALL_SECONDS / 2)
        if self.volume.pending_seconds() > timeout / 4:
            self.slow_at = now
        return Observations(
            now, NAME, timeout, leader, is_primary=self.is_primary, is_paused=bool(self.store.json("config").get("pause")),
            is_replaced=bool(current and self.etcd.pending_seconds() < 2 and NAME != leader == current.json("sync").get("leader")),
            requested=current.switchover_target() if current else "", sample=sample, stalls=durations, quiet=now - self.progress.flushed,
            peers=peers)

    def publish(self, verdict: Verdict) -> None:
        routes = {name: "timed out" if probe.pending_seconds() > 6 else probe.result for name, probe in self.routes.items()}
        fitness.write_watchdog({
            "format_version": "1.0", "at": self.checked, "flushed": self.progress.flushed, "stall": verdict.stall,
            "obstacle": verdict.obstacle, "slow": self.checked - self.slow_at < self.store.failover_timeout(),
            "corrupt": self.upkeep.is_corrupt, "unreachable": sorted(name for name in routes if routes[name]),
            "failing": self.flush_errors > 1,
            "replying": [name for name, (_, at) in self.progress.replies.items() if self.checked < at + 20],
            "reaches": sorted(name for name in routes if routes[name] == "") + ["etcd"] * bool(self.etcd.latest()),
        })
