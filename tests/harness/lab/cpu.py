"""The CPU time of one case: that of its containers, and that of this process and its children.

A container's counter disappears when it stops, so its last second can be missing. Docker's daemons are not counted."""
import contextlib
import os
import threading
from pathlib import Path

from . import engine_api


def container_seconds(pid: int) -> float:
    cgroup = Path(f"/proc/{pid}/root/sys/fs/cgroup")
    try:
        return int((cgroup / "cpuacct/cpuacct.usage").read_text()) / 1e9
    except FileNotFoundError:  # cgroup v2, where the first line is usage_usec
        return int((cgroup / "cpu.stat").read_text().split()[1]) / 1e6


def _own_seconds() -> float:
    return sum(os.times()[:4])


class CpuMeter:
    def __init__(self, cluster: str, has_containers: bool) -> None:
        self.cluster = cluster
        self.began = _own_seconds()
        self.pids: dict[str, int] = {}
        self.seconds: dict[tuple[str, int], float] = {}  # for each start of a container
        self.ending = threading.Event()
        self.thread = threading.Thread(target=self._run if has_containers else None, daemon=True)
        self.thread.start()

    def _run(self) -> None:
        last = False
        while not last:
            last = self.ending.wait(1)
            with contextlib.suppress(engine_api.CommandFailed):
                for each in engine_api.labelled("/containers/json", "pgvigil"):
                    if each["State"] == "running" and f"{each['Labels']['pgvigil']}-".startswith(f"{self.cluster}-"):
                        self._sample(each["Id"])

    def _sample(self, container: str) -> None:
        pid = self.pids.pop(container, 0) or engine_api.state(container)["Pid"]
        with contextlib.suppress(OSError):
            self.seconds[container, pid] = container_seconds(pid)
            self.pids[container] = pid

    def stop(self) -> None:
        """Takes the last sample. Call it before the containers are removed."""
        self.ending.set()
        self.thread.join(10)

    def containers(self) -> float:
        return sum(self.seconds.copy().values())

    def harness(self) -> float:
        return _own_seconds() - self.began
