"""A pg_rewind that is interrupted leaves a data directory that is neither the old one nor the primary's. Patroni would try to start it.
This removes it, so that Patroni copies the primary. A rewind that fails before its first change leaves the data alone, unless no later
attempt could succeed."""
from __future__ import annotations

import contextlib
import glob
import logging
import os
import re
import shutil
import struct
import subprocess
import time
from collections.abc import Callable

import fitness
from clients import ZONE, Failure, Store, connect, query, read_json, replica_of, role
from repository import SEGMENT_BITS, parse_lsn, parse_segment

VOLUME = "/data"
DATA, BEGUN, DAMAGED = f"{VOLUME}/pgdata", f"{VOLUME}/rewind-begun", f"{VOLUME}/rewind-failed"
KEPT_WAL = f"{VOLUME}/rewind-wal"

# Patroni only logs why pg_rewind has failed.
LOGGER, LOG_FORMAT = "patroni.postgresql.rewind", " stderr=%s"

FETCH = ["python3", "/scripts/admin.py", "pgbackrest", "archive-get"]


def backoff(failures: int) -> int:
    """Returns the seconds to wait after one more failure."""
    return min(5 << min(failures, 6), 300)


class Attempts:
    """The consecutive failures to rewind from one primary."""

    def __init__(self) -> None:
        self.source, self.failures, self.due = "", 0, 0.0

    def is_due(self, source: str | None) -> bool:
        return source != self.source or time.monotonic() >= self.due

    def record(self, source: str, error: str) -> None:
        failures = self.failures if source == self.source else 0
        self.source, self.failures, self.due = source if error else "", failures + 1, time.monotonic() + backoff(failures)
        if error:
            report_failure("rewind-fails", f"attempt {self.failures} to rewind from {replica_of(source)} has failed", error)


attempts = Attempts()


def report_failure(code: str, what: str, error: str) -> None:
    """The watchdog removes the file once this member streams."""
    print(message := f"{what}: {' '.join(error.split())[-300:]}", flush=True)
    fitness.try_to_write(fitness.REJOIN_FAILURE, {"format_version": "1.0", "code": code, "message": message})


def attempt(host: str, rewind: Callable[[], bool]) -> bool:
    """Patroni has chosen the source from a read that may be stale. The server has stopped since, so it acknowledges no further commit."""
    source = host.removesuffix(f".{ZONE}")
    try:
        if (store := Store()).json("sync").get("leader", source) != source:
            raise Failure("it is no longer the primary")
        error = find_lack_of_space(host, store) or pg_rewind(rewind)
    except UnicodeDecodeError as failure:  # Patroni decodes the output, in which pgBackRest can quote any bytes
        error = failure.object.decode(errors="replace")
    except (Failure, OSError) as failure:
        error = str(failure)
    attempts.record(source, error)
    return not error


def find_lack_of_space(host: str, store: Store) -> str:
    """pg_rewind copies all of the primary's pg_wal. If commits are waiting for this member, it risks the clone instead of waiting."""
    with contextlib.closing(connect(role("rewinder"), host)) as primary:
        names = {name for [name] in query(primary, "select name from pg_ls_dir('pg_wal', true, false) name where length(name) = 24")}
    needed = len(names - set(os.listdir(f"{DATA}/pg_wal"))) * fitness.SEGMENT + fitness.ROOMY
    if fitness.free_bytes() >= needed or not store.synchronous_standbys():
        return ""
    return f"it needs {needed >> 20} MiB of free space, but the volume has {fitness.free_bytes() >> 20} MiB; increase storage.size"


def has_archive() -> bool:
    return bool(read_json(f"{DATA}/patroni.dynamic.json").get("quorate", {}).get("archive"))


def fetch_segment(name: str) -> bool:
    """Returns False if the archive does not have it, and fails if that is unknown."""
    if not has_archive():
        return False
    result = subprocess.run([*FETCH, name, f"{DATA}/pg_wal/{name}"], capture_output=True, text=True, errors="replace")
    if result.returncode != 0 and (result.returncode != 1 or result.stderr):
        raise Failure(f"cannot read WAL segment {name} from the archive: {result.stdout} {result.stderr}")
    return result.returncode == 0


def fetch_with_retries(name: str) -> bool:
    """After pg_rewind has written, giving up costs a clone. The attempts take ten minutes."""
    for failures in range(7):
        try:
            return fetch_segment(name)
        except Failure as failure:
            report_failure("rewind-fails", "it cannot finish its rewind", str(failure))
        time.sleep(backoff(failures))
    return fetch_segment(name)


