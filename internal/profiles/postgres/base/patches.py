"""Changes to Patroni for which it has no setting. docs/reference/patroni-patches.md lists them. check() installs them when Patroni starts.

The image check runs it with only the scripts that upgrade.imageCheck.scripts lists."""
from __future__ import annotations

import collections
import contextlib
import errno
import functools
import inspect
import json
import logging
import os
import signal
import sys
import threading
import time

from patroni import global_config, psycopg
from patroni.api import RestApiHandler
from patroni.collections import CaseInsensitiveDict, CaseInsensitiveSet
from patroni.dcs.etcd import DnsCachingResolver
from patroni.exceptions import DCSError, PostgresConnectionException
from patroni.ha import Ha
from patroni.postgresql import Postgresql, misc
from patroni.postgresql.bootstrap import Bootstrap
from patroni.postgresql.config import ConfigHandler
from patroni.postgresql.connection import NamedConnection
from patroni.postgresql.rewind import Rewind
from patroni.postgresql.slots import SlotsHandler
from patroni.postgresql.sync import parse_sync_standby_names

import backends
import catch_up
import eligibility
import fitness
import logical
import peers
import primary
import read_slots
import rewinds
import waits
from clients import LAUNCHER, with_module
from primary import NO_STANDBY, is_strict, recorded_standbys
from waits import Method

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

# What a member publishes of its watchdog's observations, as a standby and as the primary.
STANDBY_TAGS = "reaches", "unreachable", "api_unreachable", "unresolved", "slow", "stall"
PRIMARY_TAGS = "commits_through", "hung_senders"

# A query that fills the volume with temporary files fails, and frees them within this time.
FULL_SECONDS = 10

# For how long a shutdown waits for a standby that receives nothing.
STALLED_SECONDS = 4
# For how long it waits if none of the server's processes makes progress.
SHUTDOWN_SECONDS = 20

# libpq has no environment variables for most of these, and Patroni builds the connection strings.
SERVICE_FILE = "/tmp/copy-service.conf"
SERVICE = "[copy]\nconnect_timeout=10\nkeepalives_idle=10\nkeepalives_interval=5\nkeepalives_count=4\ntcp_user_timeout=30000\n"

CRASH_RECOVERY = "doing crash recovery in a single user mode"  # Patroni's name for the action
CRASHED = misc.PostgresqlState.CRASHED if hasattr(misc, "PostgresqlState") else "crashed"  # an enumeration since Patroni 4.1

log = logging.getLogger("patroni.quorate")


class Watch:
    """What the HA loop has observed. Other threads stop the server."""

    def __init__(self) -> None:
        self.lock, self.history = threading.Lock(), fitness.read_history()
        self.has_room = 0.0  # the monotonic time at which the volume was last seen with free space
        self.crashed = 0.0  # the monotonic time of the last crash, until the server accepts connections again

    def observe(self, **changes: Any) -> None:
        with self.lock:
            crashes = self.history.get("crashes")
            fitness.observe(self.history)
            if self.history.get("crashes") != crashes:
                self.crashed = time.monotonic()
            if changes:
                self.history = {**self.history, **changes}  # type: ignore[typeddict-item]  # the callers name its keys
                fitness.write_history(self.history)
        if not self.has_room or fitness.volume_problem() != "full":
            self.has_room = time.monotonic()


watch = Watch()


def get_server_parameters(original: Method, config: ConfigHandler, settings: dict[str, Any]) -> CaseInsensitiveDict:
    """The module is not in /config, because each member's image decides whether it can be loaded."""
    return CaseInsensitiveDict(with_module(original(config, settings)))


def query(original: Method, connection: NamedConnection, sql: str, *parameters: Any) -> Any:
    """Patroni would wait for a hung backend for ever. Its API would stop responding, or its loop would stop renewing the leader key."""
    try:
        current = connection.get()
    except psycopg.Error as error:
        raise PostgresConnectionException("connection problems") from error
    with backends.watched(current):
        return original(connection, sql, *parameters)


