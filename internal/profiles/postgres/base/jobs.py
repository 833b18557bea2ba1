"""Runs one long operation in the background, so that it outlives the connection to the API server."""
from __future__ import annotations

import contextlib
import fcntl
import os
import signal
import time
import traceback

from clients import Failure, read_json, write_json

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from typing import Literal, TextIO, TypeAlias, TypedDict, Unpack

    from clients import Point

    Code: TypeAlias = Literal["no-backup", "ambiguous-generation", "unrecoverable-time", "target-not-reached", "has-data", "diverged",
                              "unreadable-repository", "unreadable-backup", "wal-missing", "damaged-backup", "damaged-pages",
                              "query-failed"]
    OnProgress: TypeAlias = Callable[[str], None]
    Work: TypeAlias = Callable[[OnProgress], Point]

    class Job(TypedDict, total=False):
        """The response to a poll (archive.Job in Go)."""
        state: Literal["running", "done", "failed"]
        progress: int
        message: str
        code: Code | Literal[""]
        result: Point

    class State(Job, total=False):
        """The file STATE. replaced has the callers of the previous job."""
        key: object
        callers: list[str]
        replaced: list[str]
        pid: int

STATE = "/tmp/job.json"


class Refusal(Failure):
    """A failure with one of quorate's refusal codes. For target-not-reached, last_commit is a Unix time, or 0."""

    def __init__(self, code: Code, message: str, last_commit: float = 0) -> None:
        super().__init__(message)
        self.code, self.last_commit = code, last_commit


def try_lock(path: str) -> TextIO | None:
    """Returns a file that holds the lock, also in a forked process, or None if another process has it."""
    file = open(path, "w")
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        file.close()
        return None
    return file


def run_detached(work: Callable[[], None]) -> int:
    """Runs work in a process group of its own, whose ID it returns."""
    if pid := os.fork():
        return pid
    try:
        os.setsid()
        signal.alarm(0)
        for descriptor in range(3):
            os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
        work()
    finally:
        os._exit(0)


@contextlib.contextmanager
def locked_state() -> Iterator[tuple[State, TextIO]]:
    with open(f"{STATE}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        state: State = read_json(STATE)
        yield state, lock
        write_json(STATE, state)


class Progress:
    """Counts every call as progress, and publishes the latest message."""

    def __init__(self) -> None:
        self.count = 0
        self.published = 0.0

    def __call__(self, message: str) -> None:
        self.count += 1
        if time.monotonic() > self.published + 0.5:
            self.published = time.monotonic()
            update(progress=self.count, message=message)


def update(**fields: Unpack[State]) -> None:
    with locked_state() as (state, _):
        state.update(fields)


def perform(work: Work) -> None:
    try:
        update(result=work(Progress()), state="done")
    except Failure as failure:
        update(state="failed", message=str(failure), code=getattr(failure, "code", ""))
    except Exception:
        update(state="failed", message=" ".join(traceback.format_exc().split())[-600:])


def poll(caller: str, key: object, work: Work) -> dict[str, object]:
    """Returns the state of the job with this key, and starts it for a new caller. A caller joins an equal job, and ends another."""
    with locked_state() as (state, lock):
        def run_job() -> None:
            lock.close()  # the inherited descriptor would keep the state locked
            perform(work)

        slot = try_lock(f"{STATE}.running")
        if not slot and state["key"] != key:
            if caller in state["replaced"]:
                return {"state": "failed", "message": "another operation has replaced this one"}
            with contextlib.suppress(ProcessLookupError):  # it has just exited, or has no process group yet
                os.killpg(state["pid"], signal.SIGKILL)
            return {"state": "running", "message": "ending the previous operation"}
        if slot and (caller not in state.get("callers", []) or state["key"] != key):
            replaced = state.get("callers", []) if state.get("key") != key else []
            state.clear()  # type: ignore[attr-defined]  # every key is optional
            state.update({"key": key, "callers": [], "replaced": replaced, "state": "running", "message": "starting", "progress": 0,
                          "pid": run_detached(run_job)})
        elif slot and state["state"] == "running":
            state.update({"state": "failed", "message": "the operation was killed. Check that the container has enough memory"})
        state["callers"] = sorted({caller, *state["callers"]})
        return {name: state[name] for name in ("state", "progress", "message", "code", "result") if name in state}
