"""Finds what is wrong with parameters and authentication rules. PostgreSQL and Patroni judge their own syntax."""
from __future__ import annotations

import dataclasses
import logging
import os
import pathlib
import re
import time

import scratch
from clients import DATA, binary_directory, query, run, with_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

    from clients import Connection

# A standby needs at least the primary's value of these. Each has its default, and the minimum below which Patroni silently ignores it.
STANDBY_LIMITS = {
    "max_connections": (100, 25), "max_locks_per_transaction": (64, 32), "max_prepared_transactions": (0, 0),
    "max_wal_senders": (10, 10), "max_worker_processes": (8, 2),
}
MINIMUMS = {"max_replication_slots": 10, "wal_keep_size": 16, **{name: limits[1] for name, limits in STANDBY_LIMITS.items()}}

# Since PostgreSQL 18, a server does not start with more replication origins than this allows.
ORIGINS = "max_active_replication_origins"

# A server does not start if its data has more of these than the parameter allows.
STORED_OBJECTS = {"max_replication_slots": "pg_replication_slots", "max_prepared_transactions": "pg_prepared_xacts",
                  ORIGINS: "pg_replication_origin_status"}

WAL_SIZES = ("min_wal_size", "max_wal_size", "wal_keep_size", "max_slot_wal_keep_size")
SEGMENT_MIB = 16

# PostgreSQL reads these as Booleans, but Patroni discards them.
ABBREVIATIONS = {**dict.fromkeys(("t", "tr", "tru", "y", "ye"), "on"), **dict.fromkeys(("f", "fa", "fal", "fals", "n", "of"), "off")}

PROCESSES = "/proc"


@dataclasses.dataclass
class Verdict:
    problems: list[str] = dataclasses.field(default_factory=list)
    warnings: list[str] = dataclasses.field(default_factory=list)


def parameter_types() -> dict[str, str]:
    rows = (line.split("\t") for line in run("postgres", "--describe-config").stdout.splitlines())
    return {row[0].lower(): row[3] for row in rows if len(row) > 3}


def respell(name: str, value: str) -> str:
    """Returns a spelling that Patroni passes on, and that the server reads like the value."""
    if name == "wal_level" and value.lower() in ("hot_standby", "archive"):
        return "replica"
    return ABBREVIATIONS[value.lower()] if value.lower() in ABBREVIATIONS and parameter_types().get(name) == "BOOLEAN" else value


def patroni_filter() -> Callable[[str, str], bool] | None:
    """Returns a function that reports whether Patroni passes a value on to the server, or None if this Patroni cannot be queried."""
    try:
        from patroni.postgresql.validator import transform_postgresql_parameter_value as transform
    except ImportError:
        return None
    logging.disable()
    version, known = int(binary_directory().split("/")[-2]) * 10000, set(parameter_types())
    return lambda name, value: bool(transform(version, name, value, known) == value)


def judge(parameters: dict[str, str], rules: list[str], stored: dict[str, str], limit_mib: int, percent: int, volume_mib: int) -> Verdict:
    """stored has the current parameters. A value that the server ignores is a problem only if it is new."""
    verdict = Verdict()
    try:
        with scratch.database(parameters, rules) as server:
            verdict.problems = limit_problems(server, parameters, limit_mib, percent) or start_problems(server, rules)
            verdict.problems += huge_page_problems(server, parameters) + log_problems(server, parameters)
            verdict.warnings = wal_warnings({name: int(server.show(name)) for name in WAL_SIZES if name in parameters}, volume_mib)
            if not (is_passed_on := patroni_filter()):
                verdict.warnings.append("not checked whether this version of Patroni accepts the parameters")
            for name, value in parameters.items():
                findings = verdict.problems if stored and stored.get(name) != value else verdict.warnings
                findings += [warning for warning in server.warnings if f'"{name}"' in warning.lower()]  # a library rejects its own
                if is_passed_on and not is_passed_on(name, value):
                    advice = f"write {read}" if is_passed_on(name, read := server.show(name)) else "remove it, or use another value"
                    findings.append(f"Patroni discards or changes this value of {name}; {advice}")
    except scratch.RejectedError as error:
        verdict.problems.append(str(error))
    return verdict


