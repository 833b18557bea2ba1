"""Observes a member from outside Patroni's loop, which can block, and publishes the verdict of verdict.py. Each probe has a
thread of its own. The thread that decides never touches the volume or the server."""
from __future__ import annotations

import contextlib
import functools
import math
import os
import socket
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any, Generic, TypeVar

import backends
import fitness
import probes
import stalls
import upkeep
from clients import DATA, IS_MEMBER, IS_REQUIRED, NAME, ZONE, Failure, Store, connect, patroni, query
from fitness import STALL_SECONDS
from peers import Peer, parse_peer
from stalls import Recovery, Sample, Sender
from verdict import FRESH_SECONDS, HAND_OVER, Memory, Observations, Verdict, judge

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection

Result = TypeVar("Result")

WAL_WAITS = "('WALInsert', 'WALBufMapping', 'WALWrite', 'WalWrite', 'WalSync', 'WalInitWrite', 'WalInitSync')"

# Applications can hold other locks for any time, so only waits for lightweight locks and for reads say something about the server.
SAMPLE = rf"""
with waits as (select * from pg_stat_get_activity(null) where wait_event_type in ('LWLock', 'IO', 'IPC'))
select not pg_is_in_recovery(),
  (coalesce(case when pg_is_in_recovery() then pg_last_wal_receive_lsn() else pg_current_wal_flush_lsn() end, '0/0') - '0/0')::bigint,
  count(*) > 0, coalesce(string_agg(pid || wait_event, ',' order by pid) filter (where wait_event_type = 'IO'), ''),
  (select coalesce(substring(names from '^(?:ANY )?(\d+)')::int, (names <> '')::int)
    from current_setting('synchronous_standby_names') names),
  (select json_agg(json_build_array(application_name, {IS_REQUIRED}, sent_lsn - '0/0', coalesce(case
    when current_setting('synchronous_commit') = 'remote_apply' and 'SyncRep' in (select wait_event from waits)
    then replay_lsn else flush_lsn end - '0/0', 0), coalesce(reply_time::text, ''), pid))
    from pg_stat_replication where sent_lsn is not null and {IS_MEMBER}),
  array(select pid from waits where wait_event_type = 'LWLock' and wait_event not in {WAL_WAITS}
    or wait_event in ('BufferIo', 'AioIoCompletion') order by state_change limit 8),
  exists (select from waits where backend_type = 'checkpointer' and wait_event = 'ReplicationSlotDrop')
from waits where wait_event in {WAL_WAITS}
"""

RECOVERY = f"""
select coalesce(min(pid) filter (where backend_type = 'startup'), 0), coalesce(min(pid) filter (where backend_type = 'walreceiver'), 0),
  (pg_last_wal_replay_lsn() - '0/0')::bigint, pg_is_wal_replay_paused() or bool_or({upkeep.WAITS_FOR_QUERY}) is true,
  coalesce((select last_msg_receipt_time::text from pg_stat_wal_receiver), '')
from pg_stat_get_activity(null)
"""

# The upstream of a standby that has replayed all its WAL, and whose last attempt to stream has failed.
RETRYING = r"""
select substring(current_setting('primary_conninfo') from 'host=(\S+)') from pg_stat_get_activity(null)
where wait_event = 'RecoveryRetrieveRetryInterval'
"""

# The seconds between two probes of another member.
PEER_SECONDS = 5
# An immediate shutdown waits five seconds for a hung process, and Patroni then needs a cycle to notice it.
RESTART_SECONDS = 15


