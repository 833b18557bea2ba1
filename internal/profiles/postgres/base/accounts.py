"""Reconciles spec.databases and spec.roles. The package planner/database/accounts has the protocol. Nothing is ever dropped or revoked."""
from __future__ import annotations

import contextlib
import json
import re
import sys

from clients import Failure, query
from import_state import PROTECT, Import, column, commit, connect_target, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import NotRequired, TypedDict

    from clients import Connection

    class Role(TypedDict):
        name: str
        memberOf: NotRequired[list[str]]
        connectionLimit: NotRequired[int]
        database: NotRequired[str]

    class Database(TypedDict):
        name: str
        owner: str
        extensions: NotRequired[list[str]]

    class Request(TypedDict):
        format_version: str
        apply: bool
        keeps_existing: NotRequired[bool]
        databases: list[Database]
        roles: list[Role]
        verifiers: NotRequired[dict[str, str]]
        secret_databases: NotRequired[dict[str, str]]

# The databases that this script has created. An import may replace one while it is empty.
CREATED = "create table if not exists quorate.databases (oid oid primary key, name text not null)"

UNPROTECTED = "select name from unnest(array['quorate.databases', 'quorate.imports']) name where to_regclass(name) is not null " \
              "and not exists (select from pg_trigger where tgrelid = to_regclass(name))"

# A role can have several grants of one group. A role with CREATEROLE gets one without these options for each role that it creates.
MEMBERSHIPS = "select pg_get_userbyid(member), pg_get_userbyid(roleid), bool_or(inherit_option) and bool_or(set_option) " \
              "from pg_auth_members group by 1, 2"

# The most specific setting wins: that of a role in a database, then that of a role, and then that of a database.
IS_READ_ONLY = "select coalesce((select split_part(setting, '=', 2) from pg_db_role_setting, unnest(setconfig) setting " \
               "where setting ~* '^default_transaction_read_only=' and setrole in (0, (select oid from pg_roles where rolname = {})) " \
               "and setdatabase in (0, (select oid from pg_database where datname = {})) " \
               "order by setrole = 0, setdatabase = 0 limit 1), 'off')::bool"

# The members of these can read the keys or the data files, run programs, or write into quorate's own schema.
DANGEROUS = r"pg_(read|write)_server_files|pg_execute_server_program|(replicator|rewinder|quorate)(_[0-9a-f]{8})?"

# A statement with a verifier must reach neither the server's log nor pg_stat_statements.
UNLOGGED = {"log_statement": "none", "log_min_error_statement": "panic", "log_min_duration_statement": "-1", "debug_print_parse": "off",
            "log_min_duration_sample": "-1", "log_transaction_sample_rate": "0", "debug_print_rewritten": "off", "debug_print_plan": "off",
            "track_activities": "off", "pg_stat_statements.track": "none", "pgaudit.log": "none", "lock_timeout": "20s"}


def was_created(connection: Connection, database: str) -> bool:
    statement = f"select 1 from quorate.databases join pg_database using (oid) where datname = {literal(database)} and name = datname"
    return bool(value(connection, "select to_regclass('quorate.databases')") and query(connection, statement))


