"""Keeps the leader of etcd with a synchronous standby. If it were lost with the primary, the election would renew the primary's lease.
That standby is also the next primary, which writes to etcd three times before its promotion."""
from __future__ import annotations

import contextlib
import time

from clients import NAME, ZONE, Failure, Store, etcd, patroni

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import NoReturn

INTERVAL_SECONDS = 5


def keep_with_standby() -> NoReturn:
    """It runs beside Patroni in every replica, because only the leader can transfer its role, and etcd accepts only local clients."""
    seen = ""
    while True:
        time.sleep(INTERVAL_SECONDS)
        previous, seen = seen, ""
        with contextlib.suppress(Failure, ValueError):
            seen = transfer_if_settled(previous)


def transfer_if_settled(previous: str) -> str:
    """Returns the key /sync, if this member leads. etcd drops writes during a transfer, so it waits until that key has not changed."""
    status = etcd("maintenance/status", {})
    if status.get("leader") != status["header"]["member_id"]:
        return ""
    store = Store()
    primary, standbys = store.text("leader"), store.synchronous_standbys()
    if store.text("sync") != previous or not primary or not standbys or NAME in standbys or store.text("failover") not in ("", "{}"):
        return store.text("sync")
    for name in primary, standbys[0]:  # a transfer too renews the lease of a primary that is lost
        patroni("/patroni", host=f"{name}.{ZONE}", timeout=2)
    for member in etcd("cluster/member/list", {})["members"]:
        if member.get("name") == standbys[0]:
            etcd("maintenance/transfer-leadership", {"targetID": member["ID"]})
    return ""
