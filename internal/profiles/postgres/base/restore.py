"""Prepares a database from the archive or from a survivor's data. The server that replays the WAL can reach nothing but the repository."""
from __future__ import annotations

import datetime
import glob
import json
import os
import re
import shutil
import signal
import subprocess

import jobs
import lifecycle
import scratch
import validation
import volume
from clients import (
    DATA,
    NAME,
    VOLUME,
    Failure,
    Store,
    binary_directory,
    connect,
    has_data,
    query,
    read_identity,
    read_json,
    rfc3339,
    write_json,
)
from jobs import Refusal
from lifecycle import RECOVERED, STAGED
from repository import SEGMENT_BITS, Repository, format_lsn, parse_lsn

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from typing import Protocol, TypedDict

    from archive import Request
    from clients import ArchiveSettings, Connection, Point, SingleCopy, Source
    from jobs import OnProgress
    from repository import Backup, Contents, Range, TargetTimeline

    class Comparison(TypedDict, total=False):
        """The file comparison.json. It has only the position if the archive was not read."""
        position: volume.Position
        archive: volume.Position | None
        diverged: bool
        restorable: bool
        only_damaged: bool
        target_timeline: TargetTimeline

    class Inspection(Comparison, total=False):
        """The response to inspect (archive.Report in Go)."""
        generation: str
        primary: bool
        fails_over: bool
        problem: str
        repository_error: str

    class RestoreTo(Protocol):
        """Restores the backup again, and replays WAL with PostgreSQL's recovery_target parameters."""

        def __call__(self, **parameters: str) -> Point: ...

SOCKETS = "/tmp/replay"
DISCARDED = f"{RECOVERED}/discarded.json"
RESTORER = "quorate_restorer"

# PostgreSQL takes most exit codes for the end of the archive, and would promote although the repository only failed to respond.
RESTORE_COMMAND = """pgbackrest archive-get %f "%p"; code=$?; [ $code -le 1 ] && exit $code; exit 255"""

# pgBackRest's errors for a file with a wrong checksum or format, one that is missing, and one that cannot be decrypted.
DAMAGED_FILE = re.compile(r"\[0(26|29|55|95)\]")

# The WAL may have been written with a higher limit than the backup has recorded, so the topology's counts too.
CONTROL_LIMITS = {
    "max_connections": "max_connections setting", "max_prepared_transactions": "max_prepared_xacts setting",
    "max_locks_per_transaction": "max_locks_per_xact setting",
}

# What could act on other systems once the copy runs, by the table that lists it.
SCHEDULERS = {
    "cron.job": "active", "pgagent.pga_job": "jobenabled", "timetable.chain": "live", "_timescaledb_config.bgw_job": "scheduled",
}


def handle(request: Request) -> Mapping[str, object]:
    operation = request["operation"]
    if operation == "inspect":
        return inspect(request)
    if operation == "check-empty":
        return {"state": "done" if set(os.listdir(VOLUME)) <= {"lost+found"} else "failed", "message": "the volume is not empty"}
    key = json.dumps({name: value for name, value in request.items() if name != "id"}, sort_keys=True)
    import verification  # it imports this module

    work = {"restore": restore, "recover": recover, "verify": verification.verify, "check": verification.check}[operation]
    return jobs.poll(request["id"], key, lambda progress: work(request, progress))


def discard(directory: str) -> None:
    if not has_data():  # otherwise the tablespaces are those of the running database
        volume.remove_tablespaces(directory)
    shutil.rmtree(directory, ignore_errors=True)


def restore(request: Request, progress: OnProgress) -> Point:
    source = request["source"]
    origin = lifecycle.create_database(request["configuration"], source, lambda: restore_backup(request, source, progress))
    if origin.get("request") != source:
        raise Refusal("has-data", "this deployment already has a database, which a restore never overwrites")
    return origin


