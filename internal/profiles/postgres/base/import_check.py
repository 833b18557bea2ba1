"""Finds what would keep an import from being complete, or would harm the source. It changes nothing."""
from __future__ import annotations

import contextlib
import re

import fitness
from clients import Failure, Store, query
from configuration import CLIENTS_LAUNCHER
from import_source import IS_DEPLOYMENT, RELATIONS, TABLES, Source
from import_state import column, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any, TypedDict

    from clients import Connection

    class Obstacle(TypedDict):
        """dbimport.Obstacle in Go."""
        code: str
        message: str
        remedy: str

NAME = "c.oid::regclass::text"
THIS_DATABASE = "(select oid from pg_database where datname = current_database())"
IDENTITY = ("from pg_index i where i.indrelid = c.oid and i.indimmediate and i.indisvalid and "
            "case c.relreplident when 'i' then i.indisreplident else i.indisprimary end")
KEY_COLUMNS = f"(select (i.indkey::int2[])[:i.indnkeyatts - 1] {IDENTITY})::int2[]"
GENERATED = "select from pg_attribute a where a.attrelid = c.oid and a.attgenerated <> '' and not a.attisdropped"
REFERENCED_ROLES = f"select refobjid from pg_shdepend where dbid = {THIS_DATABASE} or objid = {THIS_DATABASE} and dbid = 0"

STORED_SETTINGS = f"""
select coalesce(rolname, ''), setdatabase <> 0, unnest(setconfig) from pg_db_role_setting left join pg_roles r on r.oid = setrole
where (setdatabase = {THIS_DATABASE} or setdatabase = 0 and setrole <> 0) and rolname is distinct from session_user and rolsuper is not true
"""

# The sessions that the fence does not stop. Patroni's, and those of quorate's own probes, write nothing.
SUPERUSER_SESSIONS = f"""
select distinct usename from pg_stat_activity a join pg_roles r on r.oid = a.usesysid where datname = current_database() and rolsuper
  and backend_type = 'client backend' and application_name !~ '^(Patroni|quorate_[0-9a-f]+_)'
  and not (client_addr is null and {IS_DEPLOYMENT})
"""

