"""Loads certificates that have changed without a run of quorate, as after a renewal by cert-manager. PostgreSQL and the API read theirs
only on SIGHUP. etcd and all clients read the files for each connection."""
from __future__ import annotations

import threading
import time
from typing import TYPE_CHECKING, NoReturn

from clients import CA, CERT, Failure

if TYPE_CHECKING:
    from collections.abc import Callable

INTERVAL_SECONDS = 5


def reload_on_change(reload: Callable[[], None]) -> None:
    threading.Thread(target=watch, args=(reload, read()), daemon=True).start()


def watch(reload: Callable[[], None], loaded: bytes) -> NoReturn:
    """The kubelet replaces all files of a Secret at once."""
    while True:
        time.sleep(INTERVAL_SECONDS)
        try:
            if (current := read()) != loaded:
                reload()
                loaded = current
        except (OSError, Failure) as error:
            print(f"Cannot load the new certificate yet: {error}", flush=True)


def read() -> bytes:
    with open(CERT, "rb") as certificate, open(CA, "rb") as trusted:
        return certificate.read() + trusted.read()
