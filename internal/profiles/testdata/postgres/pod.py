"""A simulated pod for the scripts of the postgres profile. Its volumes are in a temporary directory. The clock, etcd, Patroni, PostgreSQL
and pgBackRest are fakes, which replace the standard library's and psycopg2's interfaces to them. Import it before any script."""
import base64
import contextlib
import importlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import types
import unittest
from unittest import mock

INTERNAL = pathlib.Path(__file__).resolve().parents[3]
SCRIPTS = INTERNAL / "profiles/postgres/base"
PROTOCOL = json.loads((INTERNAL.parent / "planner/database/archive/testdata/protocol.json").read_text())
GENERATION, SETTINGS = PROTOCOL["generation"], PROTOCOL["configuration"]["archive"]
NAME, STANDBY, OTHER = "db-0.eu1", "db-0.us1", "db-0.ap1"
EPOCH = 1772323200  # 2026-03-01T00:00:00Z; the tests give times in seconds after it

sys.path.insert(0, str(SCRIPTS))
os.environ.update(QUORATE_POD="db-0", QUORATE_CLUSTER="eu1", QUORATE_DNS_ZONE="db.test", QUORATE_API_SECRET="secret",
                  QUORATE_MEMBER_STATE="bootstrapping", QUORATE_JOINER="", QUORATE_LISTEN="0.0.0.0", QUORATE_MEMORY_LIMIT=str(1 << 30))
# admin.py is a program. The others need the real Patroni, with which patroni_*.py of the container tests run them.
MODULES = [importlib.import_module(path.stem) for path in sorted(SCRIPTS.glob("*.py"))
           if path.stem not in ("admin", "catch_up", "eligibility", "logical", "patches", "primary", "read_slots", "waits")]


def lsn(segment, offset=0):
    return f"{segment >> 8:X}/{(segment & 255) << 24 | offset:X}"


def segment_name(timeline, number):
    return f"{timeline:08X}{number >> 8:08X}{number & 255:08X}"


def backup(first, last=None, timeline=1, at=None, kind="full", **more):
    """Returns a backup that needs the segments from first to last. By default, it ends at 100 times the number of the last."""
    last = last or first
    at = at or 100 * last
    return {"label": f"at-{at}", "type": kind, "archive": {"start": segment_name(timeline, first)}, "lsn": {"stop": lsn(last, 0x100)},
            "timestamp": {"stop": EPOCH + at}, "info": {"size": 4096}, "error": False, **more}


def segments(timeline, *numbers):
    """Each segment is uploaded at 100 times its number."""
    return {(timeline, number): EPOCH + 100 * number for number in numbers}


def desired(**changes):
    """Returns a topology's configuration. None removes a key."""
    return {name: value for name, value in {**PROTOCOL["configuration"], "replicas": 3, **changes}.items() if value is not None}


def write(path, text=""):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    pathlib.Path(path).write_text(text if isinstance(text, str) else json.dumps(text))


def output_of(function, *arguments):
    with contextlib.redirect_stdout(io.StringIO()) as output:
        function(*arguments)
    return output.getvalue()


def quiet(_):
    pass


class Exit(BaseException):
    """The process has exited, or executed another program."""


def exit_process(*arguments):
    raise Exit(*arguments)


class Etcd:
    def __init__(self):
        self.is_up, self.entries, self.members, self.version = True, {}, [], "3.6.0"
        self.has_leader, self.member, self.transfers = True, "1", []

    def set(self, **values):
        for key, value in values.items():
            self.put(self.encode(f"/service/postgres/{key}"), self.encode(value if isinstance(value, str) else json.dumps(value)))

    def get(self, key):
        entry = self.entries.get(self.encode(f"/service/postgres/{key}"))
        return json.loads(base64.b64decode(entry["value"])) if entry else None

    @staticmethod
    def encode(text):
        return base64.b64encode(text.encode()).decode()

    def put(self, key, value, lease="0"):
        self.entries[key] = {"key": key, "value": value, "mod_revision": str(self.revision(key) + 1), "lease": lease}

    def revision(self, key):
        return int(self.entries.get(key, {}).get("mod_revision", 0))

    def respond(self, path, body):
        if not self.is_up:
            raise ConnectionRefusedError
        match path:
            case "/version":
                return {"etcdcluster": self.version}
            case "/v3/maintenance/status":
                return {"header": {"member_id": self.member}, **({"leader": "1"} if self.has_leader else {})}
            case "/v3/maintenance/transfer-leadership":
                self.transfers.append(body["targetID"])
            case "/v3/lease/grant":
                return {"ID": "9"}
            case "/v3/lease/revoke":
                self.entries = {key: entry for key, entry in self.entries.items() if entry["lease"] != body["ID"]}
            case "/v3/kv/range":
                return {"kvs": list(self.entries.values())} if self.entries else {}
            case "/v3/kv/txn" if all(self.revision(check["key"]) == int(check["mod_revision"]) for check in body["compare"]):
                for operation in body["success"]:
                    self.put(**operation["request_put"])
                return {"succeeded": True}
            case "/v3/kv/txn":
                return {}
            case "/v3/cluster/member/remove":
                self.members = [member for member in self.members if member["ID"] != body["ID"]]
        return {"members": self.members}