# Each rule has a code, a query for names, what is wrong with them, and the remedy.
WRITERS = [
    ("superuser-sessions", SUPERUSER_SESSIONS, "superusers are connected, and the fence does not apply to them",
     "close those sessions, and let applications use roles without SUPERUSER"),
    ("background-writers", "select distinct backend_type from pg_stat_activity where datname = current_database() and backend_type not in "
     "('client backend', 'autovacuum worker', 'walsender', 'parallel worker', 'slotsync worker') union select 'subscription ' || subname "
     f"from pg_subscription where subenabled and subdbid = {THIS_DATABASE}", "background workers can write despite the fence",
     "stop them, and disable the subscriptions"),
    ("prepared-transactions", "select gid from pg_prepared_xacts where database = current_database()",
     "prepared transactions can commit despite the fence", "commit them, or roll them back"),
    ("large-objects", "select 'such as ' || oid from pg_largeobject_metadata limit 1", "logical replication omits large objects",
     "move them into bytea columns, and remove them with lo_unlink"),
]
PRIVILEGES = [
    ("privileges", "select r from unnest(array['pg_signal_backend', 'pg_read_all_stats']) r where not pg_has_role(r, 'USAGE') union "
     "select pg_get_userbyid(datdba) from pg_database where datname = current_database() and not pg_has_role(datdba, 'USAGE') union "
     f"select pg_get_userbyid(relowner) from {RELATIONS} and c.relkind in ('r', 'p', 'S') and not pg_has_role(relowner, 'USAGE') union "
     "select pg_get_userbyid(relowner) from pg_class where oid in (select unnest(extconfig) from pg_extension) and relkind = 'S' and "
     "not has_table_privilege(oid, 'SELECT') and not pg_has_role('pg_read_all_data', 'USAGE') union "
     f"select pg_get_userbyid(nspowner) from {RELATIONS} and not has_schema_privilege(n.oid, 'USAGE')",
     "the import's role lacks the privileges of these roles",
     "grant them to it. For a superuser's objects, change the owner, or grant SELECT if they belong to an extension"),
    ("row-security", f"select {NAME} from {TABLES} and row_security_active(c.oid)", "row security would hide rows of these tables",
     "give the import's role the attribute BYPASSRLS"),
]
SETTINGS = [
    ("settings", "select 'wal_level' where current_setting('wal_level') <> 'logical'", "a setting of the source is too low",
     "set it to logical, and restart the source. On a quorate deployment, set spec.logicalReplication"),
    ("settings", "select 'max_replication_slots' where current_setting('max_replication_slots')::int < 4 + (select count(*) from "
     "pg_replication_slots where slot_name !~ $own) union select 'max_wal_senders' where current_setting('max_wal_senders')::int < 4 + "
     "(select count(*) from pg_stat_replication where application_name !~ $own)", "the import needs four more slots and WAL senders",
     "raise these settings on the source, and restart it"),
    ("settings", "select 'synchronous_standby_names' where current_setting('synchronous_standby_names') ~ '[*]'",
     "the import could acknowledge the source's commits in place of a standby, because of a wildcard", "list the standbys by name"),
    ("source", "select datname from pg_database where datname = current_database() and datconnlimit = 0", "the source is fenced already",
     "if no other copy of it is in use, run ALTER DATABASE ... CONNECTION LIMIT -1"),
    ("not-primary", "select current_database() where pg_is_in_recovery()", "the source is a standby", "put its primary into the Secret"),
]
SCHEMA = [
    ("replica-identity", f"select {NAME} from {TABLES} and c.relreplident <> 'f' and (c.relreplident = 'n' or not exists (select "
     f"{IDENTITY}))", "publishing these tables would break their updates on the source, because they have no replica identity",
     "add a primary key that is not deferrable, or run ALTER TABLE ... REPLICA IDENTITY FULL"),
    ("replica-identity", f"select {NAME} from {TABLES} and exists ({GENERATED} and (c.relreplident = 'f' or a.attnum = any "
     f"({KEY_COLUMNS})))", "the replica identity of these tables has a generated column",
     "use a unique index on other columns, with ALTER TABLE ... REPLICA IDENTITY USING INDEX"),
    ("replica-triggers", f"select {NAME} from {TABLES} and exists (select from pg_trigger where tgrelid = c.oid and tgenabled in "
     "('A', 'R'))", "triggers on these tables would fire a second time in the target", "change them with ALTER TABLE ... ENABLE TRIGGER"),
    ("roles", f"select distinct {NAME} from {RELATIONS} and pg_get_userbyid(relowner) in ('quorate', 'rewinder')",
     "the roles quorate and rewinder are reserved in the target, but own these", "rename the role on the source"),
    ("roles", "select name from (select oid, evtname, evtowner from pg_event_trigger union all select oid, fdwname, fdwowner from "
     "pg_foreign_data_wrapper) o(oid, name, owner) where pg_get_userbyid(owner) <> 'postgres' and o.oid not in (select objid from "
     "pg_depend where deptype = 'e')", "these event triggers or foreign-data wrappers need a superuser as their owner, and the target's "
     "only one is postgres", "change their owner to postgres, or drop them and create them again after the cutover"),
]
REMARKS = [
    (f"select {NAME} from {RELATIONS} and c.relkind = 'r' and c.relpersistence = 'u'", "these unlogged tables will be empty"),
    (f"select {NAME} from {RELATIONS} and c.relkind = 'm'", "the cutover refreshes these materialised views, before it fences the source"),
    (f"select {NAME} from {RELATIONS} and c.relkind = 'f'", "check the user mappings and the network for these foreign tables"),
    (f"select {NAME} from {RELATIONS} and c.reltablespace <> 0", "these move to the default tablespace"),
    ("select rolname from pg_roles where rolsuper and rolcanlogin", "these superusers can write to the source even after the cutover"),
    (f"select slot_name from pg_replication_slots where datoid = {THIS_DATABASE} and slot_name !~ $own",
     "the consumers of these slots need new slots in the target"),
    ("select 'max_slot_wal_keep_size' where current_setting('max_slot_wal_keep_size') = '-1'",
     "an interrupted import can fill the source's disk with WAL, unless you set"),
]


