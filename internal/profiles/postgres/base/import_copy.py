"""Starts an import, keeps its guard slot current, resumes it after a change of the primary, and removes it."""
from __future__ import annotations

import contextlib
import json
import subprocess
import time

import import_deferred
import import_inventory
import import_settings
import import_tables
import jobs
from clients import Failure, query, read_json, write_json
from import_findings import Findings
from import_roles import Roles
from import_schema import restore_script, schema_digests
from import_source import IS_MEMBER, KEPT, THIS_DATABASE, Source, read_services, store_service
from import_stalls import Stalls
from import_state import VERSION, Import, column, commit, connect_target, identifier, literal, value
from lifecycle import wait_for

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Sequence

    from clients import Connection
    from import_state import Watch
    from jobs import OnProgress

# The keeper reports a problem once it has lasted GRACE_SECONDS, because the server restarts a subscription only after a delay.
KEEPER_SECONDS, GRACE_SECONDS = 3, 15


def copy_schema(source: Source, connection: Connection, progress: OnProgress) -> list[str]:
    """Returns the digests that the cutover expects."""
    own = source.own
    settings, search_path = import_settings.session_defaults(source)
    pinned, additions = import_deferred.pins(connection, search_path)

    def restore(script: str) -> None:
        restore_script(source, connection, script, additions)
        with contextlib.closing(connect_target(own.database)) as target:
            comment = "select quote_nullable(obj_description(oid, 'pg_namespace')) from pg_namespace where nspname = 'public'"
            text = value(connection, comment)  # pg_dump removes neither this schema nor its comment
            query(target, f"comment on schema public is {text}" if text else "drop schema if exists public")
            members = column(target, f"select c.oid::regclass::text from {KEPT} and c.relkind = 'r' and {IS_MEMBER}")
            own.update(deferred=import_deferred.find_constraints(connection, target, [*own.record["late"], *members]),
                       settings=settings, pinned=import_deferred.present_functions(target, pinned))
            import_deferred.withdraw(own, target, progress)

    return schema_digests(source, connection, restore)


def drop_empty_database(own: Import) -> None:
    """It checks again once no client can write."""
    database, limit = identifier(own.database), own.connection_limit()
    query(own.connection, f"alter database {database} connection limit 0")
    try:
        wait_for("its clients to disconnect", lambda: not query(own.connection, f"""
            select pg_terminate_backend(pid) from pg_stat_activity where datname = {literal(own.database)}
              and backend_type = 'client backend'
            union all select false from pg_locks l join pg_database d on (d.tableoid, d.oid) = (l.classid, l.objid)
              where datname = {literal(own.database)}"""), 20)
        if not import_inventory.is_replaceable(own):
            raise Failure(f"database {own.database} is no longer empty. Import under another name with --source-database")
        query(own.connection, f"drop database {database}")
    except Failure:
        query(own.connection, f"alter database {database} connection limit {limit or -1}")
        raise


