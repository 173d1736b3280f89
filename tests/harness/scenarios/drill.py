"""pgvigilctl drill."""
import concurrent.futures
import json
import secrets
from typing import Any

from lab.cluster import Node, wait_for
from lab.pooler import APP, APP_PASSWORD

PASSED, FAILED, UNCHECKED = 0, 1, 4


def uri_of(*addresses: str, database: str = "postgres") -> str:
    several = "?target_session_attrs=read-write" if len(addresses) > 1 else ""
    return f"postgresql://{APP}:{APP_PASSWORD}@{','.join(addresses)}/{database}{several}"


class Drill:
    """A drill that runs in the background on `node`."""

    def __init__(self, node: Node, uri: str, *argv: str, duration: int = 250) -> None:
        self.node, self.files = node, f"/tmp/drill-{secrets.token_hex(4)}"
        script = ('cat >$0.uri; pgvigilctl drill --uri-file $0.uri -f json "$@" 2>$0.log &'
                  ' echo $! >$0.pid; wait $!; echo $?')
        self.running = concurrent.futures.ThreadPoolExecutor(1).submit(
            node.exec, "sh", "-c", script, self.files, f"--duration={duration}", *argv, stdin=uri, timeout=400)
        wait_for("the drill's start", lambda: self.running.done() or "Writing" in self.log(), 60, 0.3)
        assert "Table: " in self.log(), self.log()
        self.table = self.log().partition("Table: ")[2].split()[0]

    def log(self) -> str:
        return self.node.exec("cat", f"{self.files}.log", check=False)

    def rows(self, server: Node) -> set[int]:
        return {number for number, in server.sql(f"select n from {self.table}")}

    def wait_writes(self, server: Node) -> None:
        before = len(wait_for("the drill's rows", lambda: self.rows(server), 60, 0.2))
        wait_for("the drill's writes", lambda: len(self.rows(server)) > before + 5, 60, 0.2)

    def interrupt(self) -> tuple[int, Any]:
        self.node.exec("sh", "-c", f"kill -INT $(cat {self.files}.pid)")
        return self.result()

    def result(self) -> tuple[int, Any]:
        """The exit status and the report."""
        report, _, status = self.running.result().rpartition("\n")
        assert report and APP_PASSWORD not in report + self.log(), self.log()
        return int(status), json.loads(report)
