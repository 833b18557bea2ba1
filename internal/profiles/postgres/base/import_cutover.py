"""Closes the source, verifies the copy, and opens it. The two are never both open (decision 49)."""
from __future__ import annotations

import concurrent.futures
import contextlib
import json
import time

import import_copy
from clients import Failure, query
from import_check import IDENTITY, KEY_COLUMNS, SUPERUSER_SESSIONS, THIS_DATABASE, check_cutover, listed, unreplicated_writes
from import_source import RELATIONS, TABLES, Source
from import_state import Import, column, connect_target, identifier, literal, value
from lifecycle import wait_for

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from clients import Connection
    from jobs import OnProgress

# The source is fenced only once the target has confirmed a new change within CURRENT_SECONDS, and is reopened after FENCED_SECONDS
# without its last change.
CURRENT_SECONDS, FENCED_SECONDS = 2, 20

# The limits of a sample: a table up to SMALL_BYTES is compared completely, and no table is begun after SAMPLE_SECONDS.
SMALL_BYTES, SAMPLE_ROWS, SAMPLE_SECONDS = 8 << 20, 1000, 3

# A WAL sender that streams cannot write, and another consumer needs the last changes too.
CLIENTS = f"""
select pid from pg_stat_activity where datid = {THIS_DATABASE} and pid <> pg_backend_pid()
  and backend_type in ('client backend', 'walsender') and usesysid not in (select oid from pg_roles where rolsuper)
  and pid not in (select active_pid from pg_replication_slots where active)
"""

# A backend holds this lock from before it checks the connection limit until it is in pg_stat_activity.
STARTING = f"select 1 from pg_locks where classid = 'pg_database'::regclass and objid = {THIS_DATABASE} and mode = 'RowExclusiveLock'"

# Any DDL changes this. So does TRUNCATE, which is why it covers only the time between the last dump and the fence.
CATALOGS = " || ".join(f"(select count(*) || '/' || coalesce(sum(xmin::text::bigint), 0) || ' ' from {rows})" for rows in (
    "pg_class where relpersistence <> 't' and relkind in ('r', 'p', 'v', 'm', 'S', 'f')", "pg_enum", "pg_extension",
    "pg_proc where pronamespace not in (select oid from pg_namespace where nspname ~ '^pg_temp_')",
    *(f"{catalog} in (select oid from pg_class where relpersistence <> 't')" for catalog in (
        "pg_constraint where conrelid", "pg_trigger where tgrelid", "pg_policy where polrelid", "pg_rewrite where ev_class",
        "pg_attrdef where adrelid", "pg_index where indrelid"))))

# Each table's name, size, rows, columns and key. The key is omitted if its operators are not in the search_path.
LAYOUT = f"""
select c.oid::regclass::text, pg_table_size(c.oid), greatest(c.reltuples, c.relpages, 1),
  (select coalesce(string_agg(quote_ident(attname), ', ' order by attname), '') from pg_attribute
    where attrelid = c.oid and attnum > 0 and not attisdropped),
  (select json_agg(json_build_array(quote_ident(attname), format_type(atttypid, atttypmod)) order by attname) from pg_attribute
    where attrelid = c.oid and attnum = any ({KEY_COLUMNS}) and not exists (select from pg_opclass
      where oid = any ((select i.indclass::oid[] {IDENTITY})::oid[]) and opcnamespace <> 'pg_catalog'::regnamespace))
from {TABLES} order by 2, 1
"""


def cut_over(source: Source, is_full: bool, progress: OnProgress) -> None:
    own = source.own
    if own.phase == "fencing":
        progress("reopening the source, because an earlier cutover was interrupted")
        reopen(source)
    connection = None if own.is_decided else decide(source, is_full, progress)
    progress("opening the target")
    if own.phase == "decided":
        own.update()  # the decision is in two regions, even if its own commit was interrupted
        import_copy.drop_subscription(own)
        database = f"database {identifier(own.database)}"
        own.update(f"alter role postgres in {database} reset all; alter {database} connection limit {own.record['connection_limit']}",
                   phase="opened")
    if connection:
        source.change(connection, "unpublish")
    if source.approved:
        with contextlib.closing(source.connect_outside("control")) as outside:
            source.drop_slots(outside)
            source.change(outside, "reset role")
    own.update(phase="done")


