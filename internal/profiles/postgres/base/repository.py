"""Runs pgBackRest for one generation of the repository, and works out what that generation can restore."""
from __future__ import annotations

import json
import os
import re
import subprocess

from clients import DATA, Failure

TYPE_CHECKING = False
if TYPE_CHECKING:
    import builtins  # Repository.list hides the type
    from collections.abc import Callable
    from typing import Literal, NotRequired, TypeAlias, TypedDict

    from clients import ArchiveSettings

    TargetTimeline: TypeAlias = int | Literal["latest"]

    # The parts of pgBackRest's `info` and `repo-ls` that the scripts read. Times are in Unix seconds.

    class LogSpan(TypedDict):
        start: str
        stop: str

    class TimeSpan(TypedDict):
        start: int
        stop: int

    class BackupInfo(TypedDict):
        size: int

    class Backup(TypedDict):
        label: str
        type: Literal["full", "diff", "incr"]
        archive: LogSpan  # names of WAL segments
        lsn: LogSpan
        timestamp: TimeSpan
        info: BackupInfo
        prior: NotRequired[str | None]  # the label of the backup that it depends on
        error: NotRequired[bool]  # it contains pages with invalid checksums

    class Status(TypedDict):
        code: int
        message: str

    class RepositoryInfo(TypedDict):
        status: Status

    class ArchiveInfo(TypedDict):
        id: str

    class Stanza(TypedDict):
        status: Status
        repo: list[RepositoryInfo]
        backup: list[Backup]
        archive: NotRequired[list[ArchiveInfo]]

    class File(TypedDict):
        time: NotRequired[int]  # a directory has none

    # A period that can be restored. last is the number of its last segment.
    Range = TypedDict("Range", {"from": int, "to": int, "last": int, "open": bool, "backups": list[Backup]}, total=False)

SECRET = "/etc/quorate/archive"
STANZA = "db"
GENERATION = re.compile(r"[a-z0-9-]+-\d{8}T\d{6}Z-[0-9a-f]{8}")

# The keys of the Secret whose option takes the name of a file.
FILE_OPTIONS = {"ca.crt": "storage-ca-file", "gcs-key": "gcs-key", "sftp-private-key": "sftp-private-key-file"}
SECRET_KEY = re.compile(r"ca\.crt|cipher-pass|(s3|gcs|azure|sftp|storage)-[a-z0-9-]+")

# pgBackRest retries a hanging repository for longer than a plan waits.
LOOKUP_SECONDS = 40

# One process spends most of its time waiting for a repository in another region.
DEFAULT_PROCESSES = 4

SEGMENT_BITS = 24  # a WAL segment has 16 MiB


def parse_lsn(text: str) -> int:
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def format_lsn(lsn: int) -> str:
    return f"{lsn >> 32:X}/{lsn & 0xFFFFFFFF:X}"


def parse_segment(name: str) -> tuple[int, int]:
    """Returns the timeline and the number of a WAL segment."""
    return int(name[:8], 16), int(name[8:16], 16) << 8 | int(name[16:24], 16)


def parse_history(text: str) -> list[tuple[int, int]]:
    """Returns the earlier timelines of a history file, each with the LSN at which it ended."""
    return [(int(timeline), parse_lsn(lsn)) for timeline, lsn in re.findall(r"^(\d+)\t(\S+)", text, re.MULTILINE)]


def encoding_of(path: str) -> str:
    """Windows PowerShell writes UTF-16 with a byte order mark."""
    with open(path, "rb") as file:
        return "utf-16" if file.read(2) in (b"\xff\xfe", b"\xfe\xff") else "utf-8"


def encoding_advice() -> str:
    """pgBackRest reads these files itself."""
    for key in FILE_OPTIONS:
        if os.path.isfile(f"{SECRET}/{key}"):
            with open(f"{SECRET}/{key}", "rb") as file:
                if file.read(3).startswith((b"\xff\xfe", b"\xfe\xff", b"\xef\xbb\xbf")):
                    return f"; the Secret's {key} has a byte order mark, so save its file as UTF-8 without one"
    return ""


