"""Notes whether injected faults took effect, so that a case cannot pass because its fault did nothing."""
import re
import signal
import time
from typing import NamedTuple

from .docker import CommandFailed, in_network_of, pid_of

BRIEF_S = 3  # a shorter cut can fall between two packets


class Cut(NamedTuple):
    pid: int  # the rules disappear when the container stops
    began: float


class Faults:
    def __init__(self) -> None:
        self.cuts: dict[str, Cut] = {}
        self.effects: dict[str, bool] = {}

    def _note(self, fault: str, took_effect: bool) -> None:
        """A fault that is repeated until it hits has taken effect."""
        self.effects[fault] = self.effects.get(fault, False) or took_effect

    def signal_sent(self, container: str, pattern: str, number: int, processes: int) -> None:
        if number in (signal.SIGKILL, signal.SIGSTOP, signal.SIGQUIT):
            self._note(f"{signal.Signals(number).name} to {pattern} in {container} found no process", processes > 0)

    def cut_begins(self, container: str) -> None:
        self.cuts[container] = Cut(pid_of(container), time.monotonic())

    def expect_no_traffic(self, container: str) -> None:
        """The present cut proves that a route is no longer used, so it need not drop anything."""
        del self.cuts[container]

    def cut_ends(self, container: str) -> None:
        cut = self.cuts.pop(container, None)
        if cut is None or time.monotonic() - cut.began < BRIEF_S:
            return
        try:
            if pid_of(container) == cut.pid:
                self._note(f"the cut of {container} at {cut.began:.1f} dropped no packet", dropped(container) > 0)
        except CommandFailed:
            pass  # the container has stopped

    def ineffective(self) -> list[str]:
        for container in list(self.cuts):
            self.cut_ends(container)
        return [fault for fault, took_effect in self.effects.items() if not took_effect]


def dropped(container: str) -> int:
    """The packets that the present cut has dropped."""
    rules = in_network_of(container, "nft", "list", "table", "inet", "cut")
    return sum(map(int, re.findall(r"counter packets (\d+)", rules)))


injected = Faults()  # each cluster case begins with a new one
