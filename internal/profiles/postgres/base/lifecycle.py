"""Starts a replica, creates the database, and removes members."""
from __future__ import annotations

import contextlib
import fcntl
import glob
import json
import os
import re
import shutil
import signal
import time

import certificates
import configuration
import fitness
import rewinds
import scratch
from clients import (
    CA,
    CERT,
    DATA,
    HOST,
    IDENTITY,
    KEY,
    LOGS,
    NAME,
    POD,
    REPLACE,
    SCOPE,
    TLS,
    VOLUME,
    ZONE,
    Failure,
    Store,
    api_password,
    binary_directory,
    etcd,
    has_data,
    read_identity,
    read_json,
    request,
    role,
    run,
    write_json,
)

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import NoReturn, TypeVar

    from clients import Identity, Point, SingleCopy, Source

    Result = TypeVar("Result")

STAGED, RECOVERED = f"{VOLUME}/pgdata.new", f"{VOLUME}/recovered"
PATRONI_FILE, PATRONI_SCRIPT, PROCESSES = "/tmp/patroni.yaml", "/scripts/run_patroni.py", "/proc"

# These roles cannot log in. They own what the roles of each generation need.
GROUPS = """
create role rewinder
grant execute on function pg_ls_dir(text, boolean, boolean), pg_stat_file(text, boolean) to rewinder
grant execute on function pg_read_binary_file(text), pg_read_binary_file(text, bigint, bigint, boolean) to rewinder
create role quorate
create schema authorization quorate
create role certificate_users
grant connect on database postgres to rewinder, quorate
grant pg_use_reserved_connections to rewinder, quorate
"""

# A backend that waits for a standby outlives its client, so the role for probes has a connection limit.
ROLES = """
create role {replicator} login replication
create role {rewinder} login in role rewinder
create role {quorate} login connection limit 20 in role quorate
"""

# Defaults for applications must not break Patroni, pg_rewind or a backup. A standby rejects serializable transactions.
ROLE_SETTINGS = ["default_transaction_isolation = 'read committed'", "statement_timeout = 0", "transaction_timeout = 0",
                 "idle_session_timeout = 0"]


def role_statements(generation: str) -> str:
    names = {name: role(name, generation) for name in configuration.MEMBER_ROLES}
    return ROLES.format(**names) + "".join(f"alter role {name} set {setting}\n" for name in ("postgres", *names.values())
                                           for setting in ROLE_SETTINGS)


def wait_for(what: str, condition: Callable[[], Result | None], seconds: float, interval: float = 0.25) -> Result:
    """Returns the first true result of condition, which may fail in the meantime."""
    deadline, cause = time.monotonic() + seconds, ""
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except Failure as failure:
            cause = f": {failure}"
        time.sleep(interval)
    raise Failure(f"timed out after {seconds}s waiting for {what}{cause}")


def is_bootstrapping() -> bool:
    return os.environ["QUORATE_MEMBER_STATE"] == "bootstrapping"


def check_volumes() -> None:
    if os.path.isdir("/etcd/data/member/wal"):
        return
    if has_data():
        raise Failure("The etcd volume is empty, but PostgreSQL has data. A new etcd cluster could promote a stale standby. "
                      f"Run: {REPLACE}")
    if not is_bootstrapping() and os.environ["QUORATE_JOINER"] != HOST:
        raise Failure(f"The volumes are empty, and quorate has not admitted this replica. Run: {REPLACE}")


