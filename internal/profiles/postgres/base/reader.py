"""The main process of a read replica. It follows the primary without Patroni or etcd, so that no member's decision can depend on it
(docs/decisions/postgresql.md). It answers the health checks of Patroni's API."""
from __future__ import annotations

import concurrent.futures
import contextlib
import glob
import http.server
import json
import os
import re
import signal
import socket
import socketserver
import ssl
import sys
import threading
import time
from typing import Any, NamedTuple, NoReturn

import certificates
import fitness
import rewinds
from clients import (
    CERT,
    DATA,
    IDENTITY,
    KEY,
    LOGS,
    NAME,
    REPLACE,
    ZONE,
    Failure,
    connect,
    has_data,
    query,
    read_identity,
    read_json,
    replica_of,
    request,
    role,
    run,
    slot_of,
    write_json,
)
from configuration import CLIENTS_LAUNCHER
from health import MAX_REPLAY_LAG
from lifecycle import check_major_version, system_identifier
from reader_server import Server
from repository import SEGMENT_BITS, parse_history, parse_segment

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Connection, Document

PID_FILE = "/tmp/reader.pid"

# The key of quorate's state ConfigMap that names the generation. A recovery changes it, and the lost side keeps the previous one.
RECORDED = "/etc/quorate/state/database.json"

SEEDS = [f"join-{number}.{ZONE}" for number in range(5)]

# The advisory lock on the primary that read replicas hold while they copy it.
COPY_LOCK = 0x71756F72617465

# For how long an observation counts, a position must stay the same to count as stuck, and the first retry of a copy waits.
FRESH_SECONDS, STUCK_SECONDS, RETRY_SECONDS = 10, 10, 10

STATE = """
select pg_is_in_recovery(), (select received_tli from pg_stat_wal_receiver where status = 'streaming'),
  (pg_last_wal_replay_lsn() - '0/0')::bigint, (pg_last_wal_receive_lsn() - '0/0')::bigint,
  case when pg_is_in_recovery() then pg_is_wal_replay_paused() end
"""


class Primary(NamedTuple):
    name: str
    generation: str
    launcher: int
    timeline: int
    position: int


class Waiting(Failure):
    """Why the replica does not serve, with the next step."""

    def __init__(self, message: str, next_step: str = f"if that persists, see {LOGS}") -> None:
        super().__init__(message)
        self.next_step = next_step


def ask_if_primary(host: str) -> Primary | None:
    with contextlib.suppress(Failure, ValueError, KeyError):
        code, text = request("Patroni", host, 8008, "/primary", timeout=2)
        status = json.loads(text)
        if code == 200 and status["role"] == "primary":
            tags = status.get("tags", {})
            return Primary(status["patroni"]["name"], tags.get("generation", ""), tags.get("launcher", 1), status["timeline"],
                           status["xlog"]["location"])
    return None


def needed_segment() -> int:
    """Returns the position of the WAL segment that the server replays or waits for, even before it accepts connections."""
    found = re.search(rb"[0-9A-F]{24}", b"".join(fitness.find_processes(b": startup ").values()))
    return parse_segment(found[0].decode())[1] << SEGMENT_BITS if found else 0


def has_segment(number: int) -> bool:
    """A recycled file has the name of a future segment, but its first page still has its old address."""
    for path in glob.glob(f"{DATA}/pg_wal/????????{number >> 8:08X}{number & 255:08X}"):
        with open(path, "rb") as file:
            if int.from_bytes(file.read(16)[8:], sys.byteorder) == number << SEGMENT_BITS:
                return True
    return False


