"""This replica's identity, and clients for its etcd, Patroni and PostgreSQL."""
from __future__ import annotations

import base64
import datetime
import functools
import glob
import hmac
import http.client
import json
import os
import ssl
import subprocess

import fitness

# Importing typing would slow down every command, including the archive_command. So the types of all scripts exist only for mypy.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any, Literal, NotRequired, TypeAlias, TypedDict, overload

    import psycopg2.extensions

    Connection: TypeAlias = psycopg2.extensions.connection
    Body: TypeAlias = Mapping[str, object]
    SingleCopy: TypeAlias = Literal["", "blocked", "accepted"]
    Side: TypeAlias = Literal["", "survivor", "archive"]

    class ArchiveSettings(TypedDict):
        """spec.archive."""
        repository: dict[str, str]
        secret: str
        retentionDays: int
        processes: NotRequired[int]

    class Source(TypedDict, total=False):
        """What a restore was asked for (archive.Source in Go), or the preference of a recovery."""
        generation: str
        time: str
        allow_damaged: bool
        prefer: Side

    class Point(TypedDict, total=False):
        """A backup, or the state that a replay has reached (archive.Point in Go, which ignores dropped and next_xid)."""
        generation: str
        backup: str
        type: str
        size_bytes: int
        time: str | None
        lsn: str
        stopped_at_gap: bool
        missing_wal: str
        damaged: bool
        skipped: list[dict[str, str]]
        disabled: list[str]
        request: Source | None
        dropped: list[str]
        next_xid: str
        kept: bool
        archive_end: str
        pages: int
        query_result: str

    class Identity(TypedDict, total=False):
        """The file IDENTITY, and the key /identity."""
        generation: str
        origin: Point | None

    class StoredSettings(TypedDict, total=False):
        """The section of /config that Patroni ignores."""
        archive: ArchiveSettings
        single_copy: SingleCopy
        synchronous_standbys: int

    class ServerSettings(TypedDict, total=False):
        use_pg_rewind: bool
        use_slots: bool
        parameters: dict[str, str]
        pg_hba: list[str]

    class Document(TypedDict, total=False):
        """Patroni's key /config. An operator can add other keys with patronictl."""
        synchronous_mode: bool
        synchronous_mode_strict: bool
        synchronous_node_count: int
        failsafe_mode: bool
        ttl: int
        loop_wait: int
        retry_timeout: int
        member_slots_ttl: str
        primary_start_timeout: int
        maximum_lag_on_failover: int
        pause: bool
        postgresql: ServerSettings
        quorate: StoredSettings
        slots: dict[str, dict[str, str]]
        ignore_slots: list[dict[str, str]]

    class SyncState(TypedDict, total=False):
        """Patroni's key /sync."""
        leader: str | None
        sync_standby: str | None

    class PatroniStatus(TypedDict):
        """The response to GET /patroni."""
        state: str
        role: str
        patroni: dict[str, str]
        database_system_identifier: NotRequired[str]
        pending_restart: NotRequired[bool]
        pending_restart_reason: NotRequired[dict[str, object]]
        timeline: NotRequired[int]
        tags: NotRequired[Tags]
        xlog: NotRequired[dict[str, int]]

    class Tags(TypedDict, total=False):
        """patches.py sets these."""
        launcher: int
        generation: str
        nofailover: bool
        logical_slots: list[str]

    class EtcdEntry(TypedDict, total=False):
        key: str
        value: str
        mod_revision: str

    class EtcdMember(TypedDict):
        ID: str
        name: NotRequired[str]
        isLearner: NotRequired[bool]

    class EtcdResponse(TypedDict, total=False):
        """etcd omits empty values."""
        kvs: list[EtcdEntry]
        succeeded: bool
        ID: str
        members: list[EtcdMember]
        leader: str
        header: dict[str, str]

POD, CLUSTER, ZONE = (os.environ.get(f"QUORATE_{name}", "") for name in ("POD", "CLUSTER", "DNS_ZONE"))
NAME = f"{POD}.{CLUSTER}"  # of the member, in etcd and in Patroni
HOST = f"{NAME}.{ZONE}"
REPLACE = f"quorate replace {CLUSTER}/{POD}"
LOGS = f"`quorate logs {CLUSTER}/{POD}`"

