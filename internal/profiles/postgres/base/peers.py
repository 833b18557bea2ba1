"""What the other members publish, and whether one of them can replace the primary. The watchdog and Patroni's loop share that rule."""
from __future__ import annotations

from typing import Any, NamedTuple

from fitness import RECEIVER_HUNG, REPLAY_HUNG

LISTS = "reaches", "unreachable", "api_unreachable", "unresolved", "commits_through"  # the tags that list members


class Peer(NamedTuple):
    name: str
    is_synchronous: bool = False
    is_running: bool = False  # as a standby, with no hung process, and on a volume that flushes promptly
    is_fit: bool = False
    is_paused: bool = False
    position: int = 0
    reaches: frozenset[str] = frozenset()  # members, and "etcd" for a majority of it
    unreachable: frozenset[str] = frozenset()  # the members to whose server it cannot connect
    api_unreachable: frozenset[str] = frozenset()
    unresolved: frozenset[str] = frozenset()
    commits_through: frozenset[str] = frozenset()  # as the primary


def parse_peer(name: str, status: dict[str, Any]) -> Peer:
    """status is the response of the member's API, or its record in etcd with sync_standby added."""
    tags, xlog = status.get("tags", {}), status.get("xlog", {})
    is_working = not tags.get("slow") and tags.get("stall") not in (RECEIVER_HUNG, REPLAY_HUNG)
    return Peer(
        name, is_synchronous=bool(status.get("sync_standby")), is_fit=not tags.get("nofailover"), is_paused=bool(status.get("pause")),
        is_running=(status.get("state"), status.get("role")) == ("running", "replica") and is_working,
        position=xlog.get("received_location") or xlog.get("location") or status.get("xlog_location") or 0,
        **{field: frozenset(tags.get(field, ())) for field in LISTS})


def find_obstacle(peers: list[Peer], requested: str = "") -> str:
    """Returns why no standby can serve in the primary's place, or "". requested is the target of a switchover."""
    def has_standby(successor: Peer) -> bool:
        return any(peer.is_running and {successor.name, "etcd"} <= peer.reaches and peer.name in successor.reaches for peer in peers)

    if any(peer.is_paused for peer in peers):
        return "Patroni is paused"
    if not (found := [peer for peer in peers if peer.is_synchronous and peer.is_running and peer.is_fit and requested in ("", peer.name)]):
        return "the synchronous standby is unreachable, down, slow or damaged"
    if not (found := [peer for peer in found if "etcd" in peer.reaches]):
        return "the synchronous standby does not report that it reaches a majority of etcd"
    return "" if requested or any(map(has_standby, found)) else "its successor would have no working standby"
