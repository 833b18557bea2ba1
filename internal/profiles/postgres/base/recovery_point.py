"""Finds, in the primary's own WAL, the oldest commit that a restored copy lacks."""
from __future__ import annotations

import contextlib
import datetime
import glob
import os
import re
import subprocess
import time

from clients import DATA, Failure, binary_directory, connect, query
from repository import SEGMENT_BITS, format_lsn, parse_lsn

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import TypedDict

    from clients import Point

    class Lag(TypedDict, total=False):
        """archive.Lag in Go."""
        seconds: float
        upper_bound: bool
        archived_seconds_ago: float
        promoted_seconds_ago: float

# A large transaction can fill many segments without a commit.
SEARCH_SECONDS = 20

HEX = "[0-9A-F]"


def measure(restored: Point) -> Lag:
    lag = find_missing_commit(restored)
    if promotions := ages_of("*.history"):
        lag["promoted_seconds_ago"] = min(promotions)
    return lag


def ages_of(pattern: str) -> list[float]:
    """Returns how long ago each file in pg_wal was written or renamed."""
    ages = []
    for path in glob.glob(f"{DATA}/pg_wal/{pattern}"):
        with contextlib.suppress(FileNotFoundError):
            ages.append(time.time() - os.stat(path).st_ctime)
    return ages


def find_missing_commit(restored: Point) -> Lag:
    start, began = parse_lsn(restored["lsn"]), time.time()
    [(flushed,)] = query(connect(), "select pg_current_wal_flush_lsn() - '0/0'")
    bound: Lag = {"seconds": max(0, began - datetime.datetime.fromisoformat(restored["time"] or "").timestamp()), "upper_bound": True}
    for number in range(start >> SEGMENT_BITS, (int(flushed) - 1 >> SEGMENT_BITS) + 1):
        files = sorted(glob.glob(f"{DATA}/pg_wal/{HEX * 8}{number >> 8:08X}{number & 0xFF:08X}"))
        if not files:  # it was archived before any segment that remains
            return {**bound, "archived_seconds_ago": max(ages_of(f"archive_status/{HEX * 24}.done"), default=0)}
        if time.time() > began + SEARCH_SECONDS:
            return bound
        if committed := first_commit(files[-1], max(start, number << SEGMENT_BITS)):  # a later timeline has a copy of the segment's start
            return {"seconds": max(0, began - committed),
                    "archived_seconds_ago": max(ages_of(f"archive_status/{os.path.basename(files[-1])}.done"), default=0)}
    return {"seconds": 0}


def first_commit(segment: str, start: int) -> float:
    """Returns its time, or 0 if the segment has none from that LSN. The empty commits of quorate's own checks do not count."""
    arguments = ["--rmgr=Transaction", "--rmgr=LogicalMessage", f"--start={format_lsn(start)}", segment]
    with subprocess.Popen([f"{binary_directory()}/pg_waldump", *arguments], text=True, errors="replace", stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env={"TZ": "UTC", "LC_ALL": "C"}) as process:
        error, empty = "", set()
        for line in process.stdout or []:
            if check := re.search(r'tx: +(\d+), .* desc: MESSAGE transactional, prefix "quorate"; payload \(0 bytes\)', line):
                empty.add(check[1])
            if (commit := re.search(r"tx: +(\d+), .*? desc: COMMIT\S*(?: \d+:)? (\d{4}-\S+ \S+)", line)) and commit[1] not in empty:
                process.kill()
                return datetime.datetime.fromisoformat(f"{commit[2]}+00:00").timestamp()
            error = line.strip() if "error: " in line else error
    # These mark the end of the WAL.
    if process.returncode != 0 and not re.search("error in WAL record at|could not find (a valid record|file)", error):
        raise Failure(f"cannot read the primary's WAL: {error or f'pg_waldump exited with code {process.returncode}'}")
    return 0