class Probe(Generic[Result]):
    """Repeats a call that may block for ever. A Failure is a response without a result, unless it is a timeout."""

    def __init__(self, call: Callable[[], Result], interval: float) -> None:
        self.result: Result | None = None
        self.began: float | None = None
        self.interval, self.is_wanted = interval, True
        self.late_at = 0.0  # when a call last returned after more than a second
        threading.Thread(target=self.repeat, args=(call,), daemon=True).start()

    def repeat(self, call: Callable[[], Result]) -> None:
        while self.is_wanted:
            called = time.monotonic()
            self.began = self.began or called
            try:
                self.result, self.began = call(), None
            except Failure as failure:
                self.result, self.began = None, self.began if probes.has_timed_out(failure) else None
            except Exception:
                self.result = self.began = None
                traceback.print_exc()
            if time.monotonic() - called > 1:
                self.late_at = time.monotonic()
            time.sleep(self.interval)

    def pending_seconds(self) -> float:
        return time.monotonic() - began if (began := self.began) else 0

    def latest(self, seconds: float = FRESH_SECONDS) -> Result | None:
        return self.result if self.pending_seconds() < seconds else None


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
        self.apis: dict[str, Probe[dict[str, Any] | None]] = {}
        self.recovery = Recovery()  # it outlasts a server that stops responding
        self.etcd, self.postmaster = Probe(Store, 2), Probe(probes.wait_for_postmaster, 2)
        self.own_api = Probe(self.probe_own_api, 2)
        self.volume, self.server = Probe(self.probe_volume, 1), Probe(self.probe_server, 1)

    def probe_volume(self) -> int:
        with contextlib.suppress(OSError):
            self.upkeep.maintain_volume(self.store, self.progress.standbys.seconds(time.monotonic()), self.is_primary)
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
        with backends.watched(self.connection):
            return self.take_sample(self.connection)

    def take_sample(self, connection: Connection) -> Sample:
        [(self.is_primary, position, has_waiters, calls, required, senders, waiters, is_blocked)] = query(connection, SAMPLE)
        with contextlib.suppress(Failure, OSError):
            self.recovery = Recovery() if self.is_primary else Recovery(*query(connection, RECOVERY)[0])
            for [upstream] in () if self.is_primary else query(connection, RETRYING):
                self.retried[upstream] = time.monotonic()
            self.upkeep.maintain_server(connection, self.store, self.is_primary)
        return Sample(self.is_primary, position, has_waiters, calls, required, [Sender(*row) for row in senders or ()],
                      tuple(f"{pid} {ticks}" for pid in waiters if (ticks := probes.cpu_ticks(pid))), is_blocked)

    def probe_route(self, name: str) -> str:
        if time.monotonic() - self.retried.get(f"{name}.{ZONE}", -math.inf) < 3 and probes.accepts_replication(name):
            return "it sends no WAL"
        return "" if self.is_primary else probes.why_unreachable(name)

    def probe_api(self, name: str) -> dict[str, Any] | None:
        """Returns {} if that member's API is unreachable, or None if its name does not resolve. Only a suspect primary needs it."""
        if self.is_primary and not self.is_suspect:
            return None
        try:
            return dict(patroni("/patroni", host=f"{name}.{ZONE}", timeout=4))
        except (Failure, ValueError) as error:
            return None if isinstance(error.__context__, socket.gaierror) else {}

    def probe_own_api(self) -> None:
        if self.is_suspect:
            patroni("/patroni", timeout=600)

    def read_peer(self, name: str, store: Store | None) -> Peer:
        """Either the member's API or its record in etcd suffices, so that this works without the local sidecar or without that port."""
        record = {**store.member(name), "sync_standby": name in store.synchronous_standbys()} if store else {}
        return parse_peer(name, self.apis[name].latest() or record)

    def follow_members(self) -> None:
        """The record of a primary whose loop is blocked expires."""
        names = {*self.store.member_names(), *self.store.eligible_members()} - {NAME}
        for name in set(self.routes) - names:
            self.routes.pop(name).is_wanted = self.apis.pop(name).is_wanted = False
        for name in names - set(self.routes):
            self.routes[name] = Probe(functools.partial(self.probe_route, name), PEER_SECONDS)
            self.apis[name] = Probe(functools.partial(self.probe_api, name), 1)

    def check(self) -> Verdict:
        seen = self.observe()
        verdict, self.memory = judge(seen, self.memory)
        self.publish(verdict)
        return verdict

    def observe(self) -> Observations:
        now, current, sample = time.monotonic(), self.etcd.latest(), self.server.latest(STALL_SECONDS)
        if now - self.checked > STALL_SECONDS:  # the probes may have been suspended too
            self.progress, self.memory = stalls.Progress(now), self.memory._replace(conditions={})
        self.checked, self.store = now, current or self.store
        self.follow_members()
        peers = [self.read_peer(name, current) for name in self.apis]
        leader, timeout = self.store.text("leader"), self.store.failover_timeout()
        self.progress.observe(now, sample, self.volume.result)
        received = max((peer.position for peer in peers), default=0)
        if not sample and (leader == NAME or self.is_primary) and received > self.progress.position:
            self.progress.advance(now, received)  # the server is too busy for the probe, but commits
        durations = self.progress.stalls(now, self.volume.pending_seconds(),
                                         max(self.server.pending_seconds(), self.postmaster.pending_seconds()))
        is_reported = any(NAME in peer.unreachable | peer.api_unreachable for peer in peers)
        self.is_suspect = (leader == NAME or self.is_primary) and (is_reported or max(durations.values()) > STALL_SECONDS / 2)
        for probe in self.apis.values():
            probe.interval = 1 if leader == NAME or self.is_primary else PEER_SECONDS
        if self.volume.pending_seconds() > timeout / 4:
            self.slow_at = now
        recovery, response = self.recovery, self.apis[leader].latest(STALL_SECONDS) if leader in self.apis else None
        return Observations(
            now, NAME, timeout, leader, is_primary=self.is_primary, is_paused=bool(self.store.json("config").get("pause")),
            is_replaced=bool(current and self.etcd.pending_seconds() < 2 and NAME != leader == current.json("sync").get("leader")),
            requested=current.switchover_target() if current else "", sample=sample, stalls=durations, quiet=now - self.progress.flushed,
            peers=peers, primary=parse_peer(leader, response) if response else None, recovery=recovery,
            activity={pid: probes.prompt_activity(pid) for pid in (recovery.startup, recovery.receiver) if pid},
            flushing=self.volume.pending_seconds(), accepting=self.postmaster.pending_seconds(),
            late_at=max(self.postmaster.late_at, self.own_api.late_at))

    def publish(self, verdict: Verdict) -> None:
        routes = {name: "timed out" if probe.pending_seconds() > 6 else probe.result for name, probe in self.routes.items()}
        fitness.write_watchdog({
            "format_version": "1.1", "at": self.checked, "flushed": self.progress.flushed, "stall": verdict.stall,
            "obstacle": verdict.obstacle, "closed_port": verdict.closed_port, "hands_over": verdict.action == HAND_OVER,
            "commits_through": list(verdict.commits_through), "hung_senders": list(verdict.hung_senders),
            "restarting": any(self.checked - at < RESTART_SECONDS for at in self.memory.restarts),
            "slow": self.checked - self.slow_at < self.store.failover_timeout(), "corrupt": self.upkeep.is_corrupt,
            "failing": self.flush_errors > 1,
            "replying": [name for name, (_, at) in self.progress.replies.items() if self.checked < at + 20],
            "reaches": sorted(name for name in routes if routes[name] == "") + ["etcd"] * bool(self.etcd.latest()),
            "unreachable": sorted(name for name in routes if routes[name]),
            "api_unreachable": sorted(name for name, probe in self.apis.items() if probe.latest() == {}),
            "unresolved": sorted(name for name, probe in self.apis.items() if probe.latest() is None),
        })
