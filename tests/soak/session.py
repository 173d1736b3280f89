"""Sessions of the test's own superuser, whose password is never rotated."""
from typing import Any

from lab import session

USER, PASSWORD = "soak", "demo-soak"
LOGIN = {"user": USER, "password": PASSWORD}
LOCAL = "-c synchronous_commit=local"


def parameters(node: Any) -> dict[str, Any]:
    return {**session.parameters(node), **LOGIN}


class Session(session.Session):
    def __init__(self, node: Any, timeout: float = 5, **more: Any) -> None:
        super().__init__(node, timeout, **{**LOGIN, **more})


def query(node: Any, sql: str, *arguments: Any, timeout: float = 10) -> session.Rows:
    with Session(node) as connected:
        return connected.query(sql, *arguments, timeout=timeout)
