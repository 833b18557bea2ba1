"""Copies the roles of an import, and finds the privileges that would change, and the roles that could not log in."""
from __future__ import annotations

import re

from clients import query
from import_exclusions import IS_DEPLOYMENT, OWN_PUBLICATIONS, PG_CLASS, PG_PROC
from import_findings import Findings
from import_schema import SUPERUSER_OBJECTS
from import_source import IS_MEMBER, RELATIONS, THIS_DATABASE, Source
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

# The objects that run with their owner's privileges, and need more than its ownership: each owner, OID of a function, name, and the
# attributes that may matter. pg_depend omits the system catalogs, which belong to postgres in the target, like the tables of extensions.
DEFINERS = rf"""
select pg_get_userbyid(relowner), 0, c.oid::regclass::text, array['bypassrls'] from {RELATIONS} and (
  exists (select from pg_rewrite, regexp_matches(ev_action::text, ':relid (\d+)', 'g') m, pg_class x
    where ev_class = c.oid and x.oid = m[1]::oid and (rulename <> '_RETURN' or concat(c.reloptions) !~* 'security_invoker=(t|on|y|1)')
      and (x.relforcerowsecurity or case when x.oid < 16384 or {IS_MEMBER.replace("c.oid", "x.oid")}
        then x.relrowsecurity or not has_table_privilege('public', x.oid, 'SELECT') else x.relowner <> c.relowner end))
  or c.relkind = 'm' and exists (select from pg_rewrite w join pg_depend on (classid, objid) = (w.tableoid, w.oid) where ev_class = c.oid
    and (refclassid = {PG_PROC} or refclassid = {PG_CLASS} and refobjid in (select oid from pg_class where relkind = 'v')))
  or c.oid in (select unnest(array[conrelid, confrelid]) from pg_constraint where contype = 'f') and n.nspowner <> c.relowner
    and not exists (select from aclexplode(n.nspacl) where grantee in (0, c.relowner) and privilege_type = 'USAGE'))
union all select pg_get_userbyid(proowner), p.oid::bigint, p.oid::regprocedure::text, array['bypassrls',
    case when prosrc ~* '\m(create|alter|drop)\s+(role|user|group)\M' then 'createrole' end,
    case when concat(prosrc, pg_get_function_sqlbody(p.oid)) ~* 'pg_\w*(replication_slot\M|logical_slot_)' then 'replication' end]
  from pg_proc p join pg_namespace n on n.oid = pronamespace where prosecdef and nspname !~ '^(pg_|information_schema$)' and not exists (
    select from pg_depend where (classid, objid, deptype) = (p.tableoid, p.oid, 'e'))
"""
DEFINITIONS = f"""
select pg_describe_object(tableoid, oid, 0) as name, text from (
  select tableoid, oid, concat(pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid)) from pg_policy
  union all select tableoid, oid, concat(pg_get_function_sqlbody(oid), prosrc, proconfig) from pg_proc
  union all select tableoid, oid, pg_get_constraintdef(oid) from pg_constraint
  union all select tableoid, oid, pg_get_triggerdef(oid) from pg_trigger
  union all select tableoid, oid, pg_get_expr(adbin, adrelid) from pg_attrdef
  union all select c.tableoid, c.oid, pg_get_viewdef(c.oid) from {RELATIONS} and c.relkind in ('v', 'm')) s(tableoid, oid, text)
where oid >= 16384
"""
MENTIONS = f"""
select name from ({DEFINITIONS}) d where text ~ $1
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
        how = "abort the import, and start it again with " if self.source.own.record else "add "
        self.check_names(found, how)
        found.add("roles", [text for name in self.copied.keys() - self.new.keys() for text in self.gains(name)],
                  "these roles have privileges in the target that they lack in the source",
                  "revoke those in `quorate sql`" + ", or add --rename-role ROLE=NEW" * (not is_started))
        found.note([text for name in self.copied for text in self.losses(name)], "these roles lose privileges")
        self.check_definers(found, how)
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

    def definers(self) -> dict[str, list[tuple[str, list[str]]]]:
        """Returns the name and the attributes of each, by its owner."""
        excluded, found = (self.source.excluded or {}).get(PG_PROC, []), dict[str, list[tuple[str, list[str]]]]()
        for owner, oid, name, attributes in query(self.connection, f"{DEFINERS} order by 1"):
            if oid not in excluded and not self.is_superuser_here(owner):
                found.setdefault(owner, []).append((name, attributes))
        return found

    def inherited_losses(self, name: str) -> set[str]:
        """Returns the source's names of the groups whose privileges a role has only there."""
        ours = self.source.renamed(name)
        kept = all_groups(self.ours, ours, "inherit") if ours in self.ours else set()
        return {group for group in all_groups(self.theirs, name, "inherit")
                if self.source.renamed(group) not in kept and (group.startswith("pg_") or self.theirs[group]["is_referenced"])}

    def check_definers(self, found: Findings, how: str) -> None:
        """Reports the objects whose owner loses SUPERUSER, or membership in a superuser role."""
        for owner, items in self.definers().items():
            names, cause = [name for name, _ in items], f"these run with the privileges of their owner {owner}, which loses"
            if self.is_superuser(owner):
                found.add("broken-objects", names, f"{cause} SUPERUSER",
                          f"{how}--rename-role {owner}=postgres, or give them an owner with enough privileges in the source")
            elif groups := sorted(group for group in self.inherited_losses(owner) if self.is_superuser(group) and
                                  self.is_superuser_here(group)):
                found.add("broken-objects", names, f"{cause} its membership in the superuser {groups[0]}",
                          "before the import starts, replace that membership with grants in the source, or give them another owner")

    def check_owners(self, found: Findings) -> None:
        """Finds the other losses, once the roles exist in the target."""
        for owner, items in self.definers().items():
            name = self.source.renamed(owner)
            if self.is_superuser(owner) or name not in self.ours:
                continue
            needed = {attribute for _, needs in items for attribute in needs}
            lost = needed & set(self.theirs[owner]["attributes"]) - set(self.ours[name]["attributes"])
            grants = [f"GRANT {identifier(self.source.renamed(group))} TO {identifier(name)} WITH INHERIT TRUE;"
                      for group in sorted(self.inherited_losses(owner)) if not self.is_superuser_here(group)]
            changes = [f"ALTER ROLE {identifier(name)} {text.upper()};" for text in sorted(lost)]
            found.add("broken-objects", [item for item, needs in items if grants or lost & set(needs)],
                      f"these run with the privileges of their owner {name}, which has fewer privileges in the target",
                      f"run `{' '.join(changes + grants)}` in `quorate sql`")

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
