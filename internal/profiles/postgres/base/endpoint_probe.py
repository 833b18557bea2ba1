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

from clients import AWAIT_STANDBY, CANCELLABLE, TLS, role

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

# A backend that waits for a standby does not notice that its client has left, but in a DO block, statement_timeout ends that wait. An
# attempt fails rather than wait in a reserved connection slot, which pg_rewind needs while the applications' commits fill all others.
COMMIT = f"""do $$ begin
  if (select sum(numbackends) from pg_stat_database) > current_setting('max_connections')::int
    - current_setting('reserved_connections')::int - current_setting('superuser_reserved_connections')::int then
    raise 'all connections for applications are in use';
  end if;
  perform {AWAIT_STANDBY};
  perform pg_logical_emit_message(true, 'quorate', '');
  commit;
end $$"""

BOILERPLATE = "^connection to server at .*? failed: | This probably means.*"

OPTIONS = f"-c default_transaction_read_only=off -c client_min_messages=warning -c search_path=pg_catalog -c {CANCELLABLE}=on"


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
            connection = psycopg2.connect(host=r["host"], port=r["port"], dbname="postgres", user=role("quorate"),
                                          options=f"{OPTIONS} -c statement_timeout={r['timeout_seconds']}s",
                                          application_name=APPLICATION, target_session_attrs="read-write",
                                          connect_timeout=r["timeout_seconds"], **TLS)
            with contextlib.closing(connection), socket.socket(fileno=os.dup(connection.fileno())) as self.socket:
                connection.autocommit, self.sent = True, time.monotonic()
                connection.cursor().execute(COMMIT if r["write"] else "select 1")
                if connection.notices:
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
