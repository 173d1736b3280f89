"""Failovers that discard WAL which the lost primary, and often a standby, has already applied."""
import contextlib
import random
import signal
import time
from collections.abc import Iterator

import psycopg2

from lab.cluster import Node, Timeout, wait_for
from lab.proc import SIDECAR

from . import second_site, transfers
from .data_faults import POSTGRES, writable
from .deployment import Site
from .faults import stopped
from .history import SEGMENT_BYTES, Event
from .kinds import CLUSTER, FORK, kind
from .session import LOCAL, Session, query

PORTS = (5432, 8008)  # etcd is not affected
# What happens to the standby that is ahead. The successor can fetch its WAL only if it runs on.
FATES = ("runs on", "is unreachable", "is unreachable", "crashes", "is stopped", "is lost")
# Where the fork lies in its segment, with a standby cluster. The clients' next records cross the end of the last page.
PLACES = ("at the start", "in the first page", "anywhere", "anywhere", "in the last page")
PAD = """select pg_logical_emit_message(true, 'pad', repeat('x', greatest(0,
    (%s - (pg_current_wal_insert_lsn() - '0/0') %% %s) * %s)::int))"""
PAYLOAD_SHARE = 1 - 24 / 8192  # of a page of WAL
RECEIVED = "select greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'"
RECORD_TYPES = """select "resource_manager/record_type"
    from pg_get_wal_stats('0/0'::pg_lsn + %s, pg_current_wal_flush_lsn(), true) where count > 0"""
FORKED_AT = r"""select substring(pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history')
    from '\t(\S+)\t[^\t]*$')::pg_lsn - '0/0'"""


def if_possible() -> contextlib.suppress:
    """The members react to the fault while it is being staged. The round's result says what came of it."""
    return contextlib.suppress(psycopg2.Error, Timeout)