def pg_rewind(rewind: Callable[[], bool]) -> str:
    """Returns the error, if any."""
    def keep_output(record: logging.LogRecord) -> bool:
        output.extend([record.getMessage().partition("=")[2]] * (record.msg == LOG_FORMAT))
        return True

    output: list[str] = []
    if has_archive():  # Patroni replaces this file before it starts the server
        with open(f"{DATA}/postgresql.conf", "a") as file:
            file.write(f"restore_command = '{' '.join(FETCH)} %f %p'\n")
    with open(BEGUN, "w") as file:
        os.fsync(file.fileno())
    (log := logging.getLogger(LOGGER)).addFilter(keep_output)
    try:
        keep_wal()
        if rewind():
            restore_wal()
            os.remove(BEGUN)
            return ""
        # A checkpoint that the new primary never received has recycled the WAL of the last common one.
        missing = re.search(r'could not (?:open|restore) file "(?:[^"]*/)?([0-9A-F]{24})"', error := "".join(output))
        if missing and not os.path.exists(f"{DATA}/pg_wal/{missing[1]}") and not fetch_segment(missing[1]):
            os.replace(BEGUN, DAMAGED)
        return error or "it was interrupted"
    finally:
        log.removeFilter(keep_output)
        remove_damaged_data()


def read_redo_position() -> int:
    """It is checkPointCopy.redo in pg_control.h. A query would wait for a checkpoint's lock."""
    with open(f"{DATA}/global/pg_control", "rb") as file:
        return int(struct.unpack("40xQ", file.read(48))[0])


def retain_wal(redo: int) -> None:
    """A checkpoint that no standby receives recycles the WAL that pg_rewind needs, but only the segments that are marked as archived."""
    for mark in glob.glob(f"{DATA}/pg_wal/archive_status/{'?' * 24}.done") if not fitness.volume_problem(fitness.ROOMY) else ():
        if parse_segment(os.path.basename(mark))[1] >= redo >> SEGMENT_BITS:
            os.remove(mark)


def keep_wal() -> None:
    """pg_rewind deletes the segments that the primary has recycled, even those from which the replay of the last common checkpoint starts.
    After a failover under heavy writes, that could leave the primary without any standby."""
    with contextlib.suppress(OSError):
        os.makedirs(KEPT_WAL, exist_ok=True)
        for path in glob.glob(f"{DATA}/pg_wal/{'[0-9A-F]' * 24}"):
            os.link(path, f"{KEPT_WAL}/{os.path.basename(path)}")


def restore_wal() -> None:
    """Restores only segments that end before that checkpoint's record, so they are common to both histories."""
    with contextlib.suppress(OSError), open(f"{DATA}/backup_label") as file:
        if label := re.search(r"\(file (\w{24})\)\nCHECKPOINT LOCATION: (\S+)", file.read()):
            for number in range(parse_segment(label[1])[1], parse_lsn(label[2]) >> SEGMENT_BITS):
                name = f"{label[1][:8]}{number >> 8:08X}{number & 255:08X}"
                if os.path.exists(f"{DATA}/pg_wal/{name}"):
                    continue
                if os.path.exists(f"{KEPT_WAL}/{name}"):
                    os.link(f"{KEPT_WAL}/{name}", f"{DATA}/pg_wal/{name}")
                elif not fetch_with_retries(name):
                    raise Failure(f"WAL segment {name}, which the replay needs, has been recycled")


def has_changed_since(moment: int) -> bool:
    """Only pg_rewind writes to these directories while the server is down."""
    paths = (f"{directory}/{name}" for top in ("base", "global", "pg_xact") for directory, _, names in os.walk(f"{DATA}/{top}")
             for name in (".", *names))
    return any(os.lstat(path).st_mtime_ns >= moment for path in paths)


def remove_damaged_data() -> None:
    shutil.rmtree(KEPT_WAL, ignore_errors=True)
    if os.path.exists(BEGUN):
        if has_changed_since(os.stat(BEGUN).st_mtime_ns):
            os.rename(BEGUN, DAMAGED)
        else:
            os.remove(BEGUN)
    if os.path.exists(DAMAGED):
        print("Removing the data that pg_rewind cannot repair, to copy the primary instead.", flush=True)
        empty_data_directory()
        os.remove(DAMAGED)


def empty_data_directory() -> None:
    """It removes backup_label last, by which an incomplete copy is recognised."""
    for directory in set(glob.glob(f"{VOLUME}/*")) - {DATA}:  # the links to the tablespaces may not exist
        for files in glob.glob(f"{glob.escape(directory)}/**/PG_[0-9]*_[0-9]*/", recursive=True):
            shutil.rmtree(files)
    for name in sorted(os.listdir(DATA) if os.path.isdir(DATA) else [], key=lambda name: name == "backup_label"):
        if os.path.isdir(f"{DATA}/{name}") and not os.path.islink(f"{DATA}/{name}"):
            shutil.rmtree(f"{DATA}/{name}")
        else:
            with contextlib.suppress(FileNotFoundError):  # Patroni renames its own files
                os.remove(f"{DATA}/{name}")
