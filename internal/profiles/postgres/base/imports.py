"""The requests of `quorate import`. planner/database/dbimport has the protocol. The source's Secret arrives on standard input."""
from __future__ import annotations

import contextlib
import hashlib
import json
import sys

import import_check
import import_copy
import import_cutover
import jobs
from clients import CLUSTER, LOGS, POD, Failure, query, read_json
from import_findings import Findings, obstacle
from import_source import RELATIONS, Source, identity_statements, read_services, service_of
from import_state import PROTECT, VERSION, Import, column, connect_target, literal, names, value
from import_tables import TablePlan

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Literal, NotRequired, TypedDict

    from clients import Point
    from import_findings import Obstacle
    from import_source import Action
    from import_state import Options
    from jobs import OnProgress

    class Request(TypedDict):
        format_version: str
        operation: Literal["status", "check", "run"]
        action: NotRequired[Action]
        database: NotRequired[str]
        source_database: NotRequired[str]
        full_comparison: NotRequired[bool]
        skip_source: NotRequired[bool]
        declared_roles: NotRequired[list[str]]
        options: NotRequired[Options]
        skip_refresh: NotRequired[list[str]]
        statements_digest: NotRequired[str]
        id: NotRequired[str]

    class Status(TypedDict, total=False):
        database: str
        source: str
        state: str
        message: str
        next: str
        log_pattern: str
        tables: int
        copied_tables: int
        size_bytes: int
        source_bytes: int
        lag_bytes: int
        retained_bytes: int

    class Proposal(TypedDict):
        format_version: str
        summary: str  # empty if there is nothing to do
        continues: bool  # the action has begun, so that it needs no healthy database
        obstacles: list[Obstacle]
        notes: list[str]
        statements: list[str]


class WrongPhaseError(Failure):
    """The import is not in a state that allows the action."""


def import_database(text: str) -> None:
    request: Request = json.loads(text)
    secret: dict[str, str] = json.loads(sys.stdin.readline() or "null") or {}
    connection = connect_target()
    if value(connection, "select pg_is_in_recovery()"):
        raise Failure("this replica is not the primary")
    query(connection, PROTECT.format("quorate.imports"))  # an earlier release may have created it
    result: object
    if request["operation"] == "status":
        found = [Import(name, connection) for name in names(connection) if request.get("database", name) == name]
        result = {"imports": [status(own, secret) for own in found if own.record]}
    elif request["operation"] == "check":
        result = propose(Import(request["database"], connection), request, secret)
    else:
        jobs.STATE = Import(request["database"], connection).path("job")  # a backup must not end an import
        connection.close()
        key = [request["action"], request.get("full_comparison"), request.get("skip_source"), request.get("options"),
               request.get("skip_refresh")]
        result = jobs.poll(request["id"], key, lambda progress: run(request, secret, progress))
    print(json.dumps(result))


def source_of(own: Import, secret: dict[str, str], database: str = "", options: Options | None = None) -> Source:
    if own.is_restored:
        raise Failure("a restored copy never contacts the source")
    if not secret:
        raise Failure(f"cluster {CLUSTER} has no Secret {POD.rsplit('-', 1)[0]}-import")
    return Source(own, service_of(secret, own.record.get("source_database") or database or own.database), options)


def status(own: Import, secret: dict[str, str]) -> Status:
    report: Status = {"database": own.database, "source": f"{own.record['source']}/{own.record['source_database']}"}
    problem, unknown = "", ""
    if own.phase != "done" and not own.is_restored:
        try:
            problem = measure(Source(own, read_services()[own.name]) if not secret and own.name in read_services() else
                              source_of(own, secret), report)
        except Failure as failure:
            unknown = str(failure)
    report["state"], report["message"], action = describe(own, problem, unknown)
    report["next"] = f"quorate import {action} {own.database}" if action else ""
    if report["state"] == "stalled" and (pattern := read_json(own.path("watch")).get("log_pattern")):
        report["log_pattern"] = pattern
    return report


