"""Starts an import, keeps its guard slot current, resumes it after a change of the primary, and removes it."""
from __future__ import annotations

import collections
import contextlib
import json
import os
import subprocess
import time

import jobs
from clients import Failure, query, write_json
from import_check import REFERENCED_ROLES, THIS_DATABASE, database_options, settings_to_copy
from import_source import TABLES, Source, dump_schema, read_services, run_program, schema_digest, store_service
from import_state import Import, column, commit, connect_target, identifier, literal, value
from lifecycle import wait_for

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection
    from import_state import Watch
    from jobs import OnProgress

# pg_shdepend omits the first superuser, whose OID is 10.
ROLES = f"""
select rolname, concat(case when rolcanlogin and not rolsuper then 'login' end, case when not rolinherit then ' noinherit' end,
  case when rolcreatedb then ' createdb' end, case when rolbypassrls and not rolsuper then ' bypassrls' end,
  ' connection limit ', rolconnlimit, ' valid until ' || quote_literal(rolvaliduntil))
from pg_roles where rolname !~ '^(pg_|(replicator|rewinder|quorate)_{"[0-9a-f]" * 8}$)'
  and (oid in ({REFERENCED_ROLES} union select 10) or not rolsuper and rolname <> session_user)
"""
MEMBERSHIPS = "select pg_get_userbyid(roleid), pg_get_userbyid(member), to_jsonb(m) from pg_auth_members m"
GRANTS = f"""
select privilege_type, case grantee when 0 then '' else pg_get_userbyid(grantee) end, is_grantable
from pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) where oid = {THIS_DATABASE}
"""

# A membership in one of these would give access to the pod, or to quorate's own roles.
PRIVILEGED = "select rolname from pg_roles where rolsuper or rolname ~ '^(pg_(read|write|execute)_server_|quorate$|rewinder$)'"

# It changes if a column is rewritten or a table is recreated, even if a dump then looks the same.
COLUMNS = f"""
select coalesce(sum(hashtextextended(concat_ws(' ', attrelid, attnum, xmin), 0)), 0)::text from pg_attribute
where attnum > 0 and attrelid in (select c.oid from {TABLES})
"""

# The keeper reports a problem once it has lasted GRACE_SECONDS, because the server restarts a subscription only after a delay.
KEEPER_SECONDS, GRACE_SECONDS = 3, 15


def target_environment(own: Import) -> dict[str, str]:
    return {"PGHOST": "/tmp", "PGUSER": "postgres", "PGDATABASE": own.database, "PGOPTIONS": "-c event_triggers=off "
            "-c synchronous_commit=local -c default_transaction_read_only=off -c role=none -c standard_conforming_strings=on "
            "-c lc_monetary=C -c TimeZone=UTC -c bytea_output=hex -c client_encoding=UTF8"}


def schema_digests(source: Source, connection: Connection, restore: bool = False) -> list[str]:
    """Returns the digests of the source's columns, its schema, and the target's schema."""
    own, path, columns = source.own, source.own.path("dump"), value(connection, COLUMNS)
    try:
        source.dump(path)
        digest = schema_digest(path)
        if restore:
            run_program("pg_restore", target_environment(own), "--exit-on-error", "--dbname=", path)
        dump_schema(path, target_environment(own))
        return [columns, digest, schema_digest(path)]
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.remove(path)


def copy_roles(own: Import, connection: Connection) -> None:
    """The new roles have no password, and none of SUPERUSER, REPLICATION and CREATEROLE. Existing roles stay as they are."""
    existing, privileged = set(column(own.connection, "select rolname from pg_roles")), set(column(own.connection, PRIVILEGED))
    new = {name: attributes for name, attributes in query(connection, ROLES) if name not in existing}
    statements = [f"create role {identifier(name)} {attributes}" for name, attributes in new.items()]
    for role, member, row in query(connection, MEMBERSHIPS):
        if member in new and role in {*new, *existing} - privileged:
            options = ", ".join(f"{name} {bool(row[f'{name}_option'])}" for name in ("admin", "inherit", "set") if f"{name}_option" in row)
            statements.append(f"grant {identifier(role)} to {identifier(member)} with {options}")
    own.update(";".join(statements), roles=sorted({*new, *own.record["roles"]}))


def create_database(own: Import, connection: Connection) -> None:
    database, target = identifier(own.database), own.connection
    owner = value(connection, f"select pg_get_userbyid(datdba) from pg_database where oid = {THIS_DATABASE}")
    options = " ".join(f"{name} {literal(text)}" for name, text in database_options(connection).items())
    query(target, f"create database {database} template template0 connection limit 0 owner {identifier(owner)} {options}")
    query(target, f"revoke all on database {database} from public")
    for privilege, grantee, is_grantable in query(connection, GRANTS):
        query(target, f"grant {privilege} on database {database} to {identifier(grantee) if grantee else 'public'}" +
              " with grant option" * is_grantable)


def copy_settings(own: Import, connection: Connection) -> None:
    """FROM CURRENT takes a list such as search_path as it is."""
    with contextlib.closing(connect_target(own.database)) as target:
        query(target, f"alter role postgres in database {identifier(own.database)} set lc_monetary = 'C'")  # for the subscription
        for role, is_local, name, text in list(settings_to_copy(connection, target)):
            subject = f"role {identifier(role)} {'in' * is_local} " if role else ""
            database = f"database {identifier(own.database)}" if is_local else ""
            if not role or role in own.record["roles"] or is_local and value(target, f"select to_regrole({literal(identifier(role))})"):
                query(target, f"select pg_catalog.set_config({literal(name)}, {literal(text)}, true); "
                              f"alter {subject}{database} set {identifier(name)} from current")


def start(source: Source, progress: OnProgress) -> None:
    """A copy that was interrupted starts again."""
    own = source.own
    if own.record:
        progress("removing the earlier copy")
        remove(source, keep_roles=True)
    with contextlib.closing(source.connect("control")) as connection:
        system, timeline = source.identify()
        own.update(phase="preparing", source=f"{source.service['host']}:{source.service['port']}", source_database=source.database,
                   system=system, timeline=timeline, slot=own.record.get("slot", 0) + 1, roles=own.record.get("roles", []),
                   connection_limit=value(connection, f"select datconnlimit from pg_database where oid = {THIS_DATABASE}"))
        progress("copying the roles and the schema")
        copy_roles(own, connection)
        create_database(own, connection)
        schemas = schema_digests(source, connection, restore=True)
        copy_settings(own, connection)
        progress("publishing the source's tables")
        for statement in source.preparation(connection):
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
    worked, errors = time.monotonic(), collections.deque[int](maxlen=GRACE_SECONDS // KEEPER_SECONDS + 1)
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
        errors.append(value(own.connection, "select apply_error_count + sync_error_count from pg_stat_subscription_stats where subname = "
                                            f"'{own.name}'") or 0)
        if errors[-1] - errors[0] > 1:
            watch = {"problem": "the subscription keeps failing", **watch}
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


def remove(source: Source, keep_roles: bool = False, skip_source: bool = False) -> None:
    """Removes what the import has created on both sides, and lifts its fence."""
    own = source.own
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
            with contextlib.closing(source.connect("control")) as connection:
                source.change(connection, "unpublish")
            source.change(outside, "reset role")
        outside.close()
    query(own.connection, f"drop database if exists {identifier(own.database)} with (force)")
    if not keep_roles:
        for role in own.record["roles"]:
            with contextlib.suppress(Failure):  # another database uses it
                query(own.connection, f"drop role if exists {identifier(role)}")
        own.forget()
