"""The entry point of the pod's containers and of the commands in profile.yaml: admin.py COMMAND [ARGUMENT...]."""
import _socket
import _thread
import gc
import os
import sys
import time

# The module of each command, and the seconds after which it exits. The kubelet does not stop a command whose caller has given up.
COMMANDS = {
    "check-volumes": ("lifecycle", 0),
    "start": ("lifecycle", 0),
    "serve-commands": ("command_server", 0),
    "clone": ("clones", 0),
    "initialise": ("lifecycle", 290),
    "reload": ("lifecycle", 10),
    "switchover": ("leadership", 110),
    "check-take-over": ("leadership", 19),
    "take-over": ("leadership", 110),
    "remove-member": ("lifecycle", 25),
    "compare": ("configuration", 55),
    "configure": ("configuration", 55),
    "restart": ("configuration", 590),
    "accounts": ("accounts", 290),
    "member": ("health", 14),
    "identify": ("health", 14),
    "progress": ("health", 25),
    "commit": ("health", 9),
    "quorum-read": ("health", 9),
    "no-quorum": ("health", 9),
    "database-id": ("health", 9),
    "probe-endpoint": ("endpoint_probe", 0),
    "diagnose": ("diagnosis", 14),
    "archive": ("archive", 110),
    "check-repository": ("repository_check", 170),
    "last-backup": ("archive", 25),
    "pgbackrest": ("wal", 0),
    "import-database": ("imports", 110),
    "keep-import": ("import_copy", 0),
    "copy-volume": ("volume", 0),
    "self-test": ("__main__", 55),
}

# The modules of a read replica's commands. It runs no other command.
READER_MODULES = {
    "start": "reader", **dict.fromkeys(("reload", "compare", "restart", "diagnose"), "reader_commands"),
    **{name: COMMANDS[name][0] for name in ("identify", "progress", "database-id", "probe-endpoint", "self-test")},
}

# command_server.py runs these, with a fraction of the CPU time. So this file imports the slower modules only where it needs them.
SERVED, SOCKET = ("member", "diagnose"), "/dev/shm/commands.sock"


class Timeout(BaseException):
    """The command's deadline has passed. Code that tolerates a Failure does not catch it."""


def time_out(*_: object) -> None:
    raise Timeout


def exit_after(delay: int, message: str) -> None:
    time.sleep(delay)
    print(message, file=sys.stderr, flush=True)
    os._exit(1)  # a thread may still be blocked


def self_test() -> None:
    """Loads every script, and tries the changes to Patroni. It needs neither etcd nor a server, so that a sick replica passes."""
    import importlib

    directory = os.path.dirname(os.path.abspath(__file__))
    for name in sorted(os.listdir(directory)):
        if name.endswith(".py") and name != "admin.py":
            importlib.import_module(name.removesuffix(".py"))
    for command, module in [*((name, entry[0]) for name, entry in COMMANDS.items()), *READER_MODULES.items()]:
        getattr(sys.modules[module], command.replace("-", "_"))
    sys.modules["patches"].check()


def load(module: str) -> object:
    """Imports create little garbage. Not searching it, now and at the exit, saves more time than unpacking the scripts takes."""
    import importlib

    gc.disable()
    try:
        return importlib.import_module(module)
    finally:
        gc.freeze()
        gc.enable()


def delegate(command: str, deadline: float) -> None:
    """Exits with the result of the command server. It returns instead if that is absent, busy or killed, or the time is up."""
    connection, response = _socket.socket(_socket.AF_UNIX), b""
    try:
        connection.settimeout(0.5)
        connection.connect(SOCKET)
        connection.sendall(f"{command}\n".encode())
        while not response.endswith(b"\0") and (part := connection.recv(65536)):
            response += part
            connection.settimeout(max(deadline - time.monotonic(), 0))
    except OSError:
        return
    finally:
        connection.close()
    if response.endswith(b"\0"):
        code = int(response[1:2])
        print(response[2:-1].decode(), end="", file=sys.stderr if code else sys.stdout, flush=True)
        os._exit(code)


def main(command: str, *arguments: str) -> None:
    module, seconds = COMMANDS[command]
    if os.environ.get("QUORATE_READ_REPLICA") and not (module := READER_MODULES.get(command, "")):
        raise SystemExit(f"a read replica cannot run {command}; use a member")
    message = f"{command} timed out after {seconds}s"
    if command in SERVED and not arguments:
        delegate(command, deadline := time.monotonic() + seconds)
        if (seconds := round(deadline - time.monotonic())) <= 0:
            exit_after(0, message)
    import signal

    signal.signal(signal.SIGALRM, time_out)
    signal.alarm(seconds)
    if seconds:  # the handler cannot run while libpq waits for a server
        _thread.start_new_thread(exit_after, (seconds + 5, message))
    try:
        getattr(load(module), command.replace("-", "_"))(*arguments)
    except Timeout:
        exit_after(0, message)
    except Exception as error:
        from clients import Failure  # wal.py is faster without it

        if not isinstance(error, Failure):
            raise
        print(error, file=sys.stderr, flush=True)
        os._exit(1)


main(*sys.argv[1:])
