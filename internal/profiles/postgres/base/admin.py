"""The entry point of the pod's containers and of the commands in profile.yaml: admin.py COMMAND [ARGUMENT...]."""
import importlib
import os
import signal
import sys

from clients import Failure

# The module of each command, and the seconds after which it exits. The kubelet does not stop a command whose caller has given up.
COMMANDS = {
    "check-volumes": ("lifecycle", 0),
    "start": ("lifecycle", 0),
    "initialise": ("lifecycle", 290),
    "reload": ("lifecycle", 10),
    "switchover": ("lifecycle", 110),
    "remove-member": ("lifecycle", 25),
    "compare": ("configuration", 55),
    "configure": ("configuration", 55),
    "restart": ("configuration", 590),
    "member": ("health", 14),
    "identify": ("health", 14),
    "progress": ("health", 25),
    "commit": ("health", 9),
    "quorum-read": ("health", 9),
    "no-quorum": ("health", 9),
    "database-id": ("health", 9),
    "archive": ("archive", 110),
    "last-backup": ("archive", 25),
    "pgbackrest": ("archive", 0),
    "copy-volume": ("volume", 0),
}


def time_out(*_: object) -> None:
    raise Failure("timed out")


def main(command: str, *arguments: str) -> None:
    module, seconds = COMMANDS[command]
    signal.signal(signal.SIGALRM, time_out)
    signal.alarm(seconds)
    try:
        getattr(importlib.import_module(module), command.replace("-", "_"))(*arguments)
    except Failure as failure:
        print(failure, file=sys.stderr, flush=True)
        os._exit(1)  # a thread may still be blocked


main(*sys.argv[1:])