VOLUME = "/data"
DATA = f"{VOLUME}/pgdata"
IDENTITY = f"{VOLUME}/identity.json"
CA, CERT, KEY = (f"/etc/quorate/certificates/{file}" for file in ("ca.crt", "member.crt", "member.key"))
TLS = {"sslmode": "verify-full", "sslrootcert": CA, "sslcert": CERT, "sslkey": KEY}
SCOPE = "postgres"

# The rows of pg_stat_replication that are members, as opposed to read replicas and logical replication consumers.
IS_MEMBER = "usename ~ '^replicator_[0-9a-f]{8}$' and application_name !~ '^read:'"

# The standbys that a commit waits for. primary.py explains the quorum, in which a hung WAL sender appears too.
IS_REQUIRED = ("(sync_state = 'sync' or sync_state = 'quorum' and "
               "strpos(current_setting('synchronous_standby_names'), '\"' || application_name || '\"') > 0)")

# The version of the code that a member loads at its start, and publishes as the tag `launcher`. For a fix that running members need, raise
# it and restart-version.txt, so that `quorate apply` restarts them.
LAUNCHER = 7

# docs/examples/postgres/quorate_commit.c, and the setting that exempts a session from it. An exempt session must check its warnings.
MODULE, CANCELLABLE = "quorate_commit", "quorate_commit.cancellable"
# After SELECT or PERFORM, this makes a probe's commit wait for a standby, whatever ALTER ROLE or ALTER DATABASE has set.
AWAIT_STANDBY = "set_config('synchronous_commit', 'on', true) where current_setting('synchronous_commit') <> 'remote_apply'"


class Failure(Exception):
    """An error whose text is all that the user needs."""


def binary_directory() -> str:
    found = glob.glob("/usr/lib/postgresql/*/bin/postgres")
    if len(found) != 1:
        raise Failure(f"the image has {len(found)} PostgreSQL servers in /usr/lib/postgresql, expected 1; check spec.image")
    return os.path.dirname(found[0])


def run(program: str, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Runs one of PostgreSQL's programs."""
    return subprocess.run([f"{binary_directory()}/{program}", *arguments], input=stdin, capture_output=True, errors="replace")


def has_module() -> bool:
    return bool(glob.glob(f"/usr/lib/postgresql/*/lib/{MODULE}.so"))


def with_module(parameters: Mapping[str, str]) -> dict[str, str]:
    """Returns a member's parameters, which preload the module if this image has it. Some libraries must be first in that list."""
    libraries = filter(None, (parameters.get("shared_preload_libraries", "").strip(), f"$libdir/{MODULE}"))
    return {**parameters, "shared_preload_libraries": ",".join(libraries)} if has_module() else dict(parameters)


def has_data() -> bool:
    return os.path.exists(f"{DATA}/PG_VERSION")


def is_server_down() -> bool:
    """A server that does not respond in time, or has run out of connections, is not known to be down."""
    return not fitness.postmaster()[0] or run("pg_isready", "--quiet", "--username=postgres").returncode == 1


def replica_of(member: str) -> str:
    """Returns quorate's name for a member."""
    pod, _, cluster = member.partition(".")
    return f"{cluster}/{pod}"


def slot_of(reader: str) -> str:
    """Returns the name of a read replica's replication slot, which can have 63 characters."""
    name = reader.replace("-", "_").replace(".", "_")
    return name if len(name) < 64 else f"{name[:54]}_{hmac.new(b'', reader.encode(), 'sha256').hexdigest()[:8]}"


def pending_pod_restart(status: PatroniStatus) -> str:
    """Returns why a member's container must start again, or ""."""
    if status.get("tags", {}).get("launcher", 1) >= LAUNCHER:
        return ""
    return "its Patroni started before the current scripts, so it lacks their fixes to failover and durability"


def read_json(path: str) -> Any:
    try:
        with open(path) as file:
            return json.load(file)
    except (OSError, ValueError):
        return {}


def write_json(path: str, value: object) -> None:
    with open(f"{path}.{os.getpid()}", "w") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file.fileno())
    os.rename(file.name, path)


