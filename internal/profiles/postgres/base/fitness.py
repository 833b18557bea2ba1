"""Whether this replica can serve: the state of its volume, and its recent crashes. It imports little, and no other script."""
from __future__ import annotations

import contextlib
import glob
import json
import os
import time

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Literal, TypedDict

    class MissingSlots(TypedDict, total=False):
        """The file MISSING_SLOTS: the primary's logical slots that this standby lacks, or lacked when it was promoted."""
        format_version: str
        slots: list[str]
        promoted: float

    class History(TypedDict, total=False):
        """The file HISTORY. A server is identified by its checkpointer, which only a crash or a shutdown ends."""
        server: str
        stopping: str
        crashes: list[float]
        stepped_down: float

    class Observations(TypedDict, total=False):
        """The file WATCHDOG. Its times are monotonic."""
        format_version: str
        at: float
        flushed: float  # when the server last flushed WAL
        stall: str
        obstacle: str  # why a primary that cannot commit keeps its role
        slow: bool  # a recent flush took more than a quarter of the failover timeout
        corrupt: bool
        failing: bool  # flushes return I/O errors
        replying: list[str]  # the standbys
        reaches: list[str]  # members, and "etcd" for a majority of it
        unreachable: list[str]
        api_unreachable: list[str]
        unresolved: list[str]  # on a standby, the members whose names it cannot resolve
        closed_port: int  # of the primary, if no standby can connect to it
        hands_over: bool  # for that reason, Patroni should demote it
        commits_through: list[str]  # the synchronous standbys, while commits flow
        hung_senders: list[str]  # the standbys whose WAL senders ignore SIGTERM
        restarting: bool  # the watchdog has just stopped the server

DATA, PROCESSES, SOCKET = "/data/pgdata", "/proc", "/tmp/.s.PGSQL.5432"
HISTORY = "/tmp/crashes.json"  # it outlives the container, but not the pod
WATCHDOG, REJOIN_FAILURE, CHECKSUM_FAILURE = "/dev/shm/watchdog.json", "/tmp/rejoin-failure.json", "/data/checksum-failure.json"

# The codes of a stall, and the time after which one is reported. Only the failover timeout ends a primary's role.
VOLUME_STALLED, SERVER_STALLED, UNREACHABLE, UNCONFIRMED = "volume-stalled", "server-stalled", "primary-unreachable", "no-standby"
STALL_SECONDS = 5
# Those of a standby: one of its processes hangs, or its replay is paused or waits for a query.
RECEIVER_HUNG, REPLAY_HUNG, REPLAY_BLOCKED = "wal-receiver-hung", "replay-hung", "replay-blocked"
STANDBY_STALLS = RECEIVER_HUNG, REPLAY_HUNG, REPLAY_BLOCKED

SERVER_PORT, API_PORT = 5432, 8008

MISSING_SLOTS, PLACEHOLDER_SLOT = "/data/missing-slots.json", "quorate_no_standby"
IMPORT_SERVICES = "/tmp/.pg_service.conf"  # the only place with the address and the password of an import's source

# With less than FULL, the next WAL segments do not fit. A standby needs ROOMY to take over, so that the role cannot go back and forth.
SEGMENT, FULL, ROOMY = 16 << 20, 32 << 20, 128 << 20
# With less space, even a row that needs a new page cannot be written.
NO_SPACE = 1 << 20

# So many crashes within so many seconds are a crash loop.
CRASH_LOOP, CRASH_LOOP_SECONDS = 3, 300


def free_bytes() -> int:
    """A file system without free inodes has no usable space. Some report no inodes at all."""
    usage = os.statvfs(os.path.dirname(DATA))
    return usage.f_bavail * usage.f_frsize if usage.f_favail or not usage.f_files else 0


def volume_problem(needed: int = FULL) -> Literal["", "read-only", "full"]:
    """Opening a file for writing also detects a file system that an error has shut down, and waits for no journal."""
    if read_watchdog().get("failing"):
        return "read-only"
    try:
        with contextlib.suppress(FileNotFoundError):
            os.close(os.open(f"{DATA}/PG_VERSION", os.O_WRONLY))
        return "full" if free_bytes() < needed else ""
    except OSError:
        return "read-only"


def postmaster() -> tuple[str, str]:
    """Returns the process ID and the status of the running server, such as "ready" or "stopping". Both are empty if none runs."""
    try:
        with open(f"{DATA}/postmaster.pid") as file:
            lines = file.read().split("\n")
        with open(f"{PROCESSES}/{lines[0]}/comm") as file:
            return (lines[0], "".join(lines[7:8]).strip()) if file.read().strip() == "postgres" else ("", "")
    except OSError:
        return "", ""


