"""Applies the decisions of standbys.py on the primary. They replace Patroni's own, which ignore distance, wait for wal_sender_timeout, and
record no standby during a change. patches.py installs the wrappers."""
from __future__ import annotations

import contextlib
import logging
import subprocess
import threading
import time

from patroni import global_config, psycopg
from patroni.api import RestApiHandler, check_access
from patroni.exceptions import PatroniException
from patroni.ha import Ha
from patroni.postgresql import Postgresql
from patroni.postgresql.sync import parse_sync_standby_names

import fitness
from clients import Failure, Store, connect, query
from eligibility import is_eligible
from standbys import Handover, Selector, Standby
from waits import POLL_SECONDS, Method, poll

# No connection can have this name, because PostgreSQL truncates application_name to 63 bytes.
NO_STANDBY = '"no synchronous standby: commits wait until Patroni has selected one"'

# A standby that has diverged streams the old timeline for a moment, and reports its own position. That would acknowledge commits.
# So would one that confirms a partial record, which this server had received and sent on before its promotion discarded it. A standby has
# left that timeline once it has replayed past the promotion, or has received more than this server had.
# The last column is true if its replay would delay a promotion.
STANDBYS = """
select application_name, pid, (least(flush_lsn, case when applies then replay_lsn end) - '0/0')::bigint,
  extract(epoch from case when applies then replay_lag else flush_lag end)::float,
  replay_lsn < flush_lsn and replay_lag - coalesce(flush_lag, '0s') > '10s'
from pg_catalog.pg_stat_replication, (select pg_catalog.current_setting('synchronous_commit') = 'remote_apply' as applies) mode,
  pg_catalog.pg_last_wal_replay_lsn() promoted, pg_catalog.pg_last_wal_receive_lsn() received
where state = 'streaming' and flush_lsn <= sent_lsn and usename ~ '^replicator_[0-9a-f]{8}$'
  and ((received > promoted) is not true or replay_lsn > promoted or flush_lsn > received) order by flush_lsn
"""

# True if a WAL sender has not noticed that commits no longer wait for it, and the given standbys have all the WAL that it has sent.
CAN_OUTVOTE = """
select pg_catalog.max(sent_lsn) filter (where sync_priority > 0 and application_name <> all (%s))
  <= pg_catalog.min(coalesce(flush_lsn, '0/0')) filter (where application_name = any (%s))
  and pg_catalog.count(distinct application_name) filter (where application_name = any (%s)) = %s
from pg_catalog.pg_stat_replication
"""

# For how long a switchover's request holds, and a new primary polls for its first standby.
REQUEST_SECONDS, POLLING_SECONDS = 100, 60

log = logging.getLogger("patroni.quorate")


class Term:
    """The state of a primary since its start or its promotion."""

    def __init__(self) -> None:
        self.selector, self.handover = Selector(), Handover()
        self.request = "", 0.0  # the target of a switchover, and the end of the request
        self.polls_until = 0.0
        self.has_changed = False  # synchronous_standby_names, in the last cycle


term, writers = Term(), threading.Semaphore(3)


def is_strict() -> bool:
    """Without a configuration, it is."""
    return global_config.get("synchronous_mode") is None or global_config.is_synchronous_mode and global_config.is_synchronous_mode_strict


def recorded_standbys(ha: Ha) -> set[str]:
    """Returns the standbys that have every commit which this member has acknowledged as the primary."""
    sync = ha.cluster.sync
    is_own = ha.is_synchronous_mode() and not ha.is_quorum_commit_mode() and sync.leader_matches(ha.state_handler.name)
    return set(sync.voters if is_own else [])


def ping(server: Postgresql) -> int:
    """Returns the exit code of pg_isready."""
    return subprocess.run([server.pgcommand("pg_isready"), "--quiet", "--host=/tmp", "--username=postgres", "--timeout=2"]).returncode


def write_in_background(statement: str) -> None:
    """On a slow volume, writing WAL could block Patroni's loop until its lease has expired."""
    def write() -> None:
        try:
            with contextlib.suppress(Failure), contextlib.closing(connect()) as connection:
                query(connection, statement)
        finally:
            writers.release()

    if writers.acquire(blocking=False):
        threading.Thread(target=write, daemon=True).start()