def rfc3339(seconds: float) -> str:
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat().replace("+00:00", "Z")


def read_identity() -> Identity:
    """Returns the database's generation, and its origin if it was restored or recovered. It is empty before the initialisation."""
    identity: Identity = read_json(IDENTITY)
    return identity


def role(name: str, generation: str | None = None) -> str:
    """Each generation has its own login roles, so that the members of an earlier one are rejected despite their certificates."""
    return f"{name}_{(generation or read_identity().get('generation', ''))[-8:]}"


def api_password() -> str:
    """For the same reason, each generation has its own password for Patroni's API."""
    return hmac.new(os.environ["QUORATE_API_SECRET"].encode(), read_identity().get("generation", "").encode(), "sha256").hexdigest()


def api_headers() -> dict[str, str]:
    return {"Authorization": "Basic " + encode(f"member:{api_password()}")}


def tls_context() -> ssl.SSLContext:
    """Loading the files takes longer than a request, so a context is kept until one of them changes."""
    return load_tls_context(*((found.st_ino, found.st_ctime_ns) for found in map(os.stat, (CA, CERT, KEY))))


@functools.lru_cache(maxsize=1)
def load_tls_context(*_versions: tuple[int, int]) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=CA)
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # a CA from the user may lack extensions that Go does not require
    context.load_cert_chain(CERT, KEY)
    return context


def request(what: str, host: str, port: int, path: str, body: Body | None = None, headers: Mapping[str, str] | None = None,
            timeout: float = 5) -> tuple[int, str]:
    try:
        connection = http.client.HTTPSConnection(host, port, context=tls_context(), timeout=timeout)
        connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{what} is unreachable: {error}") from None


if TYPE_CHECKING:
    @overload
    def patroni(path: str, body: None = None, host: str = ..., timeout: float = ...) -> PatroniStatus: ...
    @overload
    def patroni(path: str, body: Body, host: str = ..., timeout: float = ...) -> str: ...


def patroni(path: str, body: Body | None = None, host: str = "127.0.0.1", timeout: float = 5) -> PatroniStatus | str:
    """Calls Patroni's REST API. A GET returns the decoded response, even if PostgreSQL is down."""
    status, text = request("Patroni", host, 8008, path, body, None if body is None else api_headers(), timeout)
    if body is None:
        member: PatroniStatus = json.loads(text)
        return member
    if status >= 300:
        raise Failure(f"Patroni rejected {path} with status {status}: {text}")
    return text


