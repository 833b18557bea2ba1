"""For how long a server's WAL has made no progress. It does no I/O: watchdog.py takes the samples."""
from __future__ import annotations

from typing import NamedTuple

from fitness import SERVER_STALLED, UNCONFIRMED, VOLUME_STALLED

# An idle standby replies every ten seconds.
REPLY_SECONDS = 12


class Sender(NamedTuple):
    """The WAL sender of a member."""
    name: str
    is_required: bool
    sent: int
    confirmed: int
    replied: str  # by the standby's clock, so only a change means anything
    pid: int


class Sample(NamedTuple):
    """What a server reports. position is the end of its flushed WAL, and required the number of standbys that a commit waits for."""
    is_primary: bool
    position: int
    has_wal_waiters: bool
    wal_calls: str  # the system calls on WAL that are in progress
    required: int
    senders: list[Sender]
    lock_waiters: tuple[str, ...] = ()  # the processes that wait for another internal lock, each with its CPU time
    is_checkpoint_blocked: bool = False  # by the holder of a replication slot that has exceeded its limit


class Recovery(NamedTuple):
    """A standby's startup process and WAL receiver. The ID of one that does not run is 0."""
    startup: int = 0
    receiver: int = 0
    replayed: int = 0
    is_blocked: bool = False  # replay is paused, or waits for a query
    last_message: str = ""  # from the primary


class Wait:
    """For how long something has been pending without progress."""

    def __init__(self) -> None:
        self.since: float | None = None
        self.progress: object = None

    def observe(self, now: float, is_pending: bool, progress: object = None) -> None:
        if not is_pending or self.since is None or progress != self.progress:
            self.since = now if is_pending else None
        self.progress = progress

    def seconds(self, now: float) -> float:
        return 0 if self.since is None else now - self.since


class Progress:
    """An idle server makes none either, so only pending work counts: a probe, a process that waits for WAL, or unconfirmed WAL."""

    def __init__(self, now: float) -> None:
        self.position, self.flushed = 0, now
        self.wal, self.standbys = Wait(), Wait()
        self.replies: dict[str, tuple[str, float]] = {}

    def advance(self, now: float, position: int) -> None:
        if position != self.position:
            self.position, self.flushed = position, now

    def observe(self, now: float, sample: Sample | None, segments: object) -> None:
        """segments changes whenever a WAL segment is created or recycled. That takes four flushes, which do not advance the position."""
        self.wal.observe(now, bool(sample and sample.has_wal_waiters), sample and (sample.position, sample.wal_calls, segments))
        if not sample:
            self.standbys.observe(now, False)
            return
        self.advance(now, sample.position)
        for sender in sample.senders:
            if self.replies.get(sender.name, (None,))[0] != sender.replied:
                self.replies[sender.name] = sender.replied, now
        required = [sender for sender in sample.senders if sender.is_required]
        current = [s for s in required if s.confirmed >= sample.position and now - self.replies[s.name][1] < REPLY_SECONDS]
        confirmed = min(sender.confirmed for sender in required) if len(required) >= sample.required > 0 else self.standbys.progress
        self.standbys.observe(now, sample.is_primary and len(current) < sample.required, confirmed)

    def stalls(self, now: float, volume: float, server: float) -> dict[str, float]:
        """Returns the duration of each stall, the most specific first. volume and server are those of the pending probes."""
        quiet = now - self.flushed
        return {VOLUME_STALLED: min(volume, quiet), SERVER_STALLED: min(max(server, self.wal.seconds(now)), quiet),
                UNCONFIRMED: self.standbys.seconds(now)}