class Server:
    """Implements standbys.Primary for one cycle."""

    def __init__(self, ha: Ha) -> None:
        self.ha, self.server, self.version = ha, ha.state_handler, ha.cluster.sync.version

    def value(self, expression: str) -> str:
        return str(self.server.query(f"select ({expression})::text", retry=False)[0][0])

    def is_promoted(self) -> bool:
        return self.value("pg_catalog.pg_is_in_recovery()") == "false"

    def position(self) -> int:
        return int(self.value("pg_catalog.pg_current_wal_flush_lsn() - '0/0'"))

    def setting(self) -> str:
        return self.value("pg_catalog.current_setting('synchronous_standby_names')")

    def standbys(self) -> list[Standby]:
        """A member that is about to stop has the tag nosync."""
        members = {member.name: member for member in self.ha.cluster.members if not member.nosync and member.name != self.server.name}
        return list({name: Standby(name, pid, position, delay, not (is_behind or members[name].nofailover))
                     for name, pid, position, delay, is_behind in self.server.query(STANDBYS, retry=False) if name in members}.values())

    def write_wal(self) -> None:
        write_in_background("select pg_logical_emit_message(false, 'quorate', '', true)")

    def required(self) -> set[str] | None:
        if (setting := self.setting()) == NO_STANDBY:
            return None
        parsed = parse_sync_standby_names(setting)
        return set(parsed.members) if parsed.num == len(parsed.members) and not parsed.has_star else set()

    def require(self, names: set[str], as_quorum: bool = False) -> int | None:
        listed = ",".join(f'"{name}"' for name in sorted(names))
        setting = f"{'ANY ' * as_quorum}{len(names)} ({listed})" if len(names) > 1 or as_quorum else listed or NO_STANDBY
        log.info("Synchronous standbys: %s.", " and ".join(sorted(names)) or "none, so commits wait")
        term.polls_until, term.has_changed = 0 if names else term.polls_until, True
        if not self.server.config.set_synchronous_standby_names(setting if names else "*") and self.setting() != setting:
            self.server.config.write_postgresql_conf()
            self.server.reload()
        # The postmaster responds only once it has signalled every WAL sender. Until then, one could acknowledge under the old setting.
        if not poll(lambda: self.setting() == setting, 1) or ping(self.server) != 0:
            return None
        position = self.position()
        self.write_wal()  # only a standby's next confirmation releases the commits that are waiting
        return position

    def outvote_hung_sender(self, names: set[str]) -> None:
        """Each WAL sender sets its own priority, so a hung one stays synchronous, and can outrank its replacement. A quorum of the same
        standbys counts the furthest positions instead. Once they are past the hung sender, it cannot confirm anything that they lack."""
        [(can_outvote,)] = self.server.query(CAN_OUTVOTE, *[sorted(names)] * 3, len(names), retry=False)
        if bool(can_outvote) != self.setting().startswith("ANY "):
            self.require(names, bool(can_outvote))

    def wait_until_confirmed(self, names: set[str], position: int) -> bool:
        return poll(lambda: names <= {standby.name for standby in self.standbys() if standby.position >= position}, 1)

    def record(self, names: set[str]) -> bool:
        if written := self.ha.dcs.write_sync_state(self.server.name, names, 0, version=self.version):
            self.version = written.version
            log.info("Eligible for promotion: %s.", " or ".join(sorted(names)) or "none")
        return bool(written)


def process_multisync_replication(original: Method, ha: Ha) -> None:
    if not is_eligible(ha, ha.state_handler.name):
        return
    if not is_strict():
        term.handover = Handover()
        if ha.state_handler.synchronous_standby_names() == NO_STANDBY:
            ha.state_handler.config.write_postgresql_conf()  # Patroni sees no change from the value that it believes to have written
            ha.state_handler.reload()
        original(ha)
        return
    server, recorded, now = Server(ha), recorded_standbys(ha), time.monotonic()
    if not server.is_promoted():
        return
    if not ha.cluster.sync.leader_matches(ha.state_handler.name) and not server.record(set()):
        return
    had_changed, term.has_changed = term.has_changed, False
    term.selector.observe(now, server.position(), server.standbys())
    requested = term.request[0] if now < term.request[1] else ""
    current = recorded or term.handover.names  # a new primary keeps its first standby, which it has yet to record
    term.handover.advance(server, recorded, term.selector.select(current, global_config.synchronous_node_count, requested))
    if recorded and not term.has_changed and server.required() == recorded:
        server.outvote_hung_sender(recorded)
    # An idle standby reports its replay only every ten seconds, and only new WAL makes one with a hung sender lag.
    is_cut_off = recorded & set(fitness.read_watchdog().get("hung_senders", ()))
    if had_changed or is_cut_off or term.selector.needs_wal() or now < term.polls_until:
        server.write_wal()


def process_sync_replication_prepromote(original: Method, ha: Ha) -> bool:
    """Patroni records that no standby may be promoted. It has read /sync again since its election."""
    global term
    if not is_eligible(ha, ha.state_handler.name):
        return False
    term = Term()
    if is_recorded := bool(original(ha)):
        term.handover, term.polls_until = Handover(is_promoted=True), time.monotonic() + POLLING_SECONDS
    return is_recorded


def watch(original: Method, ha: Ha, timeout: float) -> bool:
    """Between the cycles, a new primary lets commits wait for the first standby as soon as that streams."""
    deadline = time.monotonic() + timeout
    while time.monotonic() < min(deadline, term.polls_until) and not ha.dcs.event.wait(POLL_SECONDS):
        with contextlib.suppress(psycopg.Error, PatroniException, OSError):
            if require_first_standby(ha):
                return True
    return bool(original(ha, max(deadline - time.monotonic(), 0)))


def require_first_standby(ha: Ha) -> bool:
    if not (is_strict() and ha.cluster and ha.is_leader() and ha._async_executor.scheduled_action in (None, "promote")):
        term.polls_until = 0
        return False
    server = Server(ha)
    if not server.is_promoted() or not (standbys := server.standbys()):
        return False
    term.handover.require(server, {standbys[-1].name})
    return True


@check_access  # type: ignore[untyped-decorator]
def request_standby(handler: RestApiHandler) -> None:
    """POST /standby with {"name": NAME} makes a standby synchronous too, and suspends other changes. An empty name ends that.
    With {"released": NAME}, a primary that may have no working sidecar announces that it has stopped."""
    if body := handler._read_json_content():
        ha = handler.server.patroni.ha
        if "released" in body:
            ha._failsafe.set_is_active(0)
            with contextlib.suppress(Failure):
                Store().release(body["released"])
        else:
            until = time.monotonic() + REQUEST_SECONDS
            with ha._async_executor:  # waits for the current cycle, which may be releasing that standby
                term.request = str(body.get("name", "")), until
        ha.wakeup()
        handler.write_response(202, "requested")
