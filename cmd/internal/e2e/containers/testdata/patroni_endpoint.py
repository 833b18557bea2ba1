"""Adds a real proxy to the tests of patroni_faults.py, and applications that commit through it. The direct client keeps running."""
import sys
import time

import patroni_faults
from patroni_cluster import wait_for
from real_proxy import Proxy

# The first number of each application. One keeps its connection, and the other opens one for each commit.
APPLICATIONS = {"pooled": 2_000_000, "reconnecting": 3_000_000}

# It has the timeouts that the guide recommends, and prints each commit for which the driver reports success.
APPLICATION = """
import itertools, os, psycopg2, select, sys, time
def wait(seconds):
    deadline = time.monotonic() + seconds
    while state := connection.poll():
        files = ([connection], []) if state == psycopg2.extensions.POLL_READ else ([], [connection])
        if not any(select.select(*files, [], max(deadline - time.monotonic(), 0))):
            raise psycopg2.OperationalError
name, connection = sys.argv[1], None
for number in itertools.count(int(sys.argv[2])):
    try:
        if not connection:
            connection = psycopg2.connect(host="127.0.0.1", dbname="postgres", user="app", password="app", application_name=name,
                                          target_session_attrs="read-write", async_=True)
            wait(5)
        (cursor := connection.cursor()).execute(f"insert into commits values ({number}) returning host(inet_server_addr())")
        wait(15)
        os.write(1, f"{number} {time.monotonic()} {cursor.fetchone()[0]}\\n".encode())
        is_reused = name == "pooled"
    except psycopg2.Error:
        is_reused = False
    if connection and not is_reused:
        connection = connection.close()
    time.sleep(0.2 if is_reused else 0.5)
"""


class TestCase(patroni_faults.TestCase):
    def setUp(self):
        super().setUp()
        self.proxy = Proxy(self)
        for name, first in APPLICATIONS.items():
            self.start_client(APPLICATION, name, str(first))
        self.wait_for_endpoint()

    def times_of(self, application, since):
        first = APPLICATIONS[application]
        return sorted(at for number, at, _ in self.commits(since) if first <= number < first + 1_000_000)

    def wait_for_endpoint(self):
        began = time.monotonic()
        for name in APPLICATIONS:
            wait_for(f"the {name} application to commit", lambda name=name: self.times_of(name, began)[2:])

    def report_gap(self, since):
        for name in APPLICATIONS:
            times = [since, *self.times_of(name, since)]
            gap = max(after - before for before, after in zip(times, times[1:], strict=False))
            print(f"longest gap of the {name} application: {gap:.1f}s", file=sys.stderr)
