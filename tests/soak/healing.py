"""Check 2: waits until the cluster is whole, and meanwhile does what the members and doctor tell an operator to do."""
import contextlib
import json
import random
import time

import psycopg2

from lab.cluster import Node, wait_for
from lab.docker import CommandFailed

from . import transfers
from .actions import attempt_promptly
from .consumer import Consumer
from .deployment import Site
from .history import Ack, Event, Finding
from .remedies import IN_A_PAUSE, LIMIT_S, Progress, Source, command_in, note_command, read_messages, successors
from .second_site import Following
from .session import Session, query
from .workload import Workload, read_ledger

BOUND_S = 120  # from the end of the faults, or from the last remedy
SLOT_RESTART_S = 300  # between two restarts for the copy of one logical slot (docs/replication/slots.md)
PATIENCE_S = 20  # for which a message must stand before the operator acts on it
PAUSED_PATIENCE_S = 3  # a pause suspends most automatic repairs
MAXIMUM_REMEDIES = 6  # in a pause, each member may also need a start and a restart
CONFIGURATION_ALARMS = {"config-rejected", "config-invalid", "setting-ignored", "hba-rejected", "start-failed"}


class NotWhole(Exception):
    def __init__(self, text: str, member: Node | None = None) -> None:
        super().__init__(text)
        self.member = member  # the one that is behind


def require(condition: object, otherwise: str, member: Node | None = None) -> None:
    if not condition:
        raise NotWhole(otherwise, member)


def state_of(node: Node) -> tuple[bool, str]:
    try:
        (in_recovery, work_mem), = query(node, "select pg_is_in_recovery(), current_setting('work_mem')")
    except psycopg2.Error as error:
        raise NotWhole(str(error), node) from None
    return in_recovery, work_mem


