"""Restores onto a scratch volume and checks the copy, for `quorate backup verify` and restore drills."""
from __future__ import annotations

import re
import subprocess

import jobs
import restore
import volume
from clients import Failure, binary_directory, connect, query, rfc3339
from jobs import Refusal
from lifecycle import STAGED
from repository import SEGMENT_BITS, Repository, format_lsn

TYPE_CHECKING = False
if TYPE_CHECKING:
    from archive import Request
    from clients import Point
    from jobs import OnProgress
    from repository import Range

# It is shorter than quorate's wait for progress.
QUERY_TIMEOUT = "10min"


def verify(request: Request, progress: OnProgress) -> Point:
    """With keep, the copy stays for the operation check."""
    is_kept = False
    try:
        source = request["source"]
        point = restore_random_time(request, progress) if "random" in request else restore.restore_backup(request, source, progress)
        if not request.get("keep"):
            return point
        if "time" in source or "request" in point:
            ranges = read_ranges(request, point["generation"])
            point["archive_end"] = format_lsn(ranges[-1]["last"] + 1 << SEGMENT_BITS) if ranges else point["lsn"]
        is_kept = True
        return {**point, "kept": True}
    finally:
        if not is_kept:
            restore.discard(STAGED)


def read_ranges(request: Request, generation: str) -> list[Range]:
    return restore.read_contents(Repository(request["configuration"]["archive"], generation)).ranges()


def choose_time(ranges: list[Range], fraction: float) -> int:
    """Maps a fraction to a second of the ranges."""
    remaining = int(fraction * sum(found["to"] - found["from"] + 1 for found in ranges))
    for found in ranges:
        if found["from"] + remaining <= found["to"]:
            return found["from"] + remaining
        remaining -= found["to"] - found["from"] + 1
    return ranges[-1]["to"]


def restore_random_time(request: Request, progress: OnProgress) -> Point:
    """PostgreSQL can stop only before a commit. If none follows the time, this chooses again, or restores the latest state."""
    source = request["source"]
    ranges = read_ranges(request, source["generation"])
    while ranges and ranges[-1]["open"]:  # after a gap, the latest state shows what is wrong
        chosen = source.copy()
        chosen["time"] = rfc3339(at := choose_time(ranges, request["random"]))
        try:
            return {**restore.restore_backup(request, chosen, progress), "request": chosen}
        except Refusal as refusal:
            if refusal.code != "target-not-reached":
                raise
            end = min(at, int(refusal.last_commit)) - 1
            ranges = [{**found, "to": min(found["to"], end)} for found in ranges if found["from"] <= end]
    return restore.restore_backup(request, source, progress)


def check(request: Request, progress: OnProgress) -> Point:
    """Checks the copy that verify has kept, and deletes it."""
    try:
        point: Point = {"pages": check_pages(progress)}
        if request.get("query"):
            point.update(restore.replay(STAGED, None, request, {}, progress, lambda: run_query(request)))
        return point
    finally:
        restore.discard(STAGED)


def check_pages(progress: OnProgress) -> int:
    """Returns the number of pages, or 0 if they have no checksums."""
    if volume.control_data(STAGED).get("Data page checksum version") == "0":
        return 0
    problems: list[str] = []
    pages = 0
    with subprocess.Popen([f"{binary_directory()}/pg_checksums", "--check", "--progress", STAGED], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", env={"LC_ALL": "C"}) as process:
        for line in process.stdout or []:
            if percent := re.search(r"\((\d+)%\) computed", line):
                progress(f"{percent[1]}% of the pages are checked")
            if scanned := re.match(r"Blocks scanned: +(\d+)", line):
                pages = int(scanned[1])
            if "error: " in line and len(problems) < 3:
                problems.append(line.partition("error: ")[2].strip().replace(f"{STAGED}/", ""))
    if process.returncode != 0 or not pages:
        message = "; ".join(problems) or f"pg_checksums exited with code {process.returncode}"
        raise Refusal("damaged-pages", f"the restored copy has damaged pages: {message}") if problems else Failure(message)
    return pages


def run_query(request: Request) -> Point:
    """It fails unless the first value of the last statement is true, or another value than false and NULL."""
    import psycopg2

    jobs.update(message="running the query")
    database = request.get("database") or "postgres"
    try:
        admit_reader(database)
        with connect(restore.RESTORER, socket=restore.SOCKETS, database=database).cursor() as cursor:
            cursor.execute(f"set statement_timeout = '{QUERY_TIMEOUT}'; set search_path = public")
            cursor.execute(request["query"])
            row = cursor.fetchone() if cursor.description else None
    except (Failure, psycopg2.Error) as error:
        raise Refusal("query-failed", f"the query failed: {' '.join(str(error).split())[:300]}") from None
    text = " | ".join("NULL" if value is None else str(value).lower() if isinstance(value, bool) else str(value) for value in row or [])
    if not row or row[0] is None or row[0] is False:
        raise Refusal("query-failed", f"the query returned {text[:200] or 'no row'}")
    return {"query_result": text[:200]}


def admit_reader(database: str) -> None:
    """The owner of a view or a function decides what the query runs. As the superuser, that could read the repository's Secret."""
    name = '"' + database.replace('"', '""') + '"'
    query(connect(socket=restore.SOCKETS), f"create role {restore.RESTORER} login bypassrls in role pg_read_all_data; "
          f"alter database {name} connection limit -1; grant connect on database {name} to {restore.RESTORER}")
