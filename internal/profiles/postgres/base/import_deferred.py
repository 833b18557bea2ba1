"""The parts of the schema that an import's target lacks, or has in another form, until the cutover (docs/decisions/postgresql.md)."""
from __future__ import annotations

import functools

from clients import query
from import_exclusions import PG_CLASS, PG_EXTENSION, PG_PROC
from import_schema import if_it_exists
from import_source import KEPT
from import_state import Import, array, column, identifier, literal, value, with_short_locks

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection
    from import_findings import Findings
    from import_schema import Additions
    from import_state import Constraint
    from jobs import OnProgress

# The objects whose functions run in REINDEX, ANALYZE and REFRESH, and those whose functions run there or when a row is stored.
MAINTAINED = f"""select c.tableoid, c.oid from {KEPT} and c.relkind in ('i', 'I', 'm')
  union all select tableoid, oid from pg_statistic_ext where stxrelid in (select c.oid from {KEPT})"""
STORED = f"""{MAINTAINED} union all select c.tableoid, c.oid from {KEPT} and c.relkind in ('r', 'p')
  union all select d.tableoid, d.oid from pg_attrdef d join pg_attribute on (attrelid, attnum) = (adrelid, adnum) where attgenerated <> ''
  union all select tableoid, oid from pg_constraint where oid >= 16384 and contype = 'c'"""

# The functions that those objects call, and that use their caller's search_path. In PostgreSQL 14, a generated column's
# dependency on one is automatic (a).
PATH_FUNCTIONS = f"""
with recursive used(classid, objid) as (
  $objects
  union select d.* from used u, lateral (
    select refclassid, refobjid from pg_depend where (classid, objid) = (u.classid, u.objid) and deptype in ('n', 'a')
      and (refclassid in ({PG_PROC}, 'pg_operator'::regclass)
        or refclassid = {PG_CLASS} and (select relkind from pg_class where oid = refobjid) = 'v')
    union all select tableoid, oid from pg_rewrite where u.classid = {PG_CLASS} and ev_class = u.objid and rulename = '_RETURN') d
)
select p.oid, (select refobjid from pg_depend where (classid, objid, deptype) = (p.tableoid, p.oid, 'e')),
  p.oid::regprocedure::text, nspname
from pg_proc p join pg_language l on l.oid = prolang join pg_namespace n on n.oid = pronamespace
where (p.tableoid, p.oid) in (select * from used) and p.oid >= 16384 and prokind = 'f' and lanname not in ('c', 'internal')
  and prosqlbody is null and not exists (select from unnest(proconfig) s where s ~ '^search_path=')
"""

# The functions with the unqualified name of an object that PostgreSQL does not define itself.
UNQUALIFIED = r"""
with names(oid, name) as (select oid, proname from pg_proc union all select oid, typname from pg_type
  union all select oid, relname from pg_class where relkind = 'S' union all select oid, cfgname from pg_ts_config
  union all select oid, dictname from pg_ts_dict)
select p.oid from pg_proc p, regexp_matches(prosrc, '(?<![\w."])"?(\w+)\M(?!"?\.)', 'g') m where p.oid = any ($functions)
  and lower(m[1]) collate "C" in (select lower(name) from names group by 1 having min(oid) >= 16384)
"""

# A check that calls such a function can reject a row that it accepted on the source.
IS_UNSTABLE = r"""(conbin::text ~ 'SQLVALUEFUNCTION' or exists (select from regexp_matches(conbin::text, 'funcid (\d+)', 'g') m
  join pg_proc p on p.oid = m[1]::oid where provolatile <> 'i' or p.oid >= 16384 and prosqlbody is null and prolang not in (12, 13)))"""

# A foreign key of a partitioned table is added to each partition first. The parent then attaches those without reading any row.
CONSTRAINTS = f"""
select coalesce(jsonb_agg(to_jsonb(s) - 'place' order by is_partitioned, place), '[]') from (
select case conrelid when 0 then 'domain ' || contypid::regtype else 'table ' || conrelid::regclass end as "on",
  quote_ident(conname) as name,
  case when contype = 'f' or conislocal then regexp_replace(pg_get_constraintdef(k.oid), ' NOT VALID$', '') else '' end as definition,
  convalidated as is_valid, contype = 'f' and c.relkind = 'p' as is_partitioned, obj_description(k.oid, 'pg_constraint') as comment,
  case contype when 'f' then c.relkind = 'p' or exists (select from unnest($late) t, lateral (select t union select relid from
    pg_partition_ancestors(t)) a(oid) where a.oid in (conrelid, confrelid)) else coalesce({IS_UNSTABLE}, false) end as is_late,
  conrelid as place
from pg_constraint k left join pg_class c on c.oid = conrelid
where k.oid >= 16384 and pg_get_constraintdef(k.oid) !~ ' NOT ENFORCED$'
  and not exists (select from pg_depend where objid in (conrelid, contypid) and classid in ({PG_CLASS}, 1247) and deptype = 'e')
  and case contype when 'f' then conparentid = 0 or c.relkind = 'r' and confrelid = (select confrelid from pg_constraint
    where oid = k.conparentid)
    else contype = 'c' and {IS_UNSTABLE} or contype in ('c', 'n') and (not convalidated or coninhcount > 0 and conname in (
      select conname from pg_constraint where not convalidated)) end) s
"""
PRESENT = """
select case conrelid when 0 then 'domain ' || contypid::regtype else 'table ' || conrelid::regclass end, quote_ident(conname)
from pg_constraint where oid >= 16384
"""


