"""Lists the objects in a database's catalogs, without the filters of pg_dump, to find those that an import does not copy."""
from __future__ import annotations

import contextlib
import re

import accounts
from clients import Failure, query
from import_exclusions import PG_CLASS, PG_EXTENSION
from import_findings import Findings
from import_schema import QUOTED, SUPERUSER_OBJECTS, unquoted
from import_source import KEPT, Source
from import_state import Import, array, column, connect_target, identifier
from import_tables import CONDITION

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Container
    from typing import TypedDict

    from clients import Connection

    class Object(TypedDict):
        catalog: int
        oid: int
        name: str  # its type and its identity
        schema: str | None
        extension: str | None  # of which it, or its table, is a member
        is_part: bool  # PostgreSQL creates it with another object
        traits: list[str]  # what ALTER can change, and pg_dump omits for a member of an extension
        roles: list[list[str]]  # each is its owner (o), has a grant (a) or is named by the policy (r)

OBJECT_CATALOGS = [f"pg_{name}" for name in """am attrdef cast class collation constraint conversion default_acl event_trigger extension
    foreign_data_wrapper foreign_server language namespace opclass operator opfamily policy proc publication publication_namespace
    publication_rel rewrite statistic_ext transform trigger ts_config ts_dict ts_parser ts_template type""".split()]

# These have parts of objects, or a rule of their own in import_check.py or import_roles.py.
OTHER_CATALOGS = [f"pg_{name}" for name in """aggregate amop amproc attribute auth_members authid database db_role_setting depend
    description enum foreign_table index inherits init_privs largeobject largeobject_metadata parameter_acl partitioned_table range
    replication_origin seclabel sequence shdepend shdescription shseclabel statistic statistic_ext_data subscription subscription_rel
    tablespace ts_config_map user_mapping""".split()]
CATALOGS = "select relname::text from pg_class where relnamespace = 'pg_catalog'::regnamespace and relkind = 'r'"

OBJECTS = """
with recursive member(classid, objid, extension) as (
  select classid, objid, refobjid from pg_depend where deptype = 'e'
  union select d.classid, d.objid, m.extension from member m join pg_depend d on (refclassid, refobjid) = (m.classid, m.objid)
    where deptype in ('a', 'i') and not exists (select from pg_class where (tableoid, oid) = (d.classid, d.objid) and relkind in ('r', 'p'))
      and d.classid <> 'pg_publication_rel'::regclass
)
select coalesce(json_agg(s), '[]') from (
select o.classid::bigint as catalog, o.oid::bigint, i.type || ' ' || i.identity as name, i.schema, extname as extension,
  exists (select from pg_depend where (classid, objid, objsubid) = (o.classid, o.oid, 0) and deptype in ('i', 'P')) as is_part,
  array(select array[deptype::text, pg_get_userbyid(refobjid)] from pg_shdepend where (classid, objid) = (o.classid, o.oid) and
    dbid = (select oid from pg_database where datname = current_database()) and deptype in ('o', 'a', 'r')) as roles,
  array(select t from pg_class c, unnest(reloptions || array[case when relrowsecurity then 'row security' end, case when
      relforcerowsecurity then 'row security for the owner' end]) t where (c.tableoid, c.oid) = (o.classid, o.oid) and t is not null
    union all select replace(t, '"', '') from pg_proc p, unnest(proconfig || array[case when prosecdef then 'SECURITY DEFINER' end]) t
      where (p.tableoid, p.oid) = (o.classid, o.oid) and t is not null) as traits
from ($rows) o(classid, oid) left join member m on (m.classid, m.objid) = (o.classid, o.oid)
  left join pg_extension e on e.oid = m.extension,
  pg_identify_object(o.classid, o.oid, 0) i
where i.identity !~ '\\mpg_(toast_)?temp(_\\d+)?\\M' and i.schema is distinct from quote_ident('pg_toast')) s
"""


def read_objects(connection: Connection) -> list[Object]:
    catalogs = set(column(connection, CATALOGS)) & set(OBJECT_CATALOGS)
    rows = " union all ".join(f"select tableoid, oid from {catalog} where oid >= 16384" for catalog in sorted(catalogs))
    objects: list[Object] = column(connection, OBJECTS.replace("$rows", rows))[0]
    return objects


def expected_objects(source: Source, connection: Connection) -> list[Object]:
    excluded = {(catalog, oid) for catalog, oids in (source.excluded or {}).items() for oid in oids}
    return [found for found in read_objects(connection) if not found["is_part"] and (found["catalog"], found["oid"]) not in excluded]


