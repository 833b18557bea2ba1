"""How each table of an import is copied: by logical replication, for which it needs a replica identity, or whole at the cutover."""
from __future__ import annotations

import concurrent.futures
import functools
import os

from clients import Failure, query
from import_exclusions import OWN_PUBLICATIONS
from import_findings import Findings, fails, listed
from import_source import IS_MEMBER, KEPT, RELATIONS, Source, identity_statements
from import_state import array, column, connect_target, error_code, literal, with_short_locks

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import TypedDict

    from clients import Connection
    from jobs import OnProgress

    class Table(TypedDict):
        name: str
        size: int
        is_unlogged: bool
        is_owned: bool
        identity: str  # as in ALTER TABLE ... REPLICA IDENTITY
        keys: list[str]  # the identities that would work with an index, the best first
        is_needed: bool  # another publication's row filter or consumer may depend on its identity
        has_generated: bool
        is_inexact: bool  # different values of a column can be equal
        types: list[str]

# The limit for all tables that are copied while both sides are closed.
LATE_BYTES = 16 << 20

COLUMNS = "from pg_attribute a where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped"
FIELDS = f"array(select array[quote_ident(attname), format_type(atttypid, atttypmod)] {COLUMNS} and attgenerated = '' order by attnum)"
CONDITION = "coalesce((select u.filter from pg_extension, unnest(extconfig, extcondition) u(t, filter) where u.t = c.oid), '')"
EXTENSION_TABLES = f"{KEPT} and c.relkind = 'r' and {IS_MEMBER}"


def contains_type(condition: str) -> str:
    """Returns whether the type of pg_attribute a, or one that it is made of, meets a condition on pg_type y, p.typmod and p.coll."""
    return f"""exists (with recursive p(t, typmod, coll) as (select a.atttypid, a.atttypmod, a.attcollation union select s.* from p
      join pg_type y on y.oid = p.t, lateral (select y.typbasetype, y.typtypmod, p.coll
        union all select y.typelem, p.typmod, p.coll where y.typlen = -1
        union all select atttypid, atttypmod, attcollation from pg_attribute where attrelid = y.typrelid and attnum > 0
        union all select rngsubtype, -1, rngcollation from pg_range where y.oid in (rngtypid, rngmultitypid)) s)
      select from p join pg_type y on y.oid = p.t where {condition})"""


INDEX_NAME = "'USING INDEX ' || (select quote_ident(relname) from pg_class where oid = i.indexrelid)"

# Equal values of these types are identical, unlike 1.0 and 1.00, -0 and 0, or '1 mon' and '30 days'.
EXACT_TYPES = "bool bytea char name int2 int4 int8 oid money text varchar date time timetz timestamp timestamptz uuid bit varbit inet " \
              "cidr macaddr macaddr8 pg_lsn tsvector".split()
IS_INEXACT = contains_type(f"""p.coll in (select oid from pg_collation where not collisdeterministic)
  or y.typtype = 'b' and y.oid not in (select typarray from pg_type) and not (y.oid < 16384 and (
    y.typname = any ({array(EXACT_TYPES, "name")}) or y.typname in ('numeric', 'bpchar') and p.typmod >= 0))""")
PROPERTIES = f"""
select json_agg(t order by name collate "C") from (select c.oid::regclass::text as name, pg_table_size(c.oid) as size,
  c.relpersistence = 'u' as is_unlogged, pg_has_role(c.relowner, 'USAGE') as is_owned,
  coalesce(case c.relreplident when 'd' then 'DEFAULT' when 'f' then 'FULL' when 'i' then
    (select {INDEX_NAME} from pg_index i where indrelid = c.oid and indisreplident) end, 'NOTHING') as identity,
  array(select k from pg_index i, unnest(array[case when indisprimary then 'DEFAULT' end, {INDEX_NAME}]) with ordinality u(k, place)
    where k is not null and indrelid = c.oid and indisunique and indimmediate and indisvalid and indpred is null and indexprs is null
      and not exists (select {COLUMNS} and a.attnum = any ((indkey::int2[])[:indnkeyatts - 1]) and (not attnotnull or attgenerated <> ''
        or exists (select from pg_constraint where conrelid = c.oid and contype = 'n' and not convalidated and conkey = array[attnum])))
    order by indisprimary desc, indnkeyatts, indexrelid, place) as keys,
  exists (select from pg_class x join pg_namespace y on y.oid = x.relnamespace
    where x.oid in (select c.oid union all select relid from pg_partition_ancestors(c.oid)) and (y.nspname, x.relname) in (
      select schemaname, tablename from pg_publication_tables where pubname not in (select pubname from {OWN_PUBLICATIONS})))
    and (c.relreplident = 'f' or pg_get_replica_identity_index(c.oid) is not null) as is_needed,
  exists (select {COLUMNS} and attgenerated <> '') as has_generated,
  exists (select {COLUMNS} and {IS_INEXACT}) as is_inexact,
  array(select distinct format_type(atttypid, null) {COLUMNS} and atttypid not in (select enumtypid from pg_enum)) as types
from {RELATIONS} and c.relkind = 'r') t
"""


