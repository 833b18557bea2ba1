"""Dumps an import's schema, restores it for the target's roles, and detects DDL."""
from __future__ import annotations

import contextlib
import hashlib
import os
import re
import subprocess

from clients import Failure, binary_directory, query
from import_exclusions import IS_DEPLOYMENT, PG_CLASS, PG_EXTENSION, PG_NAMESPACE
from import_source import TABLES, Source
from import_state import Import, array, column, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterator, Mapping
    from typing import TypeAlias

    from clients import Connection

    Additions: TypeAlias = dict[tuple[int, int], list[str]]  # the statements to run after the object with this catalog and OID

# It changes if a column is rewritten or a table is recreated, even if a dump then looks the same.
COLUMNS = f"""
select coalesce(sum(hashtextextended(concat_ws(' ', attrelid, attnum, xmin), 0)), 0)::text from pg_attribute
where attnum > 0 and attrelid in (select c.oid from {TABLES})
"""

# Only a superuser can own these, and the target has only one.
SUPERUSER_OBJECTS = """
select 'EVENT TRIGGER ' || evtname, evtowner, tableoid, oid from pg_event_trigger
union all select 'FOREIGN DATA WRAPPER ' || fdwname, fdwowner, tableoid, oid from pg_foreign_data_wrapper
union all select 'PUBLICATION ' || pubname, pubowner, tableoid, oid from pg_publication p where puballtables or exists (
  select from pg_depend where refclassid = p.tableoid and refobjid = p.oid and classid::regclass::text ~ 'pg_publication_namespace')
"""

# CREATE EXTENSION gives everything to the superuser, with whose rights the extension's views and definer functions would then run.
MEMBER_OWNERS = f"""
select e.oid, o.type, o.identity, r.rolname from pg_extension e join pg_depend d on (d.refclassid, d.refobjid) = (e.tableoid, e.oid)
  join pg_shdepend s on (s.classid, s.objid, s.deptype) = (d.classid, d.objid, 'o') join pg_roles r on r.oid = s.refobjid,
  pg_identify_object(d.classid, d.objid, 0) o
where d.deptype = 'e' and s.dbid = (select oid from pg_database where datname = current_database()) and not r.rolsuper
  and o.type not in ('event trigger', 'foreign-data wrapper') and not exists (select from pg_depend p
    where (p.classid, p.objid, p.objsubid) = (d.classid, d.objid, 0) and p.deptype in ('a', 'i') and p.refclassid in ({PG_CLASS}, 1247)
      and o.type <> 'table')
"""


def run_program(program: str, environment: Mapping[str, str], *arguments: str, stdin: str = "") -> str:
    result = subprocess.run([f"{binary_directory()}/{program}", *arguments], env={"HOME": "/nonexistent", **environment},
                            input=stdin.encode(errors="surrogateescape"), capture_output=True)  # text mode would change line endings
    if result.returncode != 0:
        raise Failure(f"{program} has failed: {' '.join(result.stderr.decode(errors='replace').split())[:600]}")
    return result.stdout.decode(errors="surrogateescape")


def target_environment(own: Import) -> dict[str, str]:
    return {"PGHOST": "/tmp", "PGUSER": "postgres", "PGDATABASE": own.database, "PGOPTIONS": "-c event_triggers=off "
            "-c synchronous_commit=local -c default_transaction_read_only=off -c role=none -c standard_conforming_strings=on "
            "-c lc_monetary=C -c TimeZone=UTC -c bytea_output=hex -c client_encoding=UTF8"}


COLUMN_OPTIONS = re.compile(rb"(?m)^(ALTER (?:FOREIGN )?TABLE ONLY .* ALTER COLUMN .* )SET \((.*\bpg_attver=.*)\);$")


def dump_schema(path: str, environment: Mapping[str, str], *options: str) -> None:
    run_program("pg_dump", environment, "--schema-only", "--format=custom", f"--file={path}", "--no-subscriptions",
                "--no-tablespaces", "--quote-all-identifiers", "--no-password", "--lock-wait-timeout=10s", *options)
    with open(path, "r+b") as file:
        archive = COLUMN_OPTIONS.sub(without_column_version, file.read())
        file.seek(0)
        file.write(archive)


