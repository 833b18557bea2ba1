"""Compares the rows of an import's two sides, and copies the sequences, with a fixed number of round trips to the source."""
from __future__ import annotations

import concurrent.futures
import functools
import json
import re

from clients import Failure, query
from import_findings import NAMES_PER_LINE, Findings, listed
from import_source import Source
from import_state import array, literal, value
from import_tables import COLUMNS, CONDITION, LateCopy, find_inexact

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import TypedDict

    from clients import Connection
    from import_state import Result
    from jobs import OnProgress

    class Relation(TypedDict):
        oid: int
        name: str
        is_sequence: bool
        is_unlogged: bool
        is_member: bool
        size: int  # 0 if it has never had a row
        rows: float  # an estimate
        condition: str
        columns: str
        key: list[list[str]] | None  # names and types

# The limits of a sample. A table up to SMALL_BYTES is compared completely, and so is one without a key up to KEYLESS_BYTES. No table is
# begun after SAMPLE_SECONDS.
SMALL_BYTES, KEYLESS_BYTES, SAMPLE_ROWS, SAMPLE_SECONDS = 8 << 20, 32 << 20, 1000, 1.5

# A table without a key is corrected in this many parts.
BUCKETS = 4096

# Every table and sequence that is not PostgreSQL's own, whatever the copy has made of it. A key is omitted if its operators are not in
# the search_path.
ALL_RELATIONS = f"""
select coalesce(json_agg(t), '[]') from (select c.oid::bigint, c.oid::regclass::text as name, relkind = 'S' as is_sequence,
  relpersistence = 'u' as is_unlogged, c.oid in (select objid from pg_depend where classid = c.tableoid and deptype = 'e') as is_member,
  case pg_relation_size(c.oid) when 0 then 0 else pg_table_size(c.oid) end as size, greatest(reltuples, relpages, 1) as rows,
  {CONDITION} as condition, (select coalesce(string_agg(quote_ident(attname), ', ' order by attname), '') {COLUMNS}) as columns,
  (select (select json_agg(array[quote_ident(attname), format_type(atttypid, atttypmod)] order by attname) {COLUMNS}
      and attnum = any ((indkey::int2[])[:indnkeyatts - 1]))
    from pg_index i where indrelid = c.oid and indisunique and indisvalid and (indisprimary or indisreplident) and not exists (
      select from pg_opclass where oid = any (indclass) and opcnamespace <> 'pg_catalog'::regnamespace)
        order by indisprimary desc limit 1) as key
from pg_class c where c.oid >= 16384 and relkind in ('r', 'S') and relpersistence <> 't') t
"""

# Each statement has a transaction of its own, or their locks could exhaust the server's lock table.
RUN_EACH = """do $$ declare statement text; result text; results text[] = array[]::text[];
  began timestamptz = clock_timestamp(); begin
  for statement in select json_array_elements_text(current_setting('quorate.{name}')::json) loop
    exit when cardinality(results) >= {required} and clock_timestamp() > began + interval '{seconds} s';
    perform set_config('search_path', current_setting('quorate.search_path'), true);
    execute statement into result; results = array_append(results, result); commit;
  end loop;
  perform set_config('quorate.results', to_json(results)::text, false);
end $$"""


def send(connection: Connection, name: str, statements: list[str]) -> None:
    query(connection, f"set quorate.{name} = {literal(json.dumps(statements, ensure_ascii=False))}")


def run_each(connection: Connection, name: str, required: int, seconds: float = 0) -> list[str]:
    """Runs the first statements that were sent under a name, and then as many as begin within the time."""
    try:
        query(connection, RUN_EACH.format(name=name, required=required, seconds=seconds))
    except Failure as failure:  # the rest quotes the statement, with the keys of a sample
        table = re.search(r'from only ((?:"[^"]*"|\.)+)', str(failure))
        cause = re.split(" (?:LINE 1|QUERY|CONTEXT|DETAIL): ", str(failure))[0]
        raise Failure(f"cannot compare {table[1] if table else 'the ' + name}: {cause}") from None
    results: list[str] = value(connection, "select current_setting('quorate.results')::json")
    return results