def write_postgresql_conf(original: Method, config: ConfigHandler, configuration: CaseInsensitiveDict | None = None) -> None:
    """Without a standby, Patroni sets the wildcard, with which pg_basebackup or any other replication client acknowledges commits."""
    configuration = (configuration or config._server_parameters).copy()
    if is_strict() and configuration.get("synchronous_standby_names") in (None, "", "*"):
        configuration["synchronous_standby_names"] = NO_STANDBY
    logical.add_settings(configuration)
    original(config, configuration)


@contextlib.contextmanager
def config_writer(original: Method, config: ConfigHandler, path: str) -> Iterator[object]:
    """Patroni truncates the file first. A process that reloads it at that moment would find no synchronous standby, and release commits."""
    with open(os.memfd_create("configuration"), "rb") as draft:
        with original(config, f"/proc/self/fd/{draft.fileno()}") as writer:
            yield writer
        text = draft.read()
    try:
        with open(f"{path}.new", "wb") as file:
            file.write(text)
        config.set_file_permissions(file.name)
        os.replace(file.name, path)
    except OSError as error:
        if error.errno not in (errno.ENOSPC, errno.EDQUOT):
            raise
        with open(path, "r+b", buffering=0) as old:  # a primary with a full volume must still be able to change its standby
            old.write(text.ljust(os.path.getsize(path), b"\n"))


def recover(original: Method, ha: Ha) -> str:
    """After its container has restarted, a primary that still has the leader key starts as one, as it does after a crash of the server.
    Patroni would promote it again, and forget the synchronous standby, which does not know the new timeline."""
    server = ha.state_handler
    if (role := server.get_postgres_role_from_data_directory()) == "primary" and ha.has_lock(False) and recorded_standbys(ha):
        server.set_role(role)
        server.set_state(CRASHED)
    return str(original(ha))


def update_lock(original: Method, ha: Ha, *arguments: Any) -> bool:
    """Patroni enters failsafe mode if etcd times out, but demotes the primary if it returns an error. If another member has the key, the
    next cycle demotes it."""
    if not (is_renewed := bool(original(ha, *arguments))) and ha.state_handler.role == "primary" and not ha._async_executor.busy:
        raise DCSError("cannot renew the leader key")
    return is_renewed


def write_pgpass(original: Method, config: ConfigHandler, record: dict[str, Any]) -> dict[str, str]:
    """Returns the environment of pg_basebackup and pg_rewind. They would wait for two hours for a primary that has been cut off, while
    its successor has no standby."""
    if not os.path.exists(SERVICE_FILE):  # a running program may be reading it
        with open(f"{SERVICE_FILE}.new", "w") as file:
            file.write(SERVICE)
        os.replace(file.name, SERVICE_FILE)
    return {**original(config, record), "PGSERVICEFILE": SERVICE_FILE, "PGSERVICE": "copy"}


@functools.cache
def read_generation() -> str:
    """A read replica follows only a primary of its own generation. The file does not change while Patroni runs."""
    with open(f"{rewinds.VOLUME}/identity.json") as file:
        return str(json.load(file)["generation"])


def is_stalled(seen: fitness.Observations) -> bool:
    return seen.get("stall") in (fitness.VOLUME_STALLED, fitness.SERVER_STALLED)


def get_effective_tags(original: Method, ha: Ha) -> dict[str, object]:
    """With nofailover, the primary prefers another synchronous standby, and does not hand over to this one. If the primary is lost,
    this member may still take the leader key, because Patroni reads its own tags from its configuration."""
    seen, tags = fitness.read_watchdog(), {**original(ha), "generation": read_generation()}
    # The scripts can change while a container waits for etcd, so earlier ones may have started this Patroni.
    tags["launcher"] = LAUNCHER if os.environ.get("QUORATE_WATCHDOG") == str(LAUNCHER) else LAUNCHER - 1
    if logical.Observed.names is not None:
        tags["logical_slots"] = logical.Observed.names
    tags.update({name: value for name, value in seen.items() if value and name in (PRIMARY_TAGS if ha.is_leader() else STANDBY_TAGS)})
    if not ha.is_leader():
        is_hung = is_stalled(seen) or seen.get("stall") in (fitness.RECEIVER_HUNG, fitness.REPLAY_HUNG)
        if is_hung or seen.get("corrupt") or fitness.volume_problem(fitness.ROOMY) or fitness.is_crash_looping(watch.history):
            tags["nofailover"] = True
    return tags