def without_column_version(statement: re.Match[bytes]) -> bytes:
    """PostgreSQL 17.12 keeps the internal option pg_attver on columns. A pg_dump that predates it, such as 18.6, dumps it, and its server
    rejects it. The archive stores each statement's length, so that must not change."""
    options = [option for option in statement[2].split(b", ") if not option.startswith(b"pg_attver=")]
    clause = b"SET (" + b", ".join(options) + b")" if options else b"RESET (pg_attver)"
    return (statement[1] + clause).ljust(len(statement[0]) - 1) + b";"


def dump_source(source: Source, connection: Connection, path: str, *options: str) -> None:
    """pg_dump must not even lock an excluded table that the import's role cannot read."""
    names = {"dbname": "PGDATABASE", "connect_timeout": "PGCONNECT_TIMEOUT", **{key: "PG" + key.upper() for key in (
        "host", "port", "user", "password", "sslmode", "sslrootcert", "options")}}
    environment = {names[key]: source.service[key] for key in names if key in source.service}
    schemas, tables, extensions = (array((source.excluded or {}).get(catalog, []), "oid")
                                   for catalog in (PG_NAMESPACE, PG_CLASS, PG_EXTENSION))
    exclusions = column(connection, f"select '--exclude-schema=quorate' where {IS_DEPLOYMENT}" if source.own.is_legacy else f"""
        select '--exclude-schema=' || quote_ident(nspname) from pg_namespace where oid = any ({schemas})
        union all select '--exclude-extension=' || quote_ident(extname) from pg_extension where oid = any ({extensions})
        union all select '--exclude-table=' || oid::regclass from pg_class where oid = any ({tables}) and relkind in ('r', 'p')
          and relnamespace <> all ({schemas}) and not (has_table_privilege(oid, 'SELECT')
            and has_schema_privilege(relnamespace, 'USAGE'))""")
    dump_schema(path, {"PGAPPNAME": f"{source.own.name}_query", **environment}, *options, *exclusions)


def kept_entries(contents: str, excluded: Mapping[int, list[int]]) -> Iterator[str]:
    """contents is the output of pg_restore --list --verbose. An entry without a catalog, such as a grant, belongs to its dependencies."""
    objects, dropped = {(catalog, oid) for catalog, oids in excluded.items() for oid in oids}, set[str]()
    for number, catalog, oid, needs in re.findall(r"(?m)^(\d+); (\d+) (\d+) .*(?:\n;\tdepends on:(.*))?", contents):
        if (int(catalog), int(oid)) in objects or catalog == "0" and dropped & set(needs.split()):
            dropped.add(number)
        else:
            yield number


def read_script(path: str, excluded: Mapping[int, list[int]], *options: str) -> str:
    if not excluded:
        return run_program("pg_restore", {}, "--file=-", *options, path)
    entries = kept_entries(run_program("pg_restore", {}, "--list", "--verbose", path), excluded)
    return run_program("pg_restore", {}, "--file=-", "--use-list=/dev/stdin", *options, path, stdin="".join(f"{n};\n" for n in entries))


def digest(script: str) -> str:
    """It omits the lines that differ between two dumps of one schema."""
    kept = [line for line in script.splitlines() if not line.startswith(("-- Dumped ", "\\restrict ", "\\unrestrict "))]
    return hashlib.sha256("\n".join(kept).encode(errors="surrogateescape")).hexdigest()


# The digest ignores a user mapping's options, because the user sets unreadable ones in the target.
MAPPING_OPTIONS = re.compile(r"(?ms)^(CREATE USER MAPPING [^\n]*) OPTIONS \(\n.*?\n\);$")


def schema_digests(source: Source, connection: Connection, restore: Callable[[str], None] | None = None) -> list[str]:
    """Returns the digests of the source's columns, its schema, and the target's schema. restore receives the source's script."""
    own, path, columns = source.own, source.own.path("dump"), value(connection, COLUMNS)
    encoding = "SQL_ASCII" if value(connection, "show server_encoding") == "SQL_ASCII" else "UTF8"
    option, excluded = ("--no-publications", {}) if own.is_legacy else (f"--encoding={encoding}", source.excluded or {})
    try:
        dump_source(source, connection, path, option)
        dumped = digest(read_script(path, excluded))
        if restore:
            restore(read_script(path, excluded, "--verbose"))
        dump_schema(path, target_environment(own), option)
        script = read_script(path, {})
        return [columns, dumped, digest(script if own.predates_1_2 else MAPPING_OPTIONS.sub(r"\1;", script))]
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.remove(path)