def recover(request: Request, progress: OnProgress) -> Point:
    is_alone = request["configuration"]["replicas"] == 1
    single_copy: SingleCopy = "accepted" if request.get("allow_single_copy") else "blocked" if is_alone else ""
    origin = lifecycle.create_database(request["configuration"], {"prefer": request.get("prefer", "")},
                                       lambda: promote_survivor(request, progress), single_copy)
    if "prefer" not in (origin.get("request") or {}):
        raise Refusal("has-data", "etcd already has a database that was not recovered from this survivor")
    store = Store()
    config = store.json("config")
    if single_copy == "accepted" and config["quorate"].get("single_copy") == "blocked":
        config["quorate"]["single_copy"] = single_copy
        store.put({"config": json.dumps({**config, "synchronous_mode_strict": False})})
    return origin


def describe_ranges(ranges: list[Range]) -> str:
    return ", ".join(f"{rfc3339(r['from'])} to {rfc3339(r['to'])}" for r in ranges) or "no backup"


def choose_generation(settings: ArchiveSettings) -> str:
    def describe(name: str) -> str:
        try:
            return f"{name} ({describe_ranges(Repository(settings, name).read().ranges())})"
        except Failure:
            return f"{name} (unreadable)"  # such as with another cipher-pass

    found = Repository(settings).generations()
    if not found:
        raise Refusal("no-backup", "the repository has no backup under its path")
    if len(found) > 1:
        raise Refusal("ambiguous-generation", "the repository has several generations: " + "; ".join(map(describe, found)))
    return found[0]


def find_backups(repository: Repository, ranges: list[Range], target: datetime.datetime | None) -> tuple[list[Backup], Range]:
    """Returns the backups from which the target can be reached, latest first, and their range."""
    if not ranges:
        raise Refusal("no-backup", f"generation {repository.generation} has no backup")
    if not target:
        return ranges[-1]["backups"][::-1], ranges[-1]
    at = target.timestamp()
    for found in reversed(ranges):
        if found["from"] <= at and (found["open"] or at <= found["to"]):
            return [backup for backup in reversed(found["backups"]) if backup["timestamp"]["stop"] + 1 <= at], found
    raise Refusal("unrecoverable-time", f"generation {repository.generation} cannot restore that time. It has {describe_ranges(ranges)}")


def read_contents(repository: Repository) -> Contents:
    try:
        return repository.read()
    except Failure as failure:
        is_garbled = re.search("FormatError|CryptoError", str(failure))  # the message then quotes random bytes
        raise Refusal("unreadable-repository", "cannot decrypt or parse the repository's info files, so cipher-pass is probably wrong"
                      if is_garbled else str(failure)) from None


def restore_backup(request: Request, source: Source, progress: OnProgress) -> Point:
    """Restores the latest sound backup that reaches the target into STAGED, and returns the point that it reached."""
    settings = request["configuration"]["archive"]
    progress("reading the repository")
    repository = Repository(settings, source.get("generation") or choose_generation(settings))
    target = datetime.datetime.fromisoformat(source["time"]) if source.get("time") else None
    contents = read_contents(repository)
    if not (ranges := contents.ranges(with_damaged=True)) and contents.backups:
        raise Refusal("wal-missing", f"generation {repository.generation} has backups, but lacks the WAL that makes them consistent")
    backups, found = find_backups(repository, ranges, target)
    usable = [backup for backup in backups if not backup["error"]]
    if source.get("allow_damaged"):
        usable += [backup for backup in backups if backup["error"]]
    if not usable:
        raise Refusal("damaged-backup", f"every backup that reaches the target has corrupt pages (the latest is {backups[0]['label']}). "
                      f"Without them, generation {repository.generation} has {describe_ranges(contents.ranges())}")
    for backup in usable:
        try:
            point = restore_from(repository, contents, backup, target, request, progress)
            break
        except Refusal as refusal:
            if backup is usable[-1] or refusal.code != "unreadable-backup" or not DAMAGED_FILE.search(str(refusal)):
                raise
    if not target and (shortfall := describe_shortfall(point, (found["last"] + 1) << SEGMENT_BITS)):
        raise Refusal("wal-missing", shortfall)
    point["stopped_at_gap"] = not target and not found["open"]
    if point["stopped_at_gap"]:
        point["missing_wal"] = contents.segment_name(found["last"] + 1)
    if backup["error"]:
        point["damaged"] = True
    if later := backups[:backups.index(backup)]:
        point["skipped"] = [{"backup": b["label"], "code": "damaged-pages" if b["error"] else "unreadable-backup"} for b in later]
    return {**point, "generation": repository.generation, "backup": backup["label"], "size_bytes": backup["info"]["size"],
            "time": point["time"] or rfc3339(backup["timestamp"]["stop"])}


