"""Check 5: compares the verdict of "pgvigilctl doctor" with what a new client finds, all through the run."""
import threading
import time

import psycopg2

from .deployment import Site
from .history import Sample
from .session import Session, query
from .workload import Workload

INTERVAL_S = 3
HARMLESS = ("postgres-crashed", "old-data")  # these findings explain no present problem


def delay_s(ttl: int) -> int:
    return 2 * ttl + 10


class DoctorWatch:
    def __init__(self, site: Site, workload: Workload) -> None:
        self.site, self.workload = site, workload
        self.samples: list[Sample] = []
        self.reports = 0
        self.newest: dict[str, int] = {}  # the newest probe row that each standby had in the previous sample
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def check_ran(self) -> None:
        """Otherwise check 5 could not have failed."""
        assert self.thread.is_alive() and self.reports, "doctor has never reported; see doctor.log"

    def stop(self) -> None:
        self.ending.set()
        self.thread.join(60)

    def _run(self) -> None:
        while not self.ending.wait(INTERVAL_S):
            findings = self._findings()
            problem = None if findings else self._problem()
            self.samples.append(Sample(time.monotonic(), not findings, problem))
            if findings:
                self.newest.clear()
            with open(self.site.logs / "doctor.log", "a") as file:
                print(time.strftime("%H:%M:%S", time.gmtime()), findings or f"no problems; a client finds: {problem}",
                      file=file)

    def _findings(self) -> str:
        status, findings = self.site.findings()
        if not status:
            return "no report"
        self.reports += 1
        found = [f"{each['check']}/{each['code']} {each['member']}" for each in findings
                 if each["code"] not in HARMLESS]
        return f"{status}: {', '.join(found)}" if found else ""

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
            if node in (primary, self.site.delayed, self.site.blocked, *self.site.delays):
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
