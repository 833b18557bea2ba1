"""The source of an import: its credentials, and every statement that changes it."""
from __future__ import annotations

import configparser
import contextlib
import fcntl
import hashlib
import os
import re

import fitness
import import_exclusions
from clients import Failure, query
from import_state import OUTPUT_SETTINGS, Import, column, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from typing import Literal, TypeAlias

    from clients import Connection
    from import_state import Options

    Action: TypeAlias = Literal["start", "cutover", "abort"]
    Service: TypeAlias = dict[str, str]  # a section of libpq's connection service file

# The subscription's own connections can ignore the options of a connection string, so these also become defaults of the import's role.
ROLE_SETTINGS = {
    "row_security": "off", "lc_monetary": "C", "statement_timeout": "0", "idle_in_transaction_session_timeout": "0",
    "idle_session_timeout": "0",
}

THIS_DATABASE = "(select oid from pg_database where datname = current_database())"
IS_MEMBER = "exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')"

# The relations that are not excluded. Source.connect sets the parameter.
KEPT = """
pg_class c join pg_namespace n on n.oid = c.relnamespace where c.oid >= 16384 and c.relpersistence <> 't'
  and c.oid not in (select unnest(nullif(current_setting('quorate.excluded', true), '')::oid[]))
"""
# Those that pg_dump dumps.
RELATIONS = f"{KEPT} and n.nspname !~ '^(pg_|information_schema$)' and not {IS_MEMBER}"
TABLES = f"{RELATIONS} and c.relkind = 'r' and c.relpersistence = 'p'"

# A WAL sender that streams cannot write, and another consumer needs the last changes too.
CLIENTS = ("FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type IN ('client backend', "
           "'walsender') AND usesysid NOT IN (SELECT oid FROM pg_roles WHERE rolsuper) AND pid NOT IN (SELECT active_pid FROM "
           "pg_replication_slots WHERE active)")

# A connection to a template keeps CREATE DATABASE from copying it, so those come last.
OTHER_DATABASES = """
select datname from pg_database where datname <> current_database() and datallowconn and datconnlimit not in (0, -2)
  and has_database_privilege(oid, 'CONNECT') order by datname <> 'postgres', datistemplate, datname
"""


def service_of(secret: Mapping[str, str], database: str) -> Service:
    """secret has the keys of the Secret NAME-import."""
    given = {key: text.removeprefix("\ufeff").replace("\r\n", "\n").rstrip("\r\n") for key, text in secret.items()}
    if wide := [key for key in given if "\0" in given[key]]:
        raise Failure(f"the Secret's {min(wide)} seems to be encoded as UTF-16; save its file as UTF-8")
    if unknown := set(given) - {"host", "port", "user", "password", "sslmode", "ca.crt"}:
        raise Failure(f"the Secret has the unknown key {min(unknown)}; the keys are host, port, user, password, sslmode and ca.crt")
    if missing := {"host", "user", "password"} - {key for key in given if given[key]}:
        raise Failure(f"the Secret has no key {min(missing)}")
    service = {"port": "5432", "sslmode": "verify-full", **given, "dbname": database}
    if authority := service.pop("ca.crt", ""):
        service["sslrootcert"] = f"/tmp/import-{hashlib.sha256(authority.encode()).hexdigest()[:16]}.crt"
        replace_file(service["sslrootcert"], authority + "\n")
    elif service["sslmode"] == "verify-full":
        service["sslrootcert"] = "system"
    for key, text in service.items():
        if text != text.strip() or not re.fullmatch(r"[^\x00-\x1f]*", text) or len(text.encode()) > 1000:
            raise Failure(f"the source's {key} must be one line of at most 1000 bytes, without spaces at its ends")
    if not re.fullmatch(r"[\w.:-]+", service["host"]):
        raise Failure("the source's host must be one name or IP address")
    return {**service, "connect_timeout": "10", "keepalives_idle": "10", "keepalives_interval": "5", "keepalives_count": "4",
            "tcp_user_timeout": "30000", "options": "-c row_security=off -c lc_monetary=C"}


