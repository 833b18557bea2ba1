"""Reconciles Patroni's key /config with the topology. It uses etcd directly, so that it also works while PostgreSQL is down."""
from __future__ import annotations

import contextlib
import json
import os

import fitness
import repository_check
import validation
from clients import (
    CA,
    CERT,
    DATA,
    KEY,
    Failure,
    Store,
    connect,
    is_server_down,
    patroni,
    pending_pod_restart,
    query,
    read_json,
    replica_of,
    role,
    run,
    slot_of,
    with_module,
)
from validation import MINIMUMS, ORIGINS, STANDBY_LIMITS, Verdict

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, NotRequired, TypedDict

    from clients import ArchiveSettings, Connection, Document, PatroniStatus, StoredSettings

    # The protocol with quorate. The package internal/dbconfig has Go types of the same names.

    class Desired(TypedDict):
        format_version: str
        parameters: dict[str, str]
        clientAuthentication: list[str]
        replicas: int
        storageBytes: int
        memoryLimitBytes: int
        archive: NotRequired[ArchiveSettings]
        failoverTimeoutSeconds: NotRequired[int]
        synchronousStandbys: NotRequired[int]
        readReplicas: NotRequired[list[str]]
        logicalReplication: NotRequired[bool]

    class Change(TypedDict):
        name: str
        before: str
        after: str
        restart: bool

    class Restart(TypedDict):
        order: int
        parameters: list[str]

    class Report(TypedDict, total=False):
        problems: list[str]
        warnings: list[str]
        deferred: str
        ineffective: list[str]
        loaded: bool
        restarts: list[Restart]
        changes: list[Change]
        podRestart: str

MEMBER_ROLES = ["replicator", "rewinder", "quorate"]
DEFAULT_RULES = ["hostssl all +certificate_users all cert", "hostssl all all all scram-sha-256"]

# synchronous_mode quorum can lose acknowledged commits (docs/decisions/postgresql.md).
PATRONI: Document = {
    "synchronous_mode": True, "synchronous_mode_strict": True, "synchronous_node_count": 1, "failsafe_mode": True,
    "loop_wait": 2, "member_slots_ttl": "24h",
    # A primary that does not come back from a crash within this time is replaced.
    "primary_start_timeout": 60,
    # The synchronous standby has every acknowledged commit. Patroni would also count uncommitted WAL, and never promote it after a burst.
    "maximum_lag_on_failover": 1 << 62,
}

# The server drops a client whose host has not responded for two minutes, and ends its transaction.
DEAD_CLIENTS = {
    "tcp_keepalives_idle": "60", "tcp_keepalives_interval": "10", "tcp_keepalives_count": "6", "tcp_user_timeout": "120000",
    "client_connection_check_interval": "10000",
}

# logicalReplication sets these, and logical.py the other two.
LOGICAL = {"wal_level": "logical", "hot_standby_feedback": "on"}
LOGICAL_NAMES = (*LOGICAL, "sync_replication_slots", "synchronized_standby_slots")

# These override /config.
LOCAL_PARAMETERS = {
    "unix_socket_directories": "/tmp", "ssl": "on", "ssl_ca_file": CA, "ssl_cert_file": CERT, "ssl_key_file": KEY,
    "allow_alter_system": "off",
}

# Backends need the rest of the memory limit. With cgroup v2, exceeding it kills the whole container.
MAX_SHARED_PERCENT = 75

# The first launcher that is safe with read replicas, and the WAL senders and slots that they must leave: during the move of a region,
# for three standbys, of which one is being copied, for a second connection of the read replica that is being copied, and a spare one.
CLIENTS_LAUNCHER, RESERVED_SENDERS = 4, 6

MEMORY_LIMIT = int(os.environ.get("QUORATE_MEMORY_LIMIT", 0))  # the init container has none


