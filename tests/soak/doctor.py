"""Check 5: compares the verdict of "pgvigilctl doctor" with what a new client finds, all through the run."""
import threading
import time

import psycopg2

from lab.docker import CommandFailed

from .deployment import Site
from .history import Sample
from .session import Session, query
from .workload import Workload

INTERVAL_S = 3


def delay_s(ttl: int) -> int:
    return 2 * ttl + 10


class DoctorWatch:
    def __init__(self, site: Site, workload: Workload) -> None:
        self.site, self.workload = site, workload
        self.samples: list[Sample] = []
        self.newest: dict[str, int] = {}  # the newest probe row that each standby had in the previous sample
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def stop(self) -> None:
        self.ending.set()
        self.thread.join(60)

    def _run(self) -> None:
        while not self.ending.wait(INTERVAL_S):
            try:
                self.site.ctl("doctor", timeout=15)
            except CommandFailed:
                self.samples.append(Sample(time.monotonic(), False, None))
                self.newest.clear()
            else:
                self.samples.append(Sample(time.monotonic(), True, self._problem()))

    def _problem(self) -> str | None:
        primary = self.workload.primary
        try:
            with Session(primary) as session:
                ack = self.workload.insert(session, "probes", timeout=5)
                copies = session.value("select count(*) from pg_stat_replication where sync_state in ('sync', 'quorum')"
                                       " and flush_lsn - '0/0' >= %s", ack.lsn)
        except psycopg2.Error as error:
            return f"a new client cannot commit on {primary}: {str(error).strip()}"
        if not copies and "off" not in self.site.round.modes:
            return f"{primary} acknowledges commits that no synchronous standby has"
        problem = None
        for node in self.site.data:
            if node is primary or node is self.site.delayed:
                continue
            try:
                (newest,), = query(node, "select coalesce(max(id), 0) from probes", timeout=5)
            except psycopg2.Error as error:
                problem = f"the copy on {node} cannot be read: {str(error).strip()}"
                continue
            if newest < ack.row and newest == self.newest.get(node.name):
                problem = f"the copy on {node} does not advance"
            self.newest[node.name] = newest
        return problem