def measure(source: Source, report: Status) -> str:
    """Adds the figures, and returns why the import must start again."""
    own = source.own
    if own.phase in ("copying", "following", "fencing"):
        with contextlib.closing(connect_target(own.database)) as target:
            [(report["tables"], report["copied_tables"], report["size_bytes"])] = query(
                target, "select count(*), count(*) filter (where srsubstate = 'r'), pg_database_size(current_database()) "
                        "from pg_subscription_rel")
    with contextlib.closing(source.connect_outside("query")) as outside:
        problem = import_copy.why_source_is_unusable(source, outside)
        report["retained_bytes"] = import_copy.retained_bytes(source, outside)
        if not problem:
            report["source_bytes"] = value(outside, f"select pg_database_size({literal(source.database)})")
            for lag in column(outside, "select pg_current_wal_lsn() - confirmed_flush_lsn from pg_replication_slots where slot_name = "
                                       f"'{own.slot}' and confirmed_flush_lsn is not null"):
                report["lag_bytes"] = int(lag)
    return problem


def describe(own: Import, problem: str, unknown: str) -> tuple[str, str, str]:
    """Returns the state, its explanation, and the action that comes next."""
    if own.phase == "done":
        return "done", own.record["result"], ""
    if own.is_running("job.running"):
        return "running", read_json(own.path("job")).get("message", ""), ""
    if own.is_decided:
        return "decided", "the source stays closed, but the cutover is unfinished", "cutover"
    if own.is_restored:
        return "restored", "this is a restored copy of an unfinished import, so it stays closed", "abort"
    if own.phase == "aborting":
        return "failed", "its removal was interrupted", "abort"
    if own.phase == "fencing":
        return "fenced", "the cutover was interrupted, and the source may be closed", "cutover"
    if problem or own.phase == "preparing" or own.phase == "copying" and own.name not in read_services():
        return "failed", f"{problem or 'the copy was interrupted'}, so it must start again", "start"
    if own.name not in read_services() or not own.is_running("keeper"):
        return "interrupted", "the primary has changed or restarted, and the import can resume", "start"
    if stalled := unknown or read_json(own.path("watch")).get("problem"):
        return "stalled", f"{stalled}. It keeps retrying; see {LOGS}", ""
    return ("following", "the copy is complete", "cutover") if own.phase == "following" else ("copying", "", "")


def propose(own: Import, request: Request, secret: dict[str, str]) -> Proposal:
    proposal: Proposal = {"format_version": VERSION, "summary": "", "continues": False, "obstacles": [], "notes": [], "statements": []}
    try:
        {"start": propose_start, "cutover": propose_cutover, "abort": propose_abort}[request["action"]](own, request, secret, proposal)
    except WrongPhaseError as refusal:
        proposal["obstacles"].append(obstacle("state", str(refusal), f"run `quorate import status {own.database}` for the next step"))
    except Failure as failure:
        proposal["obstacles"].append(obstacle("source", str(failure), "check the source, the network and the Secret" +
                                              ". If the source is gone, add --skip-source" * (request["action"] == "abort")))
    return proposal


def refuse_unless(own: Import, is_allowed: bool) -> None:
    if not is_allowed:
        raise WrongPhaseError(f"the state of the import of {own.database} does not allow that" if own.record else
                              f"there is no import of {own.database}")


def propose_start(own: Import, request: Request, secret: dict[str, str], proposal: Proposal) -> None:
    wanted = request.get("source_database")
    refuse_unless(own, not own.is_restored and not own.is_decided and not own.record.get("is_fenced") and
                  wanted in (None, own.record.get("source_database", wanted)))
    if own.record and request.get("options", own.record.get("options", {})) != own.record.get("options", {}):
        proposal["obstacles"].append(obstacle("state", "the import has started with other flags",
                                              f"omit those flags to keep its own, or run `quorate import abort {own.database}` first"))
        return
    source = source_of(own, secret, wanted or "", request.get("options"))
    what = f"database {source.database} from {source.service['host']}:{source.service['port']}"
    if can_resume(source):
        if not own.is_running("keeper") or read_services().get(own.name) != source.service or read_json(own.path("watch")).get("problem"):
            proposal.update({"summary": f"Resume the import of {what}", "continues": True, "statements": start_statements(source)})
        return
    found = import_check.check_start(source)
    proposal.update({"summary": f"{'Discard the earlier copy, and copy' if own.record else 'Copy'} {what}", "obstacles": found.obstacles,
                     "notes": found.notes, "statements": [] if found.obstacles else start_statements(source)})


