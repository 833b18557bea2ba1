"""Which standbys acknowledge commits, and how that changes without losing one. It does no I/O: primary.py connects it to Patroni."""
from __future__ import annotations

import collections
import statistics
from typing import NamedTuple, Protocol

# A standby lags if it lacks WAL that the primary had this long ago, and has stalled if it has also received nothing for as long.
LAG_SECONDS = 1.5
CURRENT, LAGGING, STALLED = range(3)

# A standby that commits do not need must have been current for this long. That triples each time it is replaced again within the memory.
PROBATION_SECONDS, MEMORY_SECONDS = 20, 300

# A standby is nearer if the other's delay exceeds its own by both margins, in WINS of the last ROUNDS measurements and in the best.
ROUNDS, WINS, MARGIN, MARGIN_SECONDS = 10, 8, 1.1, 0.002


class Standby(NamedTuple):
    """A member that streams from the primary, and may acknowledge commits."""
    name: str
    connection: int
    position: int  # up to which it has confirmed the WAL
    delay: float | None  # of its last confirmation, in seconds
    can_take_over: bool = True


class Track:
    """The history of one standby's connection."""

    def __init__(self, standby: Standby, now: float) -> None:
        self.standby, self.state = standby, CURRENT
        self.advanced = self.current_since = self.last_current = now


def is_shorter(delay: float, other: float) -> bool:
    return other > delay * MARGIN + MARGIN_SECONDS


class Selector:
    """Selects the nearest healthy standbys."""

    def __init__(self) -> None:
        self.now = 0.0
        self.positions: collections.deque[tuple[float, int]] = collections.deque()  # of the primary, with their times
        self.rounds: collections.deque[dict[str, float]] = collections.deque(maxlen=ROUNDS)  # the delays of the current standbys
        self.tracks: dict[str, Track] = {}
        self.replaced: dict[str, set[float]] = {}  # the times at which a synchronous standby fell behind

    def observe(self, now: float, position: int, standbys: list[Standby]) -> None:
        self.now = now
        self.positions.append((now, position))
        while len(self.positions) > 1 and now - self.positions[1][0] >= LAG_SECONDS:
            self.positions.popleft()
        due = self.positions[0][1] if now - self.positions[0][0] >= LAG_SECONDS else 0
        previous, self.tracks, delays = self.tracks, {}, {}
        for standby in standbys:
            track = previous.get(standby.name)
            if not track or track.standby.connection != standby.connection:
                track = Track(standby, now)
            if standby.position > track.standby.position:
                track.advanced = now
            if standby.position >= due:
                track.state, track.last_current = CURRENT, now
            else:
                track.state, track.current_since = STALLED if now - track.advanced >= LAG_SECONDS else LAGGING, now
            if track.current_since == now:
                for earlier in self.rounds:
                    earlier.pop(standby.name, None)
            elif track.advanced == now and standby.delay is not None:
                delays[standby.name] = standby.delay
            track.standby, self.tracks[standby.name] = standby, track
        if len(delays) > 1:
            self.rounds.append(delays)

    def delays(self, name: str) -> list[float]:
        return [delays[name] for delays in self.rounds if name in delays]

    def needs_wal(self) -> bool:
        """Delays can be measured only while the primary writes."""
        current = [name for name, track in self.tracks.items() if track.state == CURRENT]
        return len(current) > 1 and any(len(self.delays(name)) < ROUNDS for name in current)

    def is_proven(self, name: str) -> bool:
        track, relapses = self.tracks[name], [at for at in self.replaced.get(name, ()) if self.now - at < MEMORY_SECONDS]
        probation = PROBATION_SECONDS * 3 ** max(len(relapses) - 1, 0)
        return bool(track.state == CURRENT and track.standby.can_take_over and self.now - track.current_since >= probation)

    def is_nearer(self, name: str, other: str) -> bool:
        pairs = [(delays[name], delays[other]) for delays in self.rounds if name in delays and other in delays]
        return sum(is_shorter(*pair) for pair in pairs) >= WINS and is_shorter(min(self.delays(name)), min(self.delays(other)))

    def select(self, recorded: set[str], count: int, requested: str = "") -> set[str]:
        """Returns the standbys that should be synchronous, of which recorded are now. requested is the target of a switchover."""
        def rank(name: str) -> tuple[int, bool, bool, float, int]:
            track = self.tracks[name]
            return (track.state, not track.standby.can_take_over, name not in recorded, statistics.median(self.delays(name) or [1e9]),
                    -track.standby.position)

        if not self.tracks:
            return set()
        first, *others = sorted(self.tracks, key=rank)
        kept = [name for name in others if name in recorded and self.tracks[name].state != STALLED]
        if requested:
            is_ready = requested in self.tracks and self.tracks[requested].state <= min(self.tracks[first].state, LAGGING)
            return {first, *kept, *[requested] * is_ready}
        others = [name for name in others if name in kept and self.tracks[name].standby.can_take_over or self.is_proven(name)]
        if nearer := [name for name in others if self.is_proven(name) and self.is_nearer(name, first)]:
            first, others = nearer[0], [first, *(name for name in others if name != nearer[0])]
        selected = {first, *others[:count - 1]}
        for name in (recorded - selected) & set(self.tracks):
            if self.tracks[name].state != CURRENT:
                self.replaced[name] = {*sorted(self.replaced.get(name, ()))[-3:], self.tracks[name].last_current}
        return selected


class Primary(Protocol):
    def required(self) -> set[str] | None:
        """Returns the standbys of which every commit waits for all, or None if no commit is acknowledged."""

    def require(self, names: set[str]) -> int | None:
        """Changes those standbys. Returns a position after all commits that have not waited for them, or None if that is uncertain."""

    def wait_until_confirmed(self, names: set[str], position: int) -> bool:
        """Waits briefly for standbys to reach a position."""

    def record(self, names: set[str]) -> bool:
        """Writes the standbys that may be promoted, unless they have changed since the last read. A failed write may still take effect."""


class Handover:
    """Keeps one invariant: a recorded standby has every acknowledged commit. So a standby is recorded only after commits have begun to
    wait for it and it has caught up, and commits wait for it until a write without it has succeeded."""

    def __init__(self, is_promoted: bool = False) -> None:
        self.is_promoted = is_promoted  # just now, which has recorded that no standby may follow
        self.names: set[str] = set()
        self.position: int | None = None  # what require has returned for names

    def require(self, primary: Primary, names: set[str]) -> None:
        self.names, self.position, self.is_promoted = names, None, False
        self.position = primary.require(names)

    def advance(self, primary: Primary, recorded: set[str], selected: set[str]) -> None:
        """Without a selection, the recorded standbys stay, because a failover would otherwise be impossible."""
        required = primary.required()
        trusted = recorded if required is None else recorded & required
        selected = selected or trusted
        if not selected and required is None:
            return
        names = trusted | selected
        if trusted != recorded or names != required or names != self.names or self.position is None:
            # The write proves that no other standby is recorded, also after a stale read or a write with an unknown outcome.
            only_adds = self.is_promoted or required is not None and trusted == recorded and required | self.names <= names
            if not only_adds and not primary.record(trusted):
                return
            self.require(primary, names)
        if selected == trusted or self.position is None or not primary.wait_until_confirmed(selected - trusted, self.position):
            return
        if primary.record(selected) and selected != names:
            self.require(primary, selected)
