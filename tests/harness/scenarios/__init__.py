"""Set-ups, steps and checks that several files of cluster cases share."""
from collections.abc import Callable
from typing import Any, Protocol

from lab.cluster import Cluster, Node
from lab.writer import Writer

Config = dict[str, Any]
Row = tuple[str, int, int]  # a writer's member, lane and number


class Context(Protocol):
    """What these modules use of a running case (tests/integration/cases)."""

    case: Any
    cluster: Cluster
    writer: Writer
    more: list[Callable[[], object]]
    others: list[Any]

    def make(self, **options: Any) -> Cluster: ...
    def up(self, **options: Any) -> Cluster: ...
    def load(self, **options: Any) -> Writer: ...
    def settle(self, sync: bool = True, timeout: float = 90) -> Node: ...
    def check_primaries(self) -> None: ...
    def check_logs(self) -> None: ...