def is_kept(source: Source) -> str:
    """Returns a condition on pg_extension e."""
    return f"e.oid >= 16384 and e.oid <> all ({array((source.excluded or {}).get(PG_EXTENSION, []), 'oid')})"


def try_extensions(source: Source, connection: Connection, found: Findings) -> tuple[set[str], dict[str, Object]]:
    """Returns the extensions that the target can create, and their objects. The transaction is rolled back."""
    extensions = query(connection, "select extname, nspname from pg_extension e join pg_namespace n on n.oid = extnamespace where "
                                   f"{is_kept(source)} order by e.oid")
    available, created = set(column(source.own.connection, "select name from pg_available_extensions")), set[str]()
    found.add("extensions", {name for name, _ in extensions} - available, "the image lacks these extensions",
              "add them to the image and run `quorate apply`, or add --exclude-extension")
    if not extensions:
        return created, {}
    with contextlib.closing(connect_target("template1")) as trial:
        query(trial, "begin; set local lock_timeout = '10s'")
        for name, schema in extensions:
            try:
                query(trial, "savepoint s;" + f"create schema if not exists {identifier(schema)};" * (schema != "pg_catalog") +
                      f"create extension if not exists {identifier(name)} schema {identifier(schema)} cascade")
                created.add(name)
            except Failure:
                query(trial, "rollback to s")
        found.note({name for name, _ in extensions} & available - created, "the check cannot try these extensions, so only the cutover's "
                                                                           "plan can list the objects that they lose")
        return created, {made["name"]: made for made in read_objects(trial)}


def changing_extensions(source: Source, connection: Connection) -> dict[str, str]:
    versions = dict(query(source.own.connection, "select name, default_version from pg_available_extensions"))
    return {name: f"{name} {version} to {versions[name]}"
            for name, version in query(connection, f"select extname, extversion from pg_extension e where {is_kept(source)}")
            if versions.get(name, version) != version}


def is_code(item: Object, changing: Container[str | None]) -> bool:
    """Reports whether it is a view or a function, and no new version of its extension accounts for a difference."""
    return item["name"].startswith(("view ", "materialized view ", "function ", "procedure ", "aggregate ")) and \
        item["extension"] not in changing


def report_missing(source: Source, connection: Connection, missing: list[Object], found: Findings) -> None:
    """A table may be missing only if it is empty, and belongs to an extension whose version changes."""
    changing = changing_extensions(source, connection)
    found.note(changing.values(), "these extensions change their version")
    sizes = dict(query(connection, f"select c.oid, pg_relation_size(c.oid) from {KEPT} and c.relkind in ('r', 'p')"))
    lost = [item for item in missing if item["catalog"] == PG_CLASS and item["oid"] in sizes and
            (sizes[item["oid"]] or item["extension"] not in changing)]
    found.add("extension-data", [f"{item['name']} of {item['extension']}" for item in lost if item["extension"]],
              "CREATE EXTENSION does not recreate these tables, and pg_dump omits them",
              "make each table and its sequences ordinary with ALTER EXTENSION ... DROP TABLE and DROP SEQUENCE, which keep the data, or "
              "add --exclude-table")
    found.add("schema", [item["name"] for item in lost if not item["extension"]], "the target does not get these tables",
              "move them out of a system schema or add --exclude-table. If they are newer than the import, abort it and start again")
    found.add("broken-objects", [item["name"] for item in missing if is_code(item, changing)],
              "the target does not get these views and functions",
              "move them out of a system schema, make them ordinary with ALTER EXTENSION ... DROP, or add --exclude-table or "
              "--exclude-function. If the import has started, abort it first")
    found.note([item["name"] for item in missing if item not in lost and not is_code(item, changing)], "these objects are not copied")