def limit_problems(server: scratch.Scratch, parameters: dict[str, str], limit_mib: int, percent: int) -> list[str]:
    # To compute this, the server loads the preloaded libraries and checks the parameters against each other.
    memory = int(server.show("shared_memory_size"))
    problems = [f"{name} must be at least {least}" for name, least in MINIMUMS.items() if name in parameters and
                int(server.show(name)) < least]
    problems += [f"{name} must be a decimal integer" for name in STANDBY_LIMITS if not re.fullmatch(r"0|[1-9]\d*", parameters[name])]
    if "transaction_timeout" in parameters and 0 < int(server.show("transaction_timeout")) < 5000:
        problems.append("transaction_timeout must be 0 or at least 5s, because it also limits every login; set a lower one with ALTER ROLE")
    if memory * 100 >= limit_mib * percent:
        problems.append(f"the parameters need {memory} MiB of shared memory, which must be less than {percent}% of the memory limit of "
                        f"{limit_mib} MiB; lower them, or first apply a higher limit in spec.resources")
    return problems


def start_problems(server: scratch.Scratch, rules: list[str]) -> list[str]:
    """Starts the server. Only the profile's own rules for the Unix socket may have another method than the supported ones. A rule with
    an invalid clientcert or clientname has neither an error nor a type."""
    rows = server.start("select line_number || ' ' || coalesce(error, 'the server reads its method as ' || auth_method, 'clientcert must "
                        "be verify-ca or verify-full, and clientname CN or DN') as result from pg_hba_file_rules where type is null or "
                        "type <> 'local' and auth_method not in ('scram-sha-256', 'md5', 'cert', 'reject')")
    return [f"the authentication rule `{rules[int(line) - 1]}` is invalid: {error}" for line, error in (row.split(" ", 1) for row in rows)]


def huge_page_problems(server: scratch.Scratch, parameters: dict[str, str]) -> list[str]:
    """A start would take the pages from the running server."""
    if "huge_pages" not in parameters or server.show("huge_pages") != "on":
        return []
    if server.show("shared_memory_type") != "mmap":
        return ["huge_pages: on needs shared_memory_type: mmap"]
    needed, available = int(server.show("shared_memory_size_in_huge_pages")), available_huge_pages(int(server.show("huge_page_size")))
    return [] if 0 < needed <= available else [
        f"huge_pages: on needs {needed} huge pages, but this pod can use {available}; write try, or first request them for the pod"]


