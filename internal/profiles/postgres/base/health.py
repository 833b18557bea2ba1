"""Queries for health checks, progress and drills."""
from __future__ import annotations

import glob
import json
import os
import re
import threading

import fitness
import probes
from clients import (
    AWAIT_STANDBY,
    CLUSTER,
    DATA,
    IS_MEMBER,
    LOGS,
    NAME,
    POD,
    REPLACE,
    ZONE,
    Failure,
    Store,
    connect,
    is_server_down,
    patroni,
    pending_pod_restart,
    query,
    read_identity,
    read_json,
    replica_of,
    role,
)

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection, PatroniStatus, SingleCopy

MAX_REPLAY_LAG = 64 << 20
# At this age, PostgreSQL stops assigning transaction IDs.
ID_AGE_LIMIT = (1 << 31) - 3_000_001

# A synchronous_commit from ALTER ROLE or ALTER DATABASE hides the server's own. The diagnosis reports it.
MEMBER_STATE = """
select pg_is_in_recovery(), (select status from pg_stat_wal_receiver),
  pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn(), case when pg_is_in_recovery() then pg_is_wal_replay_paused() end,
  (select json_object_agg(name, case when source in ('global', 'database', 'user', 'database user') then 'on' else reset_val end)
    from pg_settings where name in ('synchronous_standby_names', 'synchronous_commit', 'fsync', 'full_page_writes'))
"""


def single_copy(store: Store) -> SingleCopy | None:
    """After a recovery, a primary without a standby counts as healthy, so that one can be added. The archive's status reports it."""
    return store.json("config").get("quorate", {}).get("single_copy")


def weakened_setting(store: Store, live: dict[str, str], is_primary: bool, allows_wildcard: bool) -> str | None:
    """Returns the first setting with which an acknowledged commit could be lost, or None. The server's own values count."""
    config = store.json("config")
    is_accepted = single_copy(store) == "accepted"
    for name in ("synchronous_mode", "failsafe_mode", *([] if is_accepted else ["synchronous_mode_strict"])):
        if config.get(name) not in (True, "on"):
            return f"{name} is {json.dumps(config.get(name))} in Patroni; run `quorate apply`"
    allowed = {"synchronous_commit": ("on", "remote_apply"), "fsync": ("on",), "full_page_writes": ("on",)}
    for name, values in allowed.items():
        if live[name] not in values:
            return f"{name} is {live[name]}; run `quorate apply`, and remove {name} from postgresql.auto.conf"
    names = live["synchronous_standby_names"]
    count = names.count('"') // 2  # a quorum is safe only if it needs every standby in it
    is_safe = re.fullmatch(rf'"[^"]+"|(ANY {count}|\d+) \(("[^"]+",?)+\)', names) or names == "*" and allows_wildcard
    if is_primary and not is_accepted and not is_safe:
        return f"synchronous_standby_names is '{names}'; run `quorate apply`, and remove it from postgresql.auto.conf"
    return None


def rejoin_failure() -> str:
    return str(read_json(fitness.REJOIN_FAILURE).get("message", ""))


def why_writes_fail(primary: Connection) -> str:
    if problem := fitness.volume_problem(fitness.NO_SPACE):
        return f"its volume is {problem}"
    exhausted = query(primary, f"select 1 from pg_database where greatest(age(datfrozenxid), mxid_age(datminmxid)) >= {ID_AGE_LIMIT}")
    return "it has run out of transaction IDs; see `quorate status`" if exhausted else ""


def describe_hung_sender(store: Store) -> str:
    """Returns "" unless the primary reports that this standby's WAL sender hangs."""
    leader = store.text("leader")
    is_hung = NAME in store.member(leader).get("tags", {}).get("hung_senders", ())
    return f"its WAL sender in the primary {replica_of(leader)} hangs" if is_hung else ""


def why_not_streaming(store: Store, status: PatroniStatus) -> str:
    """Suggests a replacement only if the primary shows that this standby cannot catch up."""
    leader = store.text("leader")
    if problem := fitness.volume_problem(fitness.ROOMY):  # which also postpones a pg_rewind
        return f"its volume is {problem.replace('full', 'full or nearly so')}"
    if leader in ("", NAME):
        return "there is no primary yet"
    if reason := describe_hung_sender(store):
        return reason
    [(position,)] = query(connect(), "select greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'")
    try:
        [(is_standby, oldest)] = query(connect(role("rewinder"), f"{leader}.{ZONE}"), "select pg_is_in_recovery(), min(substr(name, 9)) "
                                       "from pg_ls_dir('pg_wal', true, false) name where name ~ '^[0-9A-F]{24}$'")
    except Failure as failure:
        return f"the primary {replica_of(leader)} is down, or the network to it is: {failure}"
    if not is_standby and oldest and position < (int(oldest[:8], 16) << 32) + (int(oldest[8:], 16) << 24):
        return f"the primary no longer has the WAL that it needs; run `{REPLACE}`"
    if any(timeline == status.get("timeline") and position > end for timeline, end, *_ in json.loads(store.text("history") or "[]")):
        return f"it has diverged from the primary, and Patroni rewinds it. If {LOGS} shows that pg_rewind has failed, run `{REPLACE}`"
    return f"it is connecting; if that persists, see {LOGS}"