def internal_rules(generation: str | None = None) -> list[str]:
    """The first matching rule decides, so no later rule can admit an application as an internal role, or to replication."""
    replicator, rewinder, probe = (role(name, generation) for name in MEMBER_ROLES)
    return [
        f"local all postgres,{probe} trust",
        f"local replication {replicator} trust",
        f"hostssl replication {replicator},{rewinder} all cert map=members",
        f"hostssl all {replicator},{rewinder},{probe} all cert map=members",
        "host all postgres,/^(" + "|".join(MEMBER_ROLES) + ")_[0-9a-f]{8}$ all reject",
        "host replication all all reject",
        "hostnossl all all all reject",
    ]


def parameters_of(document: Document) -> dict[str, str]:
    return document.get("postgresql", {}).get("parameters") or {}


def own_parameters(desired: Desired, stored: Document) -> dict[str, str]:
    """Returns the topology's parameters. A value that is already stored keeps its spelling, because a change could restart the server."""
    parameters = {name.lower(): value for name, value in desired["parameters"].items()}
    return {name: value if parameters_of(stored).get(name) == value else validation.respell(name, value)
            for name, value in parameters.items()}


def desired_document(desired: Desired, stored: Document, generation: str | None = None) -> Document:
    """Returns the value of /config. Of the stored one, it keeps an operator's pause and the state after a recovery."""
    archive, single_copy = desired.get("archive"), stored.get("quorate", {}).get("single_copy")
    parameters = {
        **{name: str(limits[0]) for name, limits in STANDBY_LIMITS.items()},
        "reserved_connections": "3",  # for pg_rewind and probes
        # An absent standby must not fill the volumes with WAL.
        "max_slot_wal_keep_size": f"{max(desired['storageBytes'] // 4 >> 20, 128)}MB",
        # archive_mode is always on, because changing it needs a restart.
        "archive_mode": "on", "archive_command": "python3 /scripts/admin.py pgbackrest archive-push %p" if archive else "true",
        **({"archive_timeout": "60s"} if archive else {}),
        **DEAD_CLIENTS,
        **own_parameters(desired, stored),
        **(LOGICAL if desired.get("logicalReplication") else {}),
    }
    rules = internal_rules(generation) + (desired["clientAuthentication"] or DEFAULT_RULES)
    pause: Document = {"pause": stored["pause"]} if "pause" in stored else {}
    own: StoredSettings = {}
    if archive:
        own["archive"] = archive
    if single_copy:
        own["single_copy"] = single_copy
    if (count := desired.get("synchronousStandbys", 1)) > 1:
        own["synchronous_standbys"] = count
    ttl = desired.get("failoverTimeoutSeconds", 20)
    timing: Document = {"ttl": ttl, "retry_timeout": (ttl - PATRONI["loop_wait"]) // 2}  # the longest that Patroni allows
    slots: Document = {}
    if readers := desired.get("readReplicas"):  # Patroni keeps these on every member, so that they survive a failover
        slots = {"slots": {slot_of(name): {"type": "physical"} for name in readers}}
    if desired.get("logicalReplication"):  # Patroni would drop these
        slots["ignore_slots"] = [{"type": "logical"}, {"name": fitness.PLACEHOLDER_SLOT}]
    return {
        **PATRONI, **timing, **pause, **slots, "synchronous_mode_strict": single_copy != "accepted", "synchronous_node_count": count,
        "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": parameters, "pg_hba": rules},
        "quorate": own,
    }


def limits_of(document: Document) -> dict[str, str]:
    """Returns the parameters that size the server's shared state."""
    return {name: value for name, value in document["postgresql"]["parameters"].items() if name in (*MINIMUMS, ORIGINS)}


def flatten(document: Document) -> dict[str, str]:
    """Returns a document's settings as text, under the names that a plan shows."""
    server = document.get("postgresql") or {}
    others = {f"patroni.{name}": value for name, value in document.items() if name not in ("postgresql", "quorate", "slots")}
    if document.get("slots"):
        others["replication slots"] = ", ".join(sorted(document["slots"]))
    archive: dict[str, Any] = dict(document.get("quorate", {}).get("archive", {}))
    others.update({f"archive.{name}": value for name, value in {**archive.pop("repository", {}), **archive}.items()})
    others.update({f"patroni.postgresql.{name}": value for name, value in server.items() if name not in ("parameters", "pg_hba")})
    rules, expected = server.get("pg_hba") or [], internal_rules()
    internal = len(expected) if rules[:len(expected)] == expected else 0
    settings = {**others, **(server.get("parameters") or {}), **{f"clientAuthentication[{i}]": r for i, r in enumerate(rules[internal:])}}
    settings["internal authentication rules"] = "present" if internal else "changed"
    return {name: (value if isinstance(value, str) else json.dumps(value)) or "''" for name, value in settings.items()}


