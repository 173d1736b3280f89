"""Connections to PostgreSQL on which every wait is bounded, even if the server is stopped or its disk hangs."""
import contextlib
import select
import time
from typing import Any, Self

import psycopg2
import psycopg2.extensions

from .cluster import PASSWORDS

Rows = list[tuple[Any, ...]]


def parameters(node: Any) -> dict[str, Any]:
    return {"host": node.ip, "port": node.pg_port, "user": "postgres", "password": PASSWORDS["postgres"],
            "dbname": "postgres", "tcp_user_timeout": 3000, "keepalives_idle": 1, "keepalives_interval": 1,
            "keepalives_count": 3}


class Session:
    """An autocommit connection. A timeout raises psycopg2.OperationalError, like any other failure."""

    def __init__(self, node: Any, timeout: float = 5, **more: Any) -> None:
        self.node = node
        self.connection = psycopg2.connect(async_=True, **{**parameters(node), **more})
        try:
            self._wait(timeout)
        except psycopg2.Error as error:
            raise psycopg2.OperationalError(f"{node}: {str(error).strip().splitlines()[0]}") from None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with contextlib.suppress(psycopg2.Error):
            self.connection.close()

    def _wait(self, timeout: float) -> None:
        deadline = time.monotonic() + timeout
        while (state := self.connection.poll()) != psycopg2.extensions.POLL_OK:
            poller = select.poll()
            poller.register(self.connection.fileno(),
                            select.POLLIN if state == psycopg2.extensions.POLL_READ else select.POLLOUT)
            if not poller.poll(max(0, deadline - time.monotonic()) * 1000):
                self.connection.close()
                raise psycopg2.OperationalError(f"no response within {timeout} s")

    def query(self, sql: str, *arguments: Any, timeout: float = 10) -> Rows:
        cursor = self.connection.cursor()
        cursor.execute(sql, arguments or None)
        self._wait(timeout)
        return list(cursor.fetchall()) if cursor.description else []

    def send(self, sql: str) -> None:
        """Starts a query whose result is never read. The session can only be closed afterwards."""
        self.unread = self.connection.cursor()
        self.unread.execute(sql)

    def value(self, sql: str, *arguments: Any, timeout: float = 10) -> Any:
        return self.query(sql, *arguments, timeout=timeout)[0][0]

    def commit(self, sql: str, *arguments: Any, timeout: float = 60) -> Rows:
        """Runs a statement that commits. One that returns with a warning is not acknowledged, and raises an error."""
        del self.connection.notices[:]
        rows = self.query(sql, *arguments, timeout=timeout)
        if any(notice.startswith("WARNING") for notice in self.connection.notices):
            raise psycopg2.OperationalError(self.connection.notices[-1])
        return rows