def start() -> NoReturn:
    import supervisor

    if not shutil.which("patroni"):
        raise Failure("The image has no Patroni. Build spec.image from docs/examples/postgres/Dockerfile.")
    rewinds.remove_damaged_data()
    remove_incomplete_copy()
    fitness.remove_stale_locks()
    with contextlib.suppress(OSError):  # there may be no data yet, and a read-only volume is for `quorate status` to report
        os.chmod(DATA, 0o700)  # fsGroup makes it group-writable
    if had_data := has_data():
        check_major_version()
    # PID 1 ignores SIGTERM unless it has a handler.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    print("Waiting for etcd to have a quorum.", flush=True)
    if not wait_for("etcd to have a quorum", read_usable_store, 86400).text("initialize"):
        print("PostgreSQL has data, but etcd has no record of it. Patroni could promote a stale standby, so it is not started. See "
              "`quorate explain guides/postgres#copy-the-data-out`."
              if had_data else "Waiting for the database to be initialised.", flush=True)
    store = wait_for("etcd to have a record of the database", read_initialised_store, 30 * 86400)
    adopt_identity(store.json("identity"), had_data)
    supervisor.wait_for_successor()
    if store.json("config").get("quorate", {}).get("single_copy") and os.fork() == 0:
        end_single_copy()
    # There is no bootstrap section, so Patroni never runs initdb.
    settings = {
        "scope": SCOPE,
        "name": NAME,
        "log": {"deduplicate_heartbeat_logs": True},
        "etcd3": {"hosts": ["127.0.0.1:2379"], "use_proxies": True, "protocol": "https", "cacert": CA, "cert": CERT, "key": KEY},
        "watchdog": {"mode": "off"},
        "restapi": {
            "listen": f"{os.environ['QUORATE_LISTEN']}:8008", "connect_address": f"{HOST}:8008",
            "cafile": CA, "certfile": CERT, "keyfile": KEY, "verify_client": "optional",  # the kubelet has no certificate
            "authentication": {"username": "member", "password": api_password()},
        },
        "ctl": {"cacert": CA, "certfile": CERT, "keyfile": KEY},
        "postgresql": {
            "listen": "*:5432", "connect_address": f"{HOST}:5432", "data_dir": DATA, "bin_dir": binary_directory(),
            "pgpass": "/tmp/pgpass", "use_unix_socket": True, "use_unix_socket_repl": True,
            # Patroni's own method remains for a rollback to scripts without that command.
            "create_replica_methods": ["clone", "basebackup"], "clone": {"command": "python3 /scripts/admin.py clone", "no_params": True},
            "basebackup": ["no-slot", {"checkpoint": "fast"}],
            "authentication": {
                "superuser": {"username": "postgres", **TLS},
                "replication": {"username": role("replicator"), **TLS},
                "rewind": {"username": role("rewinder"), **TLS},
            },
            "parameters": configuration.LOCAL_PARAMETERS,
            "pg_ident": [f"members member.{ZONE} {role(name)}" for name in configuration.MEMBER_ROLES],
        },
    }
    with open(PATRONI_FILE, "w") as file:
        json.dump(settings, file, indent=2)
    certificates.reload_on_change(reload)
    supervisor.run(["python3", PATRONI_SCRIPT, PATRONI_FILE], store)


def remove_incomplete_copy() -> None:
    """pg_basebackup writes pg_wal and the tablespaces first, then backup_label, and pg_control last. Patroni neither uses nor removes a
    copy that was interrupted."""
    names = os.listdir(DATA) if os.path.isdir(DATA) else []
    if os.path.exists(f"{DATA}/global/pg_control") or "backup_label" not in names and names != ["pg_wal"]:
        return
    print("Removing an incomplete copy of the primary.", flush=True)
    rewinds.empty_data_directory()


def check_major_version() -> None:
    with open(f"{DATA}/PG_VERSION") as file:
        data, image = file.read().strip(), binary_directory().split("/")[-2]
    if data != image:
        raise Failure(f"The data is from PostgreSQL {data}, but the image has PostgreSQL {image}. Run: quorate rollback")


def read_usable_store() -> Store | None:
    """A new etcd cluster has no version, and then 3.0.0 until all members are up. Patroni would keep using that version's API paths."""
    version = json.loads(request("etcd", "127.0.0.1", 2379, "/version")[1])["etcdcluster"]
    return None if version in ("not_decided", "3.0.0") else Store()


def read_initialised_store() -> Store | None:
    store = Store()
    return store if store.text("initialize") else None


def system_identifier(directory: str) -> str:
    found = re.search(r"Database system identifier: +(\d+)", run("pg_controldata", directory).stdout)
    if not found:
        raise Failure(f"pg_controldata cannot read {directory}")
    return found[1]


def initialise(desired: str) -> None:
    def prepare() -> None:
        scratch.initdb(STAGED, "--data-checksums")
        run_single_user(GROUPS, {})

    create_database(json.loads(desired), None, prepare)


def run_single_user(statements: str, limits: dict[str, str]) -> None:
    result = run("postgres", "--single", "-D", STAGED, "--config-file=/dev/null", f"--data_directory={STAGED}", "--hba_file=/dev/null",
                 "--ident_file=/dev/null", "--exit_on_error=on", "--wal_log_hints=on", "--search_path=pg_catalog",
                 "--default_transaction_read_only=off", scratch.NO_HUGE_PAGES,
                 *(f"--{name}={value}" for name, value in limits.items()), "postgres", stdin=statements)
    if result.returncode != 0:
        raise Failure(f"cannot create the roles: {' '.join(result.stderr.split())[-400:]}")


