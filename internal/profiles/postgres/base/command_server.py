"""Runs the health check and the diagnosis for admin.py, each in a fork of a process that has loaded their modules. It keeps
no result and no connection."""
from __future__ import annotations

import contextlib
import encodings.idna  # noqa: F401 - every TLS connection needs it
import gc
import importlib
import io
import os
import signal
import socketserver
import sys
import traceback

import diagnosis
import health
from clients import Failure, tls_context

SOCKET = "/dev/shm/commands.sock"
COMMANDS = {b"member": health.member, b"diagnose": diagnosis.diagnose}

# admin.py has given up by then.
SECONDS = 15


class Handler(socketserver.StreamRequestHandler):
    """A request is a line with a command. The response is a dot at once, and later the exit code as one digit, the output, and NUL."""

    def handle(self) -> None:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(SECONDS)
        command = COMMANDS[self.rfile.readline().strip()]
        with contextlib.suppress(ConnectionError):
            self.wfile.write(b".")
            try:
                with contextlib.redirect_stdout(io.StringIO()) as output:
                    command()
                result = f"0{output.getvalue()}"
            except Failure as failure:
                result = f"1{failure}\n"
            except Exception:
                result = f"1{traceback.format_exc()}"
            self.wfile.write(result.replace("\0", "").encode(errors="replace") + b"\0")


class Server(socketserver.ForkingMixIn, socketserver.UnixStreamServer):
    def verify_request(self, *_: object) -> bool:
        """The kubelet writes new scripts to another directory. Starting again closes the connection, so admin.py runs that command."""
        if os.path.dirname(os.path.realpath(sys.argv[0])) != sys.path[0]:
            os.execv(sys.executable, sys.orig_argv)
        with contextlib.suppress(OSError):
            tls_context()
        return True


def serve_commands() -> None:
    importlib.import_module("psycopg2")
    gc.freeze()
    with contextlib.suppress(FileNotFoundError):
        os.remove(SOCKET)
    Server(SOCKET, Handler).serve_forever(poll_interval=60)
