"""Connects through the endpoint at a fixed rate during a drill, as an application does. docs/reference/drills.md has the protocol."""
from __future__ import annotations

import contextlib
import json
import os
import re
import select
import socket
import threading
import time

from clients import TLS, role

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import TypedDict

    class Request(TypedDict):
        """endpoints.ProbeRequest in Go."""
        host: str
        port: int
        write: bool
        interval_seconds: float
        timeout_seconds: int
        idle_seconds: float

APPLICATION = "quorate-drill"

# A backend that waits for a standby does not notice that its client has left. Each attempt therefore cancels those that have timed out,
# so that an outage cannot use up max_connections.
COMMIT = ("select pg_logical_emit_message(true, 'quorate', ''), (select count(pg_cancel_backend(pid)) from pg_stat_activity "
          f"where usename = current_user and application_name = '{APPLICATION}' and query_start < now() - interval '%s s')")

BOILERPLATE = "^connection to server at .*? failed: | This probably means.*"

OPTIONS = "-c default_transaction_read_only=off -c client_min_messages=warning -c search_path=pg_catalog"


class Attempt(threading.Thread):
    """One new connection and one statement."""

    def __init__(self, request: Request) -> None:
        super().__init__(daemon=True)
        self.request, self.started = request, time.monotonic()
        self.sent, self.ended, self.error = self.started, 0.0, ""
        self.socket: socket.socket | None = None
        self.is_reported = False

    def run(self) -> None:
        import psycopg2

        r = self.request
        try:
            connection = psycopg2.connect(host=r["host"], port=r["port"], dbname="postgres", user=role("quorate"), options=OPTIONS,
                                          application_name=APPLICATION, target_session_attrs="read-write",
                                          connect_timeout=r["timeout_seconds"], **TLS)
            with contextlib.closing(connection), socket.socket(fileno=os.dup(connection.fileno())) as self.socket:
                connection.autocommit, self.sent = True, time.monotonic()
                connection.cursor().execute(COMMIT % r["timeout_seconds"] if r["write"] else "select 1")
                if any(notice.count("\n") > 1 for notice in connection.notices):  # pg_cancel_backend's own warning has no DETAIL
                    self.error = "no standby confirmed the commit"
        except (psycopg2.Error, OSError) as error:
            self.error = re.sub(BOILERPLATE, "", " ".join(str(error).split()))[:300] or "the connection failed"
        self.ended = time.monotonic()

    def report(self) -> None:
        """Prints the result once there is one."""
        now, timeout = time.monotonic(), self.request["timeout_seconds"]
        if self.is_reported or not self.ended and now < self.started + timeout:
            return
        self.is_reported, ended = True, self.ended
        error = self.error if ended else f"timed out after {timeout}s"
        print(json.dumps({"started": self.started, "sent": self.sent, "ended": ended or now, "error": error}), flush=True)
        if not ended and self.socket:
            with contextlib.suppress(OSError):
                self.socket.shutdown(socket.SHUT_RDWR)


def probe_endpoint(text: str) -> None:
    """Probes from the first line of standard input until its end, or until quorate has sent no line for idle_seconds."""
    import psycopg2  # noqa: F401  # loading it must not count as latency

    request: Request = json.loads(text)
    interval = request["interval_seconds"]
    limit = 2 * request["timeout_seconds"] / interval  # no timeout covers a DNS lookup
    attempts: list[Attempt] = []
    heard, due = time.monotonic(), float("inf")
    while time.monotonic() < heard + request["idle_seconds"]:
        if select.select([0], [], [], min(0.1, max(0, due - time.monotonic())))[0]:
            if not (lines := os.read(0, 4096).split()) or b"stop" in lines:
                break
            heard = time.monotonic()
            due = heard if due == float("inf") else due
            print(json.dumps({"echo": lines[-1].decode(), "at": heard}), flush=True)
        for attempt in attempts:
            attempt.report()
        attempts = [attempt for attempt in attempts if attempt.is_alive() or not attempt.is_reported]
        if time.monotonic() >= due:
            due = max(due, time.monotonic() - interval / 2) + interval
            if len(attempts) < limit:
                attempts.append(Attempt(request))
                attempts[-1].start()
    for attempt in attempts:
        attempt.join(max(0, attempt.started + request["timeout_seconds"] + 0.01 - time.monotonic()))
        attempt.report()
