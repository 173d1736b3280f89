"""Part of check 3: "pgvigilctl compare" runs during the faults, and must find no difference."""
import threading

from lab.docker import CommandFailed
from scenarios.compare import compare, tables

from .deployment import Site
from .history import Finding

INTERVAL_S = 10


class CompareWatch:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.equal = 0
        self.damaged = False  # the round damages a file, so a difference is true
        self.suspended = True  # its reads on the primary would repair the copies that a fork has left wrong
        self.different: list[object] = []
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def check(self) -> None:
        if self.different:
            raise Finding(3, f"pgvigilctl compare reports {self.different[0]}")

    def finish(self) -> None:
        assert self.thread.is_alive(), "the comparisons have stopped"
        self.ending.set()
        self.thread.join(90)
        able = self._compare()
        self.check()
        assert self.equal or not able, "pgvigilctl compare has never checked a table"

    def _run(self) -> None:
        while not self.ending.wait(INTERVAL_S):
            if not self.suspended:
                self._compare()

    def _compare(self) -> bool:
        """False if no member that runs has the subcommand."""
        damaged = self.damaged
        for node in self.site.data:
            try:
                _, report = compare(node, "--database", "postgres", "--timeout", "5", timeout=60)
            except (CommandFailed, ValueError):
                continue
            if report and not (damaged or self.damaged):
                self.equal += report["summary"]["equal"]
                self.different += tables(report, "different").values()
            return True
        return False