class Fork:
    def __init__(self, site: Site, dice: random.Random) -> None:
        self.site, self.dice, self.primary = site, dice, writable(site)
        self.fate, self.node_lost = dice.choice(FATES), dice.random() < 0.4
        self.second_crash, self.restartpoint = dice.random() < 0.2, dice.random() < 0.3
        self.checkpoint_before, self.checkpoint_after = dice.random() < 0.8, dice.random() < 0.15
        self.cut_s, shape = dice.uniform(0.2, 1.5), dice.random()
        self.standbys = [node for node in site.data if node is not self.primary]
        self.place = dice.choice(PLACES) if site.second_site else ""
        # The members of the standby cluster that are down from before the fork until the remote has a new primary.
        self.down = dice.sample(site.second_site, dice.choice([0, 0, 1, 2, 2])) if site.second_site else []
        share = 0.8 if site.configuration.archive == "push" else 0.4  # other successors fetch that segment
        self.archives_discarded = site.configuration.site_restores and dice.random() < share
        self.streaming_site = [node for node in site.second_site if site.configuration.site_streams and not self.down]
        self.ahead = self._choose_ahead() if shape < 0.8 else None
        spared: list[Node | None] = [*site.second_site] if self.ahead in site.second_site else [self.ahead]
        self.behind = [node for node in self.standbys + self.streaming_site if node not in spared and shape < 0.93]
        costs_quorum = self.fate in ("is stopped", "is lost") and {self.primary, self.ahead} <= set(site.cluster.voters)
        # An asynchronous primary that only crashes restarts in place.
        self.node_lost = (self.node_lost or site.mode == "off") and not costs_quorum
        self.received: dict[Node, int] = {}
        self.record_types: set[str] = set()

    def __str__(self) -> str:
        return (f"{self.primary} {'is lost' if self.node_lost else 'crashes'}, cut off from {self.behind}"
                + (f"; {self.ahead} is ahead and {self.fate}" if self.ahead else "")
                + (f"; its place in the segment: {self.place}" if self.place else "")
                + ("; it archives that segment first" if self.archives_discarded else ""))

    def _choose_ahead(self) -> Node | None:
        """If possible one that the election does not need. Another must be left that can be promoted."""
        site = self.site
        named = (site.key("sync").get("sync_standby") or "").split(",")
        possible = [node for node in self.standbys if set(self.standbys) - {node, site.delayed}] + self.streaming_site
        return self.dice.choice([node for node in possible if node.name not in named] or possible) if possible else None

    def _await_replay(self, nodes: list[Node], timeout: float) -> None:
        (end,), = query(self.primary, "select pg_current_wal_flush_lsn()")
        for node in set(nodes) - {self.site.delayed}:
            with if_possible():
                wait_for("replay", lambda n=node: query(n, "select pg_last_wal_replay_lsn() >= %s", end)[0][0], timeout)

    def begin_transfers(self, opened: transfers.Transfers) -> None:
        """One that spans the checkpoint can force a clone, which would hide every other fault, so not all forks have
        one."""
        kinds = self.dice.sample([True, False] * 3, 6)
        early = self.dice.choice([0, 0, 2, 5])
        for prepare in kinds[:early]:
            opened.begin(prepare)
        if self.checkpoint_before:
            query(self.primary, "checkpoint", timeout=120)
        for prepare in kinds[early:]:
            opened.begin(prepare)
        self._await_replay(self.standbys, 10)

    @contextlib.contextmanager
    def placed(self) -> Iterator[None]:
        """The standbys have all WAL up to the drawn place, and no client writes until the end of the context."""
        if not self.place:
            yield
            return
        offset = {"at the start": 0, "in the first page": 0, "anywhere": self.dice.randrange(SEGMENT_BYTES),
                  "in the last page": SEGMENT_BYTES - self.dice.randrange(300, 4000)}[self.place]
        self.site.idle = True
        try:
            time.sleep(0.7)
            (now,), = query(self.primary, "select (pg_current_wal_insert_lsn() - '0/0') %% %s", SEGMENT_BYTES)
            if offset < now:
                query(self.primary, "select pg_switch_wal()")
            if self.place != "at the start":
                with Session(self.primary, options=LOCAL) as session:
                    session.query(PAD, offset, SEGMENT_BYTES, PAYLOAD_SHARE, timeout=60)
            self._await_replay(self.standbys + self.streaming_site, 10)
            yield
        finally:
            self.site.idle = False

    def cut(self) -> None:
        hidden = [self.ahead] if self.ahead and self.fate in ("is unreachable", "crashes") else []
        for node in self.behind:
            node.cut_ports([self.primary, *hidden], PORTS)

    def diverge(self, opened: transfers.Transfers) -> None:
        until = time.monotonic() + self.cut_s
        opened.end_half()
        if self.ahead:
            self._await_replay([self.ahead], 1)
            with if_possible():
                query(self.ahead, transfers.TOTAL, timeout=1)  # sets hint bits
        for node in [self.primary] * self.checkpoint_after + [self.ahead] * self.restartpoint:
            with if_possible():
                if node:
                    query(node, "checkpoint", timeout=1)
        time.sleep(max(0, until - time.monotonic()))
        if self.archives_discarded:
            with if_possible():
                second_site.archive_segment(self.site, self.primary, 3)
        for node in self.standbys + self.streaming_site:
            with if_possible():
                self.received[node] = int(query(node, RECEIVED, timeout=1)[0][0])
        if common := max((self.received.get(node, 0) for node in self.behind), default=0):
            self.record_types = {name for name, in query(self.primary, RECORD_TYPES, common, timeout=1)}

    def strike(self) -> None:
        if self.ahead and self.fate == "is stopped":
            self.ahead.stop()
        elif self.ahead and self.fate == "is lost":
            self.ahead.kill()
        elif self.ahead and self.fate == "crashes":
            self.ahead.signal(POSTGRES, signal.SIGKILL)
        if self.node_lost:
            self.primary.kill()
        else:
            self.primary.signal(POSTGRES, signal.SIGKILL)

    def await_successor(self) -> Node | None:
        """None if the election has to wait for a member that is away."""
        def promoted() -> Node | None:
            for node in self.standbys:
                with contextlib.suppress(OSError):
                    if node.running and node.rest("/primary", timeout=1)[0] == 200:
                        return node
            return None
        with if_possible():
            successor: Node = wait_for("a successor", promoted, self.site.configuration.ttl + 8, 0.2)
            self._note_roles(successor)
            return successor
        return None

    def _note_roles(self, successor: Node) -> None:
        (fork,), = wait_for("the fork", lambda: query(successor, FORKED_AT), 5, 0.2)
        round_ = self.site.round
        if self.place:
            self.site.log(f"the fork is at byte {fork % SEGMENT_BYTES} of its segment")
        round_.ahead = {node.name for node, end in self.received.items() if end > fork}
        if successor not in self.behind or successor not in self.received:
            return
        if fork <= max(self.received.get(node, 0) for node in self.behind):
            round_.discarded = self.record_types
        elif self.ahead and self.ahead.name not in round_.ahead:
            round_.caught_up_with = self.ahead.name

    def start_site(self, successor: Node | None) -> None:
        """At once, or when the archive has the new history file, or also the new timeline's first segment. Only then
        does PostgreSQL alone replay nothing that was discarded: it takes a missing segment from the old timeline."""
        waits_for = self.dice.choice(["nothing", "history", "segment", "segment"])
        if successor and self.site.configuration.site_restores and waits_for != "nothing":
            with if_possible():
                (segment,), = query(successor, "select pg_walfile_name(pg_current_wal_lsn())")
                second_site.await_archived(self.site, f"{segment[:8]}.history", 20)
                if waits_for == "segment":
                    second_site.archive_segment(self.site, successor, 20)
                    self.site.round.site_slept = len(self.down) == len(self.site.second_site) and not self.second_crash
        second_site.bring_up(self.site, self.dice)
        self.site.log(f"{self.down} started, after waiting for {waits_for} in the archive")

    def check_site_follows(self, successor: Node) -> None:
        """While the lost host is still away."""
        for node in self.behind:
            node.heal()
        self.site.remedies += second_site.Following(self.site, successor).wait()
        self.site.log(f"the standby cluster follows {successor} without {self.primary}")

    def restore(self) -> None:
        for node in self.behind:
            node.heal()
        for member in (self.ahead, self.primary):
            if member and not member.running:
                self.site.start(member)

    @contextlib.contextmanager
    def repair_held_up(self) -> Iterator[None]:
        if self.site.name_server:
            self.site.name_server.delay = None
            yield
            self.site.name_server.delay = 0
        elif self.ahead and self.ahead.running:
            with stopped(self.ahead, SIDECAR):
                yield
        else:
            yield


