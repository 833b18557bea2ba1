"""The record of each import. It is a row in the database, so that a failover keeps it and the data consistent."""
from __future__ import annotations

import contextlib
import hashlib
import json
import threading
import time

import jobs
from clients import Failure, connect, query, read_identity, read_json

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Any, Literal, TypeAlias, TypedDict, TypeVar, Unpack

    from clients import Connection
    from diagnosis import Finding

    # In the phase fencing, the source may be closed. From decided on, it stays closed.
    Phase: TypeAlias = Literal["preparing", "copying", "following", "fencing", "decided", "opened", "done", "aborting"]

    class Options(TypedDict, total=False):
        """dbimport.Options in Go."""
        exclude_schemas: list[str]
        exclude_tables: list[str]
        exclude_extensions: list[str]
        rename_roles: dict[str, str]
        exclude_table_data: list[str]
        exclude_functions: list[str]
        allow_unlimited_wal: bool

    class Constraint(TypedDict):
        """It is absent from the target until the cutover."""
        on: str  # "table NAME" or "domain NAME"
        name: str
        definition: str  # empty if it is inherited
        is_valid: bool
        is_partitioned: bool
        is_late: bool  # it could fail a replicated change, so it waits for the fence
        comment: str | None

    class Record(TypedDict, total=False):
        format_version: str
        generation: str
        phase: Phase
        is_fenced: bool
        source: str  # for messages
        source_database: str
        system: str
        timeline: int
        connection_limit: int
        roles: list[str]  # that the import has created
        slot: int
        subscription: int
        schemas: list[str]
        result: str
        # These exist since version 1.1.
        options: Options
        databases: list[str]  # of the source, from which the fence can be lifted
        identities: dict[str, list[str]]  # for each altered table, the import's replica identity and the previous one
        publications: list[str]  # that the source had at the start
        late: list[str]  # the tables that are copied at the cutover
        deferred: list[Constraint]
        pinned: dict[str, str]  # the search_path that each function has until the cutover
        settings: dict[str, str]  # the defaults of the source's sessions
        properties: list[str]  # the database's grants and settings at the start

    class Watch(TypedDict, total=False):
        """What the keeper has last seen."""
        at: float
        retained_bytes: int
        problem: str
        log_pattern: str  # dbimport.Import.LogPattern in Go

    Result = TypeVar("Result")

# The format version of the record, and the latest supported version of a request.
VERSION = "1.2"

TABLE = "create table if not exists quorate.imports (database text primary key, version bigint not null, record jsonb not null)"

# This keeps out the members of pg_write_all_data. Row security would miss those with BYPASSRLS, and make pg_dump fail for readers.
PROTECT = """do $$ begin if to_regclass('{0}') is not null and not exists (select from pg_trigger where tgrelid = to_regclass('{0}')) then
  create or replace function quorate.refuse() returns trigger language plpgsql as 'begin raise insufficient_privilege; end';
  create or replace trigger superusers_only before insert or update or delete on {0}
    when (not current_setting('is_superuser')::bool) execute function quorate.refuse();
  alter table {0} enable always trigger superusers_only;
end if; end $$"""
IS_SYNCHRONOUS = "select current_setting('synchronous_standby_names') not in ('', '*')"
COMMIT_SECONDS, LOCK_SECONDS, INVALID = 20, 60, -2

# A source that retains more WAL for an import is reported.
RETENTION_WARNING = 4 << 30

# The target must read values as the source has printed them, whatever the settings of its database.
INPUT_SETTINGS = {"lc_monetary": "C", "array_nulls": "on", "xmloption": "content"}

# Both sides must print values and names alike, whatever their defaults and keywords.
OUTPUT_SETTINGS = {
    "search_path": "pg_catalog", "standard_conforming_strings": "on", "TimeZone": "UTC", "DateStyle": "ISO", "IntervalStyle": "postgres",
    "extra_float_digits": "3", "bytea_output": "hex", "row_security": "off", "quote_all_identifiers": "on", "jit": "off", **INPUT_SETTINGS,
}


def identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def literal(value: object) -> str:
    return "'" + str(value).replace("'", "''") + "'"


def array(items: Iterable[object], kind: str = "text") -> str:
    return f"array[{', '.join(map(literal, items))}]::{kind}[]"


def value(connection: Connection, statement: str) -> Any:
    """Returns the first column of the first row, or None."""
    return next((row[0] for row in query(connection, statement)), None)


def column(connection: Connection, statement: str) -> list[Any]:
    return [row[0] for row in query(connection, statement)]


def error_code(failure: Failure) -> str:
    """Returns the SQLSTATE, or ""."""
    return getattr(failure.__context__, "pgcode", None) or ""


def with_short_locks(what: str, attempt: Callable[[str], Result]) -> Result:
    """attempt receives a statement to run first. Other sessions queue behind DDL that waits for a lock, so most attempts are brief. Only
    a wait that exceeds deadlock_timeout cancels an autovacuum."""
    deadline, count = time.monotonic() + LOCK_SECONDS, 0
    while True:
        count += 1
        try:
            return attempt(f"set local lock_timeout = {200 if count % 4 else 1200}; ")
        except Failure as failure:
            if error_code(failure) not in ("55P03", "40P01"):
                raise
            if time.monotonic() > deadline:
                raise Failure(f"{what} has waited {LOCK_SECONDS}s for a lock. End the transactions that use the table, and re-run the "
                              "command") from None
        time.sleep(1)


def connect_target(database: str = "postgres") -> Connection:
    connection = connect(database=database)
    connection.set_client_encoding("UTF8")
    settings = {**OUTPUT_SETTINGS, "statement_timeout": "0", "lock_timeout": "0", "synchronous_commit": "local",
                "deadlock_timeout": "50"}  # it cancels an autovacuum sooner
    query(connection, "".join(f"set {name} = {literal(text)};" for name, text in settings.items()))
    return connection


def commit(connection: Connection, statement: str) -> list[tuple[Any, ...]]:
    """Succeeds only if a standby has the statement's commit, and so everything before it. A commit that is cancelled while it waits for
    the standby succeeds with a warning."""
    if not value(connection, IS_SYNCHRONOUS):
        raise Failure("commits do not wait for a standby. Run `quorate status`")
    del connection.notices[:]
    timer = threading.Timer(COMMIT_SECONDS, connection.cancel)
    timer.daemon = True
    timer.start()
    try:
        rows = query(connection, f"set local synchronous_commit = on; {statement}")
    finally:
        timer.cancel()
    if connection.notices:
        raise Failure("no standby confirmed a commit. Run `quorate status`")
    return rows


def names(connection: Connection) -> list[str]:
    has_table = value(connection, "select to_regclass('quorate.imports') is not null")
    return column(connection, "select database from quorate.imports order by 1") if has_table else []


