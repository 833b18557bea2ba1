"""libpq.py CONNECTION_STRING FIRST: inserts numbers from FIRST on, and prints the time in milliseconds and the number of each commit. The
other programs in this directory do the same. None has a timeout beyond those of the guide, unless CANCEL_SECONDS is set. Each then sends a
cancel request after that time, and waits for the result."""
import itertools
import os
import sys
import threading
import time

import psycopg2

connection = None
for n in itertools.count(int(sys.argv[2])):
    try:
        connection = connection or psycopg2.connect(sys.argv[1])
        connection.autocommit = True
        timer = threading.Timer(int(os.environ.get("CANCEL_SECONDS", 86400)), connection.cancel)
        timer.start()
        try:
            connection.cursor().execute("insert into commits values (%s)", [n])
        finally:
            timer.cancel()
        print("committed", time.time_ns() // 1_000_000, n, flush=True)
    except psycopg2.Error as error:
        print("failed", time.time_ns() // 1_000_000, *str(error).split(), flush=True)
        connection = None
    time.sleep(0.1)