class Patroni:
    def __init__(self):
        self.status = {"state": "running", "role": "primary", "database_system_identifier": "7", "patroni": {"name": NAME},
                       "tags": {"launcher": 7}}
        self.posts, self.post_status, self.on_post = [], 200, lambda: None

    def respond(self, path, body, headers):
        if body is None:
            return 200, self.status
        if "Authorization" not in headers:
            return 401, ""
        self.posts.append((path, body))
        self.on_post()
        return self.post_status, ""


class Psycopg2:
    """rows maps a part of a statement to its result, or to a function of the database's name. Other statements return nothing."""

    class Error(Exception):
        pass

    def __init__(self):
        self.is_up, self.rows, self.notices, self.statements, self.logins = True, {}, [], [], []

    def connect(self, **login):
        if not self.is_up:
            raise self.Error("connection refused")
        self.logins.append(login)
        cursor = types.SimpleNamespace(description=True)

        def execute(statement):
            self.statements.append((login["dbname"], statement))
            rows = next((rows for part, rows in self.rows.items() if part in statement), [])
            cursor.fetchall = lambda: rows(login["dbname"]) if callable(rows) else rows

        cursor.execute = execute
        return types.SimpleNamespace(cursor=lambda: contextlib.nullcontext(cursor), close=lambda: None, cancel=None, notices=self.notices)


class PgBackRest:
    def __init__(self):
        self.generations, self.commands, self.error = {}, [], ""
        self.restore_errors = {}  # by label

    def fill(self, backups, wal, histories=None, generation=GENERATION):
        """histories has the text of each timeline's history file."""
        self.generations[generation] = backups, wal, histories or {}

    def calls(self, command):
        return [arguments[1:] for arguments in self.commands if arguments[0] == command]

    def respond(self, arguments, environment):
        arguments = [argument for argument in arguments if not argument.startswith("--log-level")]
        self.commands.append(arguments)
        if self.error:
            return 1, "", self.error
        generation = environment["PGBACKREST_REPO1_PATH"].removeprefix("/db").strip("/")
        backups, wal, histories = self.generations.get(generation, ([], {}, {}))
        output = ""
        match arguments:
            case ["info", _]:
                archives = {"archive": [{"id": "16-1"}, {"id": "17-2"}]} if wal else {}
                output = [{"status": {"code": 0 if backups else 2}, "backup": backups, **archives}]
            case ["repo-ls", _]:
                output = dict.fromkeys([".", *self.generations], {})
            case ["repo-ls", _, "--recurse", "archive/db/17-2"]:
                output = {f"{segment_name(*key)[:16]}/{segment_name(*key)}-5eed.zst": {"time": at} for key, at in wal.items()}
                output |= {f"{timeline:08X}.history": {"time": 0} for timeline in histories}
                output |= {"0000000100000000": {}, f"0000000100000000/{segment_name(1, 99)}.00000028.backup": {"time": 0}}
            case ["repo-get", path]:
                output = histories[int(os.path.basename(path)[:8], 16)]
            case ["restore", _, label] if error := self.restore_errors.get(label.removeprefix("--set=")):
                return 1, "", error
            case ["restore", directory, label]:
                write(f"{directory.removeprefix('--pg1-path=')}/PG_VERSION", label.removeprefix("--set="))
                output = "DETAIL: restore file base/1 (8KB, 42.50%) checksum 5eed\n"
            case ["backup", kind, _]:
                self.fill([*backups, backup(9, kind=kind.removeprefix("--type="))], {**wal, **segments(1, 9)}, histories, generation)
        return 0, output if isinstance(output, str) else json.dumps(output), ""


