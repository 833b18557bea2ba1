"""Creates an import's database with the source's locale, grants and stored settings."""
from __future__ import annotations

import contextlib
import re
import zlib

from clients import query
from import_findings import Findings, fails
from import_roles import Roles
from import_source import THIS_DATABASE, Source
from import_state import array, column, connect_target, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import TypeAlias

    from clients import Connection

    # The role or "", whether the setting is for this database only, its name, and its value.
    Setting: TypeAlias = tuple[str, bool, str, str]

STORED = """
select coalesce(rolname, ''), setdatabase <> 0, split_part(s, '=', 1), substr(s, strpos(s, '=') + 1)
from pg_db_role_setting left join pg_roles r on r.oid = setrole, unnest(setconfig) s where setdatabase in (0, {})
"""
GRANTS = f"""
select privilege_type, case grantee when 0 then '' else pg_get_userbyid(grantee) end, is_grantable
from pg_database, aclexplode(coalesce(datacl, acldefault('d', datdba))) where oid = {THIS_DATABASE}
"""
OWNER = f"select pg_get_userbyid(datdba), shobj_description(oid, 'pg_database') from pg_database where oid = {THIS_DATABASE}"

# These could keep a session from starting, or void the guarantee.
UNSAFE = r"^(session_authorization|synchronous_commit|\w+_tablespaces?)$|_libraries$"

# These can change the result of a query.
RESULT_SETTINGS = ["TimeZone", "timezone_abbreviations", "DateStyle", "IntervalStyle", "lc_monetary", "lc_numeric", "lc_time", "xmlbinary",
                   "extra_float_digits", "default_text_search_config", "bytea_output", "xmloption", "standard_conforming_strings"]


def session_defaults(source: Source) -> tuple[dict[str, str], list[str]]:
    """Returns what a session in the source's database starts with, and the schemas that it searches."""
    with contextlib.closing(source.open("query", source.database, {"statement_timeout": "60s"})) as connection:
        rows = query(connection, "select name, reset_val from pg_catalog.pg_settings where source not in ('user', 'database user') "
                                 f"and name = any ({array(RESULT_SETTINGS)})")
        return dict(rows), value(connection, "select pg_catalog.current_schemas(false)::text[]")


def database_options(connection: Connection) -> dict[str, str]:
    """Returns the options of CREATE DATABASE that keep the source's encoding and sort order."""
    row = value(connection, "select to_jsonb(d) || jsonb_build_object('encoding', pg_encoding_to_char(encoding)) from pg_database d "
                            "where datname = current_database()")
    provider = {"i": "icu", "b": "builtin"}.get(row.get("datlocprovider"), "libc")
    options = {"encoding": row["encoding"], "lc_collate": row["datcollate"], "lc_ctype": row["datctype"], "locale_provider": provider,
               f"{provider}_locale": row.get("datlocale") or row.get("daticulocale"), "icu_rules": row.get("daticurules")}
    return {name: text for name, text in options.items() if text}


def stored_settings(roles: Roles) -> list[Setting]:
    """Omits those of the roles that are not copied, and those that the import has made."""
    return [(role, is_local, name, text) for role, is_local, name, text in query(roles.connection, STORED.format(THIS_DATABASE))
            if not role or role in roles.copied and not (is_local and roles.theirs[role]["is_importer"])]


def describe(setting: Setting) -> str:
    """A value can be a secret."""
    role, is_local, name, _ = setting
    return f"{name} of " + (f"role {role}" if role else "the database" if is_local else "ALTER ROLE ALL")


def plan_settings(roles: Roles) -> tuple[list[Setting], list[Setting]]:
    """Returns the target's settings, and the source's that it does not get. A setting that would change another database, through an
    existing role or ALTER ROLE ALL, is limited to this one."""
    source, target = roles.source, roles.source.own.connection
    existing, created = set(query(target, STORED.format(0))), {*map(source.renamed, roles.new), *source.own.record.get("roles", [])}
    planned: dict[tuple[str, bool, str], str] = {}
    omitted = []
    for setting in sorted(stored_settings(roles), key=lambda setting: setting[1]):
        role, is_local, name, text = setting
        ours = source.renamed(role)
        is_known = "." in name or value(target, f"select current_setting({literal(name)}, true)") is not None
        if name == "role":
            is_known, text = bool(role) and (text == "none" or roles.can_grant(text)), source.renamed(text)
        if not is_known or re.search(UNSAFE, name) or role and roles.is_superuser_here(role):
            omitted.append(setting)
        elif is_local or ours in created or (ours, False, name, text) not in existing:
            planned[ours, is_local or ours not in created, name] = text
    return [(*key, text) for key, text in planned.items()], omitted