class Repository:
    """One generation, or the directory of all generations."""

    def __init__(self, settings: ArchiveSettings | None, generation: str = "", *, stanza: str = STANZA,
                 secret: dict[str, str] | None = None) -> None:
        if not settings:
            raise Failure("no repository is configured; set spec.archive, and run `quorate apply`")
        self.generation = generation
        options = {**settings["repository"], **(self.read_secret(settings["secret"]) if secret is None else secret)}
        options.update({
            "path": f"{options['path'].rstrip('/')}/{generation}".rstrip("/") or "/", "bundle": "y",
            "retention-full-type": "time", "retention-full": str(settings["retentionDays"]),
            "cipher-type": "aes-256-cbc" if "cipher-pass" in options else "none",
        })
        options = {f"repo1-{name}": value for name, value in options.items()}
        # archive-push-queue-max is unset, so no WAL is ever dropped.
        options.update({
            "stanza": stanza, "pg1-path": DATA, "pg1-socket-path": "/tmp", "pg1-user": "postgres", "lock-path": "/tmp/pgbackrest",
            "log-level-file": "off", "log-timestamp": "n", "io-timeout": "20", "archive-timeout": "600", "start-fast": "y",
            "compress-type": "zst", "config": "/dev/null", "spool-path": "/tmp/pgbackrest/spool",
            "process-max": str(settings.get("processes") or DEFAULT_PROCESSES),
        })
        # Variables keep the credentials out of the arguments.
        self.environment = {**os.environ, **{"PGBACKREST_" + name.upper().replace("-", "_"): value for name, value in options.items()}}

    @staticmethod
    def read_secret(name: str) -> dict[str, str]:
        keys = [key for key in (os.listdir(SECRET) if os.path.isdir(SECRET) else []) if not key.startswith(".")]
        if not keys:
            raise Failure(f"Secret {name} is missing or empty in this cluster, or the pod does not mount it yet; create it, and run "
                          "`quorate apply`")
        if unknown := sorted(key for key in keys if not SECRET_KEY.fullmatch(key)):  # CIPHER_PASS would leave it unencrypted
            raise Failure(f"Secret {name} has the unknown key {unknown[0]}; use pgBackRest's repository options without their prefix, "
                          "such as s3-key, s3-key-secret and cipher-pass")
        options = {FILE_OPTIONS[key]: f"{SECRET}/{key}" for key in keys if key in FILE_OPTIONS}
        for key in set(keys) - set(FILE_OPTIONS):
            with open(f"{SECRET}/{key}", encoding=encoding_of(f"{SECRET}/{key}")) as file:
                options[key] = file.read().strip()
            if key != "cipher-pass":  # a repository may already be encrypted with the mark
                options[key] = options[key].removeprefix("\ufeff").strip()
        return options

    def run(self, *arguments: str, on_line: Callable[[str], None] | None = None, timeout: float | None = None) -> str:
        """Returns the output, or passes each of its lines to on_line."""
        level = "detail" if on_line else "off"
        with subprocess.Popen(["pgbackrest", f"--log-level-console={level}", "--log-level-stderr=error", *arguments], env=self.environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, errors="replace") as process:
            try:
                if on_line and process.stdout:
                    for line in process.stdout:
                        on_line(line)
                output, errors = process.communicate(timeout=timeout)
            except subprocess.TimeoutExpired:
                raise Failure(f"the repository has not responded within {timeout}s") from None
            finally:
                process.kill()  # otherwise a timeout would still wait for it
        if unknown := re.search(r"environment contains invalid option '(?:repo1-)?(.*)'", output + errors):
            raise Failure(f"pgBackRest has no repository option {unknown[1]}; correct spec.archive.repository or its Secret")
        if process.returncode != 0:
            errors = errors or "".join(re.findall(r"ERROR: .*", output, re.DOTALL))  # it reports an invalid option there
            reason = first_lines(errors) or f"exit code {process.returncode}"
            raise Failure(f"pgbackrest {arguments[0]} failed: {reason}{encoding_advice()}")
        return output

    def list(self, path: str, *options: str, timeout: float | None = None) -> dict[str, File]:
        arguments = [*options, path] if path else options
        files: dict[str, File] = json.loads(self.run("repo-ls", "--output=json", *arguments, timeout=timeout))
        return files

    def generations(self) -> builtins.list[str]:
        return sorted(name for name in self.list("", timeout=LOOKUP_SECONDS) if GENERATION.fullmatch(name))

    def info(self) -> Stanza:
        stanza: Stanza
        # With a wrong cipher-pass, the status quotes random bytes without escaping them.
        [stanza] = json.loads(self.run("info", "--output=json", timeout=LOOKUP_SECONDS), strict=False)
        return stanza

    def has_stanza(self) -> bool:
        return self.info()["status"]["code"] in (0, 2)

    def backups(self) -> tuple[builtins.list[Backup], str]:
        """Returns the complete backups, oldest first, and the directory of the WAL. A backup inherits the error of its prior one."""
        stanza = self.info()
        if stanza["status"]["code"] not in (0, 1, 2, 3):  # 1 to 3: there is no stanza or no backup yet
            raise Failure(f"cannot read the repository: {first_lines(stanza['repo'][0]['status']['message'])}")
        errors: dict[str | None, bool] = {}
        for backup in stanza["backup"]:
            errors[backup["label"]] = backup["error"] = backup.get("error") or errors.get(backup.get("prior"), False)
        archives = stanza.get("archive")
        return stanza["backup"], f"archive/{STANZA}/{archives[-1]['id']}" if archives else ""

    def read(self) -> Contents:
        backups, directory = self.backups()
        files = self.list(directory, "--recurse") if directory else {}
        segments = {parse_segment(name[17:]): file["time"] for name, file in files.items() if re.match(r"\w{16}/[0-9A-F]{24}-", name)}
        histories = sorted(name for name in files if re.fullmatch(r"[0-9A-F]{8}\.history", name))
        timeline = max([int(name[:8], 16) for name in histories] + [timeline for timeline, _ in segments], default=0)
        history = f"{timeline:08X}.history"
        return Contents(backups, segments, timeline,
                        parse_history(self.run("repo-get", f"{directory}/{history}")) if history in histories else [])


