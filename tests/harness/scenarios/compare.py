"""pgvigilctl compare."""
import json
from typing import Any

from lab.cluster import Node

EQUAL, FAILED, DIFFERENT, INCOMPLETE = 0, 1, 3, 4


def compare(node: Node, *argv: str, timeout: float = 200) -> tuple[int, Any]:
    """The exit status and the report, which is None if the comparison did not begin."""
    said = node.exec("sh", "-c", 'pgvigilctl compare -f json "$@"; echo $?', "sh", *argv, timeout=timeout)
    report, _, status = said.rpartition("\n")
    return int(status), json.loads(report or "null")


def tables(report: Any, result: str) -> dict[str, Any]:
    return {entry["table"] or entry["database"]: entry for entry in report["tables"] if entry["result"] == result}