def check(roles: Roles, found: Findings) -> None:
    target = roles.source.own.connection
    planned, omitted = plan_settings(roles)
    found.add("settings", [f"{name}={text}" for _, _, name, text in planned if re.match(r"(?i)timezone$|lc_", name) and
                           fails(target, f"select set_config({literal(name)}, {literal(text)}, true)")],
              "the image rejects these settings of the database or its roles",
              "use a current time zone name, such as America/New_York, or add the locale to the image")
    found.note(map(describe, omitted), "these stored settings are not copied")
    found.note([setting[2] for setting in stored_settings(roles) if not setting[0] and not setting[1] and setting not in omitted],
               "these settings of ALTER ROLE ALL become settings of the database")
    defaults, _ = session_defaults(roles.source)
    of_server = defaults.keys() - {name for role, _, name, _ in planned if not role}
    ours = dict(query(target, f"select name, reset_val from pg_settings where name = any ({array(of_server)})"))
    found.note([f"{name} ({defaults[name]}; here {ours[name]})" for name in ours if ours[name] != defaults[name]],
               "server parameters are not copied, and these differ. Set those that you need in spec.parameters")


def properties(roles: Roles) -> list[str]:
    """Describes what create_database copies. Of a setting's value, it has only a hash."""
    [(owner, comment)] = query(roles.connection, OWNER)
    return sorted([f"the owner {owner}", f"the comment ({zlib.crc32(str(comment).encode()):x})",
                   *(f"the grant of {privilege} to {grantee or 'PUBLIC'}" for privilege, grantee, _ in query(roles.connection, GRANTS)),
                   *(f"the setting {describe(setting)} ({zlib.crc32(setting[3].encode()):x})" for setting in stored_settings(roles))])


def check_properties(roles: Roles, found: Findings) -> None:
    if recorded := roles.source.own.record.get("properties"):
        found.note({re.sub(r" \(\w+\)$", "", text) for text in set(recorded) ^ set(properties(roles))},
                   "these properties of the database have changed since the start, and the target has the earlier ones")


def create_database(source: Source, connection: Connection) -> None:
    database, target = identifier(source.own.database), source.own.connection
    [(owner, comment)] = query(connection, OWNER)
    owner = identifier(source.renamed(owner))
    options = " ".join(f"{name} {literal(text)}" for name, text in database_options(connection).items())
    query(target, f"create database {database} template template0 connection limit 0 owner {owner} {options}")
    query(target, f"revoke all on database {database} from public, {owner}")
    for privilege, grantee, is_grantable in query(connection, GRANTS):
        query(target, f"grant {privilege} on database {database} to {identifier(source.renamed(grantee)) if grantee else 'public'}" +
              " with grant option" * is_grantable)
    if comment is not None:
        query(target, f"comment on database {database} is {literal(comment)}")


def copy_settings(roles: Roles) -> None:
    """FROM CURRENT takes a list such as search_path as it is."""
    database = f"database {identifier(roles.source.own.database)}"
    with contextlib.closing(connect_target(roles.source.own.database)) as target:
        query(target, f"alter role postgres in {database} set lc_monetary = 'C'")  # for the subscription
        for role, is_local, name, text in plan_settings(roles)[0]:
            alter = "alter " + (f"role {identifier(role)} {'in' * is_local} " if role else "") + database * is_local
            query(target, f"{alter} set role = {literal(text)}" if name == "role" else
                  f"select pg_catalog.set_config({literal(name)}, {literal(text)}, true); {alter} set {identifier(name)} from current")


def check_locales(connection: Connection, target: Connection, found: Findings) -> None:
    options = database_options(connection)
    names = [locale for locale in {options["lc_collate"], options["lc_ctype"]}
             if fails(target, f"create collation pg_temp.trial (locale = {literal(locale)})")]
    known = "select collname from pg_collation where collnamespace = 'pg_catalog'::regnamespace"
    used = column(connection, f"{known} and oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass)")
    found.add("locale", [*names, *set(used) - set(column(target, known))], "the image lacks these locales or collations",
              "add them to the image with localedef, and run `quorate apply`")
