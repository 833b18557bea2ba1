"""The operations of the profile's archive command: status and backups here, and the others in restore.py."""
from __future__ import annotations

import glob
import hashlib
import json
import os
import re
import shutil
import time

import configuration
import jobs
from clients import DATA, Failure, connect, has_data, query, read_identity, read_json, rfc3339, write_json
from repository import Repository

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Literal, Required, TypedDict

    from clients import Point, Side, SingleCopy, Source, StoredSettings
    from recovery_point import Lag
    from repository import Backup

    # The protocol with quorate. The package planner/database/archive has the Go types Request, Range and Report.

    class Request(TypedDict, total=False):
        format_version: Required[str]
        operation: Required[Literal["status", "inspect", "backup", "restore", "recover", "verify", "check", "check-empty"]]
        configuration: Required[configuration.Desired]
        id: str
        source: Source
        if_missing: bool
        wait_seconds: int
        skip_archive: bool
        prefer: Side
        allow_single_copy: bool
        allow_damaged: bool
        restored: Point
        random: float
        keep: bool
        query: str
        database: str

    Range = TypedDict("Range", {"from": str, "to": str, "open": bool})

    class Listing(TypedDict, total=False):
        ranges: list[Range]
        last_backup: str | None
        repository_error: str

    class Backlog(TypedDict, total=False):
        failing: bool
        waiting_bytes: int
        free_bytes: int

    class Report(Listing, Backlog, total=False):
        generation: str
        origin: Point | None
        primary: bool
        needs_backup: bool
        single_copy: SingleCopy
        problem: str
        lag: Lag

    class CachedListing(TypedDict, total=False):
        """The file LISTING."""
        key: object
        at: float
        took: float
        listing: Listing
        damaged: str

LISTING = "/tmp/repository.json"

# A backup is differential while the latest full one is younger than this.
FULL_BACKUP_INTERVAL = 7 * 86400

# For how long the creation of a stanza waits for the archiver's lock.
LOCK_SECONDS = 120

REPAIR_BACKUP = "run `quorate switchover` and `quorate backup create`, then replace the previous primary"


def stored_settings() -> StoredSettings:
    """Patroni's copy of /config does not depend on etcd."""
    return configuration.loaded_document().get("quorate", {})


def destination() -> list[dict[str, str] | str | None]:
    """A job or a listing for a previous repository does not count for the current one."""
    return [stored_settings().get("archive", {}).get("repository"), read_identity().get("generation")]


def own_repository() -> Repository:
    """The generation is stored outside the data directory, so that no copy of the database can write to the original's archive."""
    generation = read_identity().get("generation")
    if not generation:
        raise Failure("the database is not initialised")
    return Repository(stored_settings().get("archive"), generation)


def push_environment() -> dict[str, str]:
    """A background process pushes all waiting segments in parallel. It records them in a spool for this destination."""
    environment = own_repository().environment
    name = hashlib.sha256(json.dumps(destination(), sort_keys=True).encode()).hexdigest()[:16]
    return {**environment, "PGBACKREST_ARCHIVE_ASYNC": "y", "PGBACKREST_SPOOL_PATH": f"{environment['PGBACKREST_SPOOL_PATH']}/{name}"}


def last_backup() -> None:
    """Prints nothing if a gap follows the backup, because the current state can then not be restored."""
    listing: Listing = read_listing(own_repository(), 20) if stored_settings().get("archive") else {"ranges": []}
    if "repository_error" in listing:
        raise Failure(listing["repository_error"])
    if any(found["open"] for found in listing["ranges"]):
        print(listing["last_backup"])


def archive(text: str) -> None:
    request: Request = json.loads(text)
    result: Mapping[str, object]
    operation = request["operation"]
    if operation == "status":
        result = status(request)
    elif operation == "backup":
        result = jobs.poll(request["id"], ["backup", destination()], lambda progress: back_up(request, progress))
    else:
        import restore

        result = restore.handle(request)
    print(json.dumps(result))


def status(request: Request) -> Report:
    identity, desired = read_identity(), request["configuration"].get("archive")
    report: Report = {"generation": identity.get("generation", ""), "origin": identity.get("origin"), "primary": False}
    current = stored_settings().get("archive", {})
    report["needs_backup"] = bool(desired) and has_data() and {**(desired or {}), "processes": 0} != {**current, "processes": 0}
    report["single_copy"] = stored_settings().get("single_copy", "")
    try:
        repository = own_repository() if desired and has_data() else None
    except Failure as failure:
        repository, report = None, {**report, "needs_backup": True, "problem": str(failure)}
        if current:  # otherwise, there is no archive yet in which another primary could leave a gap
            return report
    try:
        [(is_standby, has_failed)] = query(connect(), "select pg_is_in_recovery(), "
                                           "last_failed_time > coalesce(last_archived_time, '-infinity') from pg_stat_archiver")
    except Failure:
        return report  # the health check reports it
    report["primary"] = not is_standby
    if "restored" in request and not is_standby:
        import recovery_point

        report["lag"] = recovery_point.measure(request["restored"])
    if repository and not is_standby:
        listing = read_listing(repository, request.get("wait_seconds", 0))
        report = {**report, **listing, **waiting_wal(has_failed)}
        report["needs_backup"] |= report["failing"] or not listing.get("ranges") or not listing["ranges"][-1]["open"]
    return report


