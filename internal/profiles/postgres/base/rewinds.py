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
from collections.abc import Callable
from typing import Any

VOLUME = "/data"
DATA, BEGUN, DAMAGED = f"{VOLUME}/pgdata", f"{VOLUME}/rewind-begun", f"{VOLUME}/rewind-failed"
KEPT_WAL = f"{VOLUME}/rewind-wal"

# A primary that has written far more than its standbys received has recycled the WAL of their last common checkpoint.
MISSING_WAL = "could not find previous WAL record"


def pg_rewind(original: Callable[..., bool], *arguments: Any) -> bool:
    """patches.py installs this wrapper. Patroni only logs why pg_rewind has failed."""
    def notice_missing_wal(record: logging.LogRecord) -> bool:
        if MISSING_WAL in record.getMessage():
            os.replace(BEGUN, DAMAGED)
        return True

    with open(BEGUN, "w") as file:
        os.fsync(file.fileno())
    (log := logging.getLogger("patroni.postgresql.rewind")).addFilter(notice_missing_wal)
    try:
        keep_wal()
        if succeeded := original(*arguments):
            restore_wal()
            os.remove(BEGUN)
    finally:
        log.removeFilter(notice_missing_wal)
    remove_damaged_data()
    return succeeded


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
        if label := re.search(r"\(file (\w{24})\)\nCHECKPOINT LOCATION: (\w+)/(\w+)", file.read()):
            end = f"{label[1][:8]}{int(label[2], 16):08X}{int(label[3], 16) >> 24:08X}"
            for name in set(os.listdir(KEPT_WAL)) - set(os.listdir(f"{DATA}/pg_wal")):
                if label[1] <= name < end:
                    os.link(f"{KEPT_WAL}/{name}", f"{DATA}/pg_wal/{name}")


def has_changed_since(time: int) -> bool:
    """Only pg_rewind writes to these directories while the server is down."""
    paths = (f"{directory}/{name}" for top in ("base", "global", "pg_xact") for directory, _, names in os.walk(f"{DATA}/{top}")
             for name in (".", *names))
    return any(os.lstat(path).st_mtime_ns >= time for path in paths)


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
