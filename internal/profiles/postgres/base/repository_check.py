"""Checks a repository before a replica depends on it."""
from __future__ import annotations

import contextlib
import json
import re
import shutil

import scratch
from clients import Failure
from repository import LOOKUP_SECONDS, Repository

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import NotRequired, TypedDict

    from clients import ArchiveSettings

    class Check(TypedDict):
        """archive.Check in Go."""
        format_version: str
        id: str
        archive: ArchiveSettings
        cluster: str
        previous: NotRequired[str]
        last: NotRequired[bool]
        generation: NotRequired[str]


def find_problem(desired: ArchiveSettings, current: ArchiveSettings | None) -> str | None:
    """Runs in a replica, for a plan. It can try a new repository only if the pod already mounts its Secret."""
    options = desired["repository"]
    if not shutil.which("pgbackrest"):
        return "spec.archive needs pgBackRest, which the running image lacks; build it from docs/examples/postgres/Dockerfile"
    if options["type"] in ("posix", "cifs") and options["path"].split("/")[1] in ("tmp", "data", "dev", "run"):
        return f"the repository path {options['path']} is lost with the pod or its volume; mount a file system that all replicas share"
    if current and current["repository"] == options:
        return None
    try:
        if current and current["secret"] == desired["secret"]:
            Repository(desired).generations()
        else:
            check_options(desired)
    except Failure as failure:
        return f"the new repository does not work: {failure}"
    return None


def check_options(settings: ArchiveSettings) -> None:
    """pgBackRest parses the options before it finds that repo-get lacks its argument. Any missing option may be in the Secret."""
    assumed: dict[str, str] = {}
    while True:
        try:
            Repository(settings, secret=assumed).run("repo-get", timeout=LOOKUP_SECONDS)
            return
        except Failure as failure:
            missing = re.search(r"\[037\].*option: repo1-([\w-]+)", str(failure))
            if missing and missing[1] not in assumed:
                assumed[missing[1]] = "sha256" if missing[1].endswith("hash-type") else "/none" if missing[1].endswith("file") else "none"
            elif re.search(r"\[03[12]\]|has no repository option", str(failure)):
                raise
            else:
                return


def check_repository(text: str) -> None:
    """Runs in a temporary pod of each cluster in turn. Each writes a stanza, and reads that of the previous cluster, which proves that
    they share the repository and its passphrase."""
    check: Check = json.loads(text)
    settings, directory = check["archive"], f"check-{check['id']}"
    if problem := find_problem(settings, settings):
        raise Failure(problem)
    root = Repository(settings)
    root.generations()
    if generation := check.get("generation"):
        Repository(settings, generation).backups()
    is_needed = False
    try:
        if (previous := check.get("previous")) and not Repository(settings, directory, stanza=previous).backups()[1]:
            raise Failure(f"it lacks the files that cluster {previous} has just written. All clusters must use the same repository")
        scratch.initdb(scratch.SCRATCH, "--no-sync")
        own = Repository(settings, directory, stanza=check["cluster"])
        own.run("stanza-create", "--no-online", f"--pg1-path={scratch.SCRATCH}", timeout=LOOKUP_SECONDS)
        is_needed = not check.get("last")
    finally:
        if not is_needed:
            with contextlib.suppress(Failure):  # archiving works without that permission
                root.run("repo-rm", "--recurse", directory, timeout=LOOKUP_SECONDS)