def create_database(desired: configuration.Desired, source: Source | None, prepare: Callable[[], Point | None],
                    single_copy: SingleCopy = "") -> Point:
    """Lets prepare create a database in STAGED, registers it in etcd as a new generation, and moves it into place. Returns its origin.

    Patroni sees either no data or a complete database with its roles and synchronous settings. Each part can be repeated after a crash.
    source describes the request, and is None for an empty database."""
    lock, intent = open(f"{VOLUME}/initialise.lock", "w"), f"{VOLUME}/initialise.json"
    fcntl.flock(lock, fcntl.LOCK_EX)
    if not wait_for("etcd to have a quorum", Store, 200).text("initialize"):
        if has_data() or not is_bootstrapping():
            raise Failure("etcd has no record of a database, but this replica has data or is no longer bootstrapping")
        if source is None and (read_json(intent).get("source") is not None or os.path.isdir(RECOVERED)):
            raise Failure("a restore has begun in this deployment. Re-run `quorate backup restore`, or delete the deployment and its data")
        write_json(intent, {"source": source})
        generation = f"{POD.rsplit('-', 1)[0]}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}-{os.urandom(4).hex()}"
        stored = configuration.desired_document(desired, {"quorate": {"single_copy": single_copy}}, generation)
        # A restore or a recovery must accept every topology that the original ran with.
        if problems := configuration.judge(stored, desired, {} if source is None else {"postgresql": stored["postgresql"]}).problems:
            raise Failure("; ".join(problems) + ". Correct the topology, and re-run the command")
        point = prepare()
        # Patroni first starts the server as a standby, with at least the limits of its last run.
        run_single_user(role_statements(generation), configuration.limits_of(stored))
        write_json(intent, {"source": source, "generation": generation})
        identity: Identity = {"generation": generation, "origin": {**point, "request": source} if point else None}
        store = wait_for("etcd to have a quorum", Store, 200)
        if not store.text("initialize"):
            store.put({"initialize": system_identifier(STAGED), "config": json.dumps(stored), "identity": json.dumps(identity)})
    identity = Store().json("identity")
    if not has_data() and os.path.isdir(STAGED) and read_json(intent).get("generation") == identity["generation"]:
        write_json(IDENTITY, identity)
        os.rename(STAGED, DATA)
        os.fsync(os.open(VOLUME, os.O_RDONLY))
    return identity["origin"] or {}


def adopt_identity(identity: Identity, had_data: bool) -> None:
    """A restored copy has the original's system identifier, so Patroni alone would accept either's volume."""
    own = read_identity().get("generation")
    if had_data and own != identity["generation"]:
        raise Failure(f"The volume belongs to generation {own}, but the database is {identity['generation']}. Run: {REPLACE}")
    shutil.rmtree(RECOVERED, ignore_errors=True)
    try:
        if read_identity() != identity:  # a replica with a full volume must still start
            write_json(IDENTITY, identity)
    except OSError as error:
        raise Failure(f"Cannot write to the volume: {error.strerror}. Increase storage.size, and run: quorate apply") from None


def end_single_copy() -> NoReturn:
    """Runs beside Patroni after a recovery, and returns to strict mode as soon as there is a synchronous standby."""
    def attempt() -> bool:
        store = Store()
        config = store.json("config")
        if config["quorate"].pop("single_copy", None) and store.synchronous_standbys():
            store.put({"config": json.dumps({**config, "synchronous_mode_strict": True})})
        return "single_copy" not in store.json("config")["quorate"]

    wait_for("a synchronous standby", attempt, float("inf"))
    os._exit(0)


def reload() -> None:
    """Sends Patroni SIGHUP. Its API cannot be used, because it serves the old certificate, which may have expired, until it reloads."""
    if not os.path.exists(PATRONI_FILE):
        return  # Patroni has yet to start
    if not (processes := patroni_processes()):
        raise Failure(f"Patroni does not accept signals yet; if that persists, see {LOGS}")
    for pid in processes:
        os.kill(pid, signal.SIGHUP)


def patroni_processes() -> list[int]:
    """Returns the Patroni processes that handle SIGHUP. The signal would terminate one that is still starting."""
    found = []
    for directory in glob.glob(f"{PROCESSES}/[0-9]*"):
        try:
            with open(f"{directory}/cmdline") as command, open(f"{directory}/status") as status:
                arguments, fields = command.read().split("\0"), dict(line.split(":", 1) for line in status)
        except (OSError, ValueError):
            continue  # it has exited, or is another program
        if arguments[1:3] == [PATRONI_SCRIPT, PATRONI_FILE] and int(fields["SigCgt"], 16) >> (signal.SIGHUP - 1) & 1:
            found.append(int(os.path.basename(directory)))
    return found


def remove_member(member_id: str) -> None:
    """Without another primary, the member that is removed could have the only copy of some commits that Patroni would promote."""
    names = {member["ID"]: member.get("name") for member in etcd("cluster/member/list", {"linearizable": True})["members"]}
    if member_id not in names:
        return
    if Store().text("leader") in ("", names[member_id]):
        raise Failure("no other replica is the primary yet, so this one may have the only copy of the latest commits")
    etcd("cluster/member/remove", {"ID": member_id})