def find_problem(status: PatroniStatus, stall: str) -> tuple[str, str] | None:
    """Returns a column of the health table and its reason, or None."""
    try:
        store = Store()
    except Failure as failure:
        return "etcd_unhealthy", f"{failure}; see `quorate logs {CLUSTER}/{POD} --container etcd`"
    if store.json("config").get("pause"):
        return "paused", "run `patronictl resume` in any replica"
    if status["state"] != "running":
        problem = fitness.volume_problem()
        return "stopped", f"its volume is {problem}" if problem else f"{rejoin_failure() or status['state']}; if that persists, see {LOGS}"
    [(is_standby, receiver, lag, replay_paused, live)] = query(connection := connect(), MEMBER_STATE)
    # An earlier launcher sets the wildcard itself. A health problem would block the restart that ends that.
    if reason := weakened_setting(store, live, not is_standby, bool(pending_pod_restart(status))):
        return "weakened", reason
    if not is_standby and store.text("leader") != NAME:
        return "unlocked", "Patroni demotes it"
    if not is_standby and not store.synchronous_standbys() and not single_copy(store):
        return "no_failover_candidate", "Patroni selects one as soon as a standby has caught up"
    if not is_standby and stall and not single_copy(store):
        return "no_failover_candidate", probes.describe_stall(stall)
    if not is_standby and fitness.read_watchdog().get("closed_port") == fitness.API_PORT:
        return "unreachable", probes.describe_closed_api()
    if not is_standby and (reason := why_writes_fail(connection)):
        return "stopped", reason
    if stall in (fitness.RECEIVER_HUNG, fitness.REPLAY_HUNG):
        return "not_streaming" if stall == fitness.RECEIVER_HUNG else "replay_lagging", probes.describe_stall(stall)
    if is_standby and receiver != "streaming":
        return "not_streaming", why_not_streaming(store, status)
    # An idle WAL receiver notices a blocked port only after wal_receiver_timeout.
    if is_standby and (leader := store.text("leader")) and (reason := probes.why_unreachable(leader)):
        return "not_streaming", f"the primary {replica_of(leader)} is unreachable: {reason}"
    # Replay pauses if the primary has a higher limit, such as max_connections. A health problem would block the restart that resumes it.
    is_behind = stall == fitness.REPLAY_BLOCKED or (lag or 0) > MAX_REPLAY_LAG
    if is_standby and is_behind and not (replay_paused and status.get("pending_restart")):
        cause = "; replay is paused, run pg_wal_replay_resume()" if replay_paused else "; replay waits for a query" * bool(stall)
        return "replay_lagging", f"{int(lag or 0) >> 20} MiB{cause}"
    return None


def member() -> None:
    if (stall := probes.find_stall()) in (fitness.VOLUME_STALLED, fitness.SERVER_STALLED):  # a query may never return
        store = Store(stale=True)
        print(json.dumps({"role": "primary" if store.text("leader") == NAME else "replica", "stopped": True,
                          "database_system_identifier": store.text("initialize"), "reason": probes.describe_stall(stall)}))
        return
    status = patroni("/patroni")
    row: dict[str, object] = {key: status.get(key) for key in ("role", "database_system_identifier")}
    if problem := find_problem(status, stall):
        row.update({problem[0]: True, "reason": problem[1]})
    print(json.dumps(row))


def identify(host: str) -> None:
    """Prints the identity of the replica that a name leads to, once its PostgreSQL port works too."""
    status = patroni("/patroni", host=host)
    connect(role("quorate"), host)
    print(f"{status['database_system_identifier']}/{status['patroni']['name']}")


def progress() -> None:
    """Prints a number that rises while pg_basebackup or pg_rewind copies files, and while the server replays WAL."""
    size, segment = 0, ""
    for directory, _, files in os.walk(DATA):
        for name in files:
            try:
                size += os.stat(f"{directory}/{name}").st_size
            except FileNotFoundError:
                pass
    for title in glob.glob("/proc/[0-9]*/cmdline"):
        try:
            with open(title, errors="replace") as file:
                if recovering := re.search(r"startup recovering ([0-9A-F]{24})", file.read()):
                    segment = recovering[1]
        except OSError:
            pass
    if segment:
        print(f"replaying WAL segment {segment}\nprogress {size + (int(segment[8:16], 16) << 32) + (int(segment[16:], 16) << 24)}")
    elif size:
        print(f"the data directory has {size >> 20} MiB\nprogress {size}")


def database_id() -> None:
    print(read_identity().get("generation", ""))


def quorum_read() -> None:
    """No read needs a standby, so this commits an empty WAL message."""
    commit("select 1" if single_copy(Store(stale=True)) else "select pg_logical_emit_message(true, 'quorate', '')")


def no_quorum() -> None:
    """A replica has no quorum if it knows of no primary, and no WAL reaches or leaves it. This fails if it cannot tell."""
    try:
        if Store().text("leader"):
            return
    except Failure:
        pass
    try:
        if query(connect(), "select 1 from pg_stat_wal_receiver where status = 'streaming' "
                            f"union select 1 from pg_stat_replication where {IS_MEMBER}"):
            return
    except Failure:
        if not is_server_down():
            raise
    print("no primary")


def commit(statement: str) -> None:
    """Runs a statement on the primary, and succeeds only if a standby has confirmed its commit."""
    leader = Store(stale=True).text("leader")
    if not leader:
        raise Failure("there is no primary")
    connection = connect(role("quorate"), f"{leader}.{ZONE}")
    # statement_timeout does not cover the wait for a standby. A commit that is cancelled there succeeds with a warning.
    timer = threading.Timer(4, connection.cancel)
    timer.daemon = True
    timer.start()
    rows = query(connection, f"select {AWAIT_STANDBY}; {statement}")
    if connection.notices:
        raise Failure("no standby confirmed the commit")
    for row in rows:
        print(*row)
