"""Closes the source, verifies the copy, and opens it. The two are never both open (docs/decisions/postgresql.md)."""
from __future__ import annotations

import contextlib
import functools
import time

import import_copy
import import_deferred
import import_tables
from clients import Failure, connect, query
from import_check import SUPERUSER_SESSIONS, WRITERS, check_cutover
from import_compare import Comparison, in_parallel
from import_findings import Findings, fails, listed
from import_schema import COLUMNS, schema_digests
from import_settings import session_defaults
from import_source import RELATIONS, TABLES, THIS_DATABASE, Source, identity_statements
from import_state import Import, array, column, connect_target, identifier, literal, value
from lifecycle import wait_for

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection
    from jobs import OnProgress

# The source is fenced only once the target has confirmed a new change within CURRENT_SECONDS, and is reopened after FENCED_SECONDS
# without its last change.
CURRENT_SECONDS, FENCED_SECONDS = 2, 20

# A backend holds this lock from before it checks the connection limit until it is in pg_stat_activity.
STARTING = f"select 1 from pg_locks where classid = 'pg_database'::regclass and objid = {THIS_DATABASE} and mode = 'RowExclusiveLock'"

# Any DDL changes this, which is why it covers only the time between the last dump and the fence. TRUNCATE rewrites a row of pg_class.
CATALOGS = " || ".join(f"(select count(*) || '/' || coalesce(sum(hashtextextended({version}::text, 0)), 0) || ' ' from {rows})"
                       for version, rows in (
    ("(oid, relname, relnamespace, relowner, relacl, reloptions, relpersistence, relreplident, relrowsecurity, relforcerowsecurity, "
     "relpartbound)", "pg_class where relpersistence <> 't' and relkind in ('r', 'p', 'v', 'm', 'S', 'f')"),
    *(("xmin", rows) for rows in (
        "pg_enum", "pg_extension", "pg_namespace where nspname !~ '^pg_'", "pg_default_acl", "pg_event_trigger",
        "pg_proc where pronamespace not in (select oid from pg_namespace where nspname ~ '^pg_temp_')",
        *(f"{catalog} in (select oid from pg_class where relpersistence <> 't')" for catalog in (
            "pg_constraint where conrelid", "pg_trigger where tgrelid", "pg_policy where polrelid", "pg_rewrite where ev_class",
            "pg_attrdef where adrelid", "pg_index where indrelid", "pg_inherits where inhrelid", "pg_sequence where seqrelid"))))))


def cut_over(source: Source, is_full: bool, skipped_views: list[str], progress: OnProgress) -> None:
    own = source.own
    if own.phase == "fencing":
        progress("reopening the source, because an earlier cutover was interrupted")
        reopen(source, progress)
    connection = None if own.is_decided else decide(source, is_full, skipped_views, progress)
    progress("opening the target")
    if own.phase == "decided":
        own.update()  # the decision is in two regions, even if its own commit was interrupted
        import_copy.drop_subscription(own)
        database = f"database {identifier(own.database)}"
        own.update(f"alter role postgres in {database} reset all; alter {database} connection limit {own.record['connection_limit']}",
                   phase="opened")
    if source.approved:
        with contextlib.closing(source.connect_outside("control")) as outside:
            source.drop_slots(outside)
            source.change(outside, "reset role")
    left = clean_source(source, connection, progress)
    import_tables.restore_target_identities(source, progress)
    own.update(phase="done", result=own.record["result"] + describe_leftovers(left))


def clean_source(source: Source, connection: Connection | None, progress: OnProgress) -> list[str]:
    """Returns the statements that are left to the user. After an interruption, the fence admits only a superuser."""
    if source.approved:
        with contextlib.suppress(Failure):
            return import_tables.unpublish(source, connection or source.connect("control", source.database), progress)
    return [source.statement("unpublish"), *identity_statements(source.own.record.get("identities", {}), restore=True).values()]


def describe_leftovers(statements: list[str]) -> str:
    heading = "\nTo restore the source's schema, run these in its database, in this order. Alter no table that is still published:"
    return heading * bool(statements) + "".join(f"\n{statement};" for statement in statements)


def reopen(source: Source, progress: OnProgress) -> None:
    """It connects before it writes the record. A later cutover therefore ends this connection before it fences the source."""
    own = source.own
    with contextlib.closing(source.connect_outside("control")) as outside:
        import_copy.require_closed_target(own)
        own.update()  # no earlier job can decide any more
        source.end_other_jobs(outside)
        source.change(outside, "lift fence")
        with contextlib.closing(connect_target(own.database)) as target:
            import_deferred.withdraw(own, target, progress)
        own.update(phase="following", is_fenced=False)


