"""An empty database in /tmp, on which this image's server judges a configuration. It never accepts connections or starts workers."""
from __future__ import annotations

import contextlib
import fcntl
import os
import re
import shutil

from clients import Failure, run

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from subprocess import CompletedProcess

SCRATCH = "/tmp/scratch"

# For temporary servers. With some container runtimes, huge pages that the pod has not requested cause SIGBUS.
NO_HUGE_PAGES = "--huge_pages=off"

# A start shares the memory limit with the running server, so it uses these. Scratch.show has checked the values that they replace.
SMALL = {
    "shared_buffers": "1MB", "wal_buffers": "64kB", "max_connections": "25", "max_locks_per_transaction": "32", "max_wal_senders": "10",
    "max_pred_locks_per_transaction": "32", "max_prepared_transactions": "0", "max_worker_processes": "8", "max_replication_slots": "10",
    "autovacuum_max_workers": "1", "autovacuum_worker_slots": "3", "track_activity_query_size": "1kB", "min_dynamic_shared_memory": "0",
    "reserved_connections": "0", "superuser_reserved_connections": "0", "max_active_replication_origins": "10", "io_max_concurrency": "1",
    "max_logical_replication_workers": "1",
    **{f"{name}_buffers": "128kB" for name in ("commit_timestamp", "multixact_member", "multixact_offset", "notify", "serializable",
                                               "subtransaction", "transaction")},
}
MAX_START_MIB = 64

# Messages go to standard error, nothing is archived or kept, and the query runs to its end.
QUIET = {
    "log_destination": "stderr", "logging_collector": "off", "log_min_messages": "warning", "log_error_verbosity": "default",
    "archive_mode": "off", "summarize_wal": "off", "fsync": "off", "ssl": "on", "exit_on_error": "on", "statement_timeout": "0",
    "transaction_timeout": "0", "idle_session_timeout": "0", "search_path": "pg_catalog", "jit": "off",
}


def initdb(directory: str, *options: str) -> None:
    shutil.rmtree(directory, ignore_errors=True)
    result = run("initdb", "--username=postgres", "--auth=reject", "--encoding=UTF8", "--locale-provider=builtin", "--locale=C.UTF-8",
                 "--set=huge_pages=off", *options, directory)
    if result.returncode != 0:
        raise Failure(f"initdb failed: {' '.join(result.stderr.split())}")
    with open(f"{directory}/postgresql.conf", "r+") as file:  # initdb has also stored that setting
        text = re.sub(r"(?m)^huge_pages = off", "#huge_pages = try", file.read())
        file.seek(0)
        file.write(text)
        file.truncate()


class RejectedError(Failure):
    """The server does not run with the configuration."""

    def __init__(self, result: CompletedProcess[str]) -> None:
        lines = re.findall(r"(?:LOG|WARNING|ERROR|FATAL|PANIC|HINT|DETAIL): +(.*)|^postgres: (.*)", result.stderr, re.MULTILINE)
        text = ". ".join(line for line in map("".join, lines) if "contains errors" not in line and "is shut down" not in line)
        super().__init__(re.sub(r' in file "\S+" line \d+', "", text) or f"postgres exited with code {result.returncode}")


class Scratch:
    def __init__(self, parameters: dict[str, str], rules: list[str]) -> None:
        self.marker = f"{SCRATCH}/usable"
        if not os.path.exists(self.marker):
            initdb(SCRATCH, "--no-sync")  # with the real size of a WAL segment
            open(self.marker, "w").close()
        with open(f"{SCRATCH}/desired.conf", "w") as file:
            for name, value in parameters.items():
                escaped = value.replace("\\", "\\\\").replace("'", "''")
                file.write(f"{name} = '{escaped}'\n")
        with open(f"{SCRATCH}/pg_hba.conf", "w") as file:
            file.write("\n".join(rules) + "\n")
        self.options = ["-D", SCRATCH, f"--config-file={SCRATCH}/desired.conf"]
        self.warnings: list[str] = []  # of the start
        self.small = {name: value for name, value in SMALL.items() if name in parameters or name == "shared_buffers"}

    def show(self, name: str, *options: str) -> str:
        """Returns a parameter as the server reads it, in its base unit. The server allocates no shared memory for that."""
        result = run("postgres", *self.options, *options, "-C", name)
        if result.returncode != 0 or "WARNING" in result.stderr:
            raise RejectedError(result)
        return result.stdout.strip()

    def start(self, query: str) -> list[str]:
        """Starts the server in single-user mode, and returns the column "result" of a query."""
        options = [NO_HUGE_PAGES, *(f"--{name}={value}" for name, value in {**self.small, **QUIET}.items())]
        if int(self.show("shared_memory_size", *options, "--ssl=off")) > MAX_START_MIB:
            options.append("--shared_preload_libraries=")  # their own parameters are large
        os.remove(self.marker)  # an interrupted start may leave a process or a crashed database
        result = run("postgres", "--single", *self.options, *options, "postgres", stdin=query + "\n")
        if result.returncode != 0:
            raise RejectedError(result)
        open(self.marker, "w").close()
        self.warnings = re.findall(r"WARNING: +(.*)", result.stderr)
        return re.findall(r'result = "(.*)"\t', result.stdout)


@contextlib.contextmanager
def database(parameters: dict[str, str], rules: list[str]) -> Iterator[Scratch]:
    with open(f"{SCRATCH}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield Scratch(parameters, rules)
