"""Finds what would keep an import from being complete, or would harm the source. It changes nothing."""
from __future__ import annotations

import contextlib

import fitness
import import_deferred
import import_exclusions
import import_inventory
import import_settings
from clients import Failure, Store, query
from configuration import CLIENTS_LAUNCHER
from import_exclusions import IS_DEPLOYMENT
from import_findings import Findings
from import_roles import Roles
from import_source import KEPT, RELATIONS, THIS_DATABASE, Source
from import_state import connect_target, literal, value
from import_tables import TablePlan, check_late_size, contains_type, find_inexact

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection
    from import_findings import Rule

NAME = "c.oid::regclass::text"

# The sessions that the fence does not stop. Patroni's, and those of quorate's own probes, write nothing.
SUPERUSER_SESSIONS = f"""
select distinct usename from pg_stat_activity a join pg_roles r on r.oid = a.usesysid where datname = current_database() and rolsuper
  and backend_type = 'client backend' and application_name !~ '^(Patroni|quorate_[0-9a-f]+_)'
  and not (client_addr is null and {IS_DEPLOYMENT})
"""

HIDDEN_MAPPINGS = """
select usename, srvname from pg_user_mappings where umoptions is null and not current_setting('is_superuser')::bool
  and srvid not in (select s.oid from pg_foreign_server s join pg_foreign_data_wrapper w on w.oid = srvfdw
    where fdwvalidator::text ~ 'file_fdw_validator$')  -- its mappings have no options
  and not (umuser = 0 and pg_has_role((select srvowner from pg_foreign_server where oid = srvid), 'USAGE'))
"""

# In GiB: the WAL of a few checkpoints, and more for a database whose tables take long to copy.
WAL_LIMIT = """
select greatest(4 * pg_size_bytes(current_setting('max_wal_size')), pg_database_size(current_database()) / 4) + (1 << 30) - 1 >> 30
where current_setting('max_slot_wal_keep_size') = '-1'
"""

