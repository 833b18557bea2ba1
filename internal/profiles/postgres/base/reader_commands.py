"""The commands of profile.yaml that differ in a read replica."""
from __future__ import annotations

import contextlib
import json
import os
import signal

import configuration
import diagnosis
import fitness
import probes
import reader_server
from clients import VOLUME, Failure, connect, query, read_json, request
from lifecycle import wait_for
from reader import PID_FILE


def reload() -> None:
    if pid := read_json(PID_FILE):  # otherwise it has yet to load the certificate
        os.kill(pid, signal.SIGHUP)


def restart() -> None:
    previous = fitness.postmaster()[0]
    os.kill(read_json(PID_FILE), signal.SIGUSR1)
    wait_for("the server to restart", lambda: fitness.postmaster()[0] != previous and connect(), 580)


def compare(text: str) -> None:
    """It takes its configuration from the primary, so the members judge that."""
    loaded = read_json(reader_server.LOADED)
    document = configuration.desired_document(json.loads(text), loaded)
    desired = reader_server.parameters(document)
    changed = configuration.differences(reader_server.parameters(loaded), desired)
    restarts, _ = configuration.plan_restarts(connect(), {"role": "replica", "state": "running", "patroni": {}}, desired, changed)
    is_loaded = not changed and loaded["postgresql"]["pg_hba"] == document["postgresql"]["pg_hba"]
    print(json.dumps({"loaded": is_loaded, "restarts": restarts, "changes": [], "problems": []}))


def diagnose() -> None:
    if stall := probes.find_stall():
        print(json.dumps({"format_version": "1.0", "findings": [diagnosis.stall_finding(stall)]}))
        return
    usage, status = os.statvfs(VOLUME), json.loads(request("the read replica", "127.0.0.1", 8008, "/patroni")[1])
    capacity, findings = usage.f_blocks * usage.f_frsize, [found] if (found := diagnosis.volume_finding()) else []
    with contextlib.suppress(Failure):  # its status says why it is down
        findings += diagnosis.data_findings(query(connect(), diagnosis.SERVER)[0][0])
    if "problem" in status:
        findings.append(diagnosis.finding("not-serving", status["problem"], status["next"]))
    print(json.dumps({"format_version": "1.0", "volume": {"used_bytes": capacity - fitness.free_bytes(), "capacity_bytes": capacity},
                      "findings": findings}))