@kind(FORK, targets=CLUSTER, alone=True)
def fork_timeline(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    fork = Fork(site, dice)
    with transfers.Transfers(fork.primary, dice) as opened:
        fork.begin_transfers(opened)
        if fork.down:
            site.log(second_site.take_down(fork.down, dice))
        with fork.placed():
            fork.cut()
        with if_possible():
            fork.diverge(opened)
        fork.strike()
    yield str(fork)
    successor = fork.await_successor()
    site.log(f"{successor} is promoted" if successor else "no standby is promoted while the fault lasts")
    if successor:
        with if_possible():
            transfers.finish(successor, dice, 0.5)
    if fork.down:
        fork.start_site(successor)
    if successor and site.second_site and fork.node_lost and not fork.second_crash and dice.random() < 0.5:
        fork.check_site_follows(successor)
    if successor and successor is not fork.ahead and fork.second_crash:
        with fork.repair_held_up():
            fork.restore()
            time.sleep(dice.uniform(2, 6))
            successor.signal(POSTGRES, signal.SIGKILL)
            site.round.events.append(Event("postmaster killed", successor.name, time.monotonic(), time.monotonic(),
                                           disrupts=True, planned=False))
            site.log(f"{successor} crashes while the repair is held up")
            time.sleep(dice.uniform(0, 3))
    else:
        time.sleep(dice.uniform(0, 1.5))
        fork.restore()
        time.sleep(1)  # the rewinds begin under load
