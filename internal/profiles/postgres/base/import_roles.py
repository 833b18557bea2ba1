"""Copies the roles of an import, and finds the privileges that would change, and the roles that could not log in."""
from __future__ import annotations

import re

from clients import query
from import_exclusions import IS_DEPLOYMENT, OWN_PUBLICATIONS
from import_findings import Findings
from import_schema import SUPERUSER_OBJECTS
from import_source import RELATIONS, THIS_DATABASE, Source
from import_state import column, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, TypedDict

    from clients import Connection

    class Role(TypedDict):
        attributes: list[str]
        limits: str
        comment: str | None
        is_referenced: bool
        is_importer: bool
        groups: dict[str, dict[str, bool]]  # its direct memberships, with their options

INTERNAL = r"(replicator|rewinder|quorate)_[0-9a-f]{8}"
RESERVED = {"postgres", "quorate", "rewinder", "certificate_users"}

# A membership in one of these would give access to the pod, or to quorate's own roles.
PRIVILEGED = r"pg_(read|write|execute)_server_.*|quorate|rewinder"
NOT_COPIED, POWERFUL = {"superuser", "replication", "createrole"}, {"superuser", "replication", "createrole", "bypassrls"}

# pg_shdepend omits the first superuser, whose OID is 10.
ROLES = f"""
select rolname, json_build_object('attributes', array_remove(array[case when rolsuper then 'superuser' end, case when rolcanlogin then
    'login' end, case when not rolinherit then 'noinherit' end, case when rolcreatedb then 'createdb' end, case when rolcreaterole then
    'createrole' end, case when rolreplication then 'replication' end, case when rolbypassrls then 'bypassrls' end], null),
  'limits', concat('connection limit ', rolconnlimit, ' valid until ' || quote_literal(rolvaliduntil)),
  'comment', shobj_description(r.oid, 'pg_authid'), 'is_importer', rolname = session_user,
  'is_referenced', r.oid = 10 or r.oid in (select refobjid from pg_shdepend where (dbid = {THIS_DATABASE} or objid = {THIS_DATABASE} and
    dbid = 0) and (classid, objid) not in (select tableoid, oid from {OWN_PUBLICATIONS})),
  'groups', (select coalesce(json_object_agg(name, options), json_build_object()) from (
    select pg_get_userbyid(roleid), json_build_object('admin', bool_or(admin_option),
      'inherit', bool_or(coalesce((to_jsonb(m) -> 'inherit_option')::bool, r.rolinherit)),
      'set', bool_or(coalesce((to_jsonb(m) -> 'set_option')::bool, true)))
    from pg_auth_members m where member = r.oid group by 1) g(name, options)))
from pg_roles r
"""
CONNECTED = f"""
select distinct usename from pg_stat_activity a join pg_roles r on r.oid = usesysid where datname = current_database() and not rolsuper
  and backend_type = 'client backend' and application_name !~ '^quorate_[0-9a-f]+_' and usename !~ '^{INTERNAL}$'
"""

# The objects that run with their owner's privileges.
DEFINERS = f"""
select pg_get_userbyid(relowner), c.oid::regclass::text from {RELATIONS} and c.relkind in ('v', 'm')
union all select pg_get_userbyid(proowner), oid::regprocedure::text from pg_proc p where prosecdef and oid >= 16384 and not exists (
  select from pg_depend where (classid, objid, deptype) = (p.tableoid, p.oid, 'e'))
"""
MENTIONS = f"""
select pg_describe_object(tableoid, oid, 0) from pg_policy where
  concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)) ~ $1
union all select 'function ' || oid::regprocedure from pg_proc where oid >= 16384 and
  concat(pg_get_function_sqlbody(oid), prosrc, proconfig) ~ $1
union all select pg_describe_object(tableoid, oid, 0) from (
  select tableoid, oid, pg_get_constraintdef(oid) from pg_constraint union all select tableoid, oid, pg_get_triggerdef(oid) from pg_trigger
  union all select tableoid, oid, pg_get_expr(adbin, adrelid) from pg_attrdef) s(tableoid, oid, text) where oid >= 16384 and text ~ $1
union all select 'view ' || c.oid::regclass from {RELATIONS} and c.relkind in ('v', 'm') and pg_get_viewdef(c.oid) ~ $1
union all select 'the rows of ' || c.oid::regclass from {RELATIONS} and c.relkind = 'r' and exists (select from pg_attribute
  where attrelid = c.oid and atttypid = any (array['regrole', 'regrole[]', 'aclitem', 'aclitem[]']::regtype[]))
"""


def all_groups(roles: dict[str, Role], name: str, option: str = "") -> set[str]:
    """With an option, it follows only the memberships that have it."""
    found, pending = set[str](), [name]
    while pending:
        new = {group for group, options in roles[pending.pop()]["groups"].items() if options.get(option, True)} - found
        found |= new
        pending += new
    return found


