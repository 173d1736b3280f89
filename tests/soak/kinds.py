"""What a schedule contains: faults (forks.py, faults.py, data_faults.py, second_site.py), actions (actions.py)
and both together (mixed.py)."""
import contextlib
import dataclasses
import random
from collections.abc import Callable, Iterator
from typing import Any

from lab.cluster import Node, wait_for

from .configuration import Configuration
from .deployment import Site

DATA_MEMBER = ("primary", "primary", "primary", "standby", "standby")
ANY_MEMBER = (*DATA_MEMBER, "witness")
CLUSTER = ("cluster",)  # the effect gets the witness, and ignores it
FORK = "fork"  # the kind of most rounds
MIXED = "mixed"

# Applies a fault or action, yields a description of the details, and undoes it.
Effect = Callable[[Site, Node, random.Random], Iterator[str]]


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    apply: Callable[[Site, Node, random.Random], contextlib.AbstractContextManager[str]]
    targets: tuple[str, ...] = DATA_MEMBER
    weight: float = 1
    lasts: bool = False  # it is undone after a while
    holds: str = ""  # steps that hold the same resource do not overlap; "{}" stands for the target
    needs: Callable[[Configuration], bool] = lambda _: True
    disrupts: bool = True  # it can interrupt a pg_rewind
    alone: bool = False  # with a second fault, docs/guarantees.md promises nothing
    planned: bool = False  # by itself it loses no commit, even in asynchronous mode
    tolerated: bool = False  # by itself it interrupts writes only briefly, in modes "on" and "quorum"


KINDS: dict[str, Kind] = {}


def kind(name: str, **properties: Any) -> Callable[[Effect], Effect]:
    def register(effect: Effect) -> Effect:
        KINDS[name] = Kind(name, contextlib.contextmanager(effect), **properties)
        return effect
    return register


def insist(what: str, action: Callable[[], object]) -> None:
    """Repeats an action until it succeeds, since another fault may have stopped the node or etcd."""
    def done() -> bool:
        action()
        return True
    wait_for(what, done, 240, 1)