class Plan:
    def __init__(self, request: Request, connection: Connection) -> None:
        self.request, self.connection = request, connection
        self.changes: list[dict[str, str]] = []
        self.problems: list[str] = []
        self.notes: list[str] = []
        self.role_statements: list[str] = []  # they are one transaction
        self.database_statements: list[tuple[str, str]] = []  # with the database in which each runs
        self.roles = {row[0]: row[1:] for row in query(connection, "select rolname, rolcanlogin, rolconnlimit, coalesce(rolpassword, ''), "
                                                                   "rolsuper or rolreplication, rolvaliduntil < now() from pg_authid")}
        self.memberships = {(member, group): is_complete for member, group, is_complete in query(connection, MEMBERSHIPS)}
        for table in column(connection, UNPROTECTED):
            self.change(f"table {table}: writers", "", "only superusers", PROTECT.format(table), database="postgres")
        for role in request["roles"]:
            self.plan_role(role)
        for role in request["roles"]:
            self.plan_memberships(role)
        for role in request["roles"]:
            self.check_privileges(role["name"])
        for database in request["databases"]:
            self.plan_database(database)

    def change(self, name: str, before: object, after: object, *statements: str, database: str = "") -> None:
        """The statements without a database are about roles."""
        if before != "" and self.request.get("keeps_existing"):
            self.notes.append(f"{name} differs from the topology. Review that with `quorate plan`")
            return
        self.changes.append({"name": name, "before": str(before), "after": str(after)})
        if database:
            self.database_statements += [(database, statement) for statement in statements]
        else:
            self.role_statements += statements

    def plan_role(self, role: Role) -> None:
        name, quoted = role["name"], identifier(role["name"])
        can_log_in, limit, _, _, has_expired = self.roles.get(name, (False, -1, "", False, False))
        exists = name in self.roles
        if not can_log_in:
            self.change(f"role {name}", "NOLOGIN" * exists, "LOGIN", f"{'alter' if exists else 'create'} role {quoted} login")
        if (wanted := role.get("connectionLimit", limit)) != limit:
            self.change(f"role {name}: connection limit", limit if exists else "", wanted,
                        f"alter role {quoted} connection limit {int(wanted)}")
        database = role.get("database")
        if database and not self.has_database(database):
            self.notes.append(f"database {database} of role {name} does not exist. Correct the name, or add it to spec.databases")
        if has_expired:
            self.notes.append(f"the password of role {name} has expired, so it cannot log in. Change its VALID UNTIL in `quorate sql`")

    def has_database(self, name: str) -> bool:
        return any(database["name"] == name for database in self.request["databases"]) or \
            bool(query(self.connection, f"select 1 from pg_database where datname = {literal(name)}"))

    def plan_memberships(self, role: Role) -> None:
        name = role["name"]
        for group in role.get("memberOf", []):
            if group not in self.roles and all(group != other["name"] for other in self.request["roles"]):
                self.problems.append(f"role {name} cannot be a member of {group}, which does not exist")
            elif not self.memberships.get((name, group)):
                before = "without INHERIT or SET" if (name, group) in self.memberships else "no" * (name in self.roles)
                self.memberships[name, group] = True
                self.change(f"role {name}: member of {group}", before, "yes",
                            f"grant {identifier(group)} to {identifier(name)} with inherit true, set true")

    def check_privileges(self, name: str) -> None:
        groups, pending = set[str](), [name]
        while pending:
            member = pending.pop()
            pending += (new := {group for other, group in self.memberships if other == member} - groups)
            groups |= new
        if name in groups:
            self.problems.append(f"role {name} would be a member of itself")
        for group in sorted({name, *groups}):
            if re.fullmatch(DANGEROUS, group) or group in self.roles and self.roles[group][3]:
                self.problems.append(f"role {name} would have the privileges of a superuser or a replica" +
                                     f", through {group}" * (group != name))

    def plan_database(self, database: Database) -> None:
        name, quoted, owner = database["name"], identifier(database["name"]), database["owner"]
        if Import(name, self.connection).phase not in (None, "done"):
            self.notes.append(f"database {name} is being imported, so it stays as it is")
            return
        found = query(self.connection, f"select pg_get_userbyid(datdba), datconnlimit, datallowconn from pg_database where "
                                       f"datname = {literal(name)}")
        if found and (found[0][1] in (0, -2) or not found[0][2]):  # such as the fenced source of an import
            self.notes.append(f"database {name} accepts no connections, so it stays as it is")
            return
        if not found:
            self.change(f"database {name}: owner", "", owner, f"create database {quoted} template template0 owner {identifier(owner)}",
                        f"{CREATED}; {PROTECT.format('quorate.databases')}; "
                        f"insert into quorate.databases select oid, datname from pg_database where datname = {literal(name)} "
                        "on conflict (oid) do update set name = excluded.name", database="postgres")
        elif found[0][0] != owner:
            self.change(f"database {name}: owner", found[0][0], owner, f"alter database {quoted} owner to {identifier(owner)}",
                        database="postgres")
        self.plan_extensions(database, bool(found))

    def plan_extensions(self, database: Database, exists: bool) -> None:
        name, missing = database["name"], database.get("extensions", [])
        if missing and exists:
            with contextlib.closing(connect_target(name)) as own:
                present = column(own, "select extname from pg_extension")
            missing = [extension for extension in missing if extension not in present]
        for extension in missing:
            if not query(self.connection, f"select 1 from pg_available_extensions where name = {literal(extension)}"):
                self.problems.append(f"the image lacks the extension {extension} of database {name}")
            self.change(f"database {name}: extension {extension}", "absent" * exists, "created",
                        f"set search_path = public; create extension if not exists {identifier(extension)} cascade", database=name)

    def apply(self) -> None:
        """The passwords come last, so that no other failure keeps the Secrets from following. That commit waits for a standby, and so
        confirms every earlier one, also of an interrupted run."""
        for database, statement in [("postgres", ";".join(self.role_statements)), *self.database_statements]:
            with contextlib.closing(connect_target(database)) as connection:
                query(connection, "set lock_timeout = '20s'")
                query(connection, statement or "select")
        query(self.connection, "".join(f"set {name} = {literal(text)};" for name, text in UNLOGGED.items()))
        passwords = [f"alter role {identifier(role)} password {literal(text)};" for role, text in self.request.get("verifiers", {}).items()]
        try:
            query(self.connection, "begin;" + "".join(passwords))  # modules such as auto_explain log all text that is sent with a SELECT
            commit(self.connection, "select pg_logical_emit_message(true, 'quorate', ''); commit")
        except Failure as failure:
            raise Failure(re.sub(r"SCRAM-SHA-256\S*", "...", str(failure).partition(" LINE 1: ")[0])) from None


def accounts() -> None:
    request: Request = json.loads(sys.stdin.readline())
    connection = connect_target()
    if value(connection, "select pg_is_in_recovery()"):
        raise Failure("this replica is not the primary")
    plan = Plan(request, connection)
    if request["apply"] and not plan.problems:
        plan.apply()
    verifiers = {role["name"]: plan.roles[role["name"]][2] for role in request["roles"] if role["name"] in plan.roles}
    read_only = [name for name, database in request.get("secret_databases", {}).items()
                 if value(connection, IS_READ_ONLY.format(literal(name), literal(database)))]
    print(json.dumps({"changes": plan.changes, "problems": plan.problems, "notes": plan.notes, "verifiers": verifiers,
                      "read_only": read_only}))