# pg_dump quotes every identifier, so an unquoted word is a keyword. Only pg_restore's own OWNER TO statements have unquoted names.
# Strings and comments are matched so that their text stays as it is.
QUOTED = r'"(?:[^"]|"")*"'
NAME = rf"{QUOTED}|\w+"
TOKEN = re.compile("|".join([
    r"-- TOC entry \d+ \(class (?P<catalog>\d+) OID (?P<oid>\d+)\)", r"--[^\n]*", r"'[^']*'", r"(?P<tag>\$\w*\$).*?(?P=tag)", QUOTED,
    rf"(?:\bALTER (?P<kind>EVENT TRIGGER|FOREIGN DATA WRAPPER|PUBLICATION) (?P<object>{NAME}))? OWNER TO (?P<owner>{NAME})",
    rf'\b(?P<keyword>TO|FROM|FOR ROLE|MAPPING FOR|AUTHORIZATION|GRANTED BY) (?P<roles>{QUOTED}(?:, {QUOTED})*)(?![."])', r"\bREVOKE\b", ";",
]), re.DOTALL)


def unquoted(name: str) -> str:
    return name[1:-1].replace('""', '"') if name.startswith('"') else name


def rewrite(script: str, renamed: Callable[[str], str], superuser_objects: Container[str], additions: Additions) -> str:
    """Renames the roles in the output of pg_restore --verbose, and inserts the additions."""
    is_revoke, pending = False, list[str]()

    def rename(names: str) -> str:
        return re.sub(NAME, lambda name: identifier(renamed(unquoted(name[0]))), names)

    def replace(token: re.Match[str]) -> str:
        nonlocal is_revoke, pending
        is_revoke = {"REVOKE": True, ";": False}.get(token[0], is_revoke)
        if token["catalog"]:
            due, pending = pending, additions.get((int(token["catalog"]), int(token["oid"])), [])
            return "".join(f"{statement};\n" for statement in due) + token[0]
        if token["owner"]:
            needs_superuser = token["object"] and f"{token['kind']} {unquoted(token['object'])}" in superuser_objects
            return token[0].removesuffix(token["owner"]) + ("postgres" if needs_superuser else rename(token["owner"]))
        if token["keyword"] and (token["keyword"] != "FROM" or is_revoke):
            return f"{token['keyword']} {rename(token['roles'])}"
        return token[0]

    return TOKEN.sub(replace, script) + "".join(f"{statement};\n" for statement in pending)


def if_it_exists(statement: str) -> str:
    """The target's version of an extension may lack an object."""
    return "do " + literal(f"begin execute {literal(statement)}; exception when undefined_object or undefined_function or undefined_table "
                           "then end")


def extension_owners(source: Source, connection: Connection) -> Additions:
    """No statement changes the owner of an extension itself, which a function that runs ALTER EXTENSION depends on."""
    additions: Additions = {}
    for extension, kind, name, owner in query(connection, MEMBER_OWNERS):
        kind = {"composite type": "type", "statistics object": "statistics"}.get(kind, kind)
        additions.setdefault((PG_EXTENSION, extension), []).append(
            if_it_exists(f"alter {kind} {name} owner to {identifier(source.renamed(owner))}"))
    for extension, name, owner in query(connection, "select e.oid, extname, rolname from pg_extension e join pg_roles r on r.oid = "
                                                    "extowner where not rolsuper"):
        additions.setdefault((PG_EXTENSION, extension), []).append(
            f"with e as (update pg_extension set extowner = {literal(identifier(source.renamed(owner)))}::regrole where extname = "
            f"{literal(name)} and extowner = 10 returning tableoid, oid, extowner) insert into pg_shdepend select d.oid, e.tableoid, "
            "e.oid, 0, 'pg_authid'::regclass, extowner, 'o' from e, pg_database d where datname = current_database()")
    return additions


def restore_script(source: Source, connection: Connection, script: str, pins: Additions) -> None:
    additions = extension_owners(source, connection)
    for key, statements in pins.items():
        additions.setdefault(key, []).extend(statements)
    run_program("psql", target_environment(source.own), "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", "--output=/dev/null",
                stdin=rewrite(script, source.renamed, set(column(connection, SUPERUSER_OBJECTS)), additions))