def is_healthiest_node(original: Method, ha: Ha) -> bool:
    """A promotion that fails or hangs would leave no other member eligible. The last primary needs space only for its new segment."""
    needed = fitness.SEGMENT if ha.cluster.sync.leader_matches(ha.state_handler.name) else fitness.FULL
    return bool(not is_stalled(fitness.read_watchdog()) and not fitness.volume_problem(needed) and original(ha))


def demote(original: Method, ha: Ha, mode: str) -> Any:
    """An isolated primary's shutdown checkpoint would recycle the WAL that pg_rewind needs. The checkpoint before a switchover can take
    any time, so the request must outlast it."""
    if mode == "offline":
        ha.state_handler.stop("immediate")
    elif mode == "graceful" and ha._async_executor.scheduled_action != "demote":
        ha.state_handler.checkpoint()
        if not ha.dcs.get_cluster().failover:
            log.warning("The switchover was withdrawn, so this member remains the primary.")
            return False
    return waits.until_next_leader(original, ha, mode)


def stop(original: Method, server: Postgresql, *arguments: Any, **options: Any) -> Any:
    watch.observe()
    has_crashed, stopped = bool(watch.crashed), threading.Event()
    watch.observe(stopping=watch.history.get("server", ""))
    threading.Thread(target=end_stalled_shutdown, args=(watch.history["stopping"], has_crashed, stopped), daemon=True).start()
    threading.Thread(target=read_slots.end_senders, args=(stopped,), daemon=True).start()
    if server.role == "primary" and not rewinds.has_archive():  # no standby may receive the shutdown checkpoint
        with contextlib.suppress(OSError):
            rewinds.retain_wal(rewinds.read_redo_position())
    if options.get("on_shutdown"):
        options.update(on_shutdown=waits.after_wal_senders(options["on_shutdown"]), checkpoint=False)  # demote has run it
    try:
        return original(server, *arguments, **options)
    finally:
        stopped.set()


def end_stalled_shutdown(checkpointer: str, has_crashed: bool, stopped: threading.Event) -> None:
    """A fast shutdown never ends if the server is recovering from a crash, such as that of its last checkpoint on a full volume. Patroni
    would wait for it, and keep the leader key. It also waits for a standby that is lost, until wal_sender_timeout, and for any process
    that is frozen."""
    processes, progress, stalled = set(fitness.find_processes(b"postgres: ")), None, 0
    unchanged: collections.Counter[object] = collections.Counter()
    while not stopped.wait(1):
        pid, status = fitness.postmaster()
        if status == "stopping":
            end_stalled_senders(unchanged)
            previous, progress = progress, fitness.shutdown_progress(processes)
            stalled = stalled + 1 if progress == previous else 0
            has_crashed |= bool(checkpointer) and fitness.find_checkpointer() not in ("", checkpointer)
        if status == "stopping" and (has_crashed or stalled >= SHUTDOWN_SECONDS):
            log.warning("The server has %s, so it gets an immediate shutdown.", "crashed" if has_crashed else "stalled")
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGQUIT)
            return


def end_stalled_senders(unchanged: collections.Counter[object]) -> None:
    """Counts the seconds in which a WAL sender's position, which is in its title, and the data that it is waiting to send stay the same."""
    for identity, title in fitness.find_processes(b": walsender").items():
        pid = identity.split("@")[0]
        if waiting := fitness.unsent_bytes(pid):
            unchanged[identity, title, waiting] += 1
            if unchanged[identity, title, waiting] > STALLED_SECONDS:
                log.warning("Continuing the shutdown without a standby that has received no WAL for %d seconds.", STALLED_SECONDS)
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGTERM)


def is_down(server: Postgresql) -> bool:
    """A server that has run out of connections, or is too busy to respond, is not down."""
    return not fitness.postmaster()[0] or primary.ping(server) == 1