class Healing:
    def __init__(self, site: Site, workload: Workload, consumers: list[Consumer]) -> None:
        self.site, self.workload, self.consumers = site, workload, consumers
        self.marker: Ack | None = None  # a commit from after the faults
        self.acks: list[Ack] = []  # the commits that were acknowledged before `rows` was read
        self.rows: set[int] = set()  # on the primary of the whole cluster
        self.since: dict[Source, float] = {}
        self.dice = random.Random(len(site.round.events))
        self.resumed: dict[Node, int | None] = {}  # the postmasters that were sent a statement
        self.remedies: list[str] = []
        self.ended_timelines: set[int] = set()  # by a remedy, which must lose none of their commits in any mode
        self.progress = Progress()
        self.began = time.monotonic()
        self.deadline = self.began + BOUND_S

    def wait(self) -> tuple[Node, Ack]:
        """Returns the primary, and a commit that every member that can be promoted has."""
        primary, marker = self._wait_for_first_site()
        if self.site.second_site:
            self.site.remedies += Following(self.site, primary).wait()
        return primary, marker

    def _wait_for_first_site(self) -> tuple[Node, Ack]:
        while True:
            self._check_statements()
            try:
                return self._whole()
            except NotWhole as error:
                missing = str(error)
                if error.member and self.progress.is_made_by(error.member):
                    self.deadline = max(self.deadline, min(time.monotonic() + BOUND_S / 2, self.began + LIMIT_S))
            except (CommandFailed, psycopg2.Error) as error:
                missing = str(error).strip()
            alarms = self.site.alarms()
            if any(code == "slot-failing" and "once in 5 minutes" in text for (_, code), text in alarms.items()):
                self.deadline = max(self.deadline, self.began + SLOT_RESTART_S + BOUND_S)
            with contextlib.suppress(CommandFailed, psycopg2.Error):  # the remedy is tried again
                self._follow(read_messages(self.site))
            if time.monotonic() > self.deadline:
                said = "".join(f"\n  {' '.join(source)}: {text}" for source, text in read_messages(self.site).items())
                raise Finding(2, f"the cluster is not whole after {time.monotonic() - self.began:.0f} s: {missing}. "
                                 f"Remedies tried: {self.remedies or 'none'}{said}")
            time.sleep(1)

    # --- what "whole" means ---

    def _whole(self) -> tuple[Node, Ack]:
        site = self.site
        states = {node: state_of(node) for node in site.data}
        primaries = [node for node, (in_recovery, _) in states.items() if not in_recovery]
        require(len(primaries) == 1, f"the primaries are {primaries}")
        primary = primaries[0]
        with Session(primary) as session:
            ack = self.workload.insert(session, timeout=5)
            self.workload.acks.append(ack)
            senders = session.query("select application_name, sync_state from pg_stat_replication")
        if self.marker is None or self.marker.timeline != ack.timeline:
            self.marker = ack
        for node, (_, work_mem) in states.items():
            require(work_mem == site.work_mem, f"work_mem is {work_mem} on {node}, not {site.work_mem}")
            if node is not primary and site.follows_soon(node):
                self._require_standby(node, self.marker)
        self._require_synchronous(primary, {name for name, state in senders if state in ("sync", "quorum")})
        for consumer in [] if site.paused else self.consumers:  # slots are not copied in a pause
            self._require_slots(consumer, primary, self.marker)
        if site.pooler:
            with self.workload.through_pooler() as session:
                self.workload.acks.append(self.workload.insert(session, timeout=5))
        members = json.loads(site.etcdctl("member", "list", "-w", "json"))["members"]
        require([bool(m.get("name")) and not m.get("isLearner") for m in members] == [True] * 3, f"etcd has {members}")
        site.etcdctl("endpoint", "health")
        self._read_rows(primary, self.marker)
        return primary, self.marker

    def _read_rows(self, primary: Node, marker: Ack) -> None:
        """The commit afterwards shows that the rows are the primary's. A former one lacks its successor's."""
        self.acks = list(self.workload.acks)
        with Session(primary) as session:
            self.rows = read_ledger(session)
            ack = self.workload.insert(session, timeout=5)
        self.workload.acks.append(ack)
        require(ack.timeline == marker.timeline, f"{primary} was promoted again")

    def _require_standby(self, node: Node, marker: Ack) -> None:
        (has_marker, streams), = query(node, "select exists (select from ledger where id = %s), exists (select from "
                                             "pg_stat_wal_receiver where status = 'streaming')", marker.row)
        require(has_marker, f"{node} does not replay new commits", node)
        # A delayed standby that has an archive may never run out of WAL to restore.
        require(streams or node is self.site.delayed, f"{node} does not stream", node)

    def _require_synchronous(self, primary: Node, synchronous: set[str]) -> None:
        if self.site.mode == "off":
            require(not synchronous, f"{primary} still waits for {synchronous}")
            return
        named = self.site.synchronous_standbys()
        require(named and named == synchronous, f"/sync names {named}, and {primary} waits for {synchronous}")

    def _require_slots(self, consumer: Consumer, primary: Node, marker: Ack) -> None:
        require(marker.row in consumer.rows, f"{consumer.slot} delivers no new commits ({consumer.error})")
        for node in set(self.site.data) - {primary, self.site.delayed, self.site.cascading}:
            protected = query(primary, "select 1 from pg_replication_slots where slot_name = %s"
                                       " and catalog_xmin is not null", node.name)
            if not query(node, "select 1 from pg_replication_slots where slot_name = %s and not temporary"
                               " and not conflicting and wal_status <> 'lost'", consumer.slot):
                # They hold the slot's restart_lsn back, perhaps to before the WAL of a new clone.
                transfers.finish(primary, random.Random(0))
                raise NotWhole(f"{node} has no copy of {consumer.slot}")
            require(protected, f"{primary} has no feedback from {node} that keeps catalog rows for its slot")

    # --- the operator ---

    def _follow(self, messages: dict[Source, str]) -> None:
        """Obeys one of the messages that have lasted. Any of them must do, so the choice is random."""
        site, now = self.site, time.monotonic()
        self.since = {source: self.since.get(source, now) for source in messages}
        if len(self.remedies) >= MAXIMUM_REMEDIES + 2 * len(site.data) * site.paused:
            return
        for source in self.dice.sample(sorted(messages), len(messages)):
            patience_s = PATIENCE_S / 4 if source.code == "reinit-required" else PATIENCE_S
            if now - self.since[source] < (PAUSED_PATIENCE_S if site.paused else patience_s):
                continue
            if remedy := self._remedy(source, messages[source]):
                site.log(f"{' '.join(source)}: {messages[source]}")
                site.log(f"remedy: {remedy}")
                self.remedies.append(remedy)
                site.remedies += 1
                # Another server that is down in a pause needs no second wait.
                self.since = {other: since for other, since in self.since.items()
                              if other.code == "pause" and other.member not in remedy.split()}
                self.deadline = time.monotonic() + BOUND_S
                return

    def _remedy(self, source: Source, message: str) -> str | None:
        site = self.site
        node = next((node for node in site.nodes if node.name == source.member), None)
        if source.code in CONFIGURATION_ALARMS and site.corrections:
            correct_mistakes(site)
            return "the mistakes are corrected"
        if source.code == "config-rejected" and not site.corrected:
            return None  # it blames settings that are valid
        if source.code == "setting-ignored":
            return None  # a corrected error is reloaded without the message's command
        if source == ("alarm", self.workload.primary.name, "slot-failing") and self.consumers:
            return None if site.paused else self._recreate_slot(self.workload.primary, message)
        if not site.paused:
            argv = command_in(message, source.member)
        elif (argv := command_in(message, "MEMBER", IN_A_PAUSE)) and "MEMBER" in argv:
            meant = [best.name for best in successors(site)] if "--candidate" in argv else [source.member]
            argv = command_in(message, meant[0], IN_A_PAUSE) if meant else []
        if not argv:
            return None
        if argv[0] != "SELECT":
            note_command(site, argv)
            self.resumed.clear()
            if "--candidate" in argv:
                self.ended_timelines.add(self._latest_timeline())
            return attempt_promptly(site, *argv)
        if not node:
            return None
        self.resumed[node] = node.postmaster()
        query(node, " ".join(argv))
        return f"{' '.join(argv)} on {node}"

    def _latest_timeline(self) -> int:
        """A primary may have crashed before its first commit, or before it wrote /history."""
        ended = json.loads(self.site.etcdctl("get", "--print-value-only", "/service/demo/history") or "[]")
        return max([ack.timeline for ack in list(self.workload.local_acks)] + [int(entry[0]) + 1 for entry in ended])

    def _check_statements(self) -> None:
        """The next remedy would start that server, and so hide that this one was wrong."""
        for node, postmaster in self.resumed.items():
            if node.postmaster() is None and postmaster:
                raise Finding(2, f"the server of {node} has ended after a remedy: {self.remedies}")

    def _recreate_slot(self, primary: Node, message: str) -> str | None:
        """As docs/runbook.md says. Whether the slot should have survived is for check 3 to judge."""
        transfers.finish(primary, random.Random(0))  # a new slot waits for them
        usable = ("select 1 from pg_replication_slots where slot_name = %s and confirmed_flush_lsn is not null"
                  " and wal_status <> 'lost'")
        # The message names only the first slot, and counts the others.
        lost = [consumer for consumer in self.consumers if not query(primary, usable, consumer.slot)]
        if not lost or not ("invalidated" in message or "no copy" in message):
            return None
        for consumer in lost:
            if query(primary, "select 1 from pg_replication_slots where slot_name = %s", consumer.slot):
                query(primary, "select pg_drop_replication_slot(%s)", consumer.slot)
            else:
                query(primary, "select pg_create_logical_replication_slot(%s, 'pgoutput')", consumer.slot, timeout=60)
            consumer.recreated = True
        wait_for("the new slots", lambda: all(query(primary, usable, consumer.slot) for consumer in lost), 90, 0.5)
        self.site.round.events.append(Event("slot recreated", primary.name, time.monotonic(), time.monotonic()))
        self.marker = None
        return f"{len(lost)} logical slots are created again"


def correct_mistakes(site: Site) -> None:
    while site.corrections:
        site.corrections.pop()()
        site.corrected = True
