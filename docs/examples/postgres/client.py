"""client.py CONNECTION_STRING LOG: commits rows until it is terminated, and then reads them back. `sandbox witness judge LOG` evaluates the
log. The client shares no code with quorate, and knows only its connection string."""
from __future__ import annotations

import datetime
import json
import signal
import sys
import time
from typing import TypedDict

import psycopg2


class Result(TypedDict, total=False):
    endpoint: str
    found: list[int]
    took_us: int
    error: str


connection_string, log = sys.argv[1], open(sys.argv[2], "a", buffering=1)
stopping: list[float] = []
connection: psycopg2.extensions.connection | None = None
n = time.time_ns() // 1000
signal.signal(signal.SIGTERM, lambda *_: stopping.append(time.monotonic()))


def execute(statement: str, *values: int) -> Result:
    """Keepalives end a connection whose server has vanished, even while a commit waits for it."""
    global connection
    try:
        if not connection:
            connection = psycopg2.connect(connection_string, tcp_user_timeout=5000, keepalives_idle=2, keepalives_interval=1)
            connection.autocommit = True
        with connection.cursor() as cursor:
            began = time.monotonic_ns()
            cursor.execute(statement, values)
            return {"endpoint": connection.info.host, "found": [row[0] for row in cursor] if cursor.description else [],
                    "took_us": (time.monotonic_ns() - began) // 1000}
    except psycopg2.Error as error:
        if connection:
            connection.close()
        connection = None
        return {"error": " ".join(str(error).split())}


def record(op: str, result: Result) -> None:
    log.write(json.dumps({"at": datetime.datetime.now(datetime.UTC).isoformat(), "op": op, "n": n, **result}, separators=(",", ":")) + "\n")
    time.sleep(0.05)


while not stopping:
    n += 1
    record("write", execute("insert into commits values (%s)", n))
while "error" in (result := execute("select n from commits order by n")) and time.monotonic() < stopping[0] + 90:
    time.sleep(1)
record("find", result)
sys.exit("error" in result)
