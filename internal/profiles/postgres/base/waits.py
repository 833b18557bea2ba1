"""Ends Patroni's fixed waits during a change of the primary as soon as their purpose is met. patches.py installs the wrappers."""
from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, TypeAlias

from patroni.exceptions import DCSError
from patroni.ha import Ha

import fitness

Method: TypeAlias = Callable[..., Any]

POLL_SECONDS = 0.02


def poll(is_done: Callable[[], object], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() >= deadline:
            return False
        time.sleep(POLL_SECONDS)
    return True


class Clock(threading.local):
    """Replaces the module time in patroni.ha."""

    is_done: Callable[[], object] | None = None
    has_sent_all = False

    def __getattr__(self, name: str) -> Any:
        return getattr(time, name)

    def sleep(self, seconds: float) -> None:
        if self.is_done:
            poll(self.is_done, seconds)
        else:
            time.sleep(seconds)

    @contextlib.contextmanager
    def sleeping_until(self, is_done: Callable[[], object]) -> Iterator[None]:
        outer, self.is_done = self.is_done, is_done
        try:
            yield
        finally:
            self.is_done = outer


clock = Clock()


def after_wal_senders(on_shutdown: Method) -> Method:
    """Patroni releases the leader key once the server has exited, which can wait for the archiver. It does so earlier if it finds, a second
    after the shutdown checkpoint, that a standby has received that. When the WAL senders have exited, there is nothing left to wait for."""
    def wrapper(*locations: int) -> None:
        clock.has_sent_all = poll(lambda: not fitness.find_processes(b": walsender"), 1)
        try:
            with clock.sleeping_until(lambda: True):
                on_shutdown(*locations)
        finally:
            clock.has_sent_all = False

    return wrapper


def is_failover_possible(original: Method, ha: Ha, **options: Any) -> bool:
    return clock.has_sent_all or bool(original(ha, **options))


def until_next_leader(original: Method, ha: Ha, *arguments: Any) -> Any:
    """The former primary and the other standby give the candidate two seconds to take the leader key. Commits wait for one of them."""
    def has_leader() -> bool:
        with contextlib.suppress(DCSError):
            return not ha.dcs.get_cluster().is_unlocked()
        return False

    with clock.sleeping_until(has_leader):
        return original(ha, *arguments)


def wait_for_primary_role(ha: Ha, leader: Any) -> Any:
    """Patroni checks for divergence only if the leader has published the role primary. A new primary does so just after it renews the
    leader key, which starts the standby's cycle. Returns the latest record of the leader."""
    def is_primary() -> bool:
        nonlocal leader
        with contextlib.suppress(DCSError):
            if leader.member.data.get("role") != "primary" and (latest := ha.dcs.get_cluster().leader) and latest.name == leader.name:
                leader = latest
        return bool(leader.member.data.get("role") == "primary")

    poll(is_primary, 0.5)
    return leader


def needs_rewind(ha: Ha) -> bool:
    """Checking for divergence takes a dozen round trips. A standby first follows a new primary, after which Patroni checks again."""
    server, leader = ha.state_handler, ha.cluster.leader
    is_guarded = leader and leader.member.tags.get("launcher", 1) >= 3  # against a diverged standby's confirmations
    if is_guarded and leader.name != server.name and server.state == "running" and not ha.is_paused() and not ha._rewind.is_needed:
        if server.config.check_recovery_conf(ha._get_node_to_follow(ha.cluster)) == (True, False):  # a reload suffices
            return False
    if ha._rewind.is_needed and leader and leader.name != server.name:
        leader = wait_for_primary_role(ha, leader)
    if not ha._rewind.rewind_or_reinitialize_needed_and_possible(leader):
        return False
    ha.load_cluster_from_dcs()  # the rewind would wait for another cycle to see the primary's checkpoint
    return True
