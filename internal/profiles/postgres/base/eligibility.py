"""Only a member that the key /sync names may lead. Holding the leader key proves nothing, because Patroni recreates an absent key when it
renews its lease. planner/rollout/failover.pml models these rules, and patches.py installs the wrappers."""
from __future__ import annotations

import logging

from patroni.dcs import Cluster

TYPE_CHECKING = False
if TYPE_CHECKING:
    from patroni.ha import Ha

    from waits import Method

log = logging.getLogger("patroni.quorate")


class Forced:
    """The version of /sync that `patronictl failover` has overruled for this member. Patroni deletes the request before it promotes."""
    version: object = None


def is_eligible(ha: Ha, name: str) -> bool:
    """The answer may be stale, so a write that depends on it must compare the version of /sync. A new database has no such key."""
    sync = ha.cluster.sync
    return bool(sync.is_empty or sync.matches(name, True) or name == ha.state_handler.name and sync.version == Forced.version)


def load_cluster_from_dcs(original: Method, ha: Ha) -> None:
    """Hides a leader that is not eligible, also one in failsafe mode. It then demotes itself, and no member follows or rewinds from it."""
    original(ha)
    if ha.cluster.is_unlocked() or is_eligible(ha, (leader := ha.cluster.leader).name):
        return
    log.warning("Ignoring the leader %s, because it may lack acknowledged commits.", leader.name)
    ha.cluster = Cluster(**{**ha.cluster._asdict(), "leader": None})
    if leader.name == ha.state_handler.name:
        ha.set_is_leader(False)
        ha.dcs.delete_leader(leader)


def is_healthiest_node(original: Method, ha: Ha) -> bool:
    """Patroni does not consult /sync if the server is still running as a primary."""
    request, name = ha.cluster.failover, ha.state_handler.name
    Forced.version = ha.cluster.sync.version if request and not request.leader and request.candidate == name else None
    return is_eligible(ha, name) and bool(original(ha))