def decide(source: Source, is_full: bool, skipped_views: list[str], progress: OnProgress) -> Connection:
    """Returns the only connection that is left in the source's database."""
    own, connection, target = source.own, source.connect("control"), connect_target(source.own.database)
    if problem := import_copy.why_source_is_unusable(source, connection):
        raise Failure(f"{problem}, so the import must start again. Run `quorate import start {own.database}`")
    import_copy.require_closed_target(own)  # the next steps drop constraints and replace rows
    import_deferred.withdraw(own, target, progress)
    import_copy.resume(source, connection)
    catch_up(source, connection, progress)
    late = import_tables.LateCopy(source, connection, target)
    in_parallel(progress, "copying the tables that are not published", late.run)  # the views may need their rows
    refresh_views(source, connection, skipped_views, progress)
    in_parallel(progress, "analysing the tables", lambda: query(target, "analyze"))
    catalogs = value(connection, f"select {CATALOGS}")
    in_parallel(progress, "comparing the schemas", lambda: require_same_schemas(source, connection))
    import_deferred.reinstate(own, target, progress, is_late=False)
    comparison = Comparison(source, connection, target, late, is_full)
    comparison.rehearse(progress)
    found, missing = check_cutover(source, connection)
    found.require_no_obstacle()
    catch_up(source, connection, progress)
    import_copy.require_closed_target(own)
    own.update(phase="fencing", is_fenced=True, databases=source.databases)
    try:
        progress("fencing the source")
        source.end_other_jobs(connection)
        began = time.monotonic()
        fence(source, connection)
        drain(source, connection, FENCED_SECONDS)
        applied = applied_position(own)
        late.run()
        comparison.copy_sequences()
        compared = comparison.compare(progress)
        import_deferred.reinstate(own, target, progress, is_late=True)
        require_unchanged(source, connection, applied, catalogs)
        import_copy.require_closed_target(own)
    except Failure as failure:
        connection.close()
        try:
            reopen(source, progress)
        except Failure as second:
            raise Failure(f"{failure}. The source may still be closed, because {second}") from None
        raise Failure(f"{failure}. The source is open again, and the import continues") from None
    own.update(phase="decided", result=f"The source was closed {time.monotonic() - began:.1f}s before the decision. The schemas match" +
               f", except for the {missing} objects in the plan's notes" * bool(missing) + f". {compared}" +
               f"\nNot refreshed: {listed(skipped_views)}" * bool(skipped_views))
    return connection


def require_same_schemas(source: Source, connection: Connection) -> None:
    own, digests = source.own, schema_digests(source, connection)
    published = column(connection, "select prrelid::regclass::text from pg_publication_rel join pg_publication p on p.oid = prpubid "
                                   f"where pubname = '{own.name}' and pubinsert and pubupdate and pubdelete and pubtruncate")
    uncopied = set(column(connection, f"select c.oid::regclass::text from {TABLES}")) - {*published, *own.record.get("late", [])}
    if digests != own.record["schemas"] or uncopied:
        side = "target" if digests[:2] == own.record["schemas"][:2] and digests != own.record["schemas"] else "source"
        raise Failure(f"the {side}'s schema has changed since the import started, and DDL is not replicated. Run `quorate import abort "
                      f"{own.database}`, and start again")


def require_unchanged(source: Source, connection: Connection, applied: str, catalogs: str) -> None:
    drain(source, connection, FENCED_SECONDS)
    found = Findings()
    found.apply(connection, WRITERS)
    if found.obstacles or applied != applied_position(source.own):
        raise Failure(found.obstacles[0]["message"] if found.obstacles else "something has written to the source despite the fence")
    if query(connection, f"select {CATALOGS}, ({COLUMNS})") != [(catalogs, source.own.record["schemas"][0])]:
        raise Failure("DDL ran on the source just before the fence")


def drain(source: Source, connection: Connection, seconds: float) -> None:
    """Waits until the target has applied every commit. The marker's own commit flushes those that were asynchronous."""
    [position] = source.change(connection, "mark", first="set local synchronous_commit = local; ")
    is_confirmed = f"select confirmed_flush_lsn > {literal(position)} from pg_replication_slots where slot_name = '{source.own.slot}'"
    wait_for("the target to apply the source's last change", lambda: value(connection, is_confirmed), seconds, interval=0.02)


def catch_up(source: Source, connection: Connection, progress: OnProgress) -> None:
    for _ in range(10):
        progress("waiting for the target to catch up")
        began = time.monotonic()
        drain(source, connection, 120)
        if time.monotonic() - began <= CURRENT_SECONDS:
            return
    raise Failure(f"the target stays more than {CURRENT_SECONDS}s behind the source. Re-run the command when there are fewer writes")


def applied_position(own: Import) -> str:
    return str(value(own.connection, f"select pg_replication_origin_progress('pg_{own.record['subscription']}', false)"))


def fence(source: Source, connection: Connection) -> None:
    def is_empty() -> bool:
        is_starting = query(connection, STARTING)
        return not source.change(connection, "end clients") and not is_starting

    source.change(connection, "fence")
    wait_for("the source's clients to disconnect", is_empty, 10, interval=0.02)
    if names := column(connection, SUPERUSER_SESSIONS):
        raise Failure(f"superusers are connected to the source: {listed(names)}")


def refresh_views(source: Source, connection: Connection, skipped: list[str], progress: OnProgress) -> None:
    """The session has the settings that one in the source's database starts with. A view can need another one first."""
    remaining = column(connection, f"select c.oid::regclass::text from {RELATIONS} and c.relkind = 'm' and c.relispopulated and "
                                   f"n.nspname || '.' || c.relname <> all ({array(skipped)})")
    settings = {**(source.own.record.get("settings") or session_defaults(source)[0]), "statement_timeout": "0", "lock_timeout": "0",
                "synchronous_commit": "local", "row_security": "on"}
    with contextlib.closing(connect(database=source.own.database, client_encoding="UTF8")) as target:
        statements = [f"select set_config({literal(name)}, {literal(text)}, true);" for name, text in settings.items()]
        prefix = "".join(statement for statement in statements if not fails(target, statement))  # the check has named these differences
        query(target, "set statement_timeout = 0")
        while remaining:
            failures = {}
            for view in remaining:
                try:
                    in_parallel(progress, f"refreshing {view}",
                                functools.partial(query, target, f"{prefix} refresh materialized view {view}"))
                except Failure as failure:
                    failures[view] = failure
            if len(failures) == len(remaining):
                raise Failure(f"cannot refresh {remaining[0]}: {failures[remaining[0]]}. To leave it unpopulated, add "
                              "--skip-refresh SCHEMA.VIEW")
            remaining = list(failures)
