"""The exchanges of planner/database/archive/testdata/protocol.json. A Go test checks that quorate sends and parses the same."""
import json
import os
import re

import pod
from pod import NAME, PROTOCOL, backup, segments

import archive


class Protocol(pod.TestCase):
    def prepare(self, operation):
        self.doCleanups()
        self.setUp()
        self.pgbackrest.fill([backup(1)], segments(1, 1, 2, 3, 4, 5))
        self.sql.rows["pg_stat_archiver"] = [(False, None)]
        self.end_replay_at(5)
        if operation == "recover":
            self.create_survivor()
        if operation in ("status", "inspect", "backup"):
            self.create_data()
            self.etcd.set(sync={"leader": NAME})
            pod.write(ready := f"{self.data}/pg_wal/archive_status/6.ready")
            os.utime(ready, (self.now, self.now))

    def send(self, request):
        text = json.dumps({"format_version": "1.0", **request, "configuration": PROTOCOL["configuration"]})
        response = json.loads(pod.output_of(archive.archive, text))
        return {**response, "message": "any text"} if response.get("message") else response

    def test_reports(self):
        for exchange in PROTOCOL["reports"]:
            self.prepare(exchange["request"]["operation"])
            self.assertEqual(self.send(exchange["request"]), exchange["response"])

    def test_jobs(self):
        for exchange in PROTOCOL["jobs"]:
            self.prepare(exchange["request"]["operation"])
            self.send(exchange["request"])
            self.run_detached()
            self.assertEqual(self.send(exchange["request"]), exchange["response"])

    def test_quorate_has_a_hint_for_every_refusal(self):
        codes = {code for path in pod.SCRIPTS.glob("*.py") for code in re.findall(r'Refusal\("([^"]*)"', path.read_text())}
        self.assertEqual(codes, set(PROTOCOL["codes"]))