def first_lines(text: str) -> str:
    """The rest of an HTTP error lists the request's headers."""
    return " ".join(text.split("*** Path/Query")[0].split())[:400]


class Contents:
    """What a generation contains. segments has the upload time of each (timeline, number), and history the ancestors of timeline."""

    def __init__(self, backups: list[Backup], segments: dict[tuple[int, int], int], timeline: int, history: list[tuple[int, int]]) -> None:
        self.backups, self.segments, self.timeline, self.history = backups, segments, timeline, history
        # The last segment that a complete archive would have.
        self.last = max([number for own, number in segments if own == timeline] + [(lsn >> SEGMENT_BITS) - 1 for _, lsn in history]
                        + [parse_lsn(backup["lsn"]["stop"]) - 1 >> SEGMENT_BITS for backup in backups if self.is_on_timeline(backup)],
                        default=0)

    def timeline_of(self, number: int) -> int:
        """A timeline's first segment also has the end of the previous timeline."""
        return next((timeline for timeline, lsn in self.history if number < lsn >> SEGMENT_BITS), self.timeline)

    def target_timeline(self) -> TargetTimeline:
        """The server's own search for the latest timeline stops at the first history file that is missing."""
        return self.timeline if self.history else "latest"

    def is_ancestor(self, timeline: int, lsn: int) -> bool:
        """Reports whether the record at a position is part of the archive's latest timeline."""
        return timeline == self.timeline or lsn < dict(self.history).get(timeline, 0)

    def is_on_timeline(self, backup: Backup) -> bool:
        return self.is_ancestor(parse_segment(backup["archive"]["start"])[0], parse_lsn(backup["lsn"]["stop"]) - 1)

    def segment_name(self, number: int) -> str:
        return f"{self.timeline_of(number):08X}{number >> 8:08X}{number & 0xFF:08X}"

    def ranges(self, *, with_damaged: bool = False) -> list[Range]:
        """Returns the periods that can be restored, oldest first, each with its backups. Only an open one reaches the last segment."""
        found: list[Range] = []
        for backup in self.backups:
            _, number = parse_segment(backup["archive"]["start"])
            stop = parse_lsn(backup["lsn"]["stop"]) - 1
            if not self.is_on_timeline(backup) or (backup.get("error") and not with_damaged):
                continue
            if found and number <= found[-1]["last"]:
                number = found[-1]["last"] + 1
            while (self.timeline_of(number), number) in self.segments:
                number += 1
            last = number - 1
            if last < stop >> SEGMENT_BITS:
                continue
            if not found or found[-1]["last"] != last:
                # pgBackRest rounds the end of a backup down to a second.
                found.append({"from": backup["timestamp"]["stop"] + 1, "last": last, "open": last >= self.last, "backups": []})
            found[-1]["backups"].append(backup)
            found[-1]["to"] = max(self.segments[self.timeline_of(last), last], backup["timestamp"]["stop"] + 1)
        return found