def replace_file(path: str, text: str) -> None:
    with open(os.open(f"{path}.{os.getpid()}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(text)
    os.replace(f"{path}.{os.getpid()}", path)


def read_services() -> dict[str, Service]:
    parser = configparser.RawConfigParser(delimiters=("=",))
    parser.read(fitness.IMPORT_SERVICES)
    return {name: dict(parser[name]) for name in parser.sections()}


def store_service(name: str, service: Service | None) -> None:
    """Without its section, a subscription cannot connect."""
    with open(f"{fitness.IMPORT_SERVICES}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        services = {**read_services(), name: service}
        replace_file(fitness.IMPORT_SERVICES, "".join(f"[{section}]\n" + "".join(f"{key}={text}\n" for key, text in values.items())
                                                      for section, values in services.items() if values))


class Source:
    def __init__(self, own: Import, service: Service, options: Options | None = None) -> None:
        self.own, self.service, self.database = own, service, service.get("dbname") or own.record["source_database"]
        self.options: Options = own.record.get("options", {}) if own.record else options or {}
        self.approved: list[str] = []
        self.excluded: dict[int, list[int]] | None = None  # the OIDs in each catalog, once the database has been connected to
        self.databases = own.record.get("databases", ["postgres", "template1"] if own.record else [])

    def renamed(self, role: str) -> str:
        return self.options.get("rename_roles", {}).get(role, role)

    def open(self, purpose: str, database: str, settings: Mapping[str, str]) -> Connection:
        import psycopg2

        try:
            connection = psycopg2.connect(psycopg2.extensions.make_dsn(**{
                **self.service, "dbname": database, "application_name": f"{self.own.name}_{purpose}",
                "options": " ".join(f"-c {name}={text}" for name, text in {"client_encoding": "UTF8", **settings}.items() if text)}))
        except psycopg2.Error as error:
            raise Failure("cannot connect to the source: " + " ".join(str(error).split())) from None
        connection.autocommit = True
        return connection

    def connect(self, purpose: Literal["control", "query", "keeper"], database: str = "") -> Connection:
        settings = {**OUTPUT_SETTINGS, **ROLE_SETTINGS, "statement_timeout": "60s", "lock_timeout": "5s", "role": "none",
                    "default_transaction_read_only": "on" if purpose == "query" else "off"}
        del settings["search_path"]
        connection = self.open(purpose, database or self.database, settings)
        query(connection, "set search_path = pg_catalog")
        if not database and purpose != "keeper":
            if self.excluded is None:
                self.excluded = import_exclusions.find(connection, self.options)
            oids = ",".join(map(str, self.excluded.get(import_exclusions.PG_CLASS, [])))
            query(connection, "set quorate.excluded = " + literal("{" + oids + "}"))
        return connection

    def find_databases(self, connection: Connection) -> None:
        """Finds those from which the fence can be lifted, because it also locks out the import's role."""
        self.databases = []
        for name in column(connection, OTHER_DATABASES)[:50]:
            with contextlib.suppress(Failure):
                self.open("query", name, {}).close()
                self.databases.append(name)
            if len(self.databases) == 3:
                return

    def connect_outside(self, purpose: Literal["control", "query"]) -> Connection:
        """Connects to another database, or else to the source's own."""
        failures = []
        for name in [*(name for name in self.databases if name != self.database), self.database]:
            try:
                return self.connect(purpose, name)
            except Failure as failure:
                failures.append(failure)
                if "FATAL" not in str(failure):  # the server is unreachable
                    break
        raise failures[0]

    def identify(self) -> tuple[str, int]:
        """Returns the system identifier and the timeline. A managed service may deny the functions that report them."""
        import psycopg2

        with contextlib.closing(self.connect_outside("query")) as outside:
            database = outside.info.dbname
        try:
            dsn = psycopg2.extensions.make_dsn(**{**self.service, "dbname": database, "replication": "database"})
            with contextlib.closing(psycopg2.connect(dsn)) as connection:
                connection.autocommit = True
                [(system, timeline, *_)] = query(connection, "IDENTIFY_SYSTEM")
        except psycopg2.Error as error:
            raise Failure("cannot open a replication connection to the source: " + " ".join(str(error).split())) from None
        return str(system), int(timeline)

    def slot_pattern(self) -> str:
        """It also matches the slots of the subscription's table synchronisation."""
        system = value(self.own.connection, "select system_identifier from pg_control_system()")
        return f"^({self.own.name}_|pg_{self.own.record.get('subscription', 0)}_sync_[0-9]+_{system}$)"

    def statement(self, key: str) -> str:
        """$1 and $2 are positions, or the names of the import's own slots and sessions."""
        database, name = identifier(self.database), self.own.name
        slots = "FROM pg_replication_slots WHERE slot_name ~ $1 AND slot_name NOT IN ($2, $3)"
        return {
            "create slot": "SELECT pg_create_logical_replication_slot($1, 'pgoutput')",
            "copy slot": "SELECT pg_copy_logical_replication_slot($1, $2)",
            "advance slot": "SELECT pg_replication_slot_advance($1, $2)",
            "end senders": f"SELECT pg_terminate_backend(active_pid, 5000) {slots}",
            "drop slots": f"SELECT pg_drop_replication_slot(slot_name) {slots}",
            "end jobs": f"SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE application_name IN ('{name}_control', "
                        f"'{name}_keeper') AND pid NOT IN ($1, $2)",
            "unpublish": f"DROP PUBLICATION IF EXISTS {name}",
            "reset role": f"ALTER ROLE SESSION_USER IN DATABASE {database} RESET ALL",
            "fence": f"ALTER DATABASE {database} CONNECTION LIMIT 0",
            "lift fence": f"ALTER DATABASE {database} CONNECTION LIMIT {self.own.record.get('connection_limit', -1)}",
            "end clients": f"SELECT pg_terminate_backend(pid) {CLIENTS}",
            "mark": "SELECT pg_logical_emit_message(true, 'quorate', '')",
        }[key]

    def preparation(self, connection: Connection, published: Iterable[str]) -> list[str]:
        settings = {**ROLE_SETTINGS, **({"transaction_timeout": "0"} if connection.server_version >= 170000 else {})}
        tables = ", ".join(f"ONLY {table}" for table in published)
        alter = f"ALTER ROLE SESSION_USER IN DATABASE {identifier(self.database)}"
        return [*(f"{alter} SET {name} = {literal(text)}" for name, text in settings.items()),
                f"CREATE PUBLICATION {self.own.name}" + (f" FOR TABLE {tables}" if tables else "")]

    def statements(self, action: Action, identities: Mapping[str, list[str]] | None = None) -> list[str]:
        """Returns what an action may run, besides the preparation. It does not depend on the phase, so that a job can continue on a new
        primary."""
        keys = {"start": ["create slot", "copy slot", "advance slot"], "abort": [],
                "cutover": ["mark", "fence", "end clients", "copy slot", "advance slot"]}[action]
        return [*map(self.statement, [*keys, "end jobs", "end senders", "drop slots", "unpublish"]),
                *identity_statements({**self.own.record.get("identities", {}), **(identities or {})}, restore=True).values(),
                *map(self.statement, ["reset role", *["lift fence"] * (action != "start")])]

    def run(self, connection: Connection, statement: str, *values: object, first: str = "") -> list[object]:
        """first sets parameters for the statement."""
        if statement not in self.approved:
            raise Failure(f"the source has changed since the plan, which does not list: {statement[:200]}. Re-run the command")
        if statement.split()[1] in ("PUBLICATION", "TABLE"):  # the source's event triggers may need its own search_path
            first += "set local search_path to default; "
        if values:
            statement = re.sub(r"\$(\d)(?=[,)]| |$)", lambda found: literal(values[int(found[1]) - 1]), statement)
        return column(connection, first + statement)

    def change(self, connection: Connection, key: str, *values: object, first: str = "") -> list[object]:
        return self.run(connection, self.statement(key), *values, first=first)

    def end_other_jobs(self, *connections: Connection) -> None:
        """A job on a former primary may still be connected. It cannot connect again, because it cannot write the record."""
        pids = [value(connection, "select pg_backend_pid()") for connection in connections]
        self.change(connections[0], "end jobs", pids[0], pids[-1])
        if value(connections[0], f"select count(*) from pg_stat_activity where application_name = '{self.own.name}_control'") > len(pids):
            raise Failure("an earlier job of this import is still connected to the source. Re-run the command")

    def drop_slots(self, connection: Connection, keep: str = "", guard: str = "") -> None:
        for key in "end senders", "drop slots":
            self.change(connection, key, self.slot_pattern(), keep, guard)


def identity_statements(identities: Mapping[str, list[str]], restore: bool = False) -> dict[str, str]:
    """Returns the statement for each table."""
    return {table: f"ALTER TABLE ONLY {table} REPLICA IDENTITY {identities[table][restore]}" for table in sorted(identities)}
