"""The obstacles and notes of an import's plan, and the queries that find them."""
from __future__ import annotations

from clients import Failure, query

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Container, Iterable
    from typing import TypeAlias, TypedDict

    from clients import Connection

    class Obstacle(TypedDict):
        """dbimport.Obstacle in Go."""
        code: str
        message: str
        remedy: str

    # A code, a query for names, what is wrong with them, and the remedy. A note has neither a code nor a remedy.
    Rule: TypeAlias = tuple[str, str, str, str]

NAMES_PER_LINE = 20


def listed(names: Iterable[object]) -> str:
    texts = [str(name) for name in names]
    more = len(texts) - NAMES_PER_LINE
    return ", ".join(texts[:NAMES_PER_LINE]) + (f" and {more} more" if more > 0 else "")


def obstacle(code: str, message: str, remedy: str) -> Obstacle:
    return {"code": code, "message": message, "remedy": remedy}


class Findings:
    def __init__(self, waived: Container[str] = ()) -> None:
        self.waived = waived  # the codes that are only notes
        self.obstacles: list[Obstacle] = []
        self.notes: list[str] = []

    def add(self, code: str, names: Iterable[object], message: str, remedy: str = "") -> None:
        """It omits no name: a long list becomes several findings."""
        texts = sorted({str(name) for name in names})
        for first in range(0, len(texts), NAMES_PER_LINE):
            text = f"{message}: {listed(texts[first:first + NAMES_PER_LINE])}"
            if code and code not in self.waived:
                self.obstacles.append(obstacle(code, text, remedy))
            else:
                self.notes.append(text)

    def refuse(self, code: str, message: str, remedy: str) -> None:
        self.obstacles.append(obstacle(code, message, remedy))

    def note(self, names: Iterable[object], message: str) -> None:
        self.add("", names, message)

    def apply(self, connection: Connection, rules: list[Rule]) -> None:
        """It takes one round trip."""
        [row] = query(connection, "select " + ", ".join(f"array(select x::text from ({rule[1]}) s(x))" for rule in rules))
        for (code, _, message, remedy), names in zip(rules, row, strict=True):
            self.add(code, names, message, remedy)

    def require_no_obstacle(self) -> None:
        for found in self.obstacles:
            raise Failure(f"{found['message']}; {found['remedy']}")


def fails(connection: Connection, statement: str) -> bool:
    try:
        query(connection, f"begin; {statement}")
    except Failure:
        return True
    finally:
        query(connection, "rollback")  # this fails if the connection is the cause
    return False