def memory_limit(desired: Desired) -> int:
    """Parameters change before the pods do, so they must fit both the current and the desired limit."""
    return min(MEMORY_LIMIT, desired["memoryLimitBytes"] or MEMORY_LIMIT)


def judge(document: Document, desired: Desired, stored: Document) -> Verdict:
    """Checks the repository. It then checks parameters and authentication rules with this image's server, on an empty database."""
    archive, parameters = desired.get("archive"), document["postgresql"]["parameters"]
    problem = repository_check.find_problem(archive, stored.get("quorate", {}).get("archive")) if archive else None
    problems = [problem] if problem else []
    problems += [f"spec.logicalReplication manages {name}; remove it from spec.parameters"
                 for name, value in own_parameters(desired, stored).items()
                 if desired.get("logicalReplication") and name in LOGICAL_NAMES and value != LOGICAL.get(name)]
    needed, too_low = len(desired.get("readReplicas", [])) + RESERVED_SENDERS, []
    for name in "max_wal_senders", "max_replication_slots":
        if "slots" in document and (value := parameters.get(name, str(MINIMUMS[name]))).isdigit() and int(value) < needed:
            too_low.append(f"{name} must be at least")
            problems.append(f"with these read replicas, {name} must be at least {max(needed, MINIMUMS[name])}, so that a member can still "
                            "be repaired")
    # A running database keeps the shared_buffers that it has.
    is_kept = parameters.get("shared_buffers") == parameters_of(stored).get("shared_buffers")
    percent = 100 if is_kept else MAX_SHARED_PERCENT
    verdict = validation.judge(parameters, document["postgresql"]["pg_hba"], parameters_of(stored), memory_limit(desired) >> 20, percent,
                               desired["storageBytes"] >> 20)
    verdict.problems = problems + [other for other in verdict.problems if not other.startswith(tuple(too_low))]
    return verdict


def admit_replication_clients(store: Store, desired: Desired) -> tuple[Desired, Verdict, str]:
    """With an earlier launcher, they could acknowledge commits. The launcher of a member that is down is unknown, so the first ones then
    wait, and its repair can proceed. Returns what can be applied, and why the rest has to wait."""
    stored = store.json("config")
    if not (desired.get("readReplicas") or desired.get("logicalReplication")) or stored.get("slots") or stored.get("ignore_slots"):
        return desired, Verdict(), ""
    features = ["adding a read replica"] if desired.get("readReplicas") else []
    features += ["enabling logical replication"] if desired.get("logicalReplication") else []
    if down := [replica_of(name) for name, version in store.launchers().items() if not version]:
        rest: Desired = {**desired, "readReplicas": [], "logicalReplication": False}
        return rest, Verdict(), f"{' or '.join(features)} needs every member, but {down[0]} is not running"
    verdict = Verdict()
    for feature in features:
        try:
            store.require_launcher(CLIENTS_LAUNCHER, feature)
        except Failure as failure:
            verdict.problems.append(str(failure))
    return desired, verdict, ""


def loaded_document() -> Document:
    """Patroni saves /config once it has reloaded PostgreSQL with it."""
    document: Document = read_json(f"{DATA}/patroni.dynamic.json")
    return document


def differences(before: dict[str, str], after: dict[str, str]) -> set[str]:
    return {name for name in {*before, *after} if before.get(name) != after.get(name)}


