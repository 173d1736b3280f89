"""Cases share the CPU. Where no time is measured, the harness polls less often and the members use less of it."""
import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import Any

PAUSE_S = 0.02
SLOW_WRITE_S = 0.25
REST_S = 0.05

relaxed = False
cheap_logins = False
_case_acts = threading.Event()  # clear while the case is in a long wait
_case_acts.set()


@contextlib.contextmanager
def long_wait() -> Iterator[None]:
    """Slows the writer. Its next commit follows the end of the wait at once, so the next fault meets commits."""
    if threading.current_thread() is not threading.main_thread() or not _case_acts.is_set():
        yield
        return
    _case_acts.clear()
    try:
        yield
    finally:
        _case_acts.set()


def rest_during_long_wait(may_rest: Callable[[], bool]) -> None:
    for _ in range(round(SLOW_WRITE_S / REST_S)):
        if not may_rest() or _case_acts.wait(REST_S):
            return


def poll_pause(waited: float, poll_took: float) -> float:
    """After the first second of a wait, an expensive poll is repeated less often."""
    return min(max(0.05, 10 * poll_took), 0.25) if relaxed and waited > 1 else 0.05


def docker_options() -> list[str]:
    """With more threads, an idle etcd spends much of its time on waking them."""
    return ["--env=GOMAXPROCS=1", "--env=GOGC=400"] if relaxed else []


def initdb_options() -> list[dict[str, str]]:
    """For PostgreSQL 16 and later. The default of 4096 iterations is most of the cost of a login."""
    return [{"set": "scram_iterations=64"}] if cheap_logins else []


def writer_options(own: dict[str, Any]) -> dict[str, Any]:
    """A case that asks for a higher rate keeps it while it waits."""
    return ({"pause": PAUSE_S, "poll": 0.2, "rests": own.get("pause", PAUSE_S) >= PAUSE_S} if relaxed else {}) | own