def restore_from(repository: Repository, contents: Contents, backup: Backup, target: datetime.datetime | None, request: Request,
                 progress: OnProgress) -> Point:
    def on_line(line: str) -> None:
        percent = re.search(r"([\d.]+)%\)", line)
        progress(f"{percent[1] if percent else 0}% of backup {backup['label']} is restored")

    def restore_to(**parameters: str) -> Point:
        discard(STAGED)
        os.mkdir(STAGED, 0o700)
        try:
            repository.run("restore", f"--pg1-path={STAGED}", f"--set={backup['label']}", on_line=on_line)
        except Failure as failure:
            raise Refusal("unreadable-backup", f"cannot restore backup {backup['label']}: {failure}") from None
        latest = contents if target else read_contents(repository)  # the primary may have changed meanwhile
        return replay(STAGED, (repository, latest.target_timeline()), request, parameters, progress)

    return restore_to_time(restore_to, target.isoformat(" ")) if target else restore_to()


def restore_to_time(restore_to: RestoreTo, target: str) -> Point:
    """The server replays up to the first commit after the target, but DROP DATABASE deletes its files before it commits. The restore is
    then repeated, first to learn the ID of the last transaction before the target, and then to stop right after it."""
    point = restore_to(recovery_target_time=target)
    if not point["dropped"]:
        return point
    earlier = None
    if point["time"]:
        try:
            earlier = restore_to(recovery_target_time=point["time"].replace("Z", "+00"), recovery_target_inclusive="off")
        except Failure as failure:
            if "before consistent recovery point" not in str(failure):
                raise
    if not earlier:  # the backup itself has that transaction
        return restore_to(recovery_target="immediate")
    if earlier["dropped"] == point["dropped"]:  # the drop began before the target
        return restore_to(recovery_target_time=target)
    return restore_to(recovery_target_xid=earlier["next_xid"])


