"""What `quorate status` shows besides the health check. It reports what it can if etcd, Patroni or the server is down."""
from __future__ import annotations

import contextlib
import json
import os
import re
import time

import archive
import fitness
import import_state
import probes
import slot_findings
import volume
from clients import (
    CANCELLABLE,
    CLUSTER,
    DATA,
    IS_REQUIRED,
    LOGS,
    NAME,
    POD,
    REPLACE,
    VOLUME,
    Failure,
    Store,
    connect,
    etcd,
    has_data,
    has_module,
    is_server_down,
    patroni,
    pending_pod_restart,
    query,
    read_json,
    replica_of,
)
from health import ID_AGE_LIMIT, describe_hung_sender

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import NotRequired, TypedDict

    # The protocol with quorate. The package internal/diagnosis has Go types of the same names.

    class Finding(TypedDict):
        code: str
        message: str
        next: str
        blocks: NotRequired[bool]
        loses_commits: NotRequired[bool]

    class Usage(TypedDict):
        used_bytes: int
        capacity_bytes: int

    class Follower(TypedDict):
        replica: str
        acknowledges: bool
        delay_seconds: float | None

    class Report(TypedDict, total=False):
        format_version: str
        writable: bool
        cause: Finding
        volume: Usage
        findings: list[Finding]
        followers: list[Follower]

    class Server(TypedDict):
        """The result of SERVER."""
        standby: bool
        connections: int
        connection_limit: int
        id_age: int
        oldest_database: str
        has_synchronous_standby: bool
        seconds_since_crash: float | None
        archiver_failed: bool | None
        has_module: bool
        is_streaming: bool
        checksum_failures: int | None
        asynchronous_settings: list[tuple[str | None, str | None, str]] | None
        standbys: list[tuple[str, bool, float | None, bool]] | None

# After a crash, the postmaster starts a new checkpointer. A standby replies at least every ten seconds.
SERVER = f"""
select row_to_json(s) from (select pg_is_in_recovery() as standby,
  (select count(*) from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid()) as connections,
  current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
    - current_setting('reserved_connections')::int as connection_limit,
  greatest(age(datfrozenxid), mxid_age(datminmxid)) as id_age, datname as oldest_database,
  current_setting('synchronous_standby_names') = '' or exists (select from pg_stat_replication where {IS_REQUIRED})
    as has_synchronous_standby,
  (select extract(epoch from now() - backend_start) from pg_stat_activity
    where backend_type = 'checkpointer' and backend_start > pg_postmaster_start_time() + '5s') as seconds_since_crash,
  (select last_failed_time > coalesce(last_archived_time, '-infinity') from pg_stat_archiver) as archiver_failed,
  exists (select from pg_settings where name = '{CANCELLABLE}') as has_module,
  exists (select from pg_stat_wal_receiver) as is_streaming,
  (select sum(checksum_failures) from pg_stat_database) as checksum_failures,
  (select json_agg(json_build_array(quote_ident(rolname), quote_ident(d.datname), option_value) order by rolname, d.datname)
    from pg_db_role_setting left join pg_roles r on r.oid = setrole left join pg_database d on d.oid = setdatabase,
      pg_options_to_table(setconfig)
    where option_name = 'synchronous_commit' and option_value !~* '^(on|true|yes|1|remote_apply)$' and rolcanlogin is not false)
    as asynchronous_settings,
  (select json_agg(json_build_array(application_name, {IS_REQUIRED}, extract(epoch from
    case current_setting('synchronous_commit') when 'remote_apply' then replay_lag else flush_lag end),
    reply_time > now() - interval '20s') order by application_name)
    from pg_stat_replication where state = 'streaming' and usename ~ '^replicator_') as standbys
  from pg_database order by id_age desc limit 1) s
"""

RECENT_SECONDS = 600
CONNECTION_PERCENT = 90
ID_AGE_WARNING = 1_000_000_000

EXPAND = "increase storage.size, then run `quorate apply` to expand the PVCs"


def finding(code: str, message: str, next_step: str) -> Finding:
    return {"code": code, "message": message, "next": next_step}


def volume_finding() -> Finding | None:
    problem = fitness.volume_problem()
    if problem == "read-only":
        return finding("volume-read-only", "its volume is read-only or failing", "check the node's kernel log and the storage, then run "
                       f"`quorate restart {CLUSTER}/{POD}` to mount the volume again")
    return finding("volume-full", f"its volume is full ({fitness.free_bytes() >> 20} MiB free)", EXPAND) if problem else None