class Roles:
    """The roles of both sides. The keys of copied are the source's names."""

    def __init__(self, source: Source, connection: Connection) -> None:
        self.source, self.connection = source, connection
        self.theirs: dict[str, Role] = dict(query(connection, ROLES))
        self.ours: dict[str, Role] = dict(query(source.own.connection, ROLES))
        self.connected = set(column(connection, CONNECTED))
        self.renames = source.options.get("rename_roles", {})
        shared = RESERVED - {"postgres"} if value(connection, f"select {IS_DEPLOYMENT}") else set()
        # The target's role of this name is another one.
        self.clashing = {name for name in RESERVED & self.theirs.keys() - shared - self.renames.keys()
                         if name != "postgres" or not self.is_superuser(name)}
        self.copied = {name: role for name, role in self.theirs.items()
                       if not re.fullmatch(f"pg_.*|{INTERNAL}", name) and name not in self.clashing | shared and
                       (role["is_referenced"] or not self.is_superuser(name) and (not role["is_importer"] or name in self.connected))}
        self.new = {name: role for name, role in self.copied.items() if source.renamed(name) not in self.ours}
        self.shared = shared

    def is_superuser(self, name: str) -> bool:
        return "superuser" in self.theirs[name]["attributes"]

    def is_superuser_here(self, name: str) -> bool:
        """name is the source's."""
        ours = self.ours.get(self.source.renamed(name))
        return ours is not None and "superuser" in ours["attributes"]

    def can_grant(self, group: str) -> bool:
        exists = group in self.copied or (group.startswith("pg_") or group in self.shared) and group in self.ours
        return exists and not self.is_superuser_here(group) and not re.fullmatch(PRIVILEGED, self.source.renamed(group))

    def new_attributes(self, name: str) -> set[str]:
        return set(self.theirs[name]["attributes"]) - NOT_COPIED - ({"login", "bypassrls"} if self.is_superuser(name) else set())

    def creation(self) -> list[str]:
        """The new roles have no password. Existing roles stay as they are."""
        statements, grants = [], []
        for name, role in self.new.items():
            ours = identifier(self.source.renamed(name))
            statements.append(f"create role {ours} {' '.join(sorted(self.new_attributes(name)))} {role['limits']}")
            statements += [f"comment on role {ours} is {literal(role['comment'])}"] * (role["comment"] is not None)
            for group, row in role["groups"].items():
                options = ", ".join(f"{key} {is_set}" for key, is_set in row.items())
                grants += [f"grant {identifier(self.source.renamed(group))} to {ours} with {options}"] * self.can_grant(group)
        return statements + grants

    def check(self, found: Findings) -> None:
        is_started = self.source.own.phase in ("following", "fencing")
        self.check_names(found, "abort the import, and start it again with " if is_started else "add ")
        found.add("roles", [text for name in self.copied.keys() - self.new.keys() for text in self.gains(name)],
                  "these roles have privileges in the target that they lack in the source",
                  "revoke those in `quorate sql`" + ", or add --rename-role ROLE=NEW" * (not is_started))
        found.note([text for name in self.copied for text in self.losses(name)], "these roles lose privileges")
        demoted = {name for name in self.theirs if self.is_superuser(name) and not self.is_superuser_here(name)}
        found.note([f"{item} ({owner})" for owner, item in query(self.connection, DEFINERS) if owner in demoted],
                   "these views and SECURITY DEFINER functions lose their owner's SUPERUSER, unless the import starts with --rename-role "
                   "OWNER=postgres")
        owners = query(self.connection, f"""
            select name, pg_get_userbyid(owner) from ({SUPERUSER_OBJECTS}) s(name, owner, classid, objid)
            where not exists (select from pg_depend d where (d.classid, d.objid, deptype) = (s.classid, s.objid, 'e'))""")
        found.note([f"{name} ({owner})" for name, owner in owners if self.source.renamed(owner) != "postgres"],
                   "these need a superuser as their owner, so they will belong to postgres")
        found.note([name for name in self.theirs.keys() - self.copied.keys() - self.shared if not re.fullmatch(f"pg_.*|{INTERNAL}", name)],
                   "these roles own nothing in the database and have no grants in it, and are not copied")
        if self.renames:
            pattern = "\\m(" + "|".join(map(re.escape, {*self.renames, *self.renames.values()})) + ")\\M"
            found.note(column(self.connection, MENTIONS.replace("$1", literal(pattern))),
                       "these may name a renamed role in text, which is copied unchanged")

    def check_names(self, found: Findings, how: str) -> None:
        used = {group for role in self.copied.values() for group in role["groups"]} | self.connected
        found.add("roles", [name for name in self.clashing if self.theirs[name]["is_referenced"] or name in used],
                  "the target has more privileged roles of these names", f"{how}--rename-role ROLE=NEW. Applications then log in as NEW")
        found.add("roles", self.renames.keys() - {name for name in self.theirs if not name.startswith("pg_")},
                  "the source has no such role to rename", "correct --rename-role")
        names = [self.source.renamed(name) for name in self.copied]
        ordinary = [new for old, new in self.renames.items() if old in self.theirs and (new != "postgres" or not self.is_superuser(old))]
        found.add("roles", [new for new in ordinary if new in RESERVED or re.fullmatch(f"pg_.*|public|none|{INTERNAL}", new) or
                            names.count(new) > 1],
                  "these new names are reserved, or belong to another role", "choose another name. Only a superuser can become postgres")
        found.add("roles", column(self.connection, f"select c.oid::regclass::text from {RELATIONS} and {IS_DEPLOYMENT} and "
                                                   "pg_get_userbyid(relowner) in ('quorate', 'rewinder')"),
                  "quorate's own roles own these", "give them another owner on the source")

    def gains(self, name: str) -> list[str]:
        """An existing role matters if it can use anything in the database."""
        ours = self.source.renamed(name)
        known = {self.source.renamed(role) for role, theirs in self.copied.items() if theirs["is_referenced"]}
        if self.is_superuser(name) or ours not in known and not all_groups(self.ours, ours) & known and name not in self.connected:
            return []
        attributes = POWERFUL & set(self.ours[ours]["attributes"]) - set(self.theirs[name]["attributes"])
        return [*(f"{ours} has {attribute.upper()}" for attribute in attributes), *(
            f"{ours} has {option.upper()} on {group}" for option in ("admin", "inherit", "set")
            for group in all_groups(self.ours, ours, option) - set(map(self.source.renamed, all_groups(self.theirs, name, option)))
            if group in known or group.startswith("pg_") or "superuser" in self.ours[group]["attributes"])]

    def losses(self, name: str) -> list[str]:
        role, ours = self.theirs[name], self.ours.get(self.source.renamed(name))
        if self.is_superuser(name):
            return [] if self.is_superuser_here(name) else [f"{name} loses SUPERUSER and LOGIN"]
        if not ours and self.source.own.phase in ("following", "fencing"):
            return [f"{name} does not exist in the target"]
        kept = set(ours["attributes"]) if ours else self.new_attributes(name)
        groups = [group for group, options in role["groups"].items() if self.is_superuser(group) or (
            any(is_set > ours["groups"].get(self.source.renamed(group), {}).get(option, False) for option, is_set in options.items())
            if ours else not self.can_grant(group))]
        return [*(f"{name} loses {attribute.upper()}" for attribute in set(role["attributes"]) - kept - {"noinherit"}),
                *(f"{name} loses privileges through {group}" for group in groups)]

    def without_password(self) -> set[str]:
        names = {self.source.renamed(name) for name in self.copied if "login" in self.new_attributes(name)}
        return names - set(column(self.source.own.connection, "select rolname from pg_authid where rolpassword is not null or rolsuper"))

    def check_logins(self, found: Findings) -> None:
        reasons = {name: why_no_login(self.source.own.connection, self.source.renamed(name), self.source.own.database)
                   for name in self.connected}
        found.add("passwords", [f"{self.source.renamed(name)} {reason}" for name, reason in reasons.items() if reason],
                  "these roles are connected to the source, but could not log in to the target",
                  "correct each in `quorate sql`, with CREATE ROLE, ALTER ROLE or \\password, or in spec.clientAuthentication. Or close "
                  "its sessions")


