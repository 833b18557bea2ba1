"""The source of an import: its credentials, and every statement that changes it."""
from __future__ import annotations

import configparser
import contextlib
import fcntl
import hashlib
import os
import re
import subprocess

import fitness
from clients import Failure, binary_directory, query
from import_state import OUTPUT_SETTINGS, Import, column, identifier, literal, value

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Literal, TypeAlias

    from clients import Connection

    Action: TypeAlias = Literal["start", "cutover", "abort"]
    Service: TypeAlias = dict[str, str]  # a section of libpq's connection service file

# The subscription's own connections can ignore the options of a connection string, so these also become defaults of the import's role.
ROLE_SETTINGS = {
    "row_security": "off", "lc_monetary": "C", "statement_timeout": "0", "idle_in_transaction_session_timeout": "0",
    "idle_session_timeout": "0",
}

# The relations that pg_dump would dump, except the schema of a source that is a quorate deployment.
RELATIONS = """
pg_class c join pg_namespace n on n.oid = c.relnamespace where n.nspname !~ '^(pg_|information_schema$)'
  and not (n.nspname = 'quorate' and pg_get_userbyid(n.nspowner) = 'quorate')
  and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')
"""
TABLES = f"{RELATIONS} and c.relkind = 'r' and c.relpersistence = 'p'"
IS_DEPLOYMENT = "exists (select from pg_namespace where nspname = 'quorate' and pg_get_userbyid(nspowner) = 'quorate')"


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
    def __init__(self, own: Import, service: Service) -> None:
        self.own, self.service, self.database = own, service, service.get("dbname") or own.record["source_database"]
        self.approved: list[str] = []

    def connect(self, purpose: Literal["control", "query", "keeper"], database: str = "") -> Connection:
        import psycopg2

        settings = {**OUTPUT_SETTINGS, **ROLE_SETTINGS, "statement_timeout": "60s", "lock_timeout": "5s", "role": "none",
                    "default_transaction_read_only": "on" if purpose == "query" else "off", "client_encoding": "UTF8"}
        try:
            connection = psycopg2.connect(psycopg2.extensions.make_dsn(**{
                **self.service, "dbname": database or self.database, "application_name": f"{self.own.name}_{purpose}",
                "options": " ".join(f"-c {name}={text}" for name, text in settings.items() if name != "search_path")}))
        except psycopg2.Error as error:
            raise Failure("cannot connect to the source: " + " ".join(str(error).split())) from None
        connection.autocommit = True
        query(connection, "set search_path = pg_catalog")
        return connection

    def connect_outside(self, purpose: Literal["control", "query"]) -> Connection:
        """Connects to another database, because the fence also locks out the import's role."""
        return self.connect(purpose, "template1" if self.database == "postgres" else "postgres")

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

    def tables(self, connection: Connection) -> list[str]:
        return column(connection, f"select c.oid::regclass::text from {TABLES} order by c.oid::regclass::text collate \"C\"")

    def slot_pattern(self) -> str:
        """It also matches the slots of the subscription's table synchronisation."""
        system = value(self.own.connection, "select system_identifier from pg_control_system()")
        return f"^({self.own.name}_|pg_{self.own.record.get('subscription', 0)}_sync_[0-9]+_{system}$)"

    def dump(self, path: str) -> None:
        names = {"dbname": "PGDATABASE", "connect_timeout": "PGCONNECT_TIMEOUT", **{key: "PG" + key.upper() for key in (
            "host", "port", "user", "password", "sslmode", "sslrootcert", "options")}}
        with contextlib.closing(self.connect("query")) as connection:
            excluded = ["--exclude-schema=quorate"] if value(connection, f"select {IS_DEPLOYMENT}") else []
        environment = {names[key]: self.service[key] for key in names if key in self.service}
        dump_schema(path, {"PGAPPNAME": f"{self.own.name}_query", **environment}, *excluded)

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
            "end client": "SELECT pg_terminate_backend($1)",
            "mark": "SELECT pg_logical_emit_message(true, 'quorate', '')",
        }[key]

    def preparation(self, connection: Connection) -> list[str]:
        settings = {**ROLE_SETTINGS, **({"transaction_timeout": "0"} if connection.server_version >= 170000 else {})}
        tables = ", ".join(f"ONLY {table}" for table in self.tables(connection))
        alter = f"ALTER ROLE SESSION_USER IN DATABASE {identifier(self.database)}"
        return [*(f"{alter} SET {name} = {literal(text)}" for name, text in settings.items()),
                f"CREATE PUBLICATION {self.own.name}" + (f" FOR TABLE {tables}" if tables else "")]

    def statements(self, action: Action) -> list[str]:
        """Returns what an action may run. It does not depend on the phase, so that a job can continue on a new primary."""
        removal = ["end jobs", "end senders", "drop slots", "unpublish", "reset role"]
        if action == "start":
            with contextlib.closing(self.connect("query")) as connection:
                return [*self.preparation(connection), *map(self.statement, ["create slot", "copy slot", "advance slot", *removal])]
        cutover = ["mark", "fence", "end client", "copy slot", "advance slot"] if action == "cutover" else []
        return [self.statement(key) for key in (*cutover, *removal, "lift fence")]

    def run(self, connection: Connection, statement: str, *values: object) -> list[object]:
        if statement not in self.approved:
            raise Failure(f"the source has changed since the plan, which does not list: {statement[:200]}. Re-run the command")
        if statement.split()[1] == "PUBLICATION":  # the source's event triggers may need its own search_path
            statement = f"set local search_path to default; {statement}"
        return column(connection, re.sub(r"\$(\d)(?=[,)]| |$)", lambda found: literal(values[int(found[1]) - 1]), statement)
                      if values else statement)

    def change(self, connection: Connection, key: str, *values: object) -> list[object]:
        return self.run(connection, self.statement(key), *values)

    def end_other_jobs(self, *connections: Connection) -> None:
        """A job on a former primary may still be connected. It cannot connect again, because it cannot write the record."""
        pids = [value(connection, "select pg_backend_pid()") for connection in connections]
        self.change(connections[0], "end jobs", pids[0], pids[-1])
        if value(connections[0], f"select count(*) from pg_stat_activity where application_name = '{self.own.name}_control'") > len(pids):
            raise Failure("an earlier job of this import is still connected to the source. Re-run the command")

    def drop_slots(self, connection: Connection, keep: str = "", guard: str = "") -> None:
        for key in "end senders", "drop slots":
            self.change(connection, key, self.slot_pattern(), keep, guard)


def run_program(program: str, environment: Mapping[str, str], *arguments: str) -> str:
    result = subprocess.run([f"{binary_directory()}/{program}", *arguments], env={"HOME": "/nonexistent", **environment},
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="surrogateescape")
    if result.returncode != 0:
        raise Failure(f"{program} has failed: {' '.join(result.stderr.split())[:600]}")
    return result.stdout


COLUMN_OPTIONS = re.compile(rb"(?m)^(ALTER (?:FOREIGN )?TABLE ONLY .* ALTER COLUMN .* )SET \((.*\bpg_attver=.*)\);$")


def dump_schema(path: str, environment: Mapping[str, str], *options: str) -> None:
    run_program("pg_dump", environment, "--schema-only", "--format=custom", f"--file={path}", "--no-publications", "--no-subscriptions",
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


def schema_digest(path: str) -> str:
    """It omits the lines that differ between two dumps of one schema."""
    lines = run_program("pg_restore", {}, "--file=-", path).splitlines()
    kept = [line for line in lines if not line.startswith(("-- Dumped ", "\\restrict ", "\\unrestrict "))]
    return hashlib.sha256("\n".join(kept).encode(errors="surrogateescape")).hexdigest()