def stall_finding(code: str) -> Finding:
    restart = "wait: it restarts its server once the primary commits through the other standby. If that standby is down, repair it first"
    return finding(code, probes.describe_stall(code), {
        fitness.VOLUME_STALLED: "check the node's kernel log and the storage",
        fitness.SERVER_STALLED: f"check the node and {LOGS}, then run `quorate restart {CLUSTER}/{POD}`",
        fitness.UNREACHABLE: f"check the firewalls, NetworkPolicies, load balancers and DNS records of {CLUSTER}, and {LOGS}",
        fitness.RECEIVER_HUNG: restart, fitness.REPLAY_HUNG: restart,
        fitness.REPLAY_BLOCKED: "run pg_wal_replay_resume() in that replica, or end the query",
    }.get(code, "check the standbys, and the network to them"))


def data_findings(server: Server | None) -> Iterator[Finding]:
    if server and server["checksum_failures"] or os.path.exists(fitness.CHECKSUM_FAILURE):
        yield finding("checksum-failures", "it has read a corrupt data page", f"see {LOGS}, check the storage, and run `{REPLACE}`")
    if failure := read_json(fitness.REJOIN_FAILURE):
        yield finding(failure["code"], failure["message"], "fix that cause, and it retries within five minutes"
                      + f", or run `{REPLACE}`" * (failure["code"] == "rewind-fails"))


def route_finding(store: Store) -> Finding | None:
    """Nothing else needs that route until a failover."""
    for name in fitness.read_watchdog().get("unreachable", ()):
        if store.member(name).get("replication_state") == "streaming" and probes.why_unreachable(name):
            return finding("standby-unreachable", f"it cannot connect to port 5432 of {replica_of(name)}, so commits may not resume if the "
                           "primary fails", "check the network between their clusters")
    for name in fitness.read_watchdog().get("api_unreachable", ()):
        if store.member(name).get("replication_state") == "streaming":
            return finding("standby-unreachable", f"it cannot connect to port 8008 of {replica_of(name)}, so the endpoints may not find "
                           "that replica if it becomes the primary", "check the network between their clusters")
    return None


def watchdog_findings(stall: str, store: Store | None) -> Iterator[Finding]:
    seen = fitness.read_watchdog()
    if stall in fitness.STANDBY_STALLS:
        yield stall_finding(stall)
    if seen.get("closed_port") == fitness.API_PORT:
        yield finding("api-unreachable", probes.describe_closed_api(),
                      f"check the firewalls, NetworkPolicies and load balancers of {CLUSTER}, and {LOGS}")
    wait = "wait: unless Patroni is paused, the primary restarts PostgreSQL after five minutes, which closes all client connections"
    for name in seen.get("hung_senders", ()):
        yield finding("wal-sender-hung", f"its WAL sender for {replica_of(name)} hangs, and keeps that standby from streaming", wait)
    if store and (message := describe_hung_sender(store)):
        yield finding("wal-sender-hung", message, wait)


def module_finding(server: Server | None) -> Finding | None:
    """It is no health problem, because that would block the upgrade. A standby that does not stream has more urgent findings."""
    if not server or server["has_module"] or server["standby"] and not server["is_streaming"]:
        return None
    return finding("commit-module-missing", "the guarantee that no acknowledged commit is lost does not hold: without the module "
                   "quorate_commit, a cancelled commit can succeed on the primary alone",
                   "run `quorate restart`" if has_module() else
                   "build an image from docs/examples/postgres/Dockerfile, set spec.image to it, and run `quorate apply`")


def crash_finding(server: Server | None) -> Finding | None:
    """A Patroni without patches.py records no crashes."""
    count = fitness.count_crashes(fitness.read_history(), time.time() - RECENT_SECONDS)
    seconds = server["seconds_since_crash"] if server else None
    if not count and (seconds is None or seconds > RECENT_SECONDS):
        return None
    return finding("recent-crash", f"its server has crashed {f'{count} times' if count > 1 else 'once'} in the last ten minutes",
                   f"see {LOGS}. Signal 9 usually means that the memory limit is too low")


