"""What a member does about a stall. judge is a pure function: watchdog.py observes, and supervisor.py acts."""
from __future__ import annotations

from typing import NamedTuple

from fitness import (
    API_PORT,
    RECEIVER_HUNG,
    REPLAY_BLOCKED,
    REPLAY_HUNG,
    SERVER_PORT,
    SERVER_STALLED,
    STALL_SECONDS,
    UNCONFIRMED,
    UNREACHABLE,
)
from peers import Peer, find_obstacle
from stalls import Recovery, Sample

# Within this time, every member has repeated its probes and published their results.
FRESH_SECONDS = 12
# After this time, a silent replication connection is closed. An idle standby replies every ten seconds.
SILENT_SECONDS = 15
# After this time, a process that does not react is reported as hung.
HUNG_SECONDS = 10
# By default, PostgreSQL cancels a query that has blocked replay for 30 seconds.
BLOCKED_SECONDS = 35
# While a flush takes longer, a process may be waiting for the volume, and a restart would not help.
SLOW_SECONDS = 2
# For how long a primary that commits tolerates a hung WAL sender.
GRACE_SECONDS = 300
# The time between two restarts doubles with each restart that is remembered.
BACK_OFF_SECONDS, MEMORY_SECONDS = 60, 3600

# The actions, from the least disruptive: a clean shutdown and a failover; an immediate shutdown and a start; SIGKILL and a failover.
HAND_OVER, RESTART, STEP_DOWN = "hand over", "restart", "step down"


class Observations(NamedTuple):
    now: float
    name: str
    timeout: int  # the failover timeout
    leader: str  # the holder of the leader key
    is_primary: bool
    is_paused: bool
    is_replaced: bool  # a current read of etcd shows that another member has the leader key and has written /sync
    requested: str  # the target of a switchover
    sample: Sample | None  # None if the server is down or does not respond
    stalls: dict[str, float]  # the duration of each stall, the most specific first
    quiet: float  # the seconds since the server last flushed WAL
    flushing: float  # the seconds for which a flush of the volume has been pending
    accepting: float  # the same for a local connection to the postmaster
    late_at: float  # when the postmaster or Patroni's API last responded locally, but slowly
    peers: list[Peer]
    primary: Peer | None  # on a standby, what the primary's API has just reported
    recovery: Recovery
    activity: dict[int, str]  # of the processes in recovery: a value that changes unless one hangs, or "" if it is unknown


class Memory(NamedTuple):
    """What one verdict passes on to the next."""
    conditions: dict[object, float] = {}  # since when each has held
    restarts: tuple[float, ...] = ()


class Verdict(NamedTuple):
    stall: str = ""
    obstacle: str = ""  # why a primary that is at fault keeps its role
    action: str = ""
    reason: str = ""  # for the action
    terminates: tuple[int, ...] = ()  # the WAL senders or the WAL receiver of silent connections
    hung_senders: tuple[str, ...] = ()
    closed_port: int = 0
    commits_through: tuple[str, ...] = ()


class Timers:
    def __init__(self, now: float, memory: Memory) -> None:
        self.now, self.previous = now, memory.conditions
        self.conditions: dict[object, float] = {}

    def measure(self, condition: object, holds: object) -> float:
        """Returns for how many seconds a condition has held in every verdict. Include in it whatever counts as progress."""
        if holds:
            self.conditions[condition] = self.previous.get(condition, self.now)
        return self.now - self.conditions.get(condition, self.now)


def judge(seen: Observations, memory: Memory) -> tuple[Verdict, Memory]:
    timers, restarts = Timers(seen.now, memory), tuple(at for at in memory.restarts if seen.now - at < MEMORY_SECONDS)
    # Patroni demotes such a primary within a cycle, unless it is blocked. Until then, clients' commits would wait for ever.
    replaced = timers.measure("replaced", seen.is_primary and seen.is_replaced and not seen.is_paused)
    if replaced >= STALL_SECONDS:
        verdict = Verdict(action=STEP_DOWN, reason=f"{seen.leader} has replaced it")
    elif seen.leader == seen.name or not seen.leader and seen.is_primary:
        verdict = judge_primary(seen, timers)
    else:
        verdict = judge_standby(seen, timers)
    is_backing_off = restarts and seen.now - restarts[-1] < BACK_OFF_SECONDS << len(restarts) - 1
    if verdict.action == RESTART and (is_backing_off or seen.is_paused):  # a paused Patroni would not start the server again
        verdict = verdict._replace(action="", reason="")
    return verdict, Memory(timers.conditions, (*restarts, seen.now) if verdict.action == RESTART else restarts)