class Import:
    """One import into a database of this deployment. Its record is empty if there is none."""

    def __init__(self, database: str, connection: Connection | None = None) -> None:
        self.database, self.connection = database, connection or connect_target()
        self.version = 0
        self.record: Record = {}
        self.read()

    def read(self) -> None:
        self.version, self.record = 0, {}
        if self.database in names(self.connection):
            rows = query(self.connection, f"select version, record from quorate.imports where database = {literal(self.database)}")
            self.version, self.record = rows[0] if rows else (0, {})
        if self.phase == "done" and self.connection_limit() is None:  # the database has been dropped since
            self.record = {}

    @property
    def phase(self) -> Phase | None:
        return self.record.get("phase")

    @property
    def is_decided(self) -> bool:
        return self.phase in ("decided", "opened", "done")

    @property
    def is_legacy(self) -> bool:
        """Its target has had every constraint from the start, and its source's schema was dumped without publications."""
        return self.record.get("format_version") == "1.0"

    @property
    def predates_1_2(self) -> bool:
        return self.record.get("format_version") in ("1.0", "1.1")

    @property
    def search_path(self) -> str:
        """Planning a query inlines the functions of the table's indexes, so reading the source's tables needs their search_path."""
        return ", ".join(dict.fromkeys(["pg_catalog", *self.record.get("pinned", {}).values()]))

    @property
    def is_restored(self) -> bool:
        """The original may still be using the source."""
        return bool(self.record) and self.record["generation"] != read_identity()["generation"]

    @property
    def name(self) -> str:
        """Returns the name of the publication and the subscription, which is also the prefix of the slots."""
        generation = self.record.get("generation") or read_identity()["generation"]
        return "quorate_" + hashlib.sha256(f"{generation}/{self.database}".encode()).hexdigest()[:12]

    @property
    def slot(self) -> str:
        return f"{self.name}_{self.record['slot']}"

    def connection_limit(self) -> int | None:
        """Returns 0 if the database is closed, INVALID if its removal was interrupted, and None if it does not exist."""
        limit: int | None = value(self.connection, f"select datconnlimit from pg_database where datname = {literal(self.database)}")
        return limit

    def is_closed(self) -> bool:
        """Reports whether no application can have used the database."""
        return not self.is_decided and self.connection_limit() in (0, INVALID, None)

    def update(self, also: str = "", **changes: Unpack[Record]) -> None:
        """Writes the record in two regions, unless another process has changed it. No process with an earlier version can write again."""
        record: Record = {"format_version": VERSION, "generation": read_identity()["generation"], **self.record, **changes}
        if record["phase"] == "done":  # every diagnosis reads it
            record.update({"deferred": [], "pinned": {}, "properties": [], "identities": {}, "late": []})
        if not self.version:
            query(self.connection, f"{TABLE}; {PROTECT.format('quorate.imports')}")
        row = f"{literal(self.database)}, {self.version + 1}, {literal(json.dumps(record))}"
        if not commit(self.connection, f"{also}; insert into quorate.imports as i values ({row}) on conflict (database) do update set "
                      f"version = excluded.version, record = excluded.record where i.version = {self.version} returning 1"):
            raise Failure("another process has changed the import at the same time. Re-run the command")
        self.version, self.record = self.version + 1, record

    def forget(self) -> None:
        commit(self.connection, f"delete from quorate.imports where database = {literal(self.database)} and version = {self.version}")
        self.read()

    def path(self, purpose: str) -> str:
        return f"/tmp/{self.name}.{purpose}"

    def is_running(self, purpose: Literal["keeper", "job.running"]) -> bool:
        with jobs.try_lock(self.path(purpose)) or contextlib.nullcontext() as lock:
            return lock is None


def findings(connection: Connection) -> list[Finding]:
    """It contacts no source."""
    found: list[Finding] = []
    for own in (Import(name, connection) for name in names(connection)):
        watch: Watch = read_json(own.path("watch"))
        what, target = f"the import of {own.database}", own.database
        if own.phase in (None, "done") or own.is_running("job.running"):
            continue
        if own.is_restored:
            found.append({"code": "import-restored", "message": f"database {target} was restored in the middle of an import, and is closed",
                          "next": f"run `quorate import status {target}`"})
        elif own.phase in ("fencing", "decided", "opened"):
            found.append({"code": "import-fenced", "message": f"the cutover of {target} is unfinished, and may have left both sides closed",
                          "next": f"run `quorate import cutover {target}`"})
        elif not own.is_running("keeper") or watch.get("problem") or time.time() - watch.get("at", time.time()) > 120:
            found.append({"code": "import-interrupted", "message": f"{what} is interrupted, and its source may be retaining WAL",
                          "next": f"run `quorate import status {target}`"})
        elif watch.get("retained_bytes", 0) > RETENTION_WARNING:
            found.append({"code": "import-retains-wal", "message": f"the source retains {watch['retained_bytes'] >> 20} MiB for {what}",
                          "next": f"check the source's free space, or run `quorate import abort {target}`"})
    return list({finding["code"]: finding for finding in found}.values())