def replay(directory: str, source: tuple[Repository, TargetTimeline] | None, request: Request, target: dict[str, str],
           progress: OnProgress, finish: Callable[[], Point] | None = None) -> Point:
    """Replays WAL up to the target or to its end, promotes the server, and stops it. source is a repository and a timeline, or None.
    finish replaces finish_copy."""
    repository, timeline = source or (None, "latest")
    for name in ("standby.signal", "postmaster.pid", "patroni.dynamic.json"):
        if os.path.exists(f"{directory}/{name}"):
            os.remove(f"{directory}/{name}")
    for slot in glob.glob(f"{directory}/pg_replslot/*"):  # a consumer may have received commits that this copy lacks
        shutil.rmtree(slot)
    for name in ("recovery.signal", "postgresql.auto.conf"):
        open(f"{directory}/{name}", "w").close()
    os.chmod(directory, 0o700)
    os.makedirs(SOCKETS, exist_ok=True)
    with open(f"{SOCKETS}/pg_hba.conf", "w") as file:
        file.write(f"local all postgres,{RESTORER} trust\n")
    desired = {name.lower(): value for name, value in request["configuration"]["parameters"].items()}
    control = volume.control_data(directory)
    # Without worker processes, neither a subscription nor an extension's scheduler can start.
    parameters = {
        "config_file": "/dev/null", "data_directory": directory, "hba_file": f"{SOCKETS}/pg_hba.conf", "ident_file": "/dev/null",
        "listen_addresses": "", "unix_socket_directories": SOCKETS, "hot_standby": "off", "max_worker_processes": "0", "autovacuum": "off",
        "wal_log_hints": "on", "log_timezone": "UTC", "log_line_prefix": "", "lc_messages": "C",
        "event_triggers": "off", "session_replication_role": "replica",  # no ordinary trigger fires
        **{name: value for name, value in desired.items() if name == validation.ORIGINS},
        **{name: max(int(control[key]), int(desired.get(name, 0))) for name, key in CONTROL_LIMITS.items()},
        "max_replication_slots": desired.get("max_replication_slots", "10"), "recovery_target_timeline": timeline,
        "shared_preload_libraries": desired.get("shared_preload_libraries", ""),
        "restore_command": RESTORE_COMMAND if repository else "false", "recovery_target_action": "promote", **target,
    }
    environment = {**repository.environment, "PGBACKREST_PG1_PATH": directory} if repository else None
    arguments = [scratch.NO_HUGE_PAGES, *(f"--{name}={value}" for name, value in parameters.items())]
    while True:
        try:
            return run_server(directory, arguments, environment, progress, finish or finish_copy)
        except Failure as failure:  # the WAL of CREATE TABLESPACE needs its directory
            missing = re.search(f'directory "({VOLUME}/[^"]+)" does not exist', str(failure))
            if not missing or os.path.exists(missing[1]):
                raise
            os.makedirs(missing[1], 0o700)