def check_start(source: Source, connection: Connection, found: Findings) -> None:
    """Predicts what the target will lack."""
    objects, (tried, made) = expected_objects(source, connection), try_extensions(source, connection, found)
    invalid = column(connection, "select indexrelid from pg_index join pg_class c on c.oid = indexrelid where not indisvalid and "
                                 "relkind = 'i'")
    report_missing(source, connection, [
        item for item in objects if (item["extension"] in tried and item["name"] not in made if item["extension"] else
                                     item["schema"] in ('"pg_catalog"', '"information_schema"') or item["oid"] in invalid)], found)
    compare_traits([(item, made[item["name"]]) for item in objects if item["name"] in made], None, found)
    hidden = ("select c.oid::regclass from pg_class c where relnamespace = 'information_schema'::regnamespace and not (has_table_privilege("
              "'public', oid, 'SELECT') and has_schema_privilege('public', relnamespace, 'USAGE')) and relkind in ('r', 'v')")
    found.note(set(column(connection, hidden)) - set(column(source.own.connection, hidden)), "every role can read these in the target")
    found.note(column(connection, f"{CATALOGS} and oid < 16384 and pg_relation_size(oid) > 0 and relname <> all "
                                  f"({array(OBJECT_CATALOGS + OTHER_CATALOGS)})"),
               "quorate does not know the kind of the objects in these catalogs, so check whether they are copied")


def check_cutover(source: Source, connection: Connection, found: Findings) -> int:
    """Observes what the target lacks, and returns the number of those objects."""
    with contextlib.closing(connect_target(source.own.database)) as target:
        ours = {item["name"]: item for item in read_objects(target)}
    present = ours.keys() | {f"{constraint['on'].split()[0]} constraint {constraint['name']} on {constraint['on'].partition(' ')[2]}"
                for constraint in source.own.record.get("deferred", [])}

    def in_target(name: str) -> str:
        return re.sub(f"^(default acl for role )({QUOTED})", lambda m: m[1] + identifier(source.renamed(unquoted(m[2]))), name)

    theirs = expected_objects(source, connection)
    missing = [item for item in theirs if in_target(item["name"]) not in present]
    report_missing(source, connection, missing, found)
    pairs = [(item, ours[name]) for item in theirs if (name := in_target(item["name"])) in ours]
    compare_roles(source, connection, pairs, found)
    compare_traits(pairs, changing_extensions(source, connection), found)
    return len(missing)


def compare_traits(pairs: list[tuple[Object, Object]], changing: Container[str | None] | None, found: Findings) -> None:
    """changing is None before the start, when nothing can be altered yet. The import itself sets the search_path of some functions."""
    for theirs, ours in pairs:
        for trait in sorted({*theirs["traits"]} ^ {*ours["traits"]}) if theirs["extension"] else ():
            if trait in theirs["traits"] or not trait.startswith("search_path="):
                code = ("" if changing is None else "extension-data" if trait.startswith("row security") else
                        "broken-objects" * is_code(theirs, changing))
                found.add(code, [f"{theirs['name']} ({trait})"], "this part of an extension was altered, which is not copied. Alter it "
                          "in the target before the cutover", "use `quorate sql`")


def compare_roles(source: Source, connection: Connection, pairs: list[tuple[Object, Object]], found: Findings) -> None:
    """This does not rely on the rewriting of the dump. The catalog omits the first superuser, so no superuser counts."""
    superusers = set(map(source.renamed, column(connection, "select rolname from pg_roles where rolsuper")))
    reassigned = {(catalog, oid) for _, _, catalog, oid in query(connection, SUPERUSER_OBJECTS)}
    changed = [theirs for theirs, ours in pairs if (theirs["catalog"], theirs["oid"]) not in reassigned and
               {(kind, name) for kind, role in theirs["roles"] if (name := source.renamed(role)) not in superusers} !=
               {(kind, role) for kind, role in ours["roles"] if role not in superusers}]
    of_extensions = [item for item in changed if item["extension"] or item["catalog"] == PG_EXTENSION]
    found.note([item["name"] for item in of_extensions], "these parts of extensions have other owners or grantees in the target")
    found.add("roles", [item["name"] for item in changed if item not in of_extensions], "these have other owners or grantees in the target",
              "undo any change to them since the start, or abort the import and start it again")


def is_replaceable(own: Import) -> bool:
    """Reports whether spec.databases has created the target's database, and it has nothing but extensions as they were installed."""
    if not accounts.was_created(own.connection, own.database):
        return False
    with contextlib.closing(connect_target(own.database)) as target:
        tables = query(target, f"select c.oid::regclass::text, {CONDITION} from {KEPT} and c.relkind = 'r'")
        others = [item for item in read_objects(target) if not item["extension"] and item["catalog"] != PG_EXTENSION and
                  not item["is_part"]]
        return not others and not query(target, "select 1 from pg_largeobject_metadata limit 1") and not any(
            query(target, f"select 1 from (select * from only {table} {condition}) t limit 1") for table, condition in tables)