def etcd(path: str, body: Body) -> EtcdResponse:
    status, text = request("etcd", "127.0.0.1", 2379, f"/v3/{path}", body, timeout=4)
    if status != 200:
        raise Failure(f"etcd rejected {path}: {text}")
    response: EtcdResponse = json.loads(text)
    return response


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Store:
    """A read of Patroni's keys. It needs a quorum, unless it may be stale."""

    PREFIX = f"/service/{SCOPE}/"

    def __init__(self, stale: bool = False) -> None:
        found = etcd("kv/range", {"key": encode(self.PREFIX), "range_end": encode(self.PREFIX[:-1] + "0"), "serializable": stale})
        self.entries = {base64.b64decode(kv["key"]).decode()[len(self.PREFIX):]: kv for kv in found.get("kvs", [])}

    def text(self, key: str) -> str:
        return base64.b64decode(self.entries.get(key, {}).get("value", "")).decode()

    if TYPE_CHECKING:
        @overload
        def json(self, key: Literal["config"]) -> Document: ...
        @overload
        def json(self, key: Literal["identity"]) -> Identity: ...
        @overload
        def json(self, key: Literal["sync"]) -> SyncState: ...

    def json(self, key: str) -> Any:
        return json.loads(self.text(key) or "{}")

    def synchronous_standbys(self) -> list[str]:
        """Returns the standbys that Patroni may promote."""
        return [name for name in (self.json("sync").get("sync_standby") or "").split(",") if name]

    def member_names(self) -> list[str]:
        return [key.removeprefix("members/") for key in self.entries if key.startswith("members/")]

    def member(self, name: str) -> dict[str, Any]:
        """Returns the record that its Patroni publishes, or {}."""
        return dict(json.loads(self.text(f"members/{name}") or "{}"))

    def eligible_members(self) -> list[str]:
        """Returns the members with every acknowledged commit: the last primary, and those standbys."""
        return [name for name in (self.json("sync").get("leader"), *self.synchronous_standbys()) if name]

    def failover_timeout(self) -> int:
        return max(int(self.json("config").get("ttl", 30)), 20)

    def switchover_target(self) -> str:
        request = json.loads(self.text("failover") or "{}")
        return str(request.get("member", "")) if request.get("leader") and not request.get("scheduled_at") else ""

    def launchers(self) -> dict[str, int]:
        """Returns the version of patches.py that each voter's Patroni runs, or 0 if it is not running."""
        voters = [voter["name"] for voter in etcd("cluster/member/list", {})["members"] if voter.get("name") and not voter.get("isLearner")]
        records = {name: self.text(f"members/{name}") for name in voters}
        return {name: json.loads(text).get("tags", {}).get("launcher", 1) if text else 0 for name, text in records.items()}

    def require_launcher(self, version: int, feature: str) -> None:
        """Refuses a feature unless the Patroni of every voter runs that version of patches.py."""
        for name, launcher in self.launchers().items():
            if not launcher:
                raise Failure(f"{feature} needs every replica, but {replica_of(name)} is not running. Run `quorate status`")
            if launcher < version:
                raise Failure(f"{feature} needs fixes that {replica_of(name)} gets at its next start. Run `quorate restart` first")

    def put(self, values: Mapping[str, str], lease: str = "0") -> None:
        """Writes keys atomically, unless one has changed since the read."""
        keys = {key: encode(self.PREFIX + key) for key in values}
        result = etcd("kv/txn", {
            "compare": [{"key": keys[key], "target": "MOD", "mod_revision": self.entries.get(key, {}).get("mod_revision", 0)}
                        for key in keys],
            "success": [{"request_put": {"key": keys[key], "value": encode(values[key]), "lease": lease}} for key in keys],
        })
        if not result.get("succeeded"):
            raise Failure(f"another client changed {', '.join(values)} in etcd at the same time; re-run the command")

    def release(self, holder: str) -> None:
        """Deletes the leader key, if that member has held it since the read."""
        if self.text("leader") == holder:
            key, revision = encode(f"{self.PREFIX}leader"), self.entries["leader"]["mod_revision"]
            etcd("kv/txn", {"compare": [{"key": key, "target": "MOD", "mod_revision": revision}],
                            "success": [{"request_delete_range": {"key": key}}]})


def connect(user: str = "postgres", host: str = HOST, socket: str = "/tmp", database: str = "postgres", **more: str) -> Connection:
    """Connects to PostgreSQL, through the socket if it is this replica's."""
    import psycopg2

    where = {"host": socket} if host == HOST else {"host": host, **TLS}
    # These override ALTER DATABASE, which any owner can run. Only the superuser can skip login triggers.
    settings = ["statement_timeout=5s", "transaction_timeout=0", "idle_session_timeout=0", "default_transaction_read_only=off", "role=none",
                "client_min_messages=warning", "search_path=pg_catalog", f"{CANCELLABLE}=on"]
    settings += ["event_triggers=off", "local_preload_libraries=", "session_preload_libraries="] if user == "postgres" else []
    options = " ".join(f"-c {setting}" for setting in settings)
    try:
        connection = psycopg2.connect(dbname=database, user=user, connect_timeout=3, tcp_user_timeout=6000, options=options,
                                      keepalives_idle=10, keepalives_interval=5, **where, **more)
    except psycopg2.Error as error:
        raise Failure(" ".join(str(error).split())) from None
    connection.autocommit = True
    return connection


def query(connection: Connection, statement: str) -> list[tuple[Any, ...]]:
    import psycopg2

    try:
        with connection.cursor() as cursor:
            cursor.execute(statement)
            return cursor.fetchall() if cursor.description else []
    except psycopg2.Error as error:
        raise Failure(" ".join(str(error).split())) from None