def first_stall(durations: dict[str, float]) -> str:
    return next((code for code, seconds in durations.items() if seconds >= STALL_SECONDS), "")


def judge_primary(seen: Observations, timers: Timers) -> Verdict:
    commits, ports = judge_commits(seen, timers), judge_ports(seen, timers)
    terminates, hung = judge_senders(seen, timers)
    verdict = ports if ports.action and not commits.action else commits
    # No failover is possible, but a restart frees the replication slot for a standby that could confirm commits.
    starved = timers.measure("starved", hung and seen.stalls[UNCONFIRMED] >= STALL_SECONDS and find_obstacle(seen.peers))
    # Sooner or later, such a slot also blocks every checkpoint, and the WAL then fills the volumes.
    held = timers.measure("held", hung or seen.sample and seen.sample.is_checkpoint_blocked)
    if (starved >= seen.timeout or held >= GRACE_SECONDS) and not verdict.action:
        verdict = verdict._replace(action=RESTART, reason="a hung WAL sender holds a replication slot")
    senders = seen.sample.senders if seen.sample and max(seen.stalls.values()) < STALL_SECONDS else []
    return verdict._replace(stall=commits.stall, obstacle=commits.obstacle or ports.obstacle, closed_port=ports.closed_port,
                            terminates=terminates, hung_senders=hung,
                            commits_through=tuple(sender.name for sender in senders if sender.is_required))


def judge_commits(seen: Observations, timers: Timers) -> Verdict:
    """A primary that cannot commit steps down if that is its own fault, and a standby can take over."""
    blame = blame_primary(seen)
    # A stateful firewall spares the standbys' connections, but keeps clients out.
    excluded = min(timers.measure("unreachable", blame == UNREACHABLE), seen.quiet)
    # A hung process that locks one page stops the commits to that table, but not the server's WAL.
    waiters = seen.sample.lock_waiters if seen.sample and seen.flushing < SLOW_SECONDS else ()
    locked = max((timers.measure(("locked", waiter), True) for waiter in waiters), default=0)
    durations = {**seen.stalls, UNCONFIRMED: max(seen.stalls[UNCONFIRMED], excluded),
                 SERVER_STALLED: max(seen.stalls[SERVER_STALLED], locked if locked >= HUNG_SECONDS else 0)}
    symptom = first_stall(durations)
    if not symptom or symptom == UNCONFIRMED and not blame:
        return Verdict(symptom)
    stall, seconds = blame if symptom == UNCONFIRMED else symptom, durations[symptom]
    if obstacle := "Patroni is paused" if seen.is_paused else find_obstacle(seen.peers, seen.requested):
        return Verdict(stall, obstacle)
    # Standbys that have just returned publish the results of their probes one by one.
    replaceable = timers.measure("replaceable", True)
    is_certain = symptom != UNCONFIRMED or replaceable >= FRESH_SECONDS
    if seen.requested or is_certain and seconds >= seen.timeout:
        return Verdict(stall, action=STEP_DOWN, reason=f"it has been unable to commit for {seconds:.0f} seconds ({stall})")
    return Verdict(stall)


def blame_primary(seen: Observations) -> str:
    """Returns why no standby confirms WAL, if the cause is the primary. A failover does not help against lost or stalled standbys."""
    if len(seen.peers) < 2 or not seen.sample:
        return ""
    if all(seen.name in peer.unreachable for peer in seen.peers):
        return UNREACHABLE
    sent = {sender.name: sender.sent for sender in seen.sample.senders if sender.sent < seen.sample.position}
    starved = {peer.name for peer in seen.peers if 0 < sent.get(peer.name, 0) <= peer.position}
    is_needed = any(sender.is_required and sender.name in starved for sender in seen.sample.senders)
    return SERVER_STALLED if is_needed or all(seen.name in peer.unreachable or peer.name in starved for peer in seen.peers) else ""


