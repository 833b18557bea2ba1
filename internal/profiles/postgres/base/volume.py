"""Reads a data directory whose server may be down. It also runs in a helper pod, which has no environment and no /tmp."""
from __future__ import annotations

import glob
import json
import os
import re
import shutil

from clients import VOLUME, Failure, read_json, run
from repository import SEGMENT_BITS, format_lsn, parse_history, parse_lsn, parse_segment

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import TypedDict

    class Position(TypedDict):
        """archive.Position in Go. offset is the LSN as a number."""
        timeline: int
        lsn: str
        offset: int

# The copy of a survivor's data directory and of its identity, in the new volume.
RECOVERED = "recovered"


def control_data(directory: str) -> dict[str, str]:
    return dict(re.findall(r"^(.+?): +(.*)$", run("pg_controldata", directory).stdout, re.MULTILINE))


def end_of_wal(directory: str) -> tuple[int, int]:
    """Returns the timeline and the LSN of the last valid record, which may not be replayed yet."""
    control = control_data(directory)
    if "Latest checkpoint location" not in control:
        raise Failure("it has no complete data directory")
    known = int(control["Latest checkpoint's TimeLineID"]), parse_lsn(control["Latest checkpoint location"])
    starts = [known]
    for name in sorted(glob.glob(f"{directory}/pg_wal/*.history")):
        timeline = int(os.path.basename(name)[:8], 16)
        with open(name) as file:
            starts += [(timeline, lsn) for _, lsn in parse_history(file.read())[-1:] if timeline > known[0]]
    for timeline, lsn in reversed(starts):
        errors = run("pg_waldump", "--quiet", f"--path={directory}/pg_wal", f"--timeline={timeline}", f"--start={format_lsn(lsn)}").stderr
        if last := re.search(r"error in WAL record at (\S+):", errors):
            return timeline, max(lsn, parse_lsn(last[1]))
        missing = re.search(r'could not (?:find|open) file "(?:.*/)?([0-9A-F]{24})"', errors)
        if missing and (start := parse_segment(missing[1])[1] << SEGMENT_BITS) > lsn:
            return timeline, start - 1
    return known


def remove_unused_histories(directory: str, timeline: int) -> None:
    """A diverged standby fetches the history of a timeline that it cannot follow. The server would fail trying to recover to it."""
    for name in glob.glob(f"{directory}/pg_wal/*.history"):
        if int(os.path.basename(name)[:8], 16) > timeline and not glob.glob(name.removesuffix(".history") + "?" * 16):
            os.remove(name)


def tablespaces(directory: str) -> list[str]:
    """Returns the locations of a data directory's tablespaces."""
    return [os.path.normpath(os.readlink(link)) for link in sorted(glob.glob(f"{directory}/pg_tblspc/*")) if os.path.islink(link)]


def remove_tablespaces(directory: str) -> None:
    """Empties the tablespaces of a data directory that is being discarded. The next copy needs the same locations."""
    for files in [path for location in tablespaces(directory) for path in glob.glob(f"{glob.escape(location)}/PG_*")]:
        shutil.rmtree(files)


def has_space_for_copy(directory: str) -> bool:
    size = sum(os.lstat(f"{parent}/{file}").st_size for parent, _, files in os.walk(directory) for file in files)
    return shutil.disk_usage(directory).free > 1.5 * size  # the replay needs space too


def position(timeline: int, lsn: int) -> Position:
    return {"timeline": timeline, "lsn": format_lsn(lsn), "offset": lsn}


def copy_volume(source: str, target: str) -> None:
    """Copies a survivor's data to a new volume, and prints its generation and position."""
    shutil.rmtree(f"{target}/{RECOVERED}", ignore_errors=True)
    try:
        report = {"position": position(*end_of_wal(f"{source}/pgdata"))}
    except Failure as failure:
        print(json.dumps({"problem": str(failure)}))
        return
    shutil.copytree(f"{source}/pgdata", f"{target}/{RECOVERED}/pgdata", symlinks=True)
    for path in [location.removeprefix(VOLUME) for location in tablespaces(f"{source}/pgdata") if location.startswith(f"{VOLUME}/")]:
        shutil.copytree(source + path, target + path, dirs_exist_ok=True)
    shutil.copy(f"{source}/identity.json", f"{target}/{RECOVERED}/identity.json")
    os.sync()
    print(json.dumps({**report, "generation": read_json(f"{source}/identity.json").get("generation", "")}))