def available_huge_pages(size_kib: int) -> int:
    def number(path: str, pattern: str = r"^(\d+)") -> int | None:
        found = re.search(pattern, pathlib.Path(path).read_text(), re.MULTILINE) if os.path.exists(path) else None
        return int(found[1]) if found else None

    size_kib = size_kib or number(f"{PROCESSES}/meminfo", r"^Hugepagesize: +(\d+)") or 2048
    pages = number(f"/sys/kernel/mm/hugepages/hugepages-{size_kib}kB/nr_hugepages") or 0
    name = f"{size_kib >> 20}GB" if size_kib >> 20 else f"{size_kib >> 10}MB"
    limits = (number(f"/sys/fs/cgroup/hugetlb.{name}.max"), number(f"/sys/fs/cgroup/hugetlb/hugetlb.{name}.limit_in_bytes"))
    return min([pages, *(limit // (size_kib << 10) for limit in limits if limit is not None)])


def log_problems(server: scratch.Scratch, parameters: dict[str, str]) -> list[str]:
    """A start would write to the running server's log. The server creates log_directory, but no other directory."""
    if "logging_collector" not in parameters or server.show("logging_collector") != "on":
        return []
    directory = os.path.normpath(os.path.join(DATA, parameters.get("log_directory", "log") or "/"))
    file = f"{directory}/{time.strftime(parameters.get('log_filename', 'postgresql.log'))}"
    parent = os.path.normpath(os.path.dirname(file))
    if parent == directory and not os.path.exists(parent):
        parent = os.path.dirname(parent)
    is_writable = parent == DATA or os.path.isdir(parent) and os.access(parent, os.W_OK | os.X_OK)
    if is_writable and os.path.basename(file) and not os.path.isdir(file):
        return []
    return [f"logging_collector cannot create {file}; remove log_directory and log_filename, or use a directory in {DATA}"]


def wal_warnings(sizes: dict[str, int], volume_mib: int) -> list[str]:
    """sizes has the parameters that are set, in MiB. The WAL that is kept for standbys adds to that between two checkpoints."""
    if sizes.get("max_slot_wal_keep_size", 0) < 0:
        sizes = {**sizes, "max_slot_wal_keep_size": 1 << 40}
    large = [name for name, size in sizes.items() if size * 2 > volume_mib and size > 128]  # 128 is the profile's own minimum
    kept = max(("wal_keep_size", "max_slot_wal_keep_size"), key=lambda name: sizes.get(name, 0))
    if not large and "max_wal_size" in sizes and (sizes.get(kept, 0) + sizes["max_wal_size"]) * 4 > volume_mib * 3:
        large = [f"{kept} plus max_wal_size"]
    return [f"{name} lets the WAL take more than half of the volume of {volume_mib} MiB, in every replica at once; lower it, or expand the "
            "volumes" for name in large if volume_mib]


def judge_running(connection: Connection, parameters: dict[str, str], is_loaded: bool, volume_mib: int) -> Verdict:
    """Needs no scratch database. It also judges values that an earlier version has stored, if the server has loaded the parameters."""
    verdict = Verdict(problems=logical_slot_problems(connection, parameters))
    for name, view in STORED_OBJECTS.items():
        if parameters.get(name, "").isdigit():
            verdict.problems += [f"{name} must be at least {count}, the number of rows in {view}"
                                 for [count] in query(connection, f"select count(*) from {view}") if count > int(parameters[name])]
    if is_loaded:
        rows = query(connection, f"select name, setting::bigint from pg_show_all_settings() where name in {WAL_SIZES}")
        sizes = {name: size for name, size in rows if name in parameters}
        verdict.warnings = wal_warnings(sizes, volume_mib)
        verdict.problems += [f"no server can start again until {name} is at least {2 * SEGMENT_MIB}MB" for name, size in sizes.items()
                             if name in ("min_wal_size", "max_wal_size") and size < 2 * SEGMENT_MIB]
    return verdict


def logical_slot_problems(connection: Connection, parameters: dict[str, str]) -> list[str]:
    rows = query(connection, "select slot_name from pg_replication_slots where slot_type = 'logical' order by 1")
    return [f"without spec.logicalReplication, no server could start with the logical slot {name}; drop it on the primary, and wait a "
            "minute for the standbys" for [name] in rows if parameters.get("wal_level") != "logical"]


def find_ineffective(connection: Connection, parameters: dict[str, str]) -> list[str]:
    """Returns the parameters that the server neither runs with nor waits to restart for. Patroni rewrites its file only for a value that
    differs from the server's, so a missing line alone proves nothing."""
    lines = {name: (value, error) for name, value, error in
             query(connection, "select lower(name), setting, error from pg_file_settings order by seqno")}
    expected = with_module(parameters)  # a Patroni that started with earlier scripts writes the plain value
    doubtful = [name for name, value in parameters.items()
                if lines.get(name) not in ((value, None), (expected[name], None)) and name not in STANDBY_LIMITS]
    if not doubtful:
        return []
    from patroni.utils import compare_values

    rows = query(connection, "select lower(name), vartype, unit, pending_restart, case when source in ('client', 'user', 'database', "
                             "'database user', 'override') then boot_val else setting end from pg_show_all_settings()")
    effective = {name for name, kind, unit, is_pending, setting in rows if name in doubtful and
                 any(is_pending and lines.get(name, ("",))[0] == value or compare_values(kind, unit, setting, value)
                     for value in (parameters[name], expected[name]))}
    return sorted(set(doubtful) - effective)