class TablePlan:
    """It is the same before and after the import has altered the identities, so that an approved plan stays valid."""

    def __init__(self, source: Source, connection: Connection, found: Findings) -> None:
        self.published: list[str] = []
        self.identities: dict[str, list[str]] = {}
        self.late: list[str] = []
        self.found = found
        self.has_equality = functools.cache(lambda kind: not fails(connection, f"explain select distinct null::{kind}"))
        tables: list[Table] = column(connection, PROPERTIES)[0] or []
        for table in tables:
            if altered := source.own.record.get("identities", {}).get(table["name"]):
                table["identity"], table["is_needed"] = altered[1], False
        members = query(connection, f"select c.oid::regclass::text, case {CONDITION} when '' then pg_table_size(c.oid) else 0 end from "
                                    f"{EXTENSION_TABLES} order by 2, 1")
        self.free = LATE_BYTES
        self.found.add("extension-data", [name for name, size in members if not self.reserve(size)],
                       f"logical replication omits these extension tables, and the cutover copies at most {LATE_BYTES >> 20} MiB",
                       "add --exclude-table to skip their rows, and copy those after the cutover")
        self.place([table for table in tables if not table["is_unlogged"]])
        self.place_unlogged(connection, source.options.get("exclude_table_data", []))
        self.found.note([*self.late, *(name for name, _ in members)], "the cutover copies these tables while both sides are closed")
        self.describe_identities()
        note_inexact([table for table in tables if table["name"] in self.published and self.identity_for(table) == "FULL"], found)

    def reserve(self, size: int) -> bool:
        fits = size <= self.free
        self.free -= size * fits
        return fits

    def identity_for(self, table: Table) -> str:
        """Returns "" if none works."""
        if table["identity"] in table["keys"]:
            return table["identity"]
        has_key, keys = "DEFAULT" in table["keys"], [] if table["is_needed"] else table["keys"]
        if keys and (table["identity"] != "FULL" or table["has_generated"] or not has_key and table["is_inexact"]):
            return keys[0]
        is_comparable = not table["has_generated"] and (has_key or all(map(self.has_equality, table["types"])))
        return "FULL" if is_comparable and (not table["is_needed"] or table["identity"] == "FULL") else next(iter(keys), "")

    def place(self, tables: list[Table]) -> None:
        """The tables that cannot be published get the first share of LATE_BYTES."""
        refused = []
        for table in sorted(tables, key=lambda table: table["size"]):
            name, identity = table["name"], self.identity_for(table) if table["is_owned"] else ""
            if not identity and self.reserve(table["size"]):
                self.late.append(name)
            elif not identity:
                refused.append(table)
            else:
                self.published.append(name)
                if identity != table["identity"]:
                    self.identities[name] = [identity, table["identity"]]
        self.published.sort()
        self.found.add("privileges", [table["name"] for table in refused if not table["is_owned"]],
                       "only their owner can publish these tables, and they are too large to copy at the cutover",
                       "grant the owner's role to the import's role, give them another owner, or add --exclude-table")
        self.found.add("replica-identity", [table["name"] for table in refused if table["is_owned"]],
                       "a generated column, or one without equality such as json, keeps these tables from having a replica identity, and "
                       "they are too large to copy at the cutover", "add a unique index on NOT NULL columns that are not generated, and "
                       "make it the replica identity if the table is in a publication. Or add --exclude-table")

    def place_unlogged(self, connection: Connection, named: list[str]) -> None:
        """Only a table that the user has named loses its rows. Any other is copied, even if it has grown since the check."""
        tables = query(connection, f"select pg_table_size(c.oid), c.oid::regclass::text, n.nspname || '.' || c.relname from {RELATIONS} "
                                   "and c.relkind = 'r' and c.relpersistence = 'u' order by 1, 2")
        copied = {name: size for size, name, plain in tables if plain not in named}
        emptied = [name for _, name, _ in tables if name not in copied]
        self.late += copied
        self.found.add("unlogged-tables", [plain for size, name, plain in tables if name in copied and not self.reserve(size)],
                       f"logical replication omits these unlogged tables, and the cutover copies at most {LATE_BYTES >> 20} MiB",
                       "run ALTER TABLE ... SET LOGGED in the source, or omit the rows of each with --exclude-table-data SCHEMA.NAME")
        self.found.add("exclusions", set(named) - {plain for _, _, plain in tables}, "the source has no such unlogged table",
                       "give --exclude-table-data the exact SCHEMA.NAME, without quotes")
        self.found.add("exclusions", column(connection, f"""
            select conrelid::regclass from pg_constraint where conrelid = any ({array(copied, 'regclass')})
              and confrelid in (select t from unnest({array(emptied, 'regclass')}) t
                union select pg_partition_ancestors(t) from unnest({array(emptied, 'regclass')}) t)"""),
            "these tables have a foreign key to a table that will be empty", "add --exclude-table-data for them too")
        self.found.note(emptied, "these unlogged tables will be empty")

    def describe_identities(self) -> None:
        if self.identities:
            self.found.notes.append(f"{len(self.identities)} tables get a replica identity, which takes a brief exclusive lock on each. "
                                    "The cutover or an abort restores the previous one")
        self.found.note([name for name, (identity, _) in self.identities.items() if identity == "FULL"],
                        "with REPLICA IDENTITY FULL, each update or delete of these tables logs the whole old row, and may scan the "
                        "target's table")