class Postgres:
    """PostgreSQL's programs."""

    def __init__(self):
        self.checkpoint = 1, lsn(3, 0x28)  # None if the data directory is incomplete
        self.waldump = {}  # the error with which each timeline ends
        self.shown = {"shared_memory_size": 150}  # overrides the configuration file
        self.log = ["LOG:  database system is ready to accept connections"]
        self.is_ready, self.replays, self.statements = True, [], []

    def respond(self, program, arguments, stdin):
        options = dict(argument[2:].split("=", 1) for argument in arguments if argument.startswith("--") and "=" in argument)
        match program:
            case "pg_controldata" if self.checkpoint:
                return 0, (f"Database system identifier:    7\nLatest checkpoint location:    {self.checkpoint[1]}\n"
                           f"Latest checkpoint's TimeLineID:    {self.checkpoint[0]}\nmax_connections setting:    200\n"
                           "max_prepared_xacts setting:    0\nmax_locks_per_xact setting:    64\n"), ""
            case "pg_waldump":
                return 1, "", self.waldump.get(int(options["timeline"]), "")
            case "pg_isready":
                return 0 if self.is_ready else 2, "", ""
            case "initdb":
                write(f"{arguments[-1]}/PG_VERSION", "17")
                write(f"{arguments[-1]}/postgresql.conf", "huge_pages = off\n" * ("--set=huge_pages=off" in arguments))
            case "postgres" if "-C" in arguments:
                file = dict(line.split(" = ") for line in pathlib.Path(options["config-file"]).read_text().splitlines())
                return 0, str({**file, **self.shown}[arguments[-1]]).strip("'").removesuffix("MB"), ""
            case "postgres" if "--describe-config" in arguments:
                return 0, "jit\tuser\tQuery Tuning\tBOOLEAN\tTRUE\napplication_name\tuser\tLogging\tSTRING\t\n", ""
            case "postgres" if "--single" in arguments:
                self.statements.append(stdin)
            case "postgres":
                self.replays.append(options)
                os.remove(f"{options['data_directory']}/recovery.signal")
                return 0, "".join(f"{line}\n" for line in self.log), ""
        return 0, "", ""