def reason_to_step_down(ha: Ha) -> str:
    server, request, problem = ha.state_handler, ha.cluster.failover, fitness.volume_problem()
    if problem == "read-only" or problem == "full" and (time.monotonic() - watch.has_room >= FULL_SECONDS or is_down(server)):
        return f"its volume is {problem}"
    if fitness.is_crash_looping(watch.history, watch.history.get("stepped_down", 0)):
        return "it keeps crashing"
    # Patroni's primary_start_timeout does not cover the recovery that the postmaster starts itself.
    if watch.crashed:
        if not is_down(server):
            watch.crashed = 0
        elif time.monotonic() - watch.crashed > global_config.primary_start_timeout:
            return "its crash recovery takes too long"
    if (seen := fitness.read_watchdog()).get("hands_over"):
        return f"no standby can connect to its port {seen['closed_port']}"
    if request and request.leader == server.name and request.candidate and not request.scheduled_at and is_down(server):
        return f"it is down, and a switchover to {request.candidate} was requested"
    return ""


def read_peers(ha: Ha) -> list[peers.Peer]:
    return [peers.parse_peer(member.name, {**member.data, "sync_standby": member.name in recorded_standbys(ha)})
            for member in ha.cluster.members if member.name != ha.state_handler.name]


def step_down(ha: Ha, is_recovering: bool) -> str | None:
    """Releases the leader key if the primary cannot serve, and a synchronous standby can. Returns the message of Patroni's cycle."""
    watch.observe()
    if ha.is_paused() or not ha.has_lock(False):
        watch.crashed = 0
        return None
    reason, requested = reason_to_step_down(ha), ha.cluster.failover and ha.cluster.failover.candidate or ""
    if not reason or peers.find_obstacle(read_peers(ha), requested) or not ha.is_failover_possible():
        return None
    log.warning("The primary steps down, because %s.", reason)
    watch.observe(stepped_down=time.time())
    ha._released_leader_key_timestamp = time.time()  # it skips the next election
    can_shut_down = fitness.volume_problem() == "full" or fitness.read_watchdog().get("hands_over")
    if is_recovering:
        ha.state_handler.cancellable.cancel(True)
    elif can_shut_down and not is_down(ha.state_handler):  # after a clean shutdown, it needs no pg_rewind
        return ha._async_executor.try_run_async("demote", ha.demote, ("graceful",)) or "stepping down"
    ha.demote("immediate")
    return "stepped down"


def handle_starting_instance(original: Method, ha: Ha) -> str | None:
    """Patroni calls this in every cycle without a background action."""
    message: str | None = step_down(ha, False) or original(ha)
    return message


def handle_long_action_in_progress(original: Method, ha: Ha) -> str:
    message: str = ha._async_executor.scheduled_action == CRASH_RECOVERY and step_down(ha, True) or original(ha)
    return message


def handle_rewind_or_reinitialize(original: Method, ha: Ha) -> str | None:
    """A pg_rewind that runs out of space destroys the data directory. Patroni 4.0.7 would not repeat one that has failed."""
    if fitness.volume_problem(fitness.ROOMY) or not rewinds.attempts.is_due(ha.cluster.leader_name):
        return None
    if ha._rewind.failed:
        ha._rewind.trigger_check_diverged_lsn()
    message: str | None = original(ha) if waits.needs_rewind(ha) else None
    return message


def pg_rewind(original: Method, rewind: Rewind, source: dict[str, Any]) -> bool:
    return rewinds.attempt(source["host"], lambda: original(rewind, source))