def id_age_finding(server: Server) -> Finding:
    return finding("transaction-id-age", f"database {server['oldest_database']} has a transaction ID age of {server['id_age']}, and "
                   "writes stop at about 2.1 billion", "end old and prepared transactions, then run VACUUM in that database")


def connection_finding(message: str) -> Finding:
    return finding("connections-exhausted", message, "close idle connections, use a pooler, or raise max_connections in spec.parameters")


def asynchronous_finding(settings: list[tuple[str | None, str | None, str]]) -> Finding:
    """It is no health problem, because that would block rollouts."""
    role, database, value = settings[0]
    subject = f"ROLE {role or 'ALL'}"
    if database:
        subject = f"{subject} IN DATABASE {database}" if role else f"DATABASE {database}"
    others = f" (and {len(settings) - 1} more in pg_db_role_setting)" if settings[1:] else ""
    return {**finding("asynchronous-commits", f"{subject} has synchronous_commit = {value}{others}, so a failover can lose "
                      "acknowledged commits", f"run ALTER {subject} RESET synchronous_commit in `quorate sql`, then reconnect the "
                      "applications"), "loses_commits": True}


def server_findings(server: Server) -> Iterator[Finding]:
    if server["connections"] * 100 >= server["connection_limit"] * CONNECTION_PERCENT:
        yield connection_finding(f"{server['connections']} connections are open, and applications can have {server['connection_limit']}")
    if server["standby"]:
        return
    if server["asynchronous_settings"]:
        yield asynchronous_finding(server["asynchronous_settings"])
    if server["id_age"] >= ID_AGE_WARNING:
        yield id_age_finding(server)
    backlog = archive.waiting_wal(server["archiver_failed"])
    if backlog["failing"] and archive.stored_settings().get("archive"):
        yield finding("archiving-fails", f"archiving fails, and {backlog['waiting_bytes'] >> 20} MiB of WAL are waiting",
                      f"check the repository and its Secret, and see {LOGS}")
    if label := archive.damaged_backup():
        yield finding("backup-damaged", f"the latest backup, {label}, contains corrupt pages", archive.REPAIR_BACKUP)


def pod_findings() -> Iterator[Finding]:
    if outside := [path for path in volume.tablespaces(DATA) if not path.startswith(f"{VOLUME}/")]:
        yield finding("tablespace-outside-volume", f"the tablespace in {outside[0]} is not on the data volume, so a new pod or a restore "
                      "may lack it", "move its tables with ALTER TABLE ... SET TABLESPACE, and drop it")
    try:
        if reason := pending_pod_restart(patroni("/patroni", timeout=1)):
            yield finding("restart-pending", reason, "run `quorate apply`")
        elif not fitness.read_watchdog():
            yield finding("watchdog-down", "its watchdog is not reporting, so a stall may cause no failover",
                          f"see {LOGS}, and run `quorate restart {CLUSTER}/{POD}`")
    except Failure:
        pass  # it starts with the current scripts


def read_store() -> tuple[Store | None, Finding | None]:
    """Without a leader, a read would wait for its timeout."""
    try:
        if int(etcd("maintenance/status", {}).get("leader", 0)):
            return Store(), None
    except Failure:
        return None, None  # the health check reports it
    return None, finding("cut-off", "its etcd member cannot reach the others", f"check the network between {CLUSTER} and the other "
                         "clusters: routes, firewalls, NetworkPolicies and DNS")


def why_primary_cannot_commit(store: Store, server: Server | None, findings: list[Finding], stall: str) -> Finding | None:
    """The member holds the leader key. Without server, it is down."""
    causes = {found["code"]: found for found in findings}
    broken = causes.get("volume-read-only") or causes.get("volume-full")
    if not server or server["standby"]:
        return broken or causes.get("recent-crash") or finding("server-down", "its server is not running as the primary", f"see {LOGS}")
    if broken and (broken["code"] == "volume-read-only" or fitness.free_bytes() < fitness.NO_SPACE):
        return broken
    if server["id_age"] >= ID_AGE_LIMIT:
        return id_age_finding(server)
    if server["has_synchronous_standby"] or stall == fitness.UNREACHABLE:
        return stall_finding(stall) if stall else None
    if store.json("config").get("quorate", {}).get("single_copy"):
        return finding("no-standby", "it has had no standby since the recovery, so commits wait",
                       "add regions to the topology, and run `quorate apply`")
    return finding("no-standby", "it has no synchronous standby, so commits wait",
                   "bring a standby back, as `quorate explain no-standby` describes")