class TestCase(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        for module in MODULES:
            for name, value in list(vars(module).items()):
                if name.isupper() and isinstance(value, str) and value.startswith(("/data", "/tmp/", "/dev/shm/", "/etc/quorate/")):
                    self.enterContext(mock.patch.object(module, name, self.root + value))
            if hasattr(module, "binary_directory"):
                self.enterContext(mock.patch.object(module, "binary_directory", lambda: "/usr/lib/postgresql/17/bin"))
        self.data, self.staged, self.recovered = (f"{self.root}/data/{name}" for name in ("pgdata", "pgdata.new", "recovered"))
        os.mkdir(f"{self.root}/data")
        os.mkdir(f"{self.root}/tmp")
        os.makedirs(f"{self.root}/dev/shm")
        write(f"{self.root}/etc/quorate/archive/s3-key", "key\n")
        for name in "ca.crt", "member.crt", "member.key":
            write(f"{self.root}/etc/quorate/certificates/{name}")

        self.etcd, self.patroni, self.sql, self.pgbackrest, self.postgres = Etcd(), Patroni(), Psycopg2(), PgBackRest(), Postgres()
        self.now, self.free_bytes, self.detached = EPOCH + 1000, 1 << 30, []
        self.environments, self.signals = {}, []  # of the programs that subprocess.Popen has started
        self.enterContext(mock.patch.dict(sys.modules, psycopg2=self.sql))
        self.patch("validation.patroni_filter", lambda: lambda name, value: value != "discarded")
        for target, fake in {
            "time.time": lambda: self.now, "time.monotonic": lambda: self.now, "time.sleep": self.sleep,
            "http.client.HTTPSConnection": self.connect, "subprocess.run": self.run_program, "subprocess.Popen": self.start_program,
            "ssl.create_default_context": lambda cafile: types.SimpleNamespace(verify_flags=0, load_cert_chain=lambda *_: None),
            "shutil.disk_usage": lambda _: types.SimpleNamespace(free=self.free_bytes), "jobs.run_detached": self.detach,
            "os.statvfs": self.statvfs, "fitness.PROCESSES": f"{self.root}/proc", "shutil.which": lambda name: f"/usr/bin/{name}",
            "os.fsync": quiet, "os.sync": lambda: None, "signal.signal": lambda *_: None, "signal.alarm": quiet,
            "os._exit": exit_process, "os.execvp": exit_process, "os.execvpe": exit_process,
            "certificates.reload_on_change": lambda _: None,
            "supervisor.run": exit_process, "probes.flushes_within": lambda _: True, "_thread.start_new_thread": lambda *_: None,
            "os.fork": self.fail, "os.killpg": lambda *_: self.fail("a job was killed"),
        }.items():
            self.patch(target, fake)

    def patch(self, target, *fake, **options):
        return self.enterContext(mock.patch(target, *fake, **options))

    def publish(self, **observations):
        """Acts as the watchdog."""
        write(f"{self.root}/dev/shm/watchdog.json", {"format_version": "1.0", "at": self.now, **observations})

    def statvfs(self, _):
        return types.SimpleNamespace(f_frsize=1, f_blocks=4 << 30, f_bavail=self.free_bytes, f_files=0, f_favail=0)

    def start_server(self, status="ready   "):
        """Gives the data directory a running postmaster."""
        write(f"{self.data}/postmaster.pid", "20\n" + "\n" * 6 + status + "\n")
        write(f"{self.root}/proc/20/comm", "postgres\n")

    def sleep(self, seconds):
        self.now += seconds
        self.assertLess(self.now, EPOCH + 2000 + 8 * 86400, "a wait does not end")
        self.run_detached()

    def detach(self, work):
        self.detached.append(work)
        return 4242

    def run_detached(self):
        while self.detached:
            self.detached.pop()()

    def connect(self, host, port, **_):
        connection = types.SimpleNamespace()

        def request(method, path, text, headers):
            body = json.loads(text) if method == "POST" else None
            status, value = (200, self.etcd.respond(path, body)) if port == 2379 else self.patroni.respond(path, body, headers)
            connection.getresponse = lambda: types.SimpleNamespace(status=status, read=json.dumps(value).encode)

        connection.request = request
        return connection

    def run_program(self, argv, input="", env=None, **_):
        program = os.path.basename(argv[0])
        result = self.pgbackrest.respond(argv[1:], env) if program == "pgbackrest" else self.postgres.respond(program, argv[1:], input)
        return subprocess.CompletedProcess(argv, *result)

    def start_program(self, argv, env, **_):
        self.environments[os.path.basename(argv[0])] = env
        result = self.run_program(argv, env=env)
        stdout = io.StringIO(result.stdout)
        return contextlib.nullcontext(types.SimpleNamespace(
            stdout=stdout, returncode=result.returncode, communicate=lambda timeout=None: (stdout.read(), result.stderr),
            kill=lambda: None, send_signal=self.signals.append))

    def create_data(self, archive=SETTINGS):
        """Gives the replica a data directory of GENERATION."""
        write(f"{self.data}/PG_VERSION", "17")
        write(f"{self.data}/patroni.dynamic.json", {"quorate": {"archive": archive} if archive else {}})
        write(f"{self.root}/data/identity.json", {"generation": GENERATION})

    def create_survivor(self):
        shutil.rmtree(self.recovered, ignore_errors=True)
        write(f"{self.recovered}/pgdata/PG_VERSION", "survivor")
        write(f"{self.recovered}/identity.json", {"generation": GENERATION})

    def end_replay_at(self, segment, at=400.015625):
        self.sql.rows["pg_last_xact_replay_timestamp"] = [(EPOCH + at if at else None, lsn(segment, 0x100))]

    @contextlib.contextmanager
    def assert_failure(self, code=None):
        """Expects a Failure with a refusal code, or without one."""
        with self.assertRaises(sys.modules["clients"].Failure) as caught:
            yield caught
        self.assertEqual(getattr(caught.exception, "code", None), code)