# Each wrapper, the method that it wraps, and a method of the same class from which Patroni calls that one, if any.
WRAPPERS: list[tuple[Method, Any, str, str]] = [
    (eligibility.load_cluster_from_dcs, Ha, "load_cluster_from_dcs", "_run_cycle"),
    (eligibility.is_healthiest_node, Ha, "is_healthiest_node", ""),
    (get_server_parameters, ConfigHandler, "get_server_parameters", "reload_config"),
    (query, NamedConnection, "query", ""),
    (write_postgresql_conf, ConfigHandler, "write_postgresql_conf", "set_synchronous_standby_names"),
    (config_writer, ConfigHandler, "config_writer", "write_postgresql_conf"),
    (write_pgpass, ConfigHandler, "write_pgpass", "_write_recovery_params"),
    (primary.process_multisync_replication, Ha, "_process_multisync_replication", "process_sync_replication"),
    (primary.process_sync_replication_prepromote, Ha, "process_sync_replication_prepromote", "enforce_primary_role"),
    (catch_up.process_sync_replication_prepromote, Ha, "process_sync_replication_prepromote", ""),
    (logical.process_sync_replication_prepromote, Ha, "process_sync_replication_prepromote", ""),
    (waits.until_next_leader, Ha, "process_unhealthy_cluster", "_run_cycle"),
    (waits.is_failover_possible, Ha, "is_failover_possible", "process_manual_failover_from_leader"),
    (demote, Ha, "demote", "process_manual_failover_from_leader"),
    (update_lock, Ha, "update_lock", "process_healthy_cluster"),
    (recover, Ha, "recover", "_run_cycle"),
    (get_effective_tags, Ha, "get_effective_tags", "touch_member"),
    (is_healthiest_node, Ha, "is_healthiest_node", "process_unhealthy_cluster"),
    (handle_starting_instance, Ha, "handle_starting_instance", "_run_cycle"),
    (handle_long_action_in_progress, Ha, "handle_long_action_in_progress", "_run_cycle"),
    (handle_rewind_or_reinitialize, Ha, "_handle_rewind_or_reinitialize", "recover"),
    (pg_rewind, Rewind, "pg_rewind", "execute"),
    (stop, Postgresql, "stop", "restart"),
    (read_slots.sync_replication_slots, SlotsHandler, "sync_replication_slots", ""),
    (logical.sync_replication_slots, SlotsHandler, "sync_replication_slots", ""),
    (logical.drop_replication_slot, SlotsHandler, "_drop_replication_slot", "_ensure_physical_slots"),
]


def wrap(wrapper: Method, original: Method) -> Method:
    return lambda *arguments, **options: wrapper(original, *arguments, **options)


def install() -> None:
    # By default, Patroni keeps a member's address for ten minutes, in which it cannot reach a pod that has restarted.
    DnsCachingResolver.__init__.__defaults__ = (0.0, 0.0)
    vars(sys.modules["patroni.ha"])["time"] = waits.clock
    vars(sys.modules["patroni.postgresql"])["STOP_POLLING_INTERVAL"] = 0.05  # while it waits for the shutdown checkpoint; by default, 1s
    Ha.watch, RestApiHandler.do_POST_standby = wrap(primary.watch, Ha.watch), primary.request_standby
    for wrapper, owner, name, _ in WRAPPERS:
        setattr(owner, name, wrap(wrapper, getattr(owner, name)))


def check() -> None:
    """Installs the changes, and exits with an error unless they take effect. It needs neither etcd nor a server."""
    try:
        problems = missing_internals()
        install()
        problems += [name for name, works in (("the DNS cache", lacks_dns_cache), ("the wildcard", replaces_wildcard)) if not works()]
    except Exception as error:
        problems = [repr(error)]
    if problems:
        raise SystemExit(f"quorate's changes to Patroni do not work with this version of it ({', '.join(problems)}). Use a version that "
                         "docs/examples/postgres/Dockerfile allows")