def why_there_is_no_primary(store: Store) -> Finding:
    if NAME in store.eligible_members() and (broken := volume_finding()):
        return broken
    if store.json("config").get("pause"):
        return finding("no-leader", "no replica is the primary, and Patroni is paused", "run `patronictl resume` in any replica")
    names = [replica_of(name) for name in store.eligible_members()]
    return finding("no-leader", f"no replica is the primary, and only {' or '.join(names) or 'the last one'} may be promoted",
                   "if that lasts longer than a minute, bring that replica back, or see `quorate explain guides/postgres-recovery`")


def find_followers(server: Server, store: Store | None) -> Iterator[Follower]:
    """Only these standbys count towards the fault tolerance."""
    seen = fitness.read_watchdog()
    for name, is_synchronous, delay, has_replied in server["standbys"] or ():
        is_replying = has_replied or name in seen.get("replying", ())  # reply_time depends on the standby's clock
        is_stalled = store and store.member(name).get("tags", {}).get("stall")
        if is_replying and not is_stalled and re.fullmatch(r"[a-z0-9-]+-\d+\.[a-z0-9-]+", name):
            yield {"replica": replica_of(name), "acknowledges": is_synchronous, "delay_seconds": delay}


def report_stall(code: str) -> None:
    """It uses neither the volume nor the server."""
    report: Report = {"format_version": "1.0", "findings": [stall_finding(code)]}
    with contextlib.suppress(Failure):
        if (store := Store(stale=True)).json("sync").get("leader") == NAME:
            for name in [] if fitness.read_watchdog().get("obstacle") else store.synchronous_standbys()[:1]:
                report["findings"][0]["next"] += f". Wait for the failover, or run `quorate switchover {replica_of(name)}`"
            report.update({"writable": False, "cause": report["findings"][0]})
    print(json.dumps(report))


def diagnose() -> None:
    if (stall := probes.find_stall()) in (fitness.VOLUME_STALLED, fitness.SERVER_STALLED):
        return report_stall(stall)
    usage = os.statvfs(VOLUME)
    capacity = usage.f_blocks * usage.f_frsize
    report: Report = {"format_version": "1.0", "volume": {"used_bytes": capacity - fitness.free_bytes(), "capacity_bytes": capacity}}
    store, cut_off = read_store()
    server: Server | None = None
    found: list[Finding | None] = [volume_finding(), cut_off, *watchdog_findings(stall, store)]
    is_known = True  # that the server is down, if it does not respond
    try:
        [(server,)] = query(connection := connect(), SERVER)
    except Failure as failure:
        found.append(stall_finding(fitness.SERVER_STALLED) if probes.has_timed_out(failure) else None)
        is_known = not probes.has_timed_out(failure) and is_server_down()
        found.append(connection_finding("all connections are in use") if "too many clients" in str(failure) else None)
    if server:  # if these queries fail, the command does, so that no disruption proceeds without them
        found += slot_findings.find(connection, server["standby"])
        found += [] if server["standby"] else import_state.findings(connection)
    elif not is_known and read_json(f"{DATA}/patroni.dynamic.json").get("ignore_slots"):  # logical replication is enabled
        found.append({**finding("slot-unsynchronised", "its slots are unknown, because its server does not answer", f"see {LOGS}"),
                      "blocks": True})
    found += [*data_findings(server), route_finding(store) if store and server else None]
    found += [crash_finding(server), *(server_findings(server) if server else ()), *pod_findings(), module_finding(server)]
    findings = [item for item in found if item]
    if store and store.text("leader") == NAME and is_known:
        cause = why_primary_cannot_commit(store, server, findings, stall)
        report.update({"writable": False, "cause": cause} if cause else {"writable": True})
    elif store and store.text("initialize") and not store.text("leader") and has_data():
        report.update({"writable": False, "cause": why_there_is_no_primary(store)})
    if server and not server["standby"] and server["standbys"]:
        report.update({"format_version": "1.1", "followers": list(find_followers(server, store))})
    if any("blocks" in item for item in findings):
        report["format_version"] = "1.2"
    if any("loses_commits" in item for item in findings):
        report["format_version"] = "1.3"
    print(json.dumps({**report, "findings": findings}))