def in_parallel(progress: OnProgress, message: str, *tasks: Callable[[], Result]) -> list[Result]:
    """A running task counts as progress."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = [pool.submit(task) for task in tasks]
        progress(message)
        while concurrent.futures.wait(results, 1).not_done:
            progress(message)
        return [result.result() for result in results]


def choose_keys(table: Relation) -> str:
    """Returns the query for a sample. The keys travel as hexadecimal digits, because SQL_ASCII text need not be valid UTF-8."""
    texts = ", ".join(f"encode(convert_to(format('%s', {name}), 'SQL_ASCII'), 'hex')" for name, _ in table["key"] or [])
    return (f"select coalesce(json_agg(array[{texts}]), '[]') from (select * from only {table['name']} tablesample system "
            f"({min(100 * SAMPLE_ROWS / table['rows'], 100)}) limit {2 * SAMPLE_ROWS}) s")


def checksum(table: Relation, keys: str | None) -> str:
    """Returns the query for the number of rows, and the sum of their hashes."""
    rows = f"(select * from only {table['name']} {table['condition']}) t"
    if keys:
        key = table["key"] or []
        typed = ", ".join(f"convert_from(decode(sample.k ->> {i}, 'hex'), 'SQL_ASCII')::{kind}" for i, (_, kind) in enumerate(key))
        rows += f" where ({', '.join(name for name, _ in key)}) in (select {typed} from json_array_elements({literal(keys)}) sample(k))"
    return f"select concat_ws(' ', count(*), coalesce(sum(hashtextextended(row({table['columns']})::text, 0)), 0)) from {rows}"


class Comparison:
    """The constructor does everything that need not wait for the fence."""

    def __init__(self, source: Source, connection: Connection, target: Connection, late: LateCopy, is_full: bool) -> None:
        self.connection, self.target, self.late, self.is_full = connection, target, late, is_full
        self.inexact = find_inexact(connection, Findings())
        for side in connection, target:
            query(side, f"set quorate.search_path = {literal(source.own.search_path)}")
        excluded = set(value(connection, "select current_setting('quorate.excluded')::bigint[]"))
        theirs: list[Relation] = value(connection, ALL_RELATIONS)
        self.ours: dict[str, Relation] = {relation["name"]: relation for relation in value(target, ALL_RELATIONS)}
        self.excluded = [table["name"] for table in theirs if table["oid"] in excluded and not table["is_sequence"]]
        theirs = [relation for relation in theirs if relation["oid"] not in excluded]
        self.sequences = [relation["name"] for relation in theirs if relation["is_sequence"] and relation["name"] in self.ours]
        tables = [relation for relation in theirs if not relation["is_sequence"]]
        self.require_same_tables(tables)
        self.emptied = [table["name"] for table in tables if table["is_unlogged"] and table["name"] not in late.names]
        tables = [table for table in tables if table["name"] not in self.emptied]
        self.total = len(tables)
        always = {*late.names, *self.inexact, *(table["name"] for table in tables if table["name"] not in self.ours)}
        required = [table for table in tables if is_full or table["name"] in always]
        others = sorted((table for table in tables if not is_full and table["name"] not in always), key=self.rank)
        self.skipped = [table["name"] for table in others if not table["key"] and table["size"] > KEYLESS_BYTES]
        others = [table for table in others if table["name"] not in self.skipped]
        large = [table for table in others if table["key"] and table["size"] > SMALL_BYTES]
        send(connection, "keys", list(map(choose_keys, large)))
        self.keys = dict(zip((table["name"] for table in large), run_each(connection, "keys", len(large)), strict=True))
        self.tables, self.required = required + others, len(required)
        statements = [checksum(table, self.keys.get(table["name"])) for table in self.tables]
        send(connection, "tables", statements)
        send(target, "tables", [statement if table["name"] in self.ours else "select '0 0'"
                                for table, statement in zip(self.tables, statements, strict=True)])
        send(connection, "sequences", [f"select concat_ws(' ', last_value, is_called) from {name}" for name in self.sequences])

    def require_same_tables(self, tables: list[Relation]) -> None:
        """An extension's tables can change with its version."""
        theirs = {(table["name"], table["columns"]) for table in tables if not table["is_member"]}
        ours = {(table["name"], table["columns"]) for table in self.ours.values() if not table["is_member"] and not table["is_sequence"]}
        if theirs != ours:
            raise Failure(f"the source and the target differ in the tables {listed(sorted({name for name, _ in theirs ^ ours}))}. Abort "
                          "the import, and start it again")

    def rank(self, table: Relation) -> tuple[int, int]:
        """A sample costs less than most small tables do. Empty tables come last."""
        size = max(table["size"], self.ours[table["name"]]["size"])
        return (2 if not size else 1 if not table["key"] or size <= SMALL_BYTES else 0, size)

    def run(self, progress: OnProgress, required: int) -> list[list[str]]:
        return self.run_on_both_sides(progress, "tables", required, sum(table["size"] for table in self.tables[:required]))

    def run_on_both_sides(self, progress: OnProgress, name: str, required: int, size: int) -> list[list[str]]:
        query(self.connection, f"set statement_timeout = '{0 if self.is_full else max(10, size >> 20)}s'")
        results = in_parallel(progress, "comparing the rows", *(
            functools.partial(run_each, side, name, required, SAMPLE_SECONDS) for side in (self.connection, self.target)))
        query(self.connection, "reset statement_timeout")
        return results

    def rehearse(self, progress: OnProgress) -> None:
        """Fills the caches of both sides, and raises most errors while the source is still open."""
        run_each(self.connection, "sequences", len(self.sequences))
        self.run(progress, 0)

    def copy_sequences(self) -> None:
        rows = [(name, *state.split()) for name, state in zip(self.sequences, run_each(self.connection, "sequences", len(self.sequences)),
                                                              strict=True)]
        for first in range(0, len(rows), 1000):
            names, values, called = zip(*rows[first:first + 1000], strict=True)
            query(self.target, f"select count(setval(s, v, c)) from unnest({array(names)}::regclass[], {array(values, 'bigint')}, "
                               f"{array(called, 'bool')}) u(s, v, c)")

    def correct(self, table: Relation, progress: OnProgress) -> list[str]:
        """Replaces the rows in the hash buckets that differ, and returns the new checksums."""
        def on_both_sides(statement: str) -> list[str]:
            for side in self.connection, self.target:
                send(side, "rows", [statement])
            return [rows for [rows] in self.run_on_both_sides(progress, "rows", 1, table["size"])]

        digest = f"hashtextextended(row({table['columns']})::text, 0)"
        theirs, ours = (set(map(tuple, json.loads(text))) for text in on_both_sides(
            f"select coalesce(json_agg(b), '[]') from (select array[h & {BUCKETS - 1}, count(*), sum(h)] b from (select {digest} h "
            f"from only {table['name']} offset 0) t group by h & {BUCKETS - 1}) s"))
        condition = f"where {digest} & {BUCKETS - 1} = any ({array({bucket for bucket, _, _ in theirs ^ ours}, 'bigint')})"
        query(self.connection, f"set statement_timeout = '{max(60, table['size'] >> 19)}s'")
        in_parallel(progress, f"correcting {table['name']}", functools.partial(self.late.replace_rows, table["name"], condition))
        return on_both_sides(checksum(table, None))

    def compare(self, progress: OnProgress) -> str:
        """Returns what it has covered, and what not."""
        results = list(zip(self.tables, *self.run(progress, self.required), strict=False))
        for table, expected, found in results:
            if expected != found and table["name"] in self.inexact:
                expected, found = self.correct(table, progress)
            if expected != found:
                theirs, ours = expected.split()[0], found.split()[0]
                raise Failure(f"table {table['name']} differs: the source has {theirs} of the compared rows, and the target has {ours}" +
                              ", with other contents" * (theirs == ours) + ". Abort the import, and start it again")
        sampled = sum(table["name"] in self.keys for table, _, _ in results)
        skipped = self.skipped + [table["name"] for table in self.tables[len(results):]]
        text = (f"{sum(int(expected.split()[0]) for _, expected, _ in results)} rows match: {len(results) - sampled} of {self.total} "
                f"tables were compared completely, {sampled} by a sample, and {len(skipped)} not at all")
        return text + "".join(f"\n{label}: {listed(names[first:first + NAMES_PER_LINE])}" for label, names in (
            ("Not compared", skipped), ("Unlogged, and now empty", self.emptied), ("Excluded", self.excluded))
            for first in range(0, len(names), NAMES_PER_LINE))
