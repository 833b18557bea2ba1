"""The archive_command. It imports the other scripts only when it needs them, because it may have to fail for thousands of segments."""
from __future__ import annotations

import contextlib
import os
import time

import fitness

FAILED = "/tmp/archive-failed"

# A shutdown waits for the archiver, and Patroni archives all waiting segments before a crash recovery or pg_rewind. So unless the server
# is up, a push gets little time, and none is tried soon after a failure.
SECONDS_WHILE_UP, SECONDS_WHILE_DOWN, RETRY_SECONDS = 600, 10, 60


def is_server_up() -> bool:
    return fitness.postmaster()[1] == "ready"


def has_failed_recently() -> bool:
    try:
        return 0 <= time.time() - os.stat(FAILED).st_mtime < RETRY_SECONDS
    except OSError:
        return False


def pgbackrest(*arguments: str) -> None:
    """It also serves for pgBackRest's other commands."""
    is_push = arguments[:1] == ("archive-push",)
    if is_push and not is_server_up() and has_failed_recently():
        raise SystemExit("archiving has just failed, so the segment waits until the server is up")
    import archive

    if not is_push:
        os.execvpe("pgbackrest", ["pgbackrest", *arguments], archive.own_repository().environment)
    code = push(arguments, archive.push_environment())
    with contextlib.suppress(OSError):
        if code:
            open(FAILED, "w").close()
        else:
            os.remove(FAILED)
    raise SystemExit(code)


def push(arguments: tuple[str, ...], environment: dict[str, str]) -> int | str:
    """Returns pgBackRest's exit code, or why it was stopped."""
    import subprocess
    import threading

    began = time.monotonic()
    with subprocess.Popen(["pgbackrest", *arguments], env=environment) as process:
        waiter = threading.Thread(target=process.wait)  # waiting with a timeout would poll, which slows down every push
        waiter.start()
        while waiter.is_alive():
            waiter.join(1)
            limit = SECONDS_WHILE_UP if is_server_up() else SECONDS_WHILE_DOWN
            if waiter.is_alive() and time.monotonic() - began > limit:
                process.kill()
                return f"the repository has not stored the segment within {limit}s"
        return 1 if process.returncode < 0 else process.returncode
