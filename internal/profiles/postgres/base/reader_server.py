"""A read replica's PostgreSQL server, and its copy of the primary's data."""
from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess

import fitness
import rewinds
import volume
from clients import DATA, NAME, TLS, VOLUME, ZONE, Failure, binary_directory, read_json, role, slot_of, write_json
from configuration import LOCAL_PARAMETERS, MEMBER_ROLES, MEMORY_LIMIT, parameters_of
from validation import STANDBY_LIMITS

TYPE_CHECKING = False
if TYPE_CHECKING:
    from clients import Document

# The last value of the primary's /config, for a start without the primary, and the one that the server has loaded.
SAVED, LOADED = f"{VOLUME}/configuration.json", "/tmp/loaded.json"
SETTINGS, RULES, USER_MAP = "/tmp/postgresql.conf", "/tmp/pg_hba.conf", "/tmp/pg_ident.conf"

# Patroni's defaults, which /config omits.
DEFAULTS = {"wal_log_hints": "on", "wal_keep_size": "128MB", "cluster_name": "postgres"}

# These override /config. With feedback, a read replica that is lost would keep the primary from removing dead rows.
FIXED = {
    **LOCAL_PARAMETERS, "listen_addresses": "*", "port": "5432", "data_directory": DATA, "hba_file": RULES, "ident_file": USER_MAP,
    "wal_level": "replica", "hot_standby": "on", "hot_standby_feedback": "off", "archive_mode": "off",
    "update_process_title": "on",
    "synchronous_standby_names": '"a read replica that was promoted by hand acknowledges no commit, because of this name"',
    "primary_slot_name": slot_of(NAME),
}

# How pg_controldata names the limits of the primary, which a standby needs too.
CONTROL_NAMES = {"max_locks_per_transaction": "max_locks_per_xact", "max_prepared_transactions": "max_prepared_xacts"}

UNITS = {"B": 1, "kB": 1 << 10, "": 8 << 10, "MB": 1 << 20, "GB": 1 << 30, "TB": 1 << 40}


def parameters(document: Document) -> dict[str, str]:
    """A read replica can have less memory than the members, for which shared_buffers was chosen."""
    found = {**DEFAULTS, **parameters_of(document), **FIXED}
    size = re.fullmatch(r" *(\d+(?:\.\d*)?) *([kMGT]?B)? *", found.get("shared_buffers", "128MB"))
    if size and float(size[1]) * UNITS[size[2] or ""] > MEMORY_LIMIT * 0.4:
        found["shared_buffers"] = f"{MEMORY_LIMIT // 4 >> 20}MB"
    return found


def connection_string(member: str, user: str) -> str:
    """No member's name starts with read:, so the primary never waits for this connection."""
    settings = {"host": f"{member}.{ZONE}", "port": "5432", "user": role(user), "application_name": f"read:{NAME}", **TLS}
    return " ".join(f"{name}={value}" for name, value in settings.items()) + (
        " connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=4 tcp_user_timeout=30000")


def replace_file(path: str, lines: list[str]) -> None:
    with open(f"{path}.new", "w") as file:
        file.writelines(f"{line}\n" for line in lines)
    os.replace(file.name, path)


def quote(value: str) -> str:
    return "'" + str(value).replace("\\", "\\\\").replace("'", "''").replace("\n", "\\n") + "'"


class Server:
    def __init__(self) -> None:
        self.process: subprocess.Popen[bytes] | None = None
        self.document: Document = read_json(SAVED)
        self.upstream = ""  # the member from which it streams
        self.limits: dict[str, int] = {}  # with which it was started

    def configure(self, document: Document, upstream: str) -> None:
        if (document, upstream) == (self.document, self.upstream):
            return
        if upstream != self.upstream:
            print(f"Following {upstream or 'no member'}.", flush=True)
        if document != self.document:
            with contextlib.suppress(OSError):  # a full volume must not keep it from following
                write_json(SAVED, document)
        self.document, self.upstream = document, upstream
        if self.process:
            self.write_settings()

    def write_settings(self) -> None:
        settings = {**parameters(self.document), "primary_conninfo": self.upstream and connection_string(self.upstream, "replicator")}
        replace_file(SETTINGS, [f"include_if_exists '{DATA}/postgresql.base.conf'",
                                *(f"{name} = {quote(value)}" for name, value in settings.items())])
        replace_file(RULES, self.document["postgresql"]["pg_hba"])
        replace_file(USER_MAP, [f"members member.{ZONE} {role(name)}" for name in MEMBER_ROLES])
        self.reload()
        write_json(LOADED, self.document)

    def needed_limits(self) -> dict[str, int]:
        control, desired = volume.control_data(DATA), parameters_of(self.document)
        return {name: max(int(desired.get(name, default)), int(control.get(f"{CONTROL_NAMES.get(name, name)} setting", 0)))
                for name, (default, _) in STANDBY_LIMITS.items()}

    def start(self) -> None:
        control = volume.control_data(DATA)
        timelines = (control.get(name, "0") for name in ("Latest checkpoint's TimeLineID", "Min recovery ending loc's timeline"))
        volume.remove_unused_histories(DATA, max(map(int, timelines)))
        os.chmod(DATA, 0o700)  # fsGroup makes it group-writable
        fitness.remove_stale_locks()
        open(f"{DATA}/standby.signal", "a").close()
        self.write_settings()
        self.limits = self.needed_limits()
        self.process = subprocess.Popen([f"{binary_directory()}/postgres", f"--config-file={SETTINGS}",
                                         *(f"--{name}={value}" for name, value in self.limits.items())], start_new_session=True)

    def reload(self) -> None:
        """A server that has yet to install its signal handlers has yet to read its files too."""
        if self.process and os.path.exists(f"{DATA}/postmaster.pid"):
            self.process.send_signal(signal.SIGHUP)

    def stop(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGINT)
            self.process.wait()
            self.process = None

    def discard(self, reason: str) -> None:
        print(f"Copying the database again, because {reason}.", flush=True)
        self.stop()
        mark_damaged()
        rewinds.remove_damaged_data()

    def copy(self) -> None:
        mark_damaged()
        rewinds.empty_data_directory()
        run_tool("pg_basebackup", f"--pgdata={DATA}", "--wal-method=stream", f"--slot={slot_of(NAME)}", "--checkpoint=fast",
                 f"--dbname={connection_string(self.upstream, 'replicator')}")

    def rewind(self) -> None:
        print("Rewinding, because a failover has discarded WAL that this replica had replayed.", flush=True)
        self.stop()
        mark_damaged()
        run_tool("pg_rewind", f"--target-pgdata={DATA}", "--no-ensure-shutdown",
                 f"--source-server={connection_string(self.upstream, 'rewinder')} dbname=postgres")


def mark_damaged() -> None:
    """Until the mark is removed, the next attempt or container starts with an empty data directory."""
    with open(rewinds.DAMAGED, "w") as file:
        os.fsync(file.fileno())


def run_tool(program: str, *arguments: str) -> None:
    result = subprocess.run([f"{binary_directory()}/{program}", *arguments], capture_output=True, text=True, errors="replace")
    if result.returncode != 0:
        rewinds.remove_damaged_data()
        raise Failure(f"{program} has failed: {' '.join(result.stderr.split())[-300:]}")
    os.remove(rewinds.DAMAGED)