def start(source: Source, progress: OnProgress) -> None:
    """A copy that was interrupted starts again."""
    own = source.own
    if own.record:
        progress("removing the earlier copy")
        remove(source, progress, keep_roles=True)
    elif own.connection_limit() is not None:
        drop_empty_database(own)
    with contextlib.closing(source.connect("control")) as connection:
        source.find_databases(connection)
        system, timeline = source.identify()
        tables, roles = import_tables.TablePlan(source, connection, Findings()), Roles(source, connection)
        own.update(";".join(roles.creation()), format_version=VERSION, phase="preparing", source_database=source.database,
                   source=f"{source.service['host']}:{source.service['port']}", system=system, timeline=timeline,
                   slot=own.record.get("slot", 0) + 1, roles=sorted({*map(source.renamed, roles.new), *own.record.get("roles", [])}),
                   connection_limit=value(connection, f"select datconnlimit from pg_database where oid = {THIS_DATABASE}"),
                   options=source.options, databases=source.databases, identities=tables.identities, late=tables.late,
                   publications=column(connection, "select pubname from pg_publication"), properties=import_settings.properties(roles))
        import_tables.set_identities(source, connection, progress)
        progress("copying the schema")
        import_settings.create_database(source, connection)
        schemas = copy_schema(source, connection, progress)
        import_settings.copy_settings(roles)
        progress("publishing the source's tables")
        for statement in source.preparation(connection, tables.published):
            source.run(connection, statement)
        progress("creating a slot, which waits for the source's open transactions")
        query(connection, "set statement_timeout = '1h'; set lock_timeout = 0")
        source.change(connection, "create slot", own.slot)
    with contextlib.closing(connect_target(own.database)) as target:
        query(target, f"create subscription {own.name} connection 'service={own.name}' publication {own.name} "
                      f"with (connect = false, slot_name = {own.slot}, streaming = on, run_as_owner = true)")
        own.update(schemas=schemas, subscription=value(target, f"select oid from pg_subscription where subname = '{own.name}'"))
        store_service(own.name, source.service)
        query(target, f"alter subscription {own.name} enable")
        query(target, f"alter subscription {own.name} refresh publication")
    own.update(phase="copying")
    start_keeper(source)


def resume(source: Source, connection: Connection) -> None:
    """The subscription may have confirmed rows that only a former primary had, so it continues from the guard. The new slot has a new
    name, which that primary cannot use."""
    own, guard = source.own, f"{source.own.name}_guard"
    if own.name not in read_services():
        own.update(slot=own.record["slot"] + 1)
        source.end_other_jobs(connection)
        source.drop_slots(connection, guard=guard)
        source.change(connection, "copy slot", guard, own.slot)
        with contextlib.closing(connect_target(own.database)) as target:
            for change in "disable", f"set (slot_name = {own.slot})", "enable":
                query(target, f"alter subscription {own.name} {change}")
        own.update()
    elif read_json(own.path("watch")).get("problem"):
        own.update()  # the keeper then forgets the earlier errors
    store_service(own.name, source.service)
    start_keeper(source)


def start_keeper(source: Source) -> None:
    own = source.own
    write_json(own.path("watch"), {"at": time.time()})
    approved = [statement for statement in map(source.statement, ("copy slot", "advance slot")) if statement in source.approved]
    subprocess.Popen(["python3", "/scripts/admin.py", "keep-import", own.database, json.dumps(approved)], start_new_session=True)
    wait_for("the import's keeper to start", lambda: own.is_running("keeper"), 30, interval=0.1)


def keep_import(database: str, approved: str) -> None:
    """Runs beside the primary for as long as the subscription does. It exits if it loses the connection to this server."""
    own = Import(database)
    lock = wait_for("the lock", lambda: jobs.try_lock(own.path("keeper")), 2)
    worked, stalls = time.monotonic(), Stalls(own)
    while lock:
        own.read()
        if own.phase not in ("copying", "following", "fencing") or not (service := read_services().get(own.name)):
            return
        source = Source(own, service)
        source.approved = json.loads(approved)
        watch: Watch
        try:
            watch, worked = {} if own.phase == "fencing" else advance_guard(source), time.monotonic()
        except Failure as failure:
            watch = {"problem": str(failure)} if time.monotonic() > worked + GRACE_SECONDS else {}
        if stalls.version != own.version:
            worked, stalls = time.monotonic(), Stalls(own)
        if own.phase != "fencing":
            watch = {**watch, **stalls.observe(source)}
        write_json(own.path("watch"), {**watch, "at": time.time()})
        time.sleep(KEEPER_SECONDS)


