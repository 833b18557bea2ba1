"""Archives the WAL that a new primary received as a standby. PostgreSQL leaves that to the previous primary, which may have died first."""
from __future__ import annotations

import contextlib
import glob
import os
import struct
import sys

from clients import DATA, Failure
from repository import LOOKUP_SECONDS, SEGMENT_BITS, Contents, Repository, parse_history, parse_segment


def read_history(path: str) -> list[tuple[int, int]]:
    with open(path) as file:
        return parse_history(file.read())


def is_written(name: str) -> bool:
    """A recycled file has the address of another segment in its header (xlp_pageaddr in xlog_internal.h)."""
    with contextlib.suppress(FileNotFoundError), open(f"{DATA}/pg_wal/{name}", "rb") as file:
        return file.read(16)[8:] == struct.pack("Q", parse_segment(name)[1] << SEGMENT_BITS)
    return False


def find_unarchived(repository: Repository, history_file: str) -> list[str]:
    """Returns the complete segments of the earlier timelines that are in pg_wal but not in the archive, from the oldest backup on."""
    history = read_history(f"{DATA}/pg_wal/{history_file}")
    backups, directory = repository.backups()
    if not backups or not history:
        return []
    contents = Contents(backups, {}, int(history_file[:8], 16), history)
    numbers = range(parse_segment(backups[0]["archive"]["start"])[1], history[-1][1] >> SEGMENT_BITS)
    local = {contents.segment_name(number) for path in glob.glob(f"{DATA}/pg_wal/{'[0-9A-F]' * 24}")
             if (number := parse_segment(os.path.basename(path))[1]) in numbers}
    stored = {file.partition("-")[0] for prefix in {name[:16] for name in local}
              for file in repository.list(f"{directory}/{prefix}", timeout=LOOKUP_SECONDS)}
    return sorted(filter(is_written, local - stored))


def queue(repository: Repository, history_file: str) -> None:
    """Hands the missing segments to the server's archiver. A failure must not hold up the segments of the new timeline."""
    try:
        for name in find_unarchived(repository, history_file):
            open(f"{DATA}/pg_wal/archive_status/{name}.ready", "a").close()
            with contextlib.suppress(FileNotFoundError):
                os.remove(f"{DATA}/pg_wal/archive_status/{name}.done")
            print(f"Archiving WAL segment {name}, which the previous primary did not archive.", file=sys.stderr)
    except (Failure, OSError) as error:
        print(f"Cannot look for WAL that the previous primary did not archive: {error}", file=sys.stderr)


def precedes_promotion(name: str) -> bool:
    """Two members may archive such a segment. Their copies have the same records, but a standby that lost its connection after a segment
    switch has stale bytes in place of the padding."""
    if len(name) != 24:
        return False
    timeline, number = parse_segment(name)
    return any(number < dict(read_history(path)).get(timeline, 0) >> SEGMENT_BITS for path in glob.glob(f"{DATA}/pg_wal/*.history"))
