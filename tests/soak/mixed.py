"""A round of maintenance that goes wrong: a pause, a delay, changed limits, manual failovers and killed sidecars."""
import contextlib
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator

from lab.cluster import Node, Timeout, wait_for
from lab.docker import CommandFailed
from lab.proc import SIDECAR

from .actions import LIMITS, attempt_promptly, begin_pause, edit_config, end_pause
from .configuration import LONG_DELAY_S
from .deployment import Site
from .faults import POSTMASTER
from .history import Event
from .kinds import CLUSTER, MIXED, insist, kind
from .remedies import successors

Move = Callable[[], str]


class Maintenance:
    def __init__(self, site: Site, dice: random.Random) -> None:
        self.site, self.dice = site, dice
        self.leader: Node = site.cluster.wait_leader()  # the last one that was seen
        self.away: list[Node] = []

    def draw_moves(self) -> list[Move]:
        """The preparations usually come before the troubles."""
        dice = self.dice
        preparations = [move for move, share in ((self.pause, 0.8), (self.delay, 0.5), (self.change_limit, 0.8))
                        if dice.random() < share]
        troubles = dice.choices([[self.fail_over], [self.lose_leader], [self.lose_leader, self.fail_over],
                                 [self.lose_standby], [self.restart], [self.change_limit]],
                                [3, 2, 4, 1, 1, 1], k=dice.choice([1, 1, 2, 2, 3]))
        dice.shuffle(preparations)
        late = preparations[-1:] if dice.random() < 0.25 else []
        return [*(move for move in preparations if move not in late), *troubles[0], *late,
                *(move for moves in troubles[1:] for move in moves)]

    def play(self, move: Move) -> None:
        name = self._key_holder()
        self.leader = next((node for node in self.site.data if node.name == name), self.leader)
        victim, after_s = self.dice.choice(self.site.data), self.dice.uniform(0, 1)
        killer = threading.Timer(after_s, self.kill_sidecar, [victim])
        if kills := self.dice.random() < 0.3:
            killer.start()
        self.site.log(f"{move.__name__.replace('_', ' ')}: {move()}")
        time.sleep(self.dice.choice([0, 0.3, 1]))
        if kills:
            killer.join()

    def end_faults(self) -> None:
        site, delayed = self.site, list(self.site.delays)
        site.delays.clear()
        for node in delayed:
            self._configure(node)
        for node in self.away:
            site.start(node)
            site.held.discard(f"{node} power")

    def _note(self, what: str, node: Node, *, planned: bool) -> None:
        now = time.monotonic()
        self.site.round.events.append(Event(what, node.name, now, now, disrupts=what != "pause", planned=planned))

    def _key_holder(self) -> str:
        return self.site.etcdctl("get", "--print-value-only", "/service/demo/leader")

    def _standbys(self) -> list[Node]:
        return [node for node in self.site.data if node is not self.leader]

    def _configure(self, node: Node) -> None:
        node.configure(self.site.cluster.config_of(node))
        if node not in self.away:
            insist(f"the reload of {node}", lambda: self.site.ctl("reload", "--force", node.name))

    def _command(self, node: Node, *argv: str) -> str:
        self._note(argv[0], node, planned=argv[0] != "failover")
        return attempt_promptly(self.site, *argv, "--force")

    # --- the moves ---

    def pause(self) -> str:
        self._note("pause", self.leader, planned=True)
        return "confirmed" if begin_pause(self.site) else "not confirmed"

    def delay(self) -> str:
        """Unlike the seed's delayed member, this one has no tags, so it can be synchronous and be promoted."""
        node = self.dice.choice([node for node in self._standbys() if node is not self.site.delayed])
        self.site.delays[node] = self.dice.choice([2, LONG_DELAY_S])
        self._configure(node)
        return f"{node}, by {self.site.delays[node]} s"

    def change_limit(self) -> str:
        site, before = self.site, self.site.max_connections
        site.max_connections = self.dice.choice([limit for limit in LIMITS if limit != before])
        edit_config(site, "-p", f"max_connections={site.max_connections}")
        standby = self.dice.choice(self._standbys())
        order = self.dice.choice([[self.leader]] * 4 + [[standby, self.leader], [self.leader, standby], [standby], []])
        return "; ".join([f"max_connections from {before} to {site.max_connections}",
                          *(self._command(node, "restart", node.name) for node in order if node not in self.away)])

    def restart(self) -> str:
        node = self.dice.choice(self.site.data)
        return f"{node} is away" if node in self.away else self._command(node, "restart", node.name)

    def fail_over(self) -> str:
        """Never so that it accepts a loss, unless the mode is asynchronous."""
        site, verb = self.site, self.dice.choice(["failover", "failover", "switchover"])
        if self.leader in self.away:
            verb = "failover"
            with contextlib.suppress(Timeout):
                wait_for("the end of the lease", lambda: self._key_holder() != self.leader.name,
                         3 * site.configuration.ttl, 0.3)
        named = site.synchronous_standbys()
        candidates = [node for node in successors(site)
                      if node is not self.leader and (site.mode == "off" or node.name in named)]
        if not candidates or (site.mode == "quorum" and named - {node.name for node in candidates}):
            return "no standby is known to have every commit"
        node = self.dice.choice(candidates)
        return self._command(node, verb, "--candidate", node.name)

    def lose_leader(self) -> str:
        return self._lose(self.leader)

    def lose_standby(self) -> str:
        return self._lose(self.dice.choice(self._standbys()))

    def _lose(self, node: Node) -> str:
        """Only one node is away at a time, so that etcd keeps its quorum."""
        way = self.dice.choice(["postmaster killed", "postmaster killed", "node lost", "node stopped"])
        if node in self.away:
            return f"{node} is away"
        if way == "postmaster killed" or self.away:
            self._note("postmaster killed", node, planned=False)
            return f"the postmaster of {node} is {'killed' if node.signal(POSTMASTER, signal.SIGKILL) else 'down'}"
        self._note(way, node, planned=way == "node stopped")
        self.site.held.add(f"{node} power")
        self.away.append(node)
        (node.kill if way == "node lost" else node.stop)()
        return f"{node}, {way}"

    def kill_sidecar(self, node: Node) -> None:
        with contextlib.suppress(CommandFailed):
            if node.signal(SIDECAR, signal.SIGKILL):
                self._note("sidecar killed", node, planned=False)
                self.site.log(f"the sidecar of {node} is killed")


@kind(MIXED, targets=CLUSTER, alone=True, disrupts=False, planned=True)
def mixed(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    """Each move records its own event. trial.py ends a pause that is left in place, once the cluster is whole."""
    maintenance, stays_paused = Maintenance(site, dice), dice.random() < 0.75
    for move in maintenance.draw_moves():
        maintenance.play(move)
    maintenance.end_faults()
    if site.paused and not stays_paused:
        end_pause(site)
    yield "every fault has ended" + ", and the pause stays" * site.paused
