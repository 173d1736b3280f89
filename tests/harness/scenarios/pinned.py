"""Writers that stay with one member."""
import os
import threading
import time
from typing import Any

import psycopg2

from lab.cluster import PASSWORDS, Node, wait_for
from lab.docker import CommandFailed, pid_of
from scenarios import Context

LOCAL = "-c synchronous_commit=local"


class Pinned:
    """Commits, `pause` seconds apart, while its node accepts anything, until stop(), or until it has `enough` commits.
    It connects through the node's Unix socket, which no cut of the network reaches."""

    def __init__(self, node: Node, enough: int | None = None, pause: float = 0) -> None:
        self.node, self.enough, self.pause = node, enough, pause
        self.root = "/proc/0"
        self.acks: list[float] = []  # when each was acknowledged
        self.timelines: list[int] = []  # and the timeline it was written to
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._write, daemon=True)
        self.thread.start()

    def _done(self) -> bool:
        return self.ending.is_set() or (self.enough is not None and len(self.acks) >= self.enough)

    def _socket(self) -> str:
        """Where its node's sockets lie as this process sees them; the path is another after each start of the node."""
        if not os.path.exists(self.root):
            pid = pid_of(self.node.container)
            if pid == 0:
                raise CommandFailed(f"{self.node} does not run")
            self.root = f"/proc/{pid}"
        return f"{self.root}/root/tmp"

    def _write(self) -> None:
        while not self._done():
            try:
                connection = psycopg2.connect(host=self._socket(), user="postgres", password=PASSWORDS["postgres"],
                                              dbname="postgres", connect_timeout=2, options=LOCAL)
                connection.autocommit = True
                with connection.cursor() as cursor:
                    while not self._done():
                        self._commit(cursor)
            except psycopg2.Error:
                self.ending.wait(0.005)
            except CommandFailed:
                self.ending.wait(0.2)

    def _commit(self, cursor: Any) -> None:
        try:
            cursor.execute("insert into pinned values (%s, %s) returning pg_walfile_name(pg_current_wal_insert_lsn())",
                           (self.node.name, len(self.acks)))
            at = time.monotonic()
            self.timelines.append(int(cursor.fetchone()[0][:8], 16))
            self.acks.append(at)
            if self.pause:
                self.ending.wait(self.pause)
        except psycopg2.errors.ReadOnlySqlTransaction:
            self.ending.wait(max(0.002, self.pause))  # on the same connection: a promotion opens it for writes

    def stop(self) -> None:
        self.ending.set()
        self.thread.join(10)


class SideBySide:
    """A pinned writer on the primary and one on the standby that is to take over; at no time do both commit."""

    def __init__(self, context: Context, old: Node, new: Node) -> None:
        old.sql("create table pinned(node text, number bigint)")
        wait_for(f"the table on {new}", lambda: new.sql("select count(*) from pinned"), 10)
        self.old, self.new = Pinned(old), Pinned(new, enough=100)
        context.more.append(self.stop)
        wait_for("the pinned writer writes", lambda: len(self.old.acks) > 100, 10)
        assert not self.new.acks, f"{new} accepts writes beside {old}"

    def stop(self) -> None:
        self.old.stop()
        self.new.stop()

    def judge(self) -> str:
        """The old primary's last commit, at any level, came before the new one's first; what is to be said of it."""
        self.stop()
        assert self.new.acks, f"{self.new.node} accepted nothing"
        apart = self.new.acks[0] - self.old.acks[-1]
        assert apart > 0, f"{self.old.node} committed {-apart:.3f} s after the first commit on {self.new.node}"
        return f"old stopped {apart:.2f} s before the new one's first commit"