def listed(names: list[Any]) -> str:
    return ", ".join(sorted(map(str, names))[:50]) + (f" and {len(names) - 50} more" if len(names) > 50 else "")


def obstacle(code: str, message: str, remedy: str) -> Obstacle:
    return {"code": code, "message": message, "remedy": remedy}


def apply_rules(source: Source, connection: Connection, rules: list[tuple[str, str, str, str]]) -> list[Obstacle]:
    return [obstacle(code, f"{message}: {listed(names)}", remedy) for code, statement, message, remedy in rules
            if (names := column(connection, statement.replace("$own", literal(source.slot_pattern()))))]


def remarks(source: Source, connection: Connection) -> list[str]:
    return [f"{text}: {listed(names)}" for statement, text in REMARKS
            if (names := column(connection, statement.replace("$own", literal(source.slot_pattern()))))]


def fails(connection: Connection, statement: str) -> bool:
    try:
        query(connection, f"begin; {statement}")
    except Failure:
        return True
    finally:
        query(connection, "rollback")  # this fails if the connection is the cause
    return False


def unreplicated_writes(source: Source, connection: Connection) -> list[Obstacle]:
    """These can arise without DDL, so the cutover looks again behind the fence."""
    found = apply_rules(source, connection, WRITERS)
    configured = query(connection, "select t::regclass::text, condition from pg_extension, unnest(extconfig, extcondition) u(t, condition) "
                                   "where (select relkind from pg_class where oid = t) = 'r'")
    if names := [table for table, condition in configured
                 if fails(connection, f"select 1 / (1 - count(*)) from (select from (select * from {table} {condition}) r limit 1) s")]:
        found.append(obstacle("extension-data", f"extension tables are unreadable, or have rows that would be lost: {listed(names)}",
                              "save and delete the rows, and insert them in the target after the cutover"))
    return found


def settings_to_copy(connection: Connection, target: Connection) -> Iterator[tuple[str, bool, str, str]]:
    """Yields the role or "", whether the setting is for this database only, its name, and its value. It omits the settings that the
    target does not know, and those that could keep a session from starting or void the guarantee."""
    for role, is_local, setting in query(connection, STORED_SETTINGS):
        name, _, text = setting.partition("=")
        is_known = "." in name or value(target, f"select current_setting({literal(name)}, true)") is not None
        if is_known and not re.search(r"^(role|synchronous_commit|\w+_tablespaces?)$|_libraries$", name):
            yield role, is_local, name, text


def source_obstacles(source: Source, connection: Connection) -> Iterator[Obstacle]:
    yield from apply_rules(source, connection, SETTINGS + PRIVILEGES + SCHEMA)
    yield from unreplicated_writes(source, connection)
    try:
        source.identify()
    except Failure as failure:
        yield obstacle("privileges", str(failure), "give the role the attribute REPLICATION, or the provider's equivalent")
    keyless = column(connection, f"select {NAME} from {TABLES} and c.relreplident = 'f' and not exists (select {IDENTITY}) and "
                                 "has_table_privilege(c.oid, 'SELECT') and has_schema_privilege(n.oid, 'USAGE') and not "
                                 "row_security_active(c.oid)")
    if names := [table for table in keyless if fails(connection, f"explain select distinct * from only {table}")]:
        yield obstacle("replica-identity", f"these tables have no key, and a column such as json without equality: {listed(names)}",
                       "add a primary key")
    if not source.own.record and query(connection, "select 1 from pg_db_role_setting where pg_get_userbyid(setrole) = session_user and "
                                                   f"setdatabase = {THIS_DATABASE}"):
        yield obstacle("roles", "the import's role has settings for this database, perhaps from another import", "use a role of its own")


def database_options(connection: Connection) -> dict[str, str]:
    """Returns the options of CREATE DATABASE that keep the source's encoding and sort order."""
    row = value(connection, "select to_jsonb(d) || jsonb_build_object('encoding', pg_encoding_to_char(encoding)) from pg_database d "
                            "where datname = current_database()")
    provider = {"i": "icu", "b": "builtin"}.get(row.get("datlocprovider"), "libc")
    options = {"encoding": row["encoding"], "lc_collate": row["datcollate"], "lc_ctype": row["datctype"], "locale_provider": provider,
               f"{provider}_locale": row.get("datlocale") or row.get("daticulocale"), "icu_rules": row.get("daticurules")}
    return {name: text for name, text in options.items() if text}


