"""Changes the primary."""
from __future__ import annotations

import json

from clients import NAME, ZONE, Failure, Store, patroni, replica_of
from lifecycle import wait_for


def set_synchronous_count(count: int) -> None:
    store = Store()
    store.put({"config": json.dumps({**store.json("config"), "synchronous_node_count": count})})


def switchover(target: str) -> None:
    """Patroni promotes only a synchronous standby, and has no command that selects one. All standbys become synchronous for a moment."""
    def reset_synchronous_count() -> bool:
        set_synchronous_count(1)
        return True

    def has_selected_standby() -> bool:
        sync = Store().json("sync")
        return sync.get("leader") == target and bool(sync.get("sync_standby"))

    wait_for(f"the name of {target} to lead to it", lambda: patroni("/patroni", host=f"{target}.{ZONE}", timeout=2), 10)
    require_fit(target)
    store = Store()
    needs_selection = target not in store.synchronous_standbys()
    try:
        if needs_selection:
            set_synchronous_count(len([key for key in store.entries if key.startswith("members/")]) - 1)
            wait_for(f"{target} to become a synchronous standby", lambda: target in Store().synchronous_standbys(), 30)
        print(patroni("/switchover", {"leader": NAME, "candidate": target}, timeout=40))
    finally:
        if needs_selection or store.json("config").get("synchronous_node_count") != 1:
            wait_for("synchronous_node_count to be reset", reset_synchronous_count, 10)
    wait_for(f"{target} to select a synchronous standby", has_selected_standby, 15)


def check_take_over() -> str:
    """Fails unless this standby may replace a primary whose server is down. Returns the holder of the leader key."""
    store = Store()
    if NAME not in (store.json("sync").get("leader"), *store.synchronous_standbys()):
        others = [replica_of(name) for name in store.synchronous_standbys()]
        raise Failure("it may lack acknowledged commits. " + (
            f"Run `quorate switchover {others[0]}`, which has them all" if others else
            "No standby is recorded as synchronous, so repair the last primary, or see docs/guides/postgres-recovery.md"))
    if store.json("config").get("pause"):
        raise Failure("Patroni is paused. Run `patronictl resume` in any replica")
    require_fit(NAME)
    if store.text("leader") not in ("", NAME):
        store.require_launcher(2, "a switchover while the primary is down")
    return store.text("leader")


def take_over() -> None:
    """Patroni's failover would promote any standby. This is a switchover, which promotes only one that the key /sync names."""
    cause = ""
    if (leader := check_take_over()) not in ("", NAME):
        try:
            patroni("/switchover", {"leader": leader, "candidate": NAME}, timeout=40)
        except Failure as failure:  # if the primary's Patroni is down too, the request takes effect once its leader key has expired
            cause = f" ({failure})"
    wait_for(f"{replica_of(NAME)} to become the primary{cause}", lambda: patroni("/patroni")["role"] == "primary", 40)


def require_fit(member: str) -> None:
    status = patroni("/patroni", host=f"{member}.{ZONE}")
    if status["state"] != "running" or status.get("tags", {}).get("nofailover"):
        raise Failure(f"{replica_of(member)} cannot serve: its server is down or keeps crashing, or its volume is nearly full or "
                      "read-only. Run `quorate status`")