def pins(connection: Connection, search_path: list[str]) -> tuple[dict[str, str], Additions]:
    """Returns a search_path for each function, because the subscription's own is empty. An application may set its own search_path, so
    the other schemas follow the database's."""
    schemas = column(connection, "select nspname from pg_namespace where nspname !~ '^(pg_|information_schema$)' order by oid limit 50")
    paths: dict[str, str] = {}
    additions: Additions = {}
    for oid, extension, function, schema in query(connection, PATH_FUNCTIONS.replace("$objects", STORED)):
        paths[function] = ", ".join(map(identifier, dict.fromkeys([*search_path, schema, *schemas])))
        additions.setdefault((PG_EXTENSION, extension) if extension else (PG_PROC, oid), []).append(pin(function, paths[function]))
    return paths, additions


def check_search_paths(connection: Connection, found: Findings) -> None:
    """For a source before PostgreSQL 17. An extension's functions come from the target's version of it."""
    rows = query(connection, PATH_FUNCTIONS.replace("$objects", MAINTAINED))
    functions = {oid: name for oid, extension, name, _ in rows if not extension}
    failing = set(column(connection, UNQUALIFIED.replace("$functions", array(functions, "oid"))))
    cause = "PostgreSQL 17 and newer run REFRESH, REINDEX and ANALYZE without your search_path"
    found.add("broken-objects", [functions[oid] for oid in failing], f"{cause}, and these functions have unqualified names",
              "in the source, run ALTER FUNCTION ... SET search_path = SCHEMA, ... for each")
    found.note([functions[oid] for oid in functions.keys() - failing], f"{cause}. If one of these functions uses an operator from "
               "outside pg_catalog, run ALTER FUNCTION ... SET search_path for it")


def pin(function: str, path: str) -> str:
    return if_it_exists(f"alter function {function} set search_path = {path}")


def find_constraints(connection: Connection, target: Connection, late: list[str]) -> list[Constraint]:
    """A dump omits that a partition's constraint is valid although its parent's is not, so the source decides that."""
    valid = set(query(connection, f"{PRESENT} and convalidated"))
    found: list[Constraint] = value(target, CONSTRAINTS.replace("$late", array(late, "regclass")))
    return [{**constraint, "is_valid": constraint["is_valid"] or (constraint["on"], constraint["name"]) in valid} for constraint in found]


def present_functions(target: Connection, paths: dict[str, str]) -> dict[str, str]:
    """Omits the functions that the target lacks."""
    present = column(target, f"select f from unnest({array(paths)}) f where f in (select oid::regprocedure::text from pg_proc)")
    return {function: paths[function] for function in present}


def run_ddl(target: Connection, statement: str) -> None:
    """The next synchronous commit flushes it."""
    def attempt(text: str, first: str) -> None:
        query(target, f"{first}set local synchronous_commit = off; {text}")

    with_short_locks(statement[:200], functools.partial(attempt, statement))


def withdraw(own: Import, target: Connection, progress: OnProgress) -> None:
    """Gives the target the schema in which any replicated change applies. Parents come first."""
    present = set(query(target, PRESENT))
    for constraint in sorted(own.record.get("deferred", []), key=lambda constraint: not constraint["is_partitioned"]):
        if constraint["definition"] and (constraint["on"], constraint["name"]) in present:
            progress(f"deferring constraint {constraint['name']}")
            run_ddl(target, f"alter {constraint['on']} drop constraint if exists {constraint['name']}")
    for function, path in own.record.get("pinned", {}).items():
        run_ddl(target, pin(function, path))


def reinstate(own: Import, target: Connection, progress: OnProgress, is_late: bool) -> None:
    """No row is read. A constraint is marked as valid if the source's is, because the target has the same rows."""
    constraints = [constraint for constraint in own.record.get("deferred", []) if constraint["is_late"] == is_late]
    for group in ([c for c in constraints if not c["is_partitioned"]], [c for c in constraints if c["is_partitioned"]]):
        for constraint in group:
            progress(f"adding constraint {constraint['name']}")
            if constraint["definition"]:
                run_ddl(target, f"alter {constraint['on']} add constraint {constraint['name']} {constraint['definition']}" +
                        " not valid" * (not constraint["is_partitioned"] or not constraint["is_valid"]))
        if valid := [f"{constraint['on']} {constraint['name']}" for constraint in group if constraint["is_valid"]]:
            run_ddl(target, f"""
                with recursive t(oid) as (
                  select k.oid from ({PRESENT.replace("select", "select oid,", 1)}) k(oid, owner, name) where owner || ' ' || name in (
                    select unnest({array(valid)})) union select k.oid from pg_constraint k join t on k.conparentid = t.oid)
                update pg_constraint set convalidated = true where oid in (select oid from t) and not convalidated""")
    for constraint in constraints:
        if constraint["comment"] is not None:
            run_ddl(target, f"comment on constraint {constraint['name']} on {constraint['on'].removeprefix('table ')} is "
                            f"{literal(constraint['comment'])}")
    for function in own.record.get("pinned", {}) if is_late else []:
        run_ddl(target, f"alter function {function} reset search_path")
