"""Detects a subscription that fails repeatedly without progress, however long each attempt takes."""
from __future__ import annotations

import collections
import contextlib
import threading

import fitness
from clients import Failure, query
from import_findings import listed
from import_state import Import, connect_target, error_code, literal, value
from import_tables import COLUMNS, stream

TYPE_CHECKING = False
if TYPE_CHECKING:
    from import_source import Source
    from import_state import Watch

# The server's message, and its context. The lines between them can quote rows.
LOG_PATTERN = (r'ERROR: +(could not (?:connect to the publisher|start WAL|create replication slot|receive data from WAL).*)|'
               r'ERROR: +(.*)\n(?:(?:.*(?:DETAIL|HINT|QUERY|CONTEXT): |\t).*\n)*?.*(?:origin "pg_%d" (during .*)|(COPY [^,]+), line \d)')


class Stalls:
    """What the keeper has seen since the import's record last changed. Only the server's log has a worker's error."""

    def __init__(self, own: Import) -> None:
        self.own, self.version = own, own.version
        self.counts: tuple[int, int] | None = None  # of the errors of applying and of copying
        self.position, self.ready, self.apply_failures = "", 0, 0
        self.workers: dict[str, int | None] = {}  # by the table that each copies
        self.failures = collections.Counter[str]()  # by table, or "" before a worker has started on its table
        self.errors: dict[str, str] = {}

    def observe(self, source: Source) -> Watch:
        own = self.own
        with contextlib.suppress(Failure), contextlib.closing(connect_target(own.database)) as target:
            counts = next(iter(query(target, "select apply_error_count, sync_error_count from pg_stat_subscription_stats where subname = "
                                             f"'{own.name}'")), (0, 0))
            apply, sync = (now - before for now, before in zip(counts, self.counts or counts, strict=True))
            workers = dict(query(target, "select srrelid::regclass::text, (select max(pid) from pg_stat_subscription where "
                                         "(subid, relid) = (srsubid, srrelid)) from pg_subscription_rel where srsubstate in ('d', 'f')"))
            [(ready, position, is_idle)] = query(target, f"""
                select (select count(*) from pg_subscription_rel where srsubstate = 'r'),
                  pg_replication_origin_progress('pg_{own.record['subscription']}', false)::text,
                  exists (select from pg_stat_subscription s join pg_stat_activity a using (pid) where subname = '{own.name}' and
                    relid is null and state = 'idle' and wait_event = 'LogicalApplyMain' and backend_start < now() - interval '1 min')""")
            if ready != self.ready:
                del self.failures[""]
            self.apply_failures = 0 if position != self.position or is_idle else self.apply_failures + apply
            if sync > 0:
                self.count_failures(source, [table for table, pid in workers.items() if not pid or pid != self.workers.get(table, pid)])
            self.counts, self.workers, self.ready, self.position = counts, workers, ready, position
        problem = self.describe()
        return {"problem": problem, "log_pattern": LOG_PATTERN % own.record["subscription"] * (not self.known_errors())} if problem else {}

    def count_failures(self, source: Source, tables: list[str]) -> None:
        for table in tables or [""]:
            self.failures[table] += 1
            if table and self.failures[table] == 1:
                threading.Thread(target=self.reproduce, args=(source, table), daemon=True).start()

    def reproduce(self, source: Source, table: str) -> None:
        """Copies the table into a temporary one, if there is space for it, to learn the error."""
        with (contextlib.suppress(Failure), contextlib.closing(connect_target(self.own.database)) as target,
              contextlib.closing(source.connect("query")) as connection):
            if 3 * value(connection, f"select pg_total_relation_size({literal(table)})") > fitness.free_bytes():
                return
            [(name, fields)] = query(target, f"select quote_ident(relname), (select string_agg(quote_ident(attname), ', ') {COLUMNS} and "
                                             f"attgenerated = '') from pg_class c where oid = {literal(table)}::regclass")
            query(connection, "set statement_timeout = 0")
            query(target, f"create temporary table {name} (like {table} including all); set search_path = ''")
            try:
                stream(connection, f"{table} ({fields})", target, f"pg_temp.{name} ({fields})")
            except Failure as failure:
                if error_code(failure)[:2] not in ("", "08", "53", "57"):  # these say nothing about the rows
                    self.errors[table] = str(failure)

    def known_errors(self) -> list[str]:
        return [f"{table}: {self.errors[table]}" for table in self.workers if table in self.errors]

    def describe(self) -> str:
        database = self.own.database
        again = f"and run `quorate import start {database}`, or abort the import"
        if tables := self.known_errors() or [table for table in self.workers if self.failures[table] > 1]:
            return f"the copy keeps failing for table {listed(tables)}. Correct the rows in the source, {again} and add --exclude-table"
        if self.apply_failures > 1:
            return f"a change of the source keeps failing in the target. Remove the cause there, {again} and start it again"
        return f"the copy of the tables keeps failing to start. Remove the cause, {again}" if self.failures[""] > 1 else ""
