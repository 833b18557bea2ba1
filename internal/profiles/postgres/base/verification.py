"""Restores onto a scratch volume and checks the copy, for `quorate backup verify` and restore drills."""
from __future__ import annotations

import itertools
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
    from typing import Any

    from archive import Request
    from clients import Connection, Point
    from jobs import OnProgress
    from repository import Contents, Range

# It is shorter than quorate's wait for progress.
QUERY_TIMEOUT = "10min"

BOOLEAN = 16  # the OID of that type


def verify(request: Request, progress: OnProgress) -> Point:
    """With keep, the copy stays for the operation check."""
    is_kept = False
    try:
        source = request["source"]
        point = restore_random_time(request, progress) if "random" in request else restore.restore_backup(request, source, progress)
        if not request.get("keep"):
            return point
        if "time" in source or "request" in point:
            ranges = read_contents(request, point["generation"]).ranges()
            point["archive_end"] = format_lsn(ranges[-1]["last"] + 1 << SEGMENT_BITS) if ranges else point["lsn"]
        is_kept = True
        return {**point, "kept": True}
    finally:
        if not is_kept:
            restore.discard(STAGED)


def read_contents(request: Request, generation: str) -> Contents:
    return restore.read_contents(Repository(request["configuration"]["archive"], generation))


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
    contents = read_contents(request, source["generation"])
    ranges = contents.ranges()
    # After a gap or a damaged backup, the latest state shows what is wrong.
    while ranges and ranges[-1]["open"] and not contents.backups[-1]["error"]:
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
    """Runs the statements in one transaction. The result is the first row of the last one that returns rows."""
    import psycopg2

    jobs.update(message="running the query")
    database, result = request.get("database") or "postgres", None
    try:
        admit_reader(database)
        connection = connect(restore.RESTORER, socket=restore.SOCKETS, database=database)
        statements = split_statements(connection, request["query"])
        with connection.cursor() as cursor:
            cursor.execute(f"set statement_timeout = '{QUERY_TIMEOUT}'; set search_path = public; begin")
            for number, statement in enumerate(statements, 1):
                cursor.execute(f"reset application_name; {statement}")  # psycopg2 rejects a statement that is only a comment
                if cursor.description is not None:
                    result = judge_rows(cursor.fetchall(), cursor.description, number)
        if result is None:
            raise Failure("no statement returns a row")
    except (Failure, psycopg2.Error) as error:
        raise Refusal("query-failed", f"the query failed: {' '.join(str(error).split())[:300]}") from None
    return {"query_result": result}


def split_statements(connection: Connection, text: str) -> list[str]:
    """The server parses all statements before it runs the first, which here fails. An added parenthesis is a syntax error, unless it is
    in a string, a quoted name or a comment."""
    def is_separator(at: int) -> bool:
        try:
            query(connection, f"select 1 / 0; {text[:at]};){text[at + 1:]}")
        except Failure as failure:
            return not str(failure).startswith("division by zero")
        return True

    bounds = [-1, *(at for at, character in enumerate(text) if character == ";" and is_separator(at)), len(text)]
    return [text[start + 1:end] for start, end in itertools.pairwise(bounds)]


def judge_rows(rows: list[tuple[Any, ...]], columns: Any, number: int) -> str:
    """Returns the first row. In every row, the first value and each boolean must be neither false nor NULL."""
    def describe(row: tuple[Any, ...]) -> str:
        return " | ".join("NULL" if value is None else str(value).lower() if isinstance(value, bool) else str(value) for value in row)[:200]

    if not rows or not rows[0]:
        raise Failure(f"statement {number} returned no row")
    for row in rows:
        if any(value is False or (value is None and (i == 0 or columns[i].type_code == BOOLEAN)) for i, value in enumerate(row)):
            raise Failure(f"statement {number} returned {describe(row)}")
    return describe(rows[0])


def admit_reader(database: str) -> None:
    """The owner of a view or a function decides what the query runs. As the superuser, that could read the repository's Secret."""
    name = '"' + database.replace('"', '""') + '"'
    query(connect(socket=restore.SOCKETS), f"create role {restore.RESTORER} login bypassrls in role pg_read_all_data; "
          f"alter role {restore.RESTORER} set log_min_messages = panic; "  # the server's log is a pipe that is no longer read
          f"alter database {name} connection limit -1; grant connect on database {name} to {restore.RESTORER}")