def reopen(source: Source) -> None:
    """It connects before it writes the record. A later cutover therefore ends this connection before it fences the source."""
    own = source.own
    with contextlib.closing(source.connect_outside("control")) as outside:
        import_copy.require_closed_target(own)
        own.update()  # no earlier job can decide any more
        source.end_other_jobs(outside)
        source.change(outside, "lift fence")
        own.update(phase="following", is_fenced=False)


def decide(source: Source, is_full: bool, progress: OnProgress) -> Connection:
    """Returns the only connection that is left in the source's database."""
    own, connection, target = source.own, source.connect("control"), connect_target(source.own.database)
    if problem := import_copy.why_source_is_unusable(source, connection):
        raise Failure(f"{problem}, so the import must start again. Run `quorate import start {own.database}`")
    import_copy.resume(source, connection)
    catch_up(source, connection, progress)
    refresh_views(connection, target, progress)
    progress("comparing the schemas")
    catalogs = value(connection, f"select {CATALOGS}")
    require_same_schemas(source, connection)
    layout = query(connection, LAYOUT)
    if {(row[0], row[3]) for row in layout} != {(row[0], row[3]) for row in query(target, LAYOUT)}:
        raise Failure("the source and the target have different tables or columns. Abort the import, and start it again")
    catch_up(source, connection, progress)
    for obstacle in check_cutover(source, connection):
        raise Failure(f"{obstacle['message']}; {obstacle['remedy']}")
    import_copy.require_closed_target(own)
    own.update(phase="fencing", is_fenced=True)
    began = time.monotonic()
    try:
        progress("fencing the source")
        source.end_other_jobs(connection)
        fence(source, connection)
        drain(source, connection, FENCED_SECONDS)
        applied = applied_position(own)
        copy_sequences(connection, target)
        compared = compare(connection, target, layout, is_full, progress)
        drain(source, connection, FENCED_SECONDS)
        writers = [obstacle["message"] for obstacle in unreplicated_writes(source, connection)]
        if writers or applied != applied_position(own):
            raise Failure(writers[0] if writers else "something has written to the source despite the fence")
        if [catalogs, own.record["schemas"][0]] != [value(connection, f"select {CATALOGS}"), value(connection, import_copy.COLUMNS)]:
            raise Failure("DDL or TRUNCATE ran on the source just before the fence")
        import_copy.require_closed_target(own)
    except Failure as failure:
        connection.close()
        try:
            reopen(source)
        except Failure as second:
            raise Failure(f"{failure}. The source is still closed, because {second}") from None
        raise Failure(f"{failure}. The source is open again, and the import continues") from None
    own.update(phase="decided", result=f"{compared}. The source was closed {time.monotonic() - began:.1f}s before the decision")
    return connection


def require_same_schemas(source: Source, connection: Connection) -> None:
    own, digests = source.own, import_copy.schema_digests(source, connection)
    published = column(connection, "select prrelid::regclass::text from pg_publication_rel join pg_publication p on p.oid = prpubid "
                                   f"where pubname = '{own.name}' and pubinsert and pubupdate and pubdelete and pubtruncate")
    if digests != own.record["schemas"] or set(published) != set(source.tables(connection)):
        side = "target" if digests[:2] == own.record["schemas"][:2] and digests != own.record["schemas"] else "source"
        raise Failure(f"the {side}'s schema has changed since the import started, and DDL is not replicated. Run `quorate import abort "
                      f"{own.database}`, and start again")


def drain(source: Source, connection: Connection, seconds: float) -> None:
    """Waits until the target has applied every commit. The marker's own commit flushes those that were asynchronous."""
    query(connection, "set synchronous_commit = local")
    [position] = source.change(connection, "mark")
    query(connection, "reset synchronous_commit")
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
        is_starting, pids = query(connection, STARTING), column(connection, CLIENTS)
        for pid in pids:
            source.change(connection, "end client", pid)
        return not is_starting and not pids

    source.change(connection, "fence")
    wait_for("the source's clients to disconnect", is_empty, 10, interval=0.02)
    if names := column(connection, SUPERUSER_SESSIONS):
        raise Failure(f"superusers are connected to the source: {listed(names)}")


