"""What a member does about a stall (decision 51). judge is a pure function: watchdog.py observes, and supervisor.py acts."""
from __future__ import annotations

from typing import NamedTuple

from fitness import SERVER_STALLED, STALL_SECONDS, UNCONFIRMED, UNREACHABLE
from peers import Peer, find_obstacle
from stalls import Sample

# Within this time, every member has repeated its probes and published their results.
FRESH_SECONDS = 12

STEP_DOWN = "step down"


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
    peers: list[Peer]


class Memory(NamedTuple):
    """What one verdict passes on to the next."""
    conditions: dict[str, float] = {}  # since when each has held


class Verdict(NamedTuple):
    stall: str = ""
    obstacle: str = ""  # why a primary that is at fault keeps its role
    action: str = ""
    reason: str = ""  # for the action


class Timers:
    def __init__(self, now: float, memory: Memory) -> None:
        self.now, self.previous = now, memory.conditions
        self.conditions: dict[str, float] = {}

    def measure(self, condition: str, holds: object) -> float:
        """Returns for how many seconds a condition has held in every verdict."""
        if holds:
            self.conditions[condition] = self.previous.get(condition, self.now)
        return self.now - self.conditions.get(condition, self.now)


def judge(seen: Observations, memory: Memory) -> tuple[Verdict, Memory]:
    timers = Timers(seen.now, memory)
    # Patroni demotes such a primary within a cycle, unless it is blocked. Until then, clients' commits would wait for ever.
    replaced = timers.measure("replaced", seen.is_primary and seen.is_replaced and not seen.is_paused)
    if replaced >= STALL_SECONDS:
        verdict = Verdict(action=STEP_DOWN, reason=f"{seen.leader} has replaced it")
    elif seen.leader == seen.name or not seen.leader and seen.is_primary:
        verdict = judge_commits(seen, timers)
    else:
        verdict = Verdict(first_stall(seen.stalls))
    return verdict, Memory(timers.conditions)


def first_stall(durations: dict[str, float]) -> str:
    return next((code for code, seconds in durations.items() if seconds >= STALL_SECONDS), "")


def judge_commits(seen: Observations, timers: Timers) -> Verdict:
    """A primary that cannot commit steps down if that is its own fault, and a standby can take over."""
    blame = blame_primary(seen)
    # A stateful firewall spares the standbys' connections, but keeps clients out.
    excluded = min(timers.measure("unreachable", blame == UNREACHABLE), seen.quiet)
    durations = {**seen.stalls, UNCONFIRMED: max(seen.stalls[UNCONFIRMED], excluded)}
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
    return SERVER_STALLED if all(seen.name in peer.unreachable or peer.name in starved for peer in seen.peers) else ""