class Reader:
    def __init__(self) -> None:
        self.server, self.seeds = Server(), concurrent.futures.ThreadPoolExecutor(2 * len(SEEDS))
        self.problem, self.served_at = Waiting("it is starting"), -float("inf")
        self.timeline = 0  # of the latest primary
        self.rewound_to = 0  # the timeline of the last rewind
        self.copies, self.copy_after = 0, 0.0  # the attempts since it last served, and the time of the next
        self.position, self.advanced_at = 0, 0.0
        self.system_identifier = ""
        self.is_restart_requested = False

    def find_primary(self) -> Primary:
        recorded = read_json(RECORDED).get("clusterID")

        def is_current(found: Primary) -> bool:
            return found.timeline >= self.timeline and (not recorded or found.generation in (recorded, ""))

        if self.server.upstream and (found := ask_if_primary(f"{self.server.upstream}.{ZONE}")) and is_current(found):
            return found
        for answer in concurrent.futures.as_completed([self.seeds.submit(ask_if_primary, host) for host in SEEDS]):
            if (found := answer.result()) and is_current(found):
                return found
        if recorded and recorded != read_identity().get("generation"):
            self.server.configure(self.server.document, "")
        raise Waiting("it finds no primary", "if the database has one, check the network and DNS with `quorate dns verify`")

    def follow(self, primary: Primary) -> None:
        own = read_identity().get("generation") if has_data() else primary.generation
        if primary.launcher < CLIENTS_LAUNCHER or own != primary.generation:
            self.server.configure(self.server.document, "")
            if primary.launcher < CLIENTS_LAUNCHER:
                raise Waiting(f"the primary {replica_of(primary.name)} lacks the fixes for read replicas", "run `quorate restart`")
            raise Waiting(f"its volume belongs to generation {own}, but the database is {primary.generation}", f"run `{REPLACE}`")
        code, text = request("the primary's Patroni", f"{primary.name}.{ZONE}", 8008, "/config", timeout=2)
        document: Document = json.loads(text) if code == 200 else self.server.document
        if slot_of(NAME) not in (document.get("slots") or {}):
            raise Waiting("the primary has no replication slot for it", "add it to the topology, and run `quorate apply`")
        if read_identity().get("generation") != own:
            write_json(IDENTITY, {"generation": own})
        self.timeline = primary.timeline
        self.server.configure(document, primary.name)

    def connect_to_primary(self) -> contextlib.closing[Connection]:
        return contextlib.closing(connect(role("rewinder"), f"{self.server.upstream}.{ZONE}"))

    def copy_database(self) -> None:
        """The delay keeps a replica that can never catch up from loading the primary all the time."""
        if time.monotonic() < self.copy_after:
            raise self.problem
        with self.connect_to_primary() as primary:
            query(primary, "set tcp_keepalives_idle = 10; set tcp_keepalives_interval = 5; set tcp_keepalives_count = 4")
            if not query(primary, f"select 1 from pg_replication_slots where slot_name = '{slot_of(NAME)}' and not active"):
                raise Waiting("it waits for its replication slot")
            if query(primary, f"select pg_try_advisory_lock({COPY_LOCK})") != [(True,)]:
                raise Waiting("it waits until another read replica has copied the database")
            self.report(Waiting("it copies the database", "wait"))
            try:
                self.server.copy()
            finally:
                self.copies, self.copy_after = self.copies + 1, time.monotonic() + RETRY_SECONDS * 2 ** min(self.copies, 7)

    def start_server(self) -> None:
        if self.is_restart_requested:
            self.server.stop()
        if not self.server.process and has_data() and self.server.document:
            self.is_restart_requested, self.system_identifier, self.position = False, system_identifier(DATA), 0
            self.server.start()

    def check_replication(self, primary: Primary) -> None:
        """Returns only if the replica may serve. It repairs what waiting would not."""
        try:
            with contextlib.closing(connect()) as own:
                [(is_standby, timeline, replayed, received, is_paused)] = query(own, STATE)
        except Failure as failure:
            self.copy_again_if_wal_is_missing(0)
            raise Waiting(f"its server does not accept connections: {failure}") from None
        if not is_standby:
            self.server.discard("it was promoted")
            raise Waiting("it was promoted")
        if is_paused:  # the server does that if the primary has a higher limit
            self.is_restart_requested = self.server.needed_limits() != self.server.limits
            raise Waiting("its replay is paused", "run pg_wal_replay_resume() in it")
        if timeline != primary.timeline:
            self.rewind_if_diverged(primary, replayed)
            self.copy_again_if_wal_is_missing(received or 0)
            raise Waiting("it does not stream WAL from the primary")
        if primary.position - replayed > MAX_REPLAY_LAG:
            raise Waiting("it is more than 64 MiB behind the primary", "if it does not catch up, check its resources and the network")

    def rewind_if_diverged(self, primary: Primary, replayed: int) -> None:
        fields = run("psql", "-XAt", f"user={role('replicator')} replication=true", "--command=IDENTIFY_SYSTEM").stdout.split("|")
        if len(fields) < 2 or int(fields[1]) >= primary.timeline:
            return
        with self.connect_to_primary() as connection:
            [(history,)] = query(connection, f"select pg_read_binary_file('pg_wal/{primary.timeline:08X}.history')")
        if replayed <= dict(parse_history(bytes(history).decode())).get(int(fields[1]), 0):
            return
        self.report(Waiting("it has diverged from the primary, and is being rewound"))
        if self.rewound_to == primary.timeline:
            self.server.discard("it has still diverged after a rewind")
        else:
            self.rewound_to = primary.timeline
            self.server.rewind()

    def copy_again_if_wal_is_missing(self, received: int) -> None:
        if (position := max(received, needed_segment())) != self.position or not position:
            self.position, self.advanced_at = position, time.monotonic()
        if not self.server.process or time.monotonic() - self.advanced_at < STUCK_SECONDS:
            return
        if has_segment(position >> SEGMENT_BITS) and has_segment((position >> SEGMENT_BITS) + 1):  # its replay is only slow
            return
        with self.connect_to_primary() as connection:
            [(oldest,)] = query(connection, "select min(substr(name, 9)) from pg_ls_dir('pg_wal', true, false) name "
                                            "where name ~ '^[0-9A-F]{24}$'")
        if position < parse_segment("0" * 8 + oldest)[1] << SEGMENT_BITS:
            self.server.discard("the primary no longer has the WAL that it needs")

    def report(self, problem: Waiting) -> None:
        if str(problem) != str(self.problem):
            print(f"Not serving, because {problem}.", flush=True)
        self.problem, self.served_at = problem, -float("inf")

    def is_serving(self) -> bool:
        return time.monotonic() - self.served_at < FRESH_SECONDS

    def run_cycle(self) -> None:
        try:
            try:
                self.follow(primary := self.find_primary())
                if not has_data():
                    self.copy_database()
            finally:
                self.start_server()
            self.check_replication(primary)
        except (Failure, OSError) as failure:
            self.report(failure if isinstance(failure, Waiting) else Waiting(str(failure)))
            return
        if not self.is_serving():
            print("Serving.", flush=True)
        self.problem, self.served_at, self.copies, self.copy_after = Waiting("it has stopped checking"), time.monotonic(), 0, 0

    def status(self) -> dict[str, object]:
        """These are the fields of Patroni's response that the proxies and the scripts read."""
        known = {"role": "replica", "patroni": {"name": NAME}, "database_system_identifier": self.system_identifier}
        if self.is_serving():
            return {**known, "replication_state": "streaming"}
        return {**known, "problem": str(self.problem), "next": self.problem.next_step}