def waiting_wal(has_failed: bool | None) -> Backlog:
    """A repository that hangs causes no failure for a while, so the age of the waiting WAL counts too."""
    ages = []
    for file in glob.glob(f"{DATA}/pg_wal/archive_status/*.ready"):
        try:
            ages.append(time.time() - os.stat(file).st_mtime)
        except FileNotFoundError:
            pass
    return {"failing": bool(ages) and (bool(has_failed) or max(ages) > 60), "waiting_bytes": len(ages) << 24,
            "free_bytes": shutil.disk_usage(DATA).free}


def read_listing(repository: Repository, seconds: float) -> Listing:
    """A large archive takes long to list, so that happens in the background, for at most a tenth of the time."""
    key, asked = destination(), time.time()

    def cached(max_age: float) -> Listing | None:
        found: CachedListing = read_json(LISTING)
        is_fresh = found.get("key") == key and found["at"] + max_age + 10 * found["took"] >= asked
        return found["listing"] if is_fresh else None

    def refresh() -> None:
        damaged = damaged_backup()
        try:
            ranges = (contents := repository.read()).ranges()
            damaged = "".join(backup["label"] for backup in contents.backups[-1:] if backup.get("error"))
            listing: Listing = {
                "ranges": [{"from": rfc3339(r["from"]), "to": rfc3339(r["to"]), "open": r["open"]} for r in ranges],
                "last_backup": rfc3339(ranges[-1]["backups"][-1]["timestamp"]["stop"]) if ranges else None,
            }
            took = time.time() - asked
        except Failure as failure:
            listing, took = {"repository_error": str(failure)}, 0
        write_json(LISTING, {"key": key, "at": time.time(), "took": took, "listing": listing, "damaged": damaged})

    if not cached(0) and (lock := jobs.try_lock(f"{LISTING}.lock")):
        jobs.run_detached(refresh)
        lock.close()
    while not cached(0) and time.time() < asked + seconds:
        time.sleep(0.1)
    return cached(60) or {"repository_error": "the repository has not responded yet"}


def damaged_backup() -> str:
    """Returns the label of the latest backup, if the last listing showed corrupt pages in it."""
    found: CachedListing = read_json(LISTING)
    return found.get("damaged", "") if found.get("key") == destination() else ""


def create_stanza(repository: Repository) -> None:
    """It needs the lock that an asynchronous archiver holds while it is busy (error 050)."""
    deadline = time.monotonic() + LOCK_SECONDS
    while not repository.has_stanza():
        try:
            repository.run("stanza-create")
            return
        except Failure as failure:
            if "[050]" not in str(failure) or time.monotonic() > deadline:
                raise
        time.sleep(0.2)


def can_restore_present(repository: Repository) -> bool:
    if not repository.backups()[0]:
        return False
    repository.run("check")  # archives the current segment, because a gap shows only once a segment follows it
    return any(found["open"] for found in repository.read().ranges())


def count_retained(backups: list[Backup], days: int) -> int:
    """Returns how many full backups must stay, so that a sound one precedes the retention period. pgBackRest's own retention by time
    would settle for a damaged one."""
    full = [backup for backup in backups if backup["type"] == "full"]
    start = time.time() - days * 86400
    return len(full) - max((i for i, backup in enumerate(full) if not backup["error"] and backup["timestamp"]["stop"] < start), default=0)


def back_up(request: Request, progress: jobs.OnProgress) -> Point:
    """Starts the generation if necessary. pgBackRest then deletes the generation's expired backups and WAL."""
    repository = own_repository()
    progress("reading the repository")
    create_stanza(repository)
    if not (request.get("if_missing") and can_restore_present(repository)):
        full = [backup for backup in repository.backups()[0] if backup["type"] == "full"][-1:]
        kind = "diff" if full and not full[0].get("error") and time.time() - full[0]["timestamp"]["stop"] < FULL_BACKUP_INTERVAL else "full"

        def on_line(line: str) -> None:
            percent = re.search(r"([\d.]+)%\)", line)
            progress(f"{percent[1]}% of the {kind} backup is copied" if percent else line.split(": ", 1)[-1].strip()[:100])

        repository.run("backup", f"--type={kind}", "--no-expire-auto", on_line=on_line)
        backups, _ = repository.backups()
        if not backups[-1]["error"]:
            count = count_retained(backups, stored_settings()["archive"]["retentionDays"])
            repository.run("expire", "--repo1-retention-full-type=count", f"--repo1-retention-full={count}", on_line=on_line)
    backup = repository.backups()[0][-1]
    write_json(LISTING, {"key": destination(), "at": 0, "took": 0, "damaged": backup["label"] if backup.get("error") else ""})
    if backup.get("error") and not request.get("if_missing"):  # an apply may be the repair
        raise Failure(f"backup {backup['label']} is complete, but contains corrupt pages; {REPAIR_BACKUP}")
    return {"generation": repository.generation, "backup": backup["label"], "type": backup["type"], "size_bytes": backup["info"]["size"],
            "time": rfc3339(backup["timestamp"]["stop"])}