def note_inexact(tables: list[Table], found: Findings) -> list[str]:
    """tables have REPLICA IDENTITY FULL. Returns those in which a change can match the wrong row."""
    inexact = [table for table in tables if table["is_inexact"] and not table["keys"]]
    found.note([f"{table['name']} ({table['size'] >> 20} MiB)" for table in inexact],
               "a change to these tables can match an equal row that is written differently, such as 1.0 for 1.00, so the cutover "
               "compares and corrects all their rows while both sides are closed. A primary key avoids that")
    return [table["name"] for table in inexact]


def find_inexact(connection: Connection, found: Findings) -> list[str]:
    """For an import that has set its identities."""
    return note_inexact([table for table in column(connection, PROPERTIES)[0] or []
                         if table["identity"] == "FULL" and not table["is_unlogged"]], found)


def check_late_size(source: Source, connection: Connection, found: Findings) -> None:
    sizes = dict(query(connection, f"select c.oid::regclass::text, pg_table_size(c.oid) from {KEPT} and c.relkind = 'r' and ({IS_MEMBER} "
                                   f"and {CONDITION} = '' or c.oid::regclass::text = any ({array(source.own.record.get('late', []))}))"))
    found.note(set(column(connection, f"select c.oid::regclass::text from {RELATIONS} and c.relkind = 'r' and c.relpersistence = 'u'")) -
               sizes.keys(), "these unlogged tables will be empty")
    if (total := sum(sizes.values())) > LATE_BYTES:
        found.note([name for name, size in sizes.items() if size > total // 100],
                   f"the pause will be longer, because the tables that are copied during it have grown to {total >> 20} MiB, mostly")


def alter_tables(statements: Iterable[str], run: Callable[[str, str], object], progress: OnProgress, restore: bool = False) -> None:
    """run receives a statement, and what to run before it. Each has a transaction of its own."""
    for statement in statements:
        progress(statement)
        try:
            with_short_locks(statement, functools.partial(run, statement))
        except Failure as failure:
            if not restore or error_code(failure) not in ("42P01", "42704", "3F000"):  # the table or the index has been dropped
                raise


def set_identities(source: Source, connection: Connection, progress: OnProgress) -> None:
    alter_tables(identity_statements(source.own.record["identities"]).values(),
                 lambda statement, first: source.run(connection, statement, first=first), progress)


def unpublish(source: Source, connection: Connection, progress: OnProgress) -> list[str]:
    """A published table without a replica identity rejects updates. Returns the statements that another publication still forbids."""
    record = source.own.record
    source.change(connection, "unpublish")
    statements = identity_statements(record.get("identities", {}), restore=True)
    needed = set(column(connection, "select format('%I.%I', schemaname, tablename) from pg_publication_tables where pubname <> all "
                                    f"({array(record.get('publications', []))})"))
    alter_tables([statement for table, statement in statements.items() if table not in needed],
                 lambda statement, first: source.run(connection, statement, first=first), progress, restore=True)
    return [statement for table, statement in statements.items() if table in needed]


def restore_target_identities(source: Source, progress: OnProgress) -> None:
    target = connect_target(source.own.database)
    alter_tables(identity_statements(source.own.record.get("identities", {}), restore=True).values(),
                 lambda statement, first: query(target, first + statement), progress, restore=True)
    target.close()


def stream(connection: Connection, rows: str, target: Connection, into: str, first: str = "") -> None:
    """Copies rows without converting their encoding. The error omits the details, which quote rows."""
    import psycopg2

    read, write = os.pipe()

    def send() -> None:
        with open(write, "wb") as file:
            connection.cursor().copy_expert(f"{first}copy {rows} to stdout (encoding 'SQL_ASCII')", file)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        sent = pool.submit(send)
        try:
            with open(read, "rb") as file:
                target.cursor().copy_expert(f"copy {into} from stdin (encoding 'SQL_ASCII')", file)
            sent.result()
        except psycopg2.Error as error:
            raise Failure(error.diag.message_primary or " ".join(str(error).split())) from None


class LateCopy:
    """Replaces the rows of the tables that are not published, or some rows of any table. Each takes one round trip to the source."""

    def __init__(self, source: Source, connection: Connection, target: Connection) -> None:
        self.connection, self.target, self.first = connection, target, f"set local search_path = {source.own.search_path}; "
        present = set(column(target, f"select c.oid::regclass::text from {KEPT} and c.relkind = 'r'"))
        late = array(source.own.record.get("late", []))
        self.tables = [row for row in query(connection, f"""
            select c.oid::regclass::text, {IS_MEMBER}, {CONDITION}, {FIELDS}
            from {KEPT} and c.relkind = 'r' and ({IS_MEMBER} or c.oid::regclass::text = any ({late})) order by 1""") if row[0] in present]
        self.names = [row[0] for row in self.tables]

    def run(self) -> None:
        if self.tables:
            self.copy(self.tables)

    def replace_rows(self, table: str, condition: str) -> None:
        [columns] = column(self.target, f"select {FIELDS} from pg_class c where oid = {literal(table)}::regclass")
        self.copy([(table, True, condition, columns)])

    def copy(self, tables: list[tuple[str, bool, str, list[list[str]]]]) -> None:
        """Each table has its name, whether only the rows that meet a condition are replaced, that condition, and its columns."""
        selects, statements = [], [f"{self.first}set local session_replication_role = replica"]
        if ordinary := [f"only {name}" for name, is_partial, _, _ in tables if not is_partial]:  # DELETE could need a replica identity
            statements.append(f"truncate {', '.join(ordinary)}")
        for i, (name, is_partial, condition, columns) in enumerate(tables):
            texts = ", ".join(f"case when num_nulls({field}) = 0 then format('%s', {field}) end" for field, _ in columns)
            selects.append(f"select {i}, array[{texts}]::text[] from (select * from only {name} {condition}) t")
            fields = f"({', '.join(field for field, _ in columns)})" if columns else ""
            values = ", ".join(f"v[{k}]::{kind}" for k, (_, kind) in enumerate(columns, 1))
            statements += [f"delete from only {name} {condition}"] * is_partial
            statements.append(f"insert into {name} {fields} overriding system value select {values} from pg_temp.late where n = {i}")
        try:
            query(self.target, "drop table if exists pg_temp.late; create table pg_temp.late (n int, v text[]); "
                               "create index on pg_temp.late (n)")
            stream(self.connection, f"({' union all '.join(selects)})", self.target, "pg_temp.late", self.first)
            query(self.target, "; ".join(statements))
        except Failure as failure:
            raise Failure(f"cannot copy {listed(table[0] for table in tables)}: {str(failure).partition(' DETAIL: ')[0]}") from None
