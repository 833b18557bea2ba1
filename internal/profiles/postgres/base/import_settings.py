"""Creates an import's database with the source's locale, grants and stored settings."""
from __future__ import annotations

import contextlib
import re
import zlib

from accounts import UNLOGGED
from clients import Failure, Store, connect, query
from configuration import parameters_of
from import_findings import Findings, fails
from import_roles import DEFINITIONS, Roles
from import_source import THIS_DATABASE, Source
from import_state import INPUT_SETTINGS, array, column, connect_target, identifier, literal, value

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
RESULT_SETTINGS = """TimeZone timezone_abbreviations DateStyle IntervalStyle lc_monetary lc_numeric lc_time xmlbinary xmloption search_path
    extra_float_digits default_text_search_config bytea_output standard_conforming_strings backslash_quote array_nulls transform_null_equals
    quote_all_identifiers default_transaction_isolation session_replication_role gin_fuzzy_search_limit""".split()

# So can these. No catalog lists a setting whose module is not loaded, or an application's own, so the schema's text supplies the latter.
CUSTOM_SETTINGS = rf"""
select unnest(array['plpgsql.variable_conflict', 'pg_trgm.similarity_threshold', 'pg_trgm.word_similarity_threshold',
  'pg_trgm.strict_word_similarity_threshold', 'hnsw.ef_search', 'ivfflat.probes'])
union select lower(m[1]) from ({DEFINITIONS}) d, regexp_matches(text, $$current_setting"?\s*\(\s*'(\w+\.[\w.]+)'$$, 'gi') m
except select lower(name) from pg_settings where context not in ('user', 'superuser') or source = 'default'
"""

# A session's own settings hide the defaults of other sessions.
OWN_SETTINGS = f"""
select split_part(s, '=', 1) from pg_db_role_setting, unnest(setconfig) s
where pg_get_userbyid(setrole) = session_user and setdatabase in (0, {THIS_DATABASE})
"""
DEFAULTS = (f"select name, reset_val from pg_settings where name = any ({array(RESULT_SETTINGS)}) and source <> 'client' "
            f"and name not in ({OWN_SETTINGS})")
SERVER_DEFAULTS = """
select name, coalesce((select f.setting from pg_file_settings f where lower(f.name) = lower(s.name) order by seqno desc limit 1), boot_val,
  reset_val, '') from pg_settings s
"""


def session_defaults(source: Source) -> tuple[dict[str, str], list[str]]:
    """Returns what a session in the source's database starts with, and the schemas that it searches."""
    with contextlib.closing(source.open("query", source.database, {"statement_timeout": "60s"})) as connection:
        schemas = value(connection, "select pg_catalog.current_schemas(false)::text[]")
        return dict(query(connection, f"set search_path = pg_catalog; {DEFAULTS}")), schemas


def all_defaults(roles: Roles) -> dict[str, str]:
    """Returns session_defaults with the custom settings and client_encoding, which must not be recorded or used in a refresh."""
    source, found = roles.source, dict[str, str]()
    for name in set(column(roles.connection, CUSTOM_SETTINGS)) - set(column(roles.connection, OWN_SETTINGS)):
        with contextlib.suppress(Failure):  # only a superuser can read it
            found.update(query(roles.connection, f"select {literal(name)}, s from current_setting({literal(name)}, true) s where s <> ''"))
    with contextlib.suppress(Failure), contextlib.closing(source.open("query", source.database, {"client_encoding": ""})) as connection:
        found.update(query(connection, "select name, reset_val from pg_catalog.pg_settings where name = 'client_encoding' and "
                                       "source not in ('user', 'database user') and reset_val <> pg_catalog.getdatabaseencoding()"))
    return {**found, **session_defaults(source)[0]}


def declared_parameters() -> set[str]:
    return {name.lower() for name in parameters_of(Store().json("config"))}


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
    existing role, ALTER ROLE ALL or the server's configuration, is limited to this one."""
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
    declared, server = declared_parameters(), dict(query(target, SERVER_DEFAULTS))
    for name, text in all_defaults(roles).items():
        if ("", True, name) in planned or name.lower() not in declared and text.lower() != server.get(name, "").lower():
            planned["", True, name] = text
    return [(*key, text) for key, text in planned.items()], omitted