def run_server(directory: str, arguments: list[str], environment: dict[str, str] | None, progress: OnProgress,
               finish: Callable[[], Point]) -> Point:
    with subprocess.Popen([f"{binary_directory()}/postgres", "-D", directory, *arguments], env=environment, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as server:
        try:
            next_xid = wait_for_promotion(server, progress)
            return {**finish(), "next_xid": next_xid}
        finally:
            server.send_signal(signal.SIGINT)  # SIGTERM would wait for the connections that an error has left open
            server.communicate()


def wait_for_promotion(server: subprocess.Popen[str], progress: OnProgress) -> str:
    """Returns the ID of the transaction before which the replay has stopped, if any."""
    assert server.stdout
    errors: list[str] = []
    last_commit, next_xid = "", ""
    for line in server.stdout:
        if "ready to accept connections" in line:
            return next_xid
        if stop := re.search(r"recovery stopping before \w+ of transaction (\d+)", line):
            next_xid = stop[1]
        if step := re.search(r'restored log file "(\w{24})"|in progress, elapsed time: .* current (?:LSN|path): (\S+)', line):
            progress(f"replaying WAL at {step[1] or step[2]}")
        if commit := re.search(r"last completed transaction was at log time (.+)", line):
            last_commit = commit[1]
        errors += re.findall(r"(?:FATAL|PANIC|ERROR): +(.*)", line)
    if any("before configured recovery target" in error for error in errors):
        last = datetime.datetime.fromisoformat(last_commit) if last_commit else None
        raise Refusal("target-not-reached", "the archive ends before that time. Its last commit is " + (
            f"at {last.isoformat()}" if last else "in the backup itself"), last.timestamp() if last else 0)
    raise Failure(f"the server stopped while it replayed WAL: {'; '.join(errors[:3])[:600]}")


def finish_copy() -> Point:
    """Disables what would act on other systems, and returns the point that the replay has reached."""
    connection = connect(socket=SOCKETS)
    [(time, lsn)] = query(connection, "select extract(epoch from pg_last_xact_replay_timestamp()), pg_last_wal_replay_lsn()")
    dropped = [name for (name,) in query(connection, "select datname from pg_database where datconnlimit = -2 order by 1")]
    disabled = [f"database {name}, whose DROP DATABASE had already begun" for name in dropped]
    for (database,) in query(connection, "select datname from pg_database where datallowconn and datconnlimit <> -2"):
        own = connect(socket=SOCKETS, database=database)
        query(own, "set statement_timeout = 0; set session_replication_role = replica")
        for (name,) in query(own, "select quote_ident(subname) from pg_subscription s join pg_database d on d.oid = s.subdbid "
                                  "where (subenabled or subslotname is not null) and datname = current_database()"):
            # Without its slot's name, dropping the subscription cannot drop the slot that the original still uses.
            query(own, f"alter subscription {name} disable; alter subscription {name} set (slot_name = none)")
            disabled.append(f"subscription {name} in {database}")
        for table, column in SCHEDULERS.items():
            if query(own, f"select 1 from pg_attribute join pg_class c on c.oid = attrelid where c.oid = to_regclass('{table}') "
                          f"and relkind in ('r', 'p') and attname = '{column}' and atttypid = 'bool'::regtype"):
                if count := disable_jobs(own, database, table, column):
                    disabled.append(f"{count} in {table} in {database}")
        own.close()
    connection.close()
    return {"time": rfc3339(float(time)) if time else None, "lsn": lsn, "disabled": disabled, "dropped": dropped}


def disable_jobs(superuser: Connection, database: str, table: str, column: str) -> int:
    """Returns how many were enabled. Any owner can define such a table, with constraints and triggers that run as the user who updates it.
    So that is a role with no other privileges, in a session of its own."""
    [(name, limit)] = query(superuser, "select quote_ident(datname), datconnlimit from pg_database where datname = current_database()")
    if not query(superuser, f"select 1 from pg_roles where rolname = '{RESTORER}'"):  # an interrupted recovery has left it
        query(superuser, f"create role {RESTORER} login bypassrls")
    query(superuser, f"alter role {RESTORER} set session_replication_role = replica; alter database {name} connection limit -1; "
                     f"grant connect on database {name} to {RESTORER}; grant usage on schema {table.split('.')[0]} to {RESTORER}; "
                     f"grant select, update ({column}) on {table} to {RESTORER}")
    session = connect(RESTORER, socket=SOCKETS, database=database)
    try:
        return len(query(session, f"update {table} set {column} = false where {column} returning 1"))
    finally:
        session.close()
        query(superuser, f"drop owned by {RESTORER}; drop role {RESTORER}; alter database {name} connection limit {limit}")


def compare_with_archive(directory: str, generation: str, request: Request) -> Comparison:
    """Returns the survivor's position and, unless the archive is skipped, how it relates to the archive."""
    timeline, lsn = volume.end_of_wal(directory)
    found: Comparison = {"position": volume.position(timeline, lsn)}
    settings = request["configuration"].get("archive")
    if not settings or request.get("skip_archive"):
        return found
    contents = Repository(settings, generation).read()
    restorable = any(r["open"] for r in contents.ranges(with_damaged=True))
    return {
        **found, "archive": volume.position(contents.timeline, (contents.last + 1) << SEGMENT_BITS) if contents.timeline else None,
        # An archive with an older timeline only lacks the survivor's latest WAL.
        "diverged": contents.timeline > timeline and not contents.is_ancestor(timeline, lsn),
        "restorable": restorable, "only_damaged": restorable and not any(r["open"] for r in contents.ranges()),
        "target_timeline": contents.target_timeline(),
    }


def inspect(request: Request) -> Inspection:
    report: Inspection = {"generation": read_identity().get("generation", ""), "primary": False}
    try:
        report["position"] = volume.position(*volume.end_of_wal(DATA))
    except Failure as failure:
        return {**report, "problem": str(failure)}
    try:
        store = Store()
        report["fails_over"] = has_data() and NAME in (store.json("sync").get("leader"), *store.synchronous_standbys())
    except Failure:
        pass  # etcd has no quorum
    try:
        return {**report, **compare_with_archive(DATA, report["generation"], request)}
    except Failure as failure:
        return {**report, "repository_error": str(failure)}


def promote_survivor(request: Request, progress: OnProgress) -> Point:
    """Turns the copy of the survivor's volume into STAGED, or restores the archive there if the user has chosen that."""
    directory, prefer = f"{RECOVERED}/pgdata", request.get("prefer")
    generation = read_json(f"{RECOVERED}/identity.json").get("generation")
    if not generation:
        raise Failure("this replica has no copy of a survivor's data")
    if os.path.exists(DISCARDED):
        return restore_over_survivor(request, generation, progress)
    if not os.path.isdir(directory):
        os.rename(STAGED, directory)  # an earlier attempt got further
    # The promotion removes recovery.signal. It forks the copy's timeline, which can then no longer be compared with the archive.
    found: Comparison = read_json(f"{RECOVERED}/comparison.json")
    is_promoted = bool(found) and not os.path.exists(f"{directory}/recovery.signal")
    if not is_promoted:
        progress("comparing the survivor with the archive")
        found = compare_with_archive(directory, generation, request)
        volume.remove_unused_histories(directory, found["position"]["timeline"])
        open(f"{directory}/recovery.signal", "w").close()
        write_json(f"{RECOVERED}/comparison.json", found)
    own = found["position"]
    end = None if request.get("skip_archive") else found.get("archive")
    point: Point = {}
    conflict = ""  # why the result would lack commits that the archive has
    if end and found["diverged"] and prefer != "survivor":
        conflict = f"the survivor (timeline {own['timeline']}, LSN {own['lsn']}) has diverged from the archive"
    elif end and not found["diverged"] and end["timeline"] >= own["timeline"]:  # the archive may continue the survivor's WAL
        source = None if is_promoted else (Repository(request["configuration"]["archive"], generation), found["target_timeline"])
        point = replay(directory, source, request, {}, progress)
        conflict = describe_shortfall(point, end["offset"])
    else:
        point = replay(directory, None, request, {}, progress)
    if conflict and not prefer:
        raise Refusal("diverged", conflict)
    if conflict and prefer == "archive":
        if not found["restorable"]:
            raise Failure("the archive has a gap after its latest backup, so its end cannot be restored. Pass --prefer survivor")
        if found.get("only_damaged") and not request.get("allow_damaged"):  # before the copy of the survivor may be deleted
            raise Refusal("damaged-backup", "every backup that reaches the end of the archive has corrupt pages")
        return restore_over_survivor(request, generation, progress)
    shutil.rmtree(STAGED, ignore_errors=True)
    os.rename(directory, STAGED)
    return {**point, "generation": generation}


def restore_over_survivor(request: Request, generation: str, progress: OnProgress) -> Point:
    """Deletes the copy of the survivor if the volume cannot hold both, or both need the same tablespaces. The retained volume still has
    that data."""
    if request.get("prefer") != "archive":
        raise Failure("the copy of the survivor was deleted to make space for the archive. Pass --prefer archive, or run "
                      "`quorate backup restore --undo` with the same --lost, and recover again")
    survivor = f"{RECOVERED}/pgdata"
    discard(STAGED)
    if os.path.exists(DISCARDED) or volume.tablespaces(survivor) or not volume.has_space_for_copy(survivor):
        write_json(DISCARDED, {})
        discard(survivor)
    return restore_backup(request, {"generation": generation, "allow_damaged": request.get("allow_damaged", False)}, progress)


def describe_shortfall(point: Point, end: int) -> str:
    """Returns "" if the replay has reached the last segment before an LSN."""
    if parse_lsn(point["lsn"]) < end - (1 << SEGMENT_BITS):
        return f"the replay stopped at LSN {point['lsn']}, and WAL is missing from there to the archive's end at {format_lsn(end)}"
    return ""