def judge_ports(seen: Observations, timers: Timers) -> Verdict:
    """The proxies need the same two ports as the standbys. Without either, new clients fail, even if the connected ones still commit. A
    name that does not resolve is no evidence, because the proxies keep its last address."""
    reports = {SERVER_PORT: [peer.unreachable - peer.unresolved for peer in seen.peers],
               API_PORT: [peer.api_unreachable for peer in seen.peers]}
    port = next((port for port, lists in reports.items() if len(lists) > 1 and all(seen.name in names for names in lists)), 0)
    if timers.measure("closed", port) < STALL_SECONDS:
        return Verdict()
    closed = frozenset[str]().union(*reports[API_PORT])
    candidates = [peer._replace(is_fit=False) if peer.name in closed else peer for peer in seen.peers]
    obstacle = "Patroni is paused" if seen.is_paused else find_obstacle(candidates)
    # A slow response to a local probe shows load, rather than a blocked port or a hung process.
    seconds = max(STALL_SECONDS + timers.measure(("avoidable", seen.late_at), not obstacle), seen.accepting)
    if obstacle or seconds < seen.timeout:
        return Verdict(obstacle=obstacle, closed_port=port)
    can_shut_down = seen.accepting < STALL_SECONDS and seconds < 1.5 * seen.timeout
    return Verdict(action=HAND_OVER if can_shut_down else STEP_DOWN, reason=f"no standby can connect to its port {port}", closed_port=port)


def judge_senders(seen: Observations, timers: Timers) -> tuple[tuple[int, ...], tuple[str, ...]]:
    """Returns the silent WAL senders of working standbys, and the standbys of those that have not exited after SIGTERM. Each holds the
    replication slot that its standby needs to reconnect."""
    working = {peer.name for peer in seen.peers if peer.is_running and peer.is_fit}
    terminates, hung = [], []
    for sender in seen.sample.senders if seen.sample else ():
        silent = timers.measure(("silent", sender.pid, sender.replied), True)
        is_due = silent >= SILENT_SECONDS and sender.name in working
        terminates += [sender.pid] * is_due
        hung += [sender.name] * (timers.measure(("terminated", sender.pid), is_due) >= STALL_SECONDS)
    return tuple(terminates), tuple(hung)


def judge_standby(seen: Observations, timers: Timers) -> Verdict:
    """Only what a responsive primary reports leads to an action."""
    def hung_seconds(pid: int, position: int, can_tell: object) -> float:
        activity = seen.activity.get(pid)
        return timers.measure(("hung", pid, position, activity), can_tell and activity and seen.flushing < SLOW_SECONDS)

    recovery, primary, received = seen.recovery, seen.primary, seen.sample.position if seen.sample else 0
    # A WAL receiver that cannot resolve the primary's name does not react either.
    hung = {REPLAY_HUNG: hung_seconds(recovery.startup, recovery.replayed, not recovery.is_blocked),
            RECEIVER_HUNG: hung_seconds(recovery.receiver, 0, primary)}
    blocked = timers.measure(("blocked", recovery.replayed), recovery.is_blocked and received > recovery.replayed)
    is_behind = seen.sample and primary and primary.position > received and seen.flushing < SLOW_SECONDS
    silent = timers.measure(("silent", recovery.receiver, recovery.last_message), recovery.receiver and is_behind)

    code = max(hung, key=hung.__getitem__)
    stall = first_stall(seen.stalls) or (code if hung[code] >= HUNG_SECONDS else REPLAY_BLOCKED if blocked >= BLOCKED_SECONDS else "")
    is_spare = primary and primary.commits_through and seen.name not in primary.commits_through
    if is_spare and not recovery.is_blocked and hung[code] >= seen.timeout:
        return Verdict(stall, action=RESTART, reason=f"a process has not responded for {hung[code]:.0f} seconds ({code})")
    return Verdict(stall, terminates=(recovery.receiver,) * (silent >= SILENT_SECONDS))