def target_obstacles(source: Source, connection: Connection) -> Iterator[Obstacle]:
    own, target = source.own, source.own.connection
    if not own.record and own.connection_limit() is not None:
        yield obstacle("target-exists", f"database {own.database} exists in this deployment",
                       "drop it, or import under another name with --source-database")
    try:
        Store().require_launcher(CLIENTS_LAUNCHER, "an import")
    except Failure as failure:
        yield obstacle("target-not-ready", str(failure), "then re-run the command")
    if not value(target, "select current_setting('max_logical_replication_workers')::int >= 2 and "
                         "current_setting('max_sync_workers_per_subscription')::int >= 1"):
        yield obstacle("settings", "the target has too few logical replication workers", "remove those limits from spec.parameters")
    if names := list(set(column(connection, "select extname from pg_extension")) -
                     set(column(target, "select name from pg_available_extensions"))):
        yield obstacle("extensions", f"the image lacks these extensions: {listed(names)}", "add them to the image, and run `quorate apply`")
    options = database_options(connection)
    names = [locale for locale in {options["lc_collate"], options["lc_ctype"]}
             if fails(target, f"create collation pg_temp.trial (locale = {literal(locale)})")]
    known = "select collname from pg_collation where collnamespace = 'pg_catalog'::regnamespace"
    used = column(connection, f"{known} and oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass)")
    names += set(used) - set(column(target, known))
    if names:
        yield obstacle("locale", f"the image lacks these locales or collations: {listed(names)}",
                       "add them to the image with localedef, and run `quorate apply`")
    if names := [f"{name}={text}" for _, _, name, text in settings_to_copy(connection, target)
                 if re.match(r"(?i)timezone$|lc_", name) and fails(target, f"select set_config({literal(name)}, {literal(text)}, true)")]:
        yield obstacle("settings", f"the image rejects these settings of the database or its roles: {listed(names)}",
                       "use a current time zone name, such as America/New_York, or add the locale to the image")
    wal = value(target, "select pg_size_bytes(current_setting('max_wal_size'))")
    reused = value(target, f"select pg_database_size(oid) from pg_database where datname = {literal(own.database)}") if own.record else 0
    needed, free = value(connection, "select pg_database_size(current_database())") * 5 // 4 + wal, fitness.free_bytes() + (reused or 0)
    if needed > free:
        yield obstacle("space", f"the copy and its WAL need about {needed >> 20} MiB, but the primary's volume has {free >> 20} MiB free",
                       "increase storage.size, and run `quorate apply`")


def check_start(source: Source) -> tuple[list[Obstacle], list[str]]:
    with contextlib.closing(source.connect("query")) as connection:
        major, latest = connection.server_version // 10000, source.own.connection.server_version // 10000
        if not 14 <= major <= latest:
            return [obstacle("version", f"the source runs PostgreSQL {major}, but must run 14 to {latest}", "use a dump instead")], []
        return [*source_obstacles(source, connection), *target_obstacles(source, connection)], remarks(source, connection)


def check_cutover(source: Source, connection: Connection) -> list[Obstacle]:
    """The roles that are connected to the source must be able to log in to the target."""
    found = apply_rules(source, connection, PRIVILEGES) + unreplicated_writes(source, connection)
    users = column(connection, "select distinct usename from pg_stat_activity where datname = current_database() and "
                               "usename <> session_user and backend_type = 'client backend'")
    locked = column(source.own.connection, "select rolname from pg_authid where rolpassword is null and not rolsuper and not "
                                           "pg_has_role(oid, 'certificate_users', 'MEMBER')")
    if names := list(set(users) & set(locked) & set(source.own.record["roles"])):
        found.append(obstacle("passwords", f"these roles use the source, but have no password in the target: {listed(names)}",
                              "set each with \\password in `quorate sql`"))
    return found