def why_no_login(target: Connection, name: str, database: str) -> str:
    """Returns "" if a client from some address can log in. Whether it has the right password is unknown."""
    role: dict[str, Any] | None = value(target, f"""
        select json_build_object('is NOLOGIN', not rolcanlogin, 'has expired', rolvaliduntil < now(),
          'has CONNECTION LIMIT 0', rolconnlimit = 0,
          'lacks CONNECT on the database', not has_database_privilege(oid, {literal(database)}, 'CONNECT'), 'method', case when rolpassword
          ~ '^SCRAM' then 'scram' when rolpassword <> '' then 'md5' end) from pg_authid where rolname = {literal(name)}""")
    if not role:
        return "does not exist"
    method = role.pop("method")
    if reason := next((text for text, holds in role.items() if holds), ""):
        return reason

    def matches(field: str, text: str, more: str) -> str:
        return (f"exists (select from unnest({field}) t where case when t ~ '^/' then {literal(text)} ~ substr(t, 2) else t in ('all', "
                f"{literal(text)}) or {more} end)")

    is_member = f"t ~ '^[+]' and pg_has_role({literal(name)}, to_regrole(quote_ident(substr(t, 2))), 'MEMBER')"
    is_same = (f"t = 'sameuser' and {name == database} or t = 'samerole' and pg_has_role({literal(name)}, "
               f"to_regrole({literal(identifier(database))}), 'MEMBER')")
    reason = "matches no rule of pg_hba.conf that admits it"
    for needed, is_everyone in query(target, f"""
            select auth_method, address = 'all' from pg_hba_file_rules where type in ('host', 'hostssl')
              and {matches("database", database, is_same)} and {matches("user_name", name, is_member)} order by rule_number"""):
        if needed in ("scram-sha-256", "md5", "password") and (not method or needed == "scram-sha-256" and method != "scram"):
            reason = "has only an MD5 password" if method else "has no password"
        elif needed != "reject":
            return ""
        if is_everyone:
            break
    return reason
