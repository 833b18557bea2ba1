"""Abandons a long-lived connection whose backend hangs. Such a backend ignores timeouts and SIGTERM, and SIGKILL would crash the server."""
from __future__ import annotations

import contextlib
import functools
import os
import socket
import threading
import time

import fitness
from clients import Failure, connect

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator

    from clients import Connection

# The proxies close the connections to a primary whose API has been silent for about 16 seconds.
HUNG_SECONDS = 5
# An abandoned backend keeps its connection slot. If its replacements hang too, they are all waiting for another process.
MAX_ABANDONED = 2

waiting: dict[socket.socket, tuple[int, float]] = {}  # each query's backend, and its start


@contextlib.contextmanager
def watched(connection: Connection) -> Iterator[None]:
    """The enclosed queries fail, and the connection closes, if they hang while the server accepts new connections."""
    start_watching()
    with socket.socket(fileno=os.dup(connection.fileno())) as duplicate:
        waiting[duplicate] = connection.info.backend_pid, time.monotonic()
        try:
            yield
        finally:
            del waiting[duplicate]


@functools.cache
def start_watching() -> None:
    threading.Thread(target=abandon_hung_backends, daemon=True).start()


def abandon_hung_backends() -> None:
    abandoned: set[str] = set()
    while True:
        time.sleep(1)
        abandoned = {identity for identity in abandoned if fitness.is_alive(identity)}
        for duplicate, (pid, began) in waiting.copy().items():
            identity = fitness.process(str(pid))[1]
            if time.monotonic() - began >= HUNG_SECONDS and len(abandoned) < MAX_ABANDONED and identity not in abandoned:
                with contextlib.suppress(Failure, OSError):
                    connect().close()
                    duplicate.shutdown(socket.SHUT_RDWR)
                    abandoned.add(identity)
                    print(f"Replacing the connection to backend {pid}, which has not responded for {HUNG_SECONDS} seconds.", flush=True)