def advance_guard(source: Source) -> Watch:
    """This server has flushed everything that the subscription has confirmed. After a later commit, a standby has it too."""
    own, guard = source.own, f"{source.own.name}_guard"
    with contextlib.closing(source.connect("keeper")) as connection:
        if problem := why_source_is_unusable(source, connection):
            raise Failure(problem)
        confirmed = value(connection, f"select confirmed_flush_lsn from pg_replication_slots where slot_name = '{own.slot}'")
        if own.phase == "following" and confirmed:
            commit(own.connection, "select pg_logical_emit_message(true, 'quorate', '')")
            source.change(connection, "advance slot", guard, confirmed)
        elif own.phase == "copying":
            with contextlib.closing(connect_target(own.database)) as target:  # an earlier position would repeat rows that were copied
                pending = query(target, f"select 1 from pg_subscription_rel where srsubstate <> 'r' or srsublsn > {literal(confirmed)}")
            if not pending:
                if not query(connection, f"select 1 from pg_replication_slots where slot_name = '{guard}'"):
                    source.change(connection, "copy slot", own.slot, guard)
                own.update(phase="following")
        if not query(own.connection, f"select 1 from pg_stat_subscription where subname = '{own.name}' and pid is not null"):
            raise Failure("the subscription is not running")
        return {"retained_bytes": retained_bytes(source, connection)}


def retained_bytes(source: Source, connection: Connection) -> int:
    position = "case when pg_is_in_recovery() then pg_last_wal_replay_lsn() else pg_current_wal_lsn() end"
    return int(value(connection, f"select coalesce(max({position} - restart_lsn), 0) from pg_replication_slots where slot_name ~ " +
                     literal(source.slot_pattern())))


def why_source_is_unusable(source: Source, connection: Connection) -> str:
    """Returns why the import must start again, or "". A new primary of the source may lack rows that the target has."""
    own = source.own
    system, timeline = source.identify()
    if system != own.record["system"]:
        raise Failure(f"the Secret names another server than the import's source, {own.record['source']}")
    if timeline != own.record["timeline"]:
        return "the source has had a failover"
    needed = [own.slot] if own.phase == "copying" or own.name in read_services() else []
    needed += [f"{own.name}_guard"] if own.phase in ("following", "fencing") else []
    valid = column(connection, "select slot_name from pg_replication_slots where wal_status <> 'lost'")
    return "the source has dropped or invalidated the import's slot" if set(needed) - set(valid) else ""


def drop_subscription(own: Import) -> None:
    """Without the service and the slot's name, this contacts no source."""
    store_service(own.name, None)
    if query(own.connection, f"select 1 from pg_subscription where subname = '{own.name}'"):
        with contextlib.closing(connect_target(own.database)) as target:
            query(target, f"alter subscription {own.name} disable; alter subscription {own.name} set (slot_name = none)")
            query(target, f"drop subscription {own.name}")


def require_closed_target(own: Import) -> None:
    if not own.is_closed():
        raise Failure(f"database {own.database} may have been opened to applications, so the source stays as it is")


def remove(source: Source, progress: OnProgress, keep_roles: bool = False, skip_source: bool = False,
           declared: Sequence[str] = ()) -> list[str]:
    """Removes what the import has created on both sides, and lifts its fence. Returns the statements that are left to the user."""
    own, left = source.own, []
    outside = None if skip_source else source.connect_outside("control")
    require_closed_target(own)
    own.update(phase="aborting")  # from here on, no cutover can decide
    if outside:
        source.end_other_jobs(outside)
        if own.record.get("is_fenced"):
            source.change(outside, "lift fence")
            own.update(is_fenced=False)
    drop_subscription(own)
    if outside:
        source.drop_slots(outside)
        if query(outside, f"select 1 from pg_database where datname = {literal(source.database)}"):
            with contextlib.closing(source.connect("control", source.database)) as connection:
                left = import_tables.unpublish(source, connection, progress)
            source.change(outside, "reset role")
        outside.close()
    query(own.connection, f"drop database if exists {identifier(own.database)} with (force)")
    if not keep_roles:
        for role in set(own.record["roles"]) - set(declared):
            with contextlib.suppress(Failure):  # another database uses it
                query(own.connection, f"drop role if exists {identifier(role)}")
        own.forget()
    return left