def refresh_views(connection: Connection, target: Connection, progress: OnProgress) -> None:
    """A view can need another one first. This also gathers the statistics that the applications' first queries need."""
    remaining = column(connection, f"select c.oid::regclass::text from {RELATIONS} and c.relkind = 'm' and c.relispopulated")
    while remaining:
        failures = {}
        for view in remaining:
            try:
                in_parallel(progress, f"refreshing {view}", (target, f"refresh materialized view {view}"))
            except Failure as failure:
                failures[view] = failure
        if len(failures) == len(remaining):
            raise Failure(f"cannot refresh {remaining[0]}: {failures[remaining[0]]}")
        remaining = list(failures)
    in_parallel(progress, "analysing the tables", (target, "analyze"))


def copy_sequences(connection: Connection, target: Connection) -> None:
    names = column(connection, f"select c.oid::regclass::text from {RELATIONS} and c.relkind = 'S' union select "
                               "seqrelid::regclass::text from pg_sequence where seqrelid in (select unnest(extconfig) from pg_extension)")
    for first in range(0, len(names), 500):
        rows = query(connection, " union all ".join(f"select {literal(name)}, last_value, is_called from {name}"
                                                    for name in names[first:first + 500]))
        query(target, ";".join(f"select setval({literal(name)}, {last}, {is_called})" for name, last, is_called in rows))


def in_parallel(progress: OnProgress, message: str, *queries: tuple[Connection, str]) -> list[list[tuple[Any, ...]]]:
    """A running query counts as progress."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = [pool.submit(query, *arguments) for arguments in queries]
        progress(message)
        while concurrent.futures.wait(results, 1).not_done:
            progress(message)
        return [result.result() for result in results]


def compare(connection: Connection, target: Connection, layout: list[tuple[Any, ...]], is_full: bool, progress: OnProgress) -> str:
    """Compares the number of rows and the sum of their hashes. Returns how much that has covered."""
    deadline, complete, sampled, rows = time.monotonic() + SAMPLE_SECONDS, 0, 0, 0
    for side in connection, target:
        query(side, f"set statement_timeout = {0 if is_full else 10000}")
    large = [table for table in layout if table[1] > SMALL_BYTES]
    for table, size, estimate, columns, key in large + layout[:len(layout) - len(large)]:
        checksum = f"count(*), coalesce(sum(hashtextextended(row({columns})::text, 0)), 0)"
        if is_full or size <= SMALL_BYTES and time.monotonic() < deadline:
            statement = f"select {checksum} from only {table}"
            [expected], [found] = in_parallel(progress, f"comparing {table}", (connection, statement), (target, statement))
            complete += 1
        elif key and time.monotonic() < deadline:
            names, percent = ", ".join(name for name, _ in key), min(100 * SAMPLE_ROWS / estimate, 100)
            [(keys, *sums)] = query(connection, f"select json_agg(array[{', '.join(f'{name}::text' for name, _ in key)}]), {checksum} from "
                                                f"(select * from only {table} tablesample system ({percent}) limit {4 * SAMPLE_ROWS}) s")
            typed = ", ".join(f"(k ->> {i})::{kind}" for i, (_, kind) in enumerate(key))
            [found] = query(target, f"select {checksum} from only {table} where ({names}) in "
                                    f"(select {typed} from json_array_elements({literal(json.dumps(keys or []))}) k)")
            expected, sampled = tuple(sums), sampled + 1
        else:
            continue
        if found != expected:
            raise Failure(f"table {table} differs: the source has {expected[0]} of the compared rows, and the target has {found[0]}" +
                          ", with other contents" * (found[0] == expected[0]) + ". Abort the import, and start it again")
        rows += expected[0]
    query(connection, "reset statement_timeout")
    return (f"The schemas match, and so do {rows} rows: {complete} of {len(layout)} tables were compared completely, {sampled} by a "
            f"sample, and {len(layout) - complete - sampled} not at all")