# These can arise without DDL, so the cutover checks them again behind the fence.
WRITERS: list[Rule] = [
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
PRIVILEGES: list[Rule] = [
    ("privileges", "select r from unnest(array['pg_signal_backend', 'pg_read_all_stats']) r where not pg_has_role(r, 'USAGE') union "
     "select pg_get_userbyid(datdba) from pg_database where datname = current_database() and not pg_has_role(datdba, 'USAGE')",
     "the import's role lacks the privileges of these roles", "grant them to it. If a superuser owns the database, change its owner"),
    ("privileges", f"select {NAME} from {KEPT} and c.relkind in ('r', 'p', 'S') and not (has_table_privilege(c.oid, 'SELECT') and "
     "has_schema_privilege(n.oid, 'USAGE'))", "the import's role cannot read these",
     "grant it pg_read_all_data and their owners' roles, or exclude them"),
    ("row-security", f"select {NAME} from {KEPT} and c.relkind = 'r' and row_security_active(c.oid)",
     "row security would hide rows of these tables", "give the import's role the attribute BYPASSRLS"),
    ("privileges", "select 'plpgsql' where not exists (select from pg_language where lanname = 'plpgsql' and has_language_privilege(oid, "
     "'USAGE'))", "the comparison runs in a DO block, which needs the language", "create it, and grant USAGE on it to the import's role"),
]
SETTINGS: list[Rule] = [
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
SCHEMA: list[Rule] = [
    ("replica-triggers", f"select {NAME} from {KEPT} and c.relkind = 'r' and exists (select from pg_trigger where tgrelid = c.oid and "
     "tgenabled in ('A', 'R') union all select from pg_rewrite where ev_class = c.oid and ev_enabled in ('A', 'R'))",
     "triggers or rules on these tables would fire a second time in the target", "change them with ALTER TABLE ... ENABLE TRIGGER or RULE"),
    ("partitioning", f"select {NAME} from {RELATIONS} and exists (select from pg_partitioned_table where partrelid = c.oid and partstrat = "
     "'h' and (exists (select from pg_opclass where oid = any (partclass) and opcintype = 'anyenum'::regtype) or exists (select from "
     "pg_attribute a where attrelid = c.oid and attnum = any (partattrs) and " + contains_type("y.typtype = 'e'") + ")))",
     "these tables are hash-partitioned by an enum, so their rows belong to other partitions in the target",
     "add --exclude-table, and copy them after the cutover with pg_dump --load-via-partition-root"),
]
REMARKS = [
    (f"select {NAME} from {RELATIONS} and c.relkind = 'm'", "the cutover refreshes these materialised views, before it fences the source"),
    (f"select {NAME} from {RELATIONS} and c.relkind = 'f'", "check the user mappings and the network for these foreign tables"),
    (f"select {NAME} from {RELATIONS} and c.reltablespace <> 0", "these move to the default tablespace"),
    (f"select usename || ' on ' || srvname from ({HIDDEN_MAPPINGS}) m",
     "the import's role cannot read the options of these user mappings, so set those in the target before the cutover"),
    (f"select subname from pg_subscription where subdbid = {THIS_DATABASE} and not subenabled", "these subscriptions are not copied"),
    ("select pg_describe_object(classid, objid, 0) from pg_shdepend where classid::regclass::text ~ 'pg_parameter_acl'",
     "the grants on these are not copied"),
    ("select pg_describe_object(classoid, objoid, 0) from pg_shseclabel", "the security labels of these are not copied"),
    ("select datname from pg_database where datname = current_database() and datistemplate", "this database stops being a template"),
    ("select rolname from pg_roles where rolsuper and rolcanlogin", "these superusers can write to the source even after the cutover"),
    (f"select slot_name from pg_replication_slots where datoid = {THIS_DATABASE} and slot_name !~ $own",
     "the consumers of these slots need new slots in the target"),
]


def apply_rules(source: Source, connection: Connection, rules: list[Rule], found: Findings) -> None:
    pattern = literal(source.slot_pattern())
    found.apply(connection, [(code, statement.replace("$own", pattern), message, remedy) for code, statement, message, remedy in rules])


def check_other_database(source: Source, connection: Connection, found: Findings) -> None:
    source.find_databases(connection)
    if not source.databases:
        found.refuse("privileges", "the import's role can connect to no other database, from which it could lift the fence",
                     "let it connect to any other database of the source, with CONNECT and in pg_hba.conf")


def check_source(source: Source, connection: Connection, found: Findings) -> None:
    import_exclusions.check(connection, source.options, found)
    apply_rules(source, connection, [*SETTINGS, *PRIVILEGES, *SCHEMA, *WRITERS, *(("", *remark, "") for remark in REMARKS)], found)
    check_other_database(source, connection, found)
    if not source.options.get("allow_unlimited_wal") and (size := value(connection, WAL_LIMIT)):
        found.refuse("wal-retention", "max_slot_wal_keep_size is -1, so an interrupted import can fill the source's disk with WAL",
                     f"run `ALTER SYSTEM SET max_slot_wal_keep_size = '{size}GB';` and `SELECT pg_reload_conf();` in the source, or set it "
                     "in its provider's settings. Choose less if its disk has less space. To accept the risk, add --allow-unlimited-wal")
    try:
        source.identify()
    except Failure as failure:
        found.refuse("privileges", str(failure), "give the role the attribute REPLICATION, or the provider's equivalent")
    if not source.own.record and query(connection, "select 1 from pg_db_role_setting where pg_get_userbyid(setrole) = session_user and "
                                                   f"setdatabase = {THIS_DATABASE}"):
        found.refuse("roles", "the import's role has settings for this database, perhaps from another import",
                     "use a role of its own")


def check_target(source: Source, connection: Connection, found: Findings) -> None:
    own, target = source.own, source.own.connection
    if not own.record and import_inventory.is_replaceable(own):
        found.notes.append(f"database {own.database} of spec.databases is still empty. The import drops it, and disconnects its clients")
    elif not own.record and own.connection_limit() is not None:
        found.refuse("target-exists", f"database {own.database} exists in this deployment",
                     "drop it, or import under another name with --source-database")
    try:
        Store().require_launcher(CLIENTS_LAUNCHER, "an import")
    except Failure as failure:
        found.refuse("target-not-ready", str(failure), "then re-run the command")
    if not value(target, "select current_setting('max_logical_replication_workers')::int >= 2 and "
                         "current_setting('max_sync_workers_per_subscription')::int >= 1"):
        found.refuse("settings", "the target has too few logical replication workers",
                     "remove those limits from spec.parameters")
    import_settings.check_locales(connection, target, found)
    wal = value(target, "select pg_size_bytes(current_setting('max_wal_size'))")
    reused = value(target, f"select pg_database_size(oid) from pg_database where datname = {literal(own.database)}") if own.record else 0
    size = value(connection, "select pg_database_size(current_database()) - coalesce(sum(pg_total_relation_size(oid)), 0)::bigint from "
                             "pg_class where relkind in ('r', 'm') and oid = any (current_setting('quorate.excluded')::oid[])")
    needed, free = size * 5 // 4 + wal, fitness.free_bytes() + (reused or 0)
    if needed > free:
        found.refuse("space", f"the copy and its WAL need about {needed >> 20} MiB, but the primary's volume has "
                              f"{free >> 20} MiB free", "increase storage.size, and run `quorate apply`")


def check_start(source: Source) -> Findings:
    found = Findings()
    with contextlib.closing(source.connect("query")) as connection:
        major, latest = connection.server_version // 10000, source.own.connection.server_version // 10000
        if not 14 <= major <= latest:
            found.refuse("version", f"the source runs PostgreSQL {major}, but must run 14 to {latest}", "use a dump instead")
            return found
        check_source(source, connection, found)
        check_target(source, connection, found)
        import_inventory.check_start(source, connection, found)
        TablePlan(source, connection, found)
        roles = Roles(source, connection)
        roles.check(found)
        import_settings.check(roles, found)
        found.note(roles.without_password(), "passwords are not copied. Before the cutover, set them for")
        if major < 17:
            import_deferred.check_search_paths(connection, found)
        return found


def check_user_mappings(source: Source, connection: Connection, found: Findings) -> None:
    if hidden := {(source.renamed(role), server) for role, server in query(connection, HIDDEN_MAPPINGS)}:
        with contextlib.closing(connect_target(source.own.database)) as target:
            empty = set(query(target, "select usename, srvname from pg_user_mappings where umoptions is null"))
        found.add("broken-objects", [f"{role} on {server}" for role, server in hidden & empty],
                  "these user mappings have no options in the target, because the import's role cannot read them",
                  "set them in `quorate sql`, with ALTER USER MAPPING ... OPTIONS (ADD user '...', ADD password '...')")


def check_cutover(source: Source, connection: Connection) -> tuple[Findings, int]:
    """Also returns the number of objects that the target lacks. An import that began without an obstacle's check can finish despite it."""
    found, roles = Findings(("broken-objects", "session-defaults") if source.own.predates_1_2 else ()), Roles(source, connection)
    apply_rules(source, connection, PRIVILEGES + WRITERS, found)
    check_other_database(source, connection, found)
    roles.check(found)
    roles.check_logins(found)
    roles.check_owners(found)
    import_settings.check_properties(roles, found)
    import_settings.check_defaults(source, found)
    check_user_mappings(source, connection, found)
    check_late_size(source, connection, found)
    find_inexact(connection, found)
    found.note([f"{constraint['name']} of {constraint['on']}" for constraint in source.own.record.get("deferred", [])
                if constraint["is_partitioned"]],
               "these foreign keys are attached during the pause, which takes longer with more partitions")
    return found, import_inventory.check_cutover(source, connection, found)