def plan_restarts(connection: Connection, status: PatroniStatus, parameters: dict[str, str],
                  changed: set[str]) -> tuple[list[Restart], set[str]]:
    """Returns this replica's restarts, and the changed parameters that need one.

    Standbys restart first (order 1), because they need a raised limit before the primary has it, and show whether the server starts at
    all. The primary follows (2). A standby cannot lower a limit before the primary has, so that comes last (3)."""
    rows = query(connection, "select lower(name), setting, pending_restart, boot_val from pg_settings where context = 'postmaster'")
    live = {name: setting for name, setting, *_ in rows}
    # The server asks for a restart for any parameter that is removed, also if it was empty.
    unset = with_module({})
    unused = {name for name, setting, _, default in rows if name not in parameters and default == "" and setting in ("", unset.get(name))}
    needs_restart = changed & set(live) - unused
    pending = needs_restart | {name for name, _, flag, _ in rows if flag} | set(status.get("pending_restart_reason", {}))
    pending = pending - unused - set(STANDBY_LIMITS) | {name for name in STANDBY_LIMITS if parameters[name] != live[name]}
    if status["role"] == "primary":
        by_order = {2: pending}
    else:
        lowered = {name for name in pending & set(STANDBY_LIMITS) if parameters[name].isdigit() and int(parameters[name]) < int(live[name])}
        by_order = {1: pending - lowered, 3: lowered}
    return [{"order": order, "parameters": sorted(names)} for order, names in by_order.items() if names], needs_restart


def compare(text: str) -> None:
    store = Store()
    stored = store.json("config")
    desired, admission, deferred = admit_replication_clients(store, json.loads(text))
    document = desired_document(desired, stored)
    before, after = flatten(stored), flatten(document)
    changed = differences(before, after)
    needs_check = changed or memory_limit(desired) < MEMORY_LIMIT
    verdicts = [judge(document, desired, stored), admission] if needs_check else []
    report: Report = {"loaded": True, "restarts": []}
    if deferred:
        report["deferred"] = deferred
    needs_restart: set[str] = set()
    # A server that is down gets the configuration when it starts.
    if run("pg_isready", "--quiet", "--username=postgres").returncode not in (1, 2):
        loaded = loaded_document()
        report["loaded"] = all(loaded.get(key) == stored.get(key) for key in ("postgresql", "quorate"))
        connection, parameters, is_loaded = connect(), parameters_of(document), report["loaded"] and not changed
        report["restarts"], needs_restart = plan_restarts(connection, patroni("/patroni"), parameters, differences(flatten(loaded), after))
        verdicts.append(validation.judge_running(connection, parameters, is_loaded, desired["storageBytes"] >> 20))
        if is_loaded and (ineffective := validation.find_ineffective(connection, own_parameters(desired, stored))):
            report["ineffective"] = ineffective
    report["problems"] = [problem for verdict in verdicts for problem in verdict.problems]
    if warnings := [warning for verdict in verdicts for warning in verdict.warnings]:
        report["warnings"] = warnings
    report["changes"] = [{"name": name, "before": before.get(name, ""), "after": after.get(name, ""), "restart": name in needs_restart}
                         for name in sorted(changed)]
    with contextlib.suppress(Failure):  # a Patroni that is not running yet starts with these scripts
        if reason := pending_pod_restart(patroni("/patroni")):
            report["podRestart"] = reason
    print(json.dumps(report))


def configure(text: str) -> None:
    store = Store()
    if not store.text("initialize"):
        raise Failure("the database is not initialised")
    desired, admission, _ = admit_replication_clients(store, json.loads(text))
    document = desired_document(desired, store.json("config"))
    if problems := judge(document, desired, store.json("config")).problems + admission.problems:
        raise Failure("; ".join(problems))
    store.put({"config": json.dumps(document)})


def restart() -> None:
    """Restarts PostgreSQL in its role. A primary that restarted as a standby would keep a limit that was lowered."""
    if not is_server_down():  # a consumer may have created a slot since the plan
        with contextlib.closing(connect()) as connection:
            for problem in validation.logical_slot_problems(connection, parameters_of(loaded_document())):
                raise Failure(problem)
    print(patroni("/restart", {}, timeout=580))