def start_statements(source: Source) -> list[str]:
    with contextlib.closing(source.connect("query")) as connection:
        tables = TablePlan(source, connection, Findings())
        return [*identity_statements(tables.identities).values(), *source.preparation(connection, tables.published),
                *source.statements("start", tables.identities)]


def can_resume(source: Source) -> bool:
    own = source.own
    if not own.record:
        return False
    with contextlib.closing(source.connect_outside("query")) as outside:
        problem = import_copy.why_source_is_unusable(source, outside)
    return not problem and (own.phase == "following" or own.phase == "copying" and own.name in read_services())


def propose_cutover(own: Import, request: Request, secret: dict[str, str], proposal: Proposal) -> None:
    if own.phase == "done":
        return
    skips_source = own.is_restored or request.get("skip_source")
    refuse_unless(own, own.is_decided or own.phase in ("following", "fencing") and not skips_source)
    proposal["continues"] = own.phase != "following"
    proposal["summary"] = (f"Finish opening database {own.database}" if own.is_decided else
                           f"Close {own.record['source']}/{own.record['source_database']}, and open database {own.database}")
    if skips_source:
        proposal["notes"] = describe_clean_up(own)
    else:
        source = source_of(own, secret)
        proposal["statements"] = source.statements("cutover")
        if own.phase == "following":
            refuse_unless(own, can_resume(source))
            with contextlib.closing(source.connect("query")) as connection:
                found, _ = import_check.check_cutover(source, connection)
                views = column(connection, f"select n.nspname || '.' || c.relname from {RELATIONS} and c.relkind = 'm'")
                found.add("schema", set(request.get("skip_refresh", [])) - set(views),
                          "the source has no such materialised view", "give --skip-refresh the exact SCHEMA.VIEW, without quotes")
                proposal["obstacles"], proposal["notes"] = found.obstacles, found.notes


def describe_clean_up(own: Import) -> list[str]:
    unreached = Source(own, {})
    statements = [unreached.statement("unpublish"), *identity_statements(own.record.get("identities", {}), restore=True).values(),
                  unreached.statement("reset role")]
    return [f"the source is not contacted. Unless another copy of this deployment still uses or has replaced it, drop its slots that match "
            f"{unreached.slot_pattern()}, and run the following in its database, in this order",
            *(f"{statement};" for statement in statements)]


def propose_abort(own: Import, request: Request, secret: dict[str, str], proposal: Proposal) -> None:
    if not own.record:
        return
    refuse_unless(own, own.is_closed())
    proposal.update({"summary": f"Abort the import, and drop the incomplete database {own.database}", "continues": True})
    if request.get("skip_source") or own.is_restored:
        proposal["notes"] = describe_clean_up(own)
        if own.record.get("is_fenced"):
            proposal["notes"].insert(0, f"the source may be fenced. From another database, run: {Source(own, {}).statement('lift fence')};")
        return
    source = source_of(own, secret)
    with contextlib.closing(source.connect_outside("query")) as outside:
        import_copy.why_source_is_unusable(source, outside)  # it fails for another server
    proposal["statements"] = source.statements("abort")


def run(request: Request, secret: dict[str, str], progress: OnProgress) -> Point:
    """Decides again what to do, because the primary may have changed since the plan."""
    own, action = Import(request["database"]), request["action"]
    proposal = propose(own, request, secret)
    for found in proposal["obstacles"]:
        raise Failure(f"{found['message']}; {found['remedy']}")
    if proposal["statements"] and hashlib.sha256("\0".join(proposal["statements"]).encode()).hexdigest() != request["statements_digest"]:
        raise Failure("the source's tables have changed since the plan")
    source = (source_of(own, secret, request.get("source_database", ""), request.get("options")) if proposal["statements"] else
              Source(own, {"dbname": own.record.get("source_database", own.database)}))
    source.approved, left = proposal["statements"], []
    if not proposal["summary"]:
        pass
    elif action == "abort":
        left = import_copy.remove(source, progress, skip_source=not source.approved, declared=request.get("declared_roles", []))
    elif action == "cutover":
        import_cutover.cut_over(source, request.get("full_comparison", False), request.get("skip_refresh", []), progress)
    elif can_resume(source):
        import_copy.resume(source, source.connect("control"))
    else:
        import_copy.start(source, progress)
    jobs.update(message=own.record.get("result", import_cutover.describe_leftovers(left).strip()))
    return {}