def remove_stale_locks() -> None:
    """Any process or thread of a new container may have the ID that they name, and the server would then not start."""
    for path in (f"{DATA}/postmaster.pid", f"{SOCKET}.lock") if not postmaster()[0] else ():
        with contextlib.suppress(OSError):
            os.remove(path)


def process(pid: str) -> tuple[str, str]:
    """Returns a live process's parent, and its ID with its start time."""
    try:
        with open(f"{PROCESSES}/{pid}/stat") as file:
            fields = file.read().rpartition(")")[2].split()
    except OSError:
        return "", ""
    return (fields[1], f"{pid}@{fields[19]}") if fields and fields[0] != "Z" else ("", "")


def is_alive(identity: str) -> bool:
    return bool(identity) and process(identity.split("@")[0])[1] == identity


def find_checkpointer() -> str:
    return next(iter(find_processes(b": checkpointer")), "")


def find_processes(text: bytes) -> dict[str, bytes]:
    """Returns the titles of the server's processes that contain a text, by the process's ID and start time."""
    server, found = postmaster()[0], {}
    for path in glob.glob(f"{PROCESSES}/[0-9]*/cmdline") if server else []:
        with contextlib.suppress(OSError), open(path, "rb") as file:
            if text in (title := file.read()):
                parent, identity = process(path.split("/")[-2])
                if parent == server:
                    found[identity] = title
    return found


def shutdown_progress(processes: set[str]) -> object:
    """Returns a value that changes while those processes exit, send WAL or write a checkpoint. The archiver has its own time limits, and
    the watchdog judges a volume that the checkpointer waits for."""
    titles = {identity: title for identity, title in find_processes(b"postgres: ").items() if identity in processes}
    written, is_waiting = [], any(b": archiver archiving" in title for title in titles.values())
    for pid in (identity.split("@")[0] for identity, title in titles.items() if b": checkpointer" in title):
        with contextlib.suppress(OSError), open(f"{PROCESSES}/{pid}/io") as counters, open(f"{PROCESSES}/{pid}/stat") as state:
            written, is_waiting = counters.readlines(), is_waiting or ") D " in state.read()
    return titles, written, is_waiting and time.monotonic()


def unsent_bytes(pid: str) -> int:
    """Returns the bytes that the peers of a process's TCP connections have not acknowledged (proc_net(5))."""
    sockets, total = [], 0
    for link in glob.glob(f"{PROCESSES}/{pid}/fd/*"):
        with contextlib.suppress(OSError):
            sockets.append(os.readlink(link))
    for table in "tcp", "tcp6":
        with contextlib.suppress(OSError), open(f"{PROCESSES}/net/{table}") as file:
            total += sum(int(row[4].split(":")[0], 16) for row in map(str.split, file) if f"socket:[{row[9]}]" in sockets)
    return total


def read_history() -> History:
    try:
        with open(HISTORY) as file:
            history: History = json.load(file)
    except (OSError, ValueError):
        return {}
    return history


def read_missing_slots() -> MissingSlots:
    try:
        with open(MISSING_SLOTS) as file:
            missing: MissingSlots = json.load(file)
    except (OSError, ValueError):
        return {}
    return missing


def read_watchdog() -> Observations:
    """It is empty unless the watchdog is running."""
    try:
        with open(WATCHDOG) as file:
            seen: Observations = json.load(file)
    except (OSError, ValueError):
        return {}
    return seen if time.monotonic() - seen["at"] < 2 * STALL_SECONDS else {}


def try_to_write(path: str, content: object) -> None:
    with contextlib.suppress(OSError):  # the member must keep running if the file system is full
        with open(f"{path}.new", "w") as file:
            json.dump(content, file)
        os.rename(file.name, path)


def write_history(history: History) -> None:
    try_to_write(HISTORY, history)


def write_watchdog(seen: Observations) -> None:
    try_to_write(WATCHDOG, seen)


def observe(history: History) -> None:
    """Records a crash if the last server is gone although neither Patroni nor the watchdog has stopped it."""
    server = history.get("server", "")
    if is_alive(server):
        return
    if server and server != history.get("stopping") and not read_watchdog().get("restarting"):
        history["crashes"] = [*history.get("crashes", [])[-9:], time.time()]
    history["server"] = find_checkpointer()
    if history["server"] != server:
        write_history(history)


def count_crashes(history: History, since: float) -> int:
    return len([at for at in history.get("crashes", []) if since < at <= time.time()])  # the clock may have been set back


def is_crash_looping(history: History, since: float = 0) -> bool:
    return count_crashes(history, max(since, time.time() - CRASH_LOOP_SECONDS)) >= CRASH_LOOP