def is_rejected(target: Connection, name: str, text: str) -> bool:
    """The time zone localtime depends on the host. An application's text search configuration arrives with the schema."""
    if name not in (*RESULT_SETTINGS, "lc_messages") or name == "default_text_search_config" and not text.startswith("pg_catalog."):
        return False
    return (name, text) == ("TimeZone", "localtime") or fails(target, f"select set_config({literal(name)}, {literal(text)}, true)")


def check(roles: Roles, found: Findings) -> None:
    target, stored, declared = roles.source.own.connection, stored_settings(roles), declared_parameters()
    planned, omitted = plan_settings(roles)
    defaults, of_database = session_defaults(roles.source)[0], {name for role, _, name, _ in stored if not role}
    found.add("settings", [f"{name}={text}" for _, _, name, text in planned if is_rejected(target, name, text)],
              "the target cannot use these settings of the source", "add the locale to the image, or choose a value that the target "
              "supports. Set a server parameter in spec.parameters; change any other with ALTER DATABASE or ALTER ROLE in the source")
    hidden = set(column(roles.connection, f"{OWN_SETTINGS} and setdatabase = 0")) & set(RESULT_SETTINGS) - of_database
    found.add("session-defaults", [name for name in hidden if name.lower() not in declared],
              "the import's role has its own values of these settings, which hide the server's",
              "import with a role that has no settings, or set these in spec.parameters")
    paths = {role: text for role, _, name, text in sorted(stored) if name == "search_path"}
    schemas = column(roles.connection, f"select nspname from pg_namespace where nspname = any ({array(roles.renames)})")
    found.add("session-defaults", [role for role in schemas if role in roles.copied and not roles.is_superuser(role) and
                                   "$user" in paths.get(role, defaults.get("search_path", ""))],
              "once these roles are renamed, $user in their search_path no longer finds their schemas",
              "in the source, run ALTER ROLE ... SET search_path with the schema's name")
    found.note(map(describe, omitted), "these stored settings are not copied")
    found.note({name for role, _, name, _ in planned if not role} - {name for role, is_local, name, _ in stored if is_local and not role},
               "these settings of the server or of ALTER ROLE ALL become settings of the database")
    found.note([f"{name} ({text})" for name, text in defaults.items() if name.lower() in declared and name not in of_database],
               "spec.parameters overrides these settings of the source's server")


def check_defaults(source: Source, found: Findings) -> None:
    """At the cutover. The user may have chosen a value that differed from the start."""
    theirs, recorded = session_defaults(source)[0], source.own.record.get("settings", {})
    with contextlib.closing(connect(database=source.own.database)) as target:
        differing = {name: f"{name} (source: {theirs[name]}, target: {text})" for name, text in query(target, DEFAULTS)
                     if theirs.get(name, text).lower() != text.lower()}
    for name, text in differing.items():
        found.add("session-defaults" * (recorded.get(name) != theirs[name]), [text], "the default differs between source and target",
                  f"run `ALTER DATABASE {identifier(source.own.database)} SET {name} = {literal(theirs[name])};` in `quorate sql`")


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
    """FROM CURRENT takes a list of names as it is."""
    database = f"database {identifier(roles.source.own.database)}"
    with contextlib.closing(connect_target(roles.source.own.database)) as target:
        query(target, "".join(f"set {name} = {literal(text)};" for name, text in UNLOGGED.items()))  # a value can be a secret
        for_subscription = {**INPUT_SETTINGS, "default_transaction_isolation": "read committed",
                            "client_encoding": value(target, "select getdatabaseencoding()")}  # its COPY would convert the text otherwise
        for name, text in for_subscription.items():
            query(target, f"alter role postgres in {database} set {name} = {literal(text)}")
        for role, is_local, name, text in plan_settings(roles)[0]:
            alter = "alter " + (f"role {identifier(role)} {'in' * is_local} " if role else "") + database * is_local
            query(target, f"{alter} set {identifier(name)} = {literal(text)}" if name != "search_path" else
                  f"select pg_catalog.set_config('search_path', {literal(text)}, true); {alter} set search_path from current")


def check_locales(connection: Connection, target: Connection, found: Findings) -> None:
    options = database_options(connection)
    names = [locale for locale in {options["lc_collate"], options["lc_ctype"]}
             if fails(target, f"create collation pg_temp.trial (locale = {literal(locale)})")]
    known = "select collname from pg_collation where collnamespace = 'pg_catalog'::regnamespace"
    used = column(connection, f"{known} and oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass)")
    found.add("locale", [*names, *set(used) - set(column(target, known))], "the image lacks these locales or collations",
              "add them to the image with localedef, and run `quorate apply`")
