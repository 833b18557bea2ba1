"""The objects that the user has excluded from an import, and those that depend on them."""
from __future__ import annotations

from clients import query
from import_state import array

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection
    from import_findings import Findings, Rule
    from import_state import Options

PG_CLASS, PG_PROC, PG_NAMESPACE, PG_EXTENSION = 1259, 1255, 2615, 3079  # the OIDs of these catalogs
IS_DEPLOYMENT = "exists (select from pg_namespace where nspname = 'quorate' and pg_get_userbyid(nspowner) = 'quorate')"
OWN_PUBLICATIONS = "pg_publication where pubname ~ '^quorate_[0-9a-f]{12}$'"


def closure(options: Options) -> str:
    """gone has what DROP ... CASCADE would drop. quorate's own objects are always excluded."""
    return f"""
with recursive named(classid, objid, name) as (
  select tableoid, oid, 'schema ' || nspname from pg_namespace
    where nspname = any ({array(options.get("exclude_schemas", []))}) and nspname !~ '^(pg_|information_schema$)'
  union all select c.tableoid, c.oid, 'table ' || nspname || '.' || relname from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname || '.' || relname = any ({array(options.get("exclude_tables", []))}) and c.oid >= 16384
      and relkind in ('r', 'p', 'v', 'm', 'f')
  union all select tableoid, oid, 'extension ' || extname from pg_extension
    where extname = any ({array(options.get("exclude_extensions", []))}) and oid >= 16384
  union all select p.tableoid, p.oid, 'function ' || nspname || '.' || proname from pg_proc p join pg_namespace n on n.oid = pronamespace
    where nspname || '.' || proname = any ({array(options.get("exclude_functions", []))}) and p.oid >= 16384
  union all select tableoid, oid, null from pg_namespace where nspname = 'quorate' and {IS_DEPLOYMENT}
  union all select tableoid, oid, null from {OWN_PUBLICATIONS}
), gone(classid, objid, objsubid) as (
  select classid, objid, 0 from named
  union select d.* from gone g, lateral (
    select classid, objid, objsubid from pg_depend where refclassid = g.classid and refobjid = g.objid
    union all select {PG_CLASS}::oid, ev_class, 0 from pg_rewrite where tableoid = g.classid and oid = g.objid and rulename = '_RETURN'
  ) d where g.objsubid = 0
)"""


def find(connection: Connection, options: Options) -> dict[int, list[int]]:
    return dict(query(connection, f"{closure(options)} select classid, array_agg(objid::bigint) from gone where objsubid = 0 group by 1"))


# The objects that are gone although they are neither named nor a part of something that is gone.
CASUALTIES = f"""
select pg_describe_object(g.classid, g.objid, g.objsubid) from gone g where (g.classid, g.objid) not in (select classid, objid from named)
  and not exists (select from pg_depend d join gone o on (o.classid, o.objid, o.objsubid) = (d.refclassid, d.refobjid, 0)
    where (d.classid, d.objid) = (g.classid, g.objid)
      and (d.deptype <> 'n' or d.refclassid = {PG_NAMESPACE} and d.classid <> {PG_EXTENSION}))
"""

# pg_dump cannot omit these alone, or omitting them would lose rows or a restriction.
IS_NEEDED = f"""(g.objsubid > 0 or g.classid in ('pg_attrdef'::regclass, 'pg_policy'::regclass)
  or g.classid = {PG_CLASS} and g.objid in (select oid from pg_class where relkind in ('r', 'p'))
  or g.classid = 'pg_constraint'::regclass and g.objid in (select oid from pg_constraint where contype = 'c' or conparentid <> 0))"""
IS_IN_GONE = "(g.objsubid > 0 and (g.classid, g.objid, 0) in (select * from gone))"


def check(connection: Connection, options: Options, found: Findings) -> None:
    wanted = [*(f"schema {name}" for name in options.get("exclude_schemas", [])),
              *(f"table {name}" for name in options.get("exclude_tables", [])),
              *(f"function {name}" for name in options.get("exclude_functions", [])),
              *(f"extension {name}" for name in options.get("exclude_extensions", []))]
    if not wanted:
        return
    rules: list[Rule] = [
        ("exclusions", f"select unnest({array(wanted)}) except select name from named", "the source has no such object to exclude",
         "give the exact name without quotes, and that of a table or function as SCHEMA.NAME"),
        ("exclusions", f"{CASUALTIES} and {IS_NEEDED} and not {IS_IN_GONE}", "these need an excluded object",
         "exclude their tables too, or do not exclude that object"),
        ("", f"{CASUALTIES} and not {IS_NEEDED}", "these are not copied, because they depend on an excluded object", ""),
    ]
    found.note(wanted, "these are excluded, with everything in them")
    found.apply(connection, [(code, f"{closure(options)} {text}", message, remedy) for code, text, message, remedy in rules])