def missing_internals() -> list[str]:
    """Returns the names that Patroni no longer uses where the wrappers rely on it."""
    used = [(owner, caller, name) for _, owner, name, caller in WRAPPERS if caller] + [
        (Ha, "_sync_replication_slots", "sync_replication_slots"), (SlotsHandler, "schedule", "_schedule_load_slots"),
        (SlotsHandler, "sync_replication_slots", "_postgresql"),
        (Ha, "is_healthiest_node", "_released_leader_key_timestamp"), (Ha, "_handle_crash_recovery", CRASH_RECOVERY),
        (Ha, "handle_long_action_in_progress", "cancellable"), (Ha, "is_failover_possible", "failover_limitation"),
        (Ha, "_process_multisync_replication", "write_sync_state"), (Ha, "_process_multisync_replication", "voters"),
        (Ha, "process_sync_replication_prepromote", "write_sync_state"), (Ha, "follow", "check_recovery_conf"),
        (Ha, "follow", "trigger_check_diverged_lsn"), (Ha, "follow", "_get_node_to_follow"), (Ha, "wakeup", "event"),
        (RestApiHandler, "parse_request", "do_"),
        (Ha, "recover", "recovery_conf_exists"), (Postgresql, "start", "get_postgres_role_from_data_directory"),
        (Bootstrap, "create_replica", "write_pgpass"), (Rewind, "pg_rewind", "write_pgpass"),
        (Ha, "demote", "graceful"), (Ha, "demote", "immediate"), (Ha, "_handle_dcs_error", "offline"), (Ha, "demote", "on_shutdown"),
        (Ha, "demote", "checkpoint"), (Ha, "shutdown", "on_shutdown"), (Ha, "demote", "sleep"), (Ha, "process_unhealthy_cluster", "sleep"),
        (Postgresql, "_do_stop", "STOP_POLLING_INTERVAL"), (Rewind, "pg_rewind", rewinds.LOG_FORMAT), (Rewind, "pg_rewind", "logger"),
        (Rewind, "pg_rewind", "--restore-target-wal"), (Ha, "load_cluster_from_dcs", "_failsafe"), (Ha, "_run_cycle", "set_is_active"),
        (Ha, "_delete_leader", "delete_leader"), (Ha, "recover", "load_cluster_from_dcs"), (Ha, "follow", "load_cluster_from_dcs"),
    ]
    variables = [("patroni.ha", "time", time), (rewinds.LOGGER, "logger", logging.getLogger(rewinds.LOGGER))]
    return [*(name for owner, caller, name in used if name not in names_in(getattr(owner, caller).__code__)),
            *(name for module, name, value in variables if vars(sys.modules[module]).get(name) is not value),
            *(name for wrapper, owner, name, _ in WRAPPERS if not accepts_arguments(wrapper, getattr(owner, name)))]


def accepts_arguments(wrapper: Method, original: Method) -> bool:
    parameters = inspect.signature(original).parameters.values()
    try:
        inspect.signature(wrapper).bind(original, *(p for p in parameters if p.kind != p.KEYWORD_ONLY),
                                        **{p.name: p for p in parameters if p.kind == p.KEYWORD_ONLY})
    except TypeError:
        return False
    return True


def names_in(code: Any) -> list[object]:
    constants = [item for constant in code.co_consts for item in (constant if isinstance(constant, tuple) else [constant])]
    nested = [name for constant in constants if inspect.iscode(constant) for name in names_in(constant)]
    return [*code.co_names, *constants, *nested]


def lacks_dns_cache() -> bool:
    from unittest import mock

    with mock.patch.object(DnsCachingResolver, "_do_resolve", side_effect=[["first"], ["second"]]):
        resolver = DnsCachingResolver()
        resolver.resolve("member.invalid", 1)
        time.sleep(0.01)
        return bool(resolver.resolve("member.invalid", 1) == ["second"])


def replaces_wildcard() -> bool:
    """Lets Patroni's own code set the wildcard, and looks at the line that it writes."""
    from unittest import mock

    config, file = ConfigHandler.__new__(ConfigHandler), mock.Mock()
    config._config, config._server_parameters, config._recovery_params = {"custom_conf": "base.conf"}, CaseInsensitiveDict(), {}
    config._postgresql_conf = config._pg_hba_conf = config._pg_ident_conf = "/dev/null"
    config._postgresql = mock.Mock(state="running", major_version=170000, available_gucs=CaseInsensitiveSet(["synchronous_standby_names"]))
    config.config_writer = lambda _: contextlib.nullcontext(file)
    with mock.patch.object(ConfigHandler, "pg_version", 170000):
        config.set_synchronous_standby_names("*")
    parsed = parse_sync_standby_names(NO_STANDBY)
    return mock.call("synchronous_standby_names", NO_STANDBY) in file.write_param.call_args_list and parsed.num == 1 and not parsed.has_star
