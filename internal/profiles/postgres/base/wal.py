"""The archive_command. It imports the other scripts only when it needs them, because it may have to fail for thousands of segments."""
from __future__ import annotations

import contextlib
import os
import time

import fitness

FAILED = "/tmp/archive-failed"

# Patroni archives all waiting segments before a pg_rewind, and a shutdown waits for the archiver. A hanging repository must not hold up
# either for long, but giving up on a slow one leaves a gap in the archive.
SECONDS_WITH_SERVER, SECONDS_WITHOUT, RETRY_SECONDS = 600, 60, 120

# archive-push starts its background process once, and does not notice if the process is killed or loses the lock to stanza-create. Another
# attempt starts a new process, or waits for the running one, but erases an error written between the attempts. Hanging requests fail after
# a multiple of io-timeout, so keep the two values coprime.
ATTEMPT_SECONDS = 17

# pgBackRest's exit codes if the archive has the file with other content, and if the background process has not reported.
DIFFERS, TIMED_OUT = 45, 82


def count_recent_failures() -> int:
    """The file has one byte for each consecutive failure."""
    try:
        found = os.stat(FAILED)
    except OSError:
        return 0
    return found.st_size if 0 <= time.time() - found.st_mtime < RETRY_SECONDS else 0


def should_give_up() -> bool:
    server, status = fitness.postmaster()
    return status != "ready" and count_recent_failures() >= (2 if server else 1)


def pgbackrest(*arguments: str) -> None:
    """It also serves for pgBackRest's other commands."""
    is_push = arguments[:1] == ("archive-push",)
    if is_push and should_give_up():
        raise SystemExit("archiving has just failed, so the segment waits until the server is up")
    import archive

    if not is_push:
        os.execvpe("pgbackrest", ["pgbackrest", *arguments], archive.own_repository().environment)
    code, name = push(arguments, archive.push_environment()), os.path.basename(arguments[-1])
    if code == DIFFERS or name.endswith(".history"):
        import inherited_wal

        if not code:  # it is the first push after a promotion
            inherited_wal.queue(archive.own_repository(), name)
        elif inherited_wal.precedes_promotion(name):
            print(f"Keeping the archive's copy of WAL segment {name}, which another member has archived.", flush=True)
            code = 0
    with contextlib.suppress(OSError):
        if code:
            with open(FAILED, "a") as file:
                file.write(".")
        else:
            os.remove(FAILED)
    raise SystemExit(code)


def push(arguments: tuple[str, ...], environment: dict[str, str]) -> int | str:
    """Returns pgBackRest's exit code, or why it was stopped."""
    began = time.monotonic()
    while True:
        code = attempt_push(arguments, {**environment, "PGBACKREST_ARCHIVE_TIMEOUT": str(ATTEMPT_SECONDS)}, began)
        if code != TIMED_OUT or time.monotonic() - began > SECONDS_WITH_SERVER:
            return code


def attempt_push(arguments: tuple[str, ...], environment: dict[str, str], began: float) -> int | str:
    import subprocess
    import threading

    with subprocess.Popen(["pgbackrest", *arguments], env=environment) as process:
        waiter = threading.Thread(target=process.wait)  # waiting with a timeout would poll, which slows down every push
        waiter.start()
        while waiter.is_alive():
            waiter.join(1)
            limit = SECONDS_WITH_SERVER if fitness.postmaster()[0] else SECONDS_WITHOUT
            if waiter.is_alive() and time.monotonic() - began > limit:
                process.kill()
                return f"the repository has not stored the segment within {limit}s"
        return 1 if process.returncode < 0 else process.returncode