class HealthServer(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64

    def __init__(self, reader: Reader) -> None:
        address = os.environ["QUORATE_LISTEN"].strip("[]")
        self.reader, self.address_family = reader, socket.AF_INET6 if ":" in address else socket.AF_INET
        self.load_certificate()
        super().__init__((address, 8008), HealthHandler)

    def load_certificate(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(CERT, KEY)
        self.context = context

    def finish_request(self, connection: Any, address: Any) -> None:
        connection.settimeout(5)
        with contextlib.suppress(OSError), self.context.wrap_socket(connection, server_side=True) as secure:
            HealthHandler(secure, address, self)


class HealthHandler(http.server.BaseHTTPRequestHandler):
    server: HealthServer
    wbufsize = -1  # the headers and the body arrive together

    def do_GET(self) -> None:
        status, path = self.server.reader.status(), self.path.partition("?")[0]
        body = json.dumps(status).encode()
        self.send_response_only(200 if path == "/patroni" or path == "/replica" and "problem" not in status else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


def start() -> NoReturn:
    def reload(*_: object) -> None:
        with contextlib.suppress(OSError):  # quorate checks which certificate is served
            api.load_certificate()
        reader.server.reload()

    rewinds.remove_damaged_data()
    if has_data():
        check_major_version()
    reader = Reader()
    api = HealthServer(reader)
    certificates.reload_on_change(reload)
    signal.signal(signal.SIGHUP, reload)
    signal.signal(signal.SIGUSR1, lambda *_: setattr(reader, "is_restart_requested", True))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    write_json(PID_FILE, os.getpid())
    threading.Thread(target=api.serve_forever, daemon=True).start()
    try:
        while not reader.server.process or reader.server.process.poll() is None:
            reader.run_cycle()
            time.sleep(2 if reader.is_serving() else 0.5)
        raise Failure(f"The server has exited. If its data is damaged, run: {REPLACE}")
    except SystemExit:
        reader.server.stop()
        os._exit(0)
