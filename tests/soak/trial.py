"""One seed from start to end: sets the cluster up, plays the rounds, and applies the checks after each."""
import concurrent.futures
import functools
import json
import random
import threading
import time
from pathlib import Path

from lab import lanes
from lab.cluster import Node, Timeout, wait_for
from lab.docker import CommandFailed

from . import contents, doctor, history, returns, second_site
from .actions import edit_config, end_pause
from .compare import CompareWatch
from .configuration import LONG_DELAY_S, Configuration
from .consumer import DECLARATION, SLOTS, Consumer
from .deployment import Site
from .faults import NoSuchProcess
from .healing import CONFIGURATION_ALARMS, Healing, correct_mistakes
from .history import Ack, Event, Finding, Round
from .kinds import CLUSTER, FORK, KINDS, MIXED
from .schedule import Step, long_s
from .session import Session, query
from .workload import SCHEMA, Load, Workload, ledger_of

LEAD_IN_S = 2  # of load before a round's first step


class Trial:
    def __init__(self, seed: int, configuration: Configuration, lane: lanes.Lane, image: str, logs: Path) -> None:
        self.configuration = configuration
        self.site = Site(configuration, lane, image, logs)
        self.workload = Workload(self.site, seed)
        self.consumers: list[Consumer] = []
        self.doctor: doctor.DoctorWatch | None = None
        self.compare: CompareWatch | None = None
        self.lock = threading.Lock()
        self.aborted = threading.Event()
        self.identities: dict[Node, str] = {}
        self.old_directories: set[tuple[str, str]] = set()  # (member, path) of those that auto_reclone has kept
        self.short_wal: list[Event] = []
        self.repair_due: set[str] = set()  # delayed standbys past a fork, which first replay their backlog
        self.copied_until = 0.0  # every member that can be promoted has the commits acknowledged before this
        self.given_up: set[int] = set()  # rows that an asynchronous failover was allowed to lose
        self.forgotten: set[int] = set()  # rows of the applications that were allowed to be lost
        self.tally = returns.Tally()
        self.steps_taken = self.steps_skipped = 0

    def run(self, rounds: list[list[Step]], short: bool) -> str:
        self._set_up()
        for number, steps in enumerate(rounds, 1):
            self.site.log(f"round {number} of {len(rounds)}")
            self._play(steps)
            self.tally.rounds += 1
            self._follow_up_mistakes()
        self._finish(short)
        scheduled = sum(map(len, rounds))
        assert 2 * self.steps_skipped < scheduled, f"{self.steps_skipped} of {scheduled} steps were skipped"
        assert self.doctor and self.compare
        all_clear = sum(sample.doctor_ok for sample in self.doctor.samples)
        return (f"{len(rounds)} rounds, {self.steps_taken} steps, timeline {self.workload.acks[-1].timeline}, "
                f"{len(self.workload.acks)} rows ({len(self.given_up)} lost asynchronously), "
                f"{len({seen.row for seen in self.workload.applications.seen()})} rows of applications "
                f"({len(self.forgotten)} excepted), {self.workload.applications.retries} retries, "
                f"{self.site.remedies} remedies, compare found {self.compare.equal} equal tables, "
                f"doctor found no problems in {all_clear} of {len(self.doctor.samples)} samples")

    def close(self, keep: bool) -> None:
        """An interrupt calls this from another thread."""
        with self.lock:
            if not self.aborted.is_set():
                self._close(keep)

    def _close(self, keep: bool) -> None:
        self.aborted.set()
        self.workload.ending.set()
        self.workload.applications.ending.set()
        for thread in (*self.consumers, self.doctor, self.compare):
            if thread:
                thread.ending.set()
        try:
            for node in (*self.site.machines(), self.site.spare):
                self.site.save_log(node)
        finally:
            if not keep:
                self.site.destroy()

    def _set_up(self) -> None:
        site = self.site
        site.log("setting up")
        site.make()
        for node in site.cluster.voters:
            site.start(node)
        primary = self.workload.primary = site.cluster.wait_leader(120)
        wait_for("the schema", lambda: primary.sql(SCHEMA, timeout=60, options="-c synchronous_commit=local") == [], 60)
        # The others must not bootstrap the cluster, and a delayed standby gets the schema in time only from its clone.
        for node in site.machines():
            if node not in site.cluster.voters:
                site.start(node)
        for slot in SLOTS if self.configuration.logical_slot else ():
            edit_config(site, "-s", f"slots.{slot}={json.dumps(DECLARATION)}")
            created = "select 1 from pg_replication_slots where slot_name = %s and confirmed_flush_lsn is not null"
            wait_for(f"the slot {slot}", functools.partial(query, primary, created, slot), 120, 0.5)
            self.consumers.append(Consumer(self.workload, slot))
        self.workload.start()
        primary, marker = Healing(site, self.workload, self.consumers).wait()
        self.copied_until = marker.sent
        if self.configuration.archive != "none":
            contents.take_base_backup(site, primary)
        self.identities = {node: site.data_identity(node) for node in site.copies}
        self.doctor = doctor.DoctorWatch(site, self.workload)
        self.compare = CompareWatch(site)

    # --- a round ---

    def _play(self, steps: list[Step]) -> None:
        site = self.site
        site.round = Round(time.monotonic(), {site.mode})
        assert self.compare
        self.compare.damaged = any(step.kind == "file damaged" for step in steps)
        self.compare.suspended = forks = any(step.kind == FORK for step in steps)
        if steps and steps[0].kind != MIXED:  # that round is about decisions, and needs only the ledger
            self.workload.load = Load.LEDGER | Load.MIXED if forks else Load.ALL
            time.sleep(LEAD_IN_S)
        unlogged = self._unlogged_state()
        former, postmasters = self.workload.primary, {node: node.postmaster() for node in site.copies}
        pool = concurrent.futures.ThreadPoolExecutor(max(1, len(steps)))
        try:
            for future in [pool.submit(self._take, step, len(steps) == 1) for step in steps]:
                future.result()
        finally:
            pool.shutdown(wait=False)
        self.workload.load &= ~Load.MIXED  # it would overwrite wrong pages
        if site.round.undone:
            self.workload.forget(*site.round.undone, site.round.restored_as)
        self._check_observations()
        if site.paused:
            self._heal()
            end_pause(site)
        primary, marker = self._heal()
        self._check_unlogged(unlogged)
        self.workload.load, self.compare.suspended = Load.NONE, True
        replaced = self._find_replaced()
        logs = {node: node.logs(since=f"{time.monotonic() - site.round.began:.0f}s") for node in site.copies}
        if self._promotions():
            self._count_returns(former, primary, postmasters, replaced, logs)
        with second_site.archiving_promptly(site):
            contents.check_copies(site)
        self.workload.load = Load.LEDGER
        self._check_replacements(primary, replaced, logs)
        self._check_slot(primary)
        site.schema_frozen = False
        self.copied_until = marker.sent

    def _heal(self) -> tuple[Node, Ack]:
        healing = Healing(self.site, self.workload, self.consumers)
        try:
            primary, marker = healing.wait()
        finally:
            self._check_observations()
        self.site.log(f"whole{' in the pause' * self.site.paused} after {time.monotonic() - healing.began:.0f} s; "
                      f"{primary} is the primary, timeline {marker.timeline}")
        self._check_rows(healing.acks, healing.rows, healing.ended_timelines)
        self._check_applications(primary)
        return primary, marker

    def _count_returns(self, former: Node, primary: Node, postmasters: dict[Node, int | None], replaced: list[Node],
                       logs: dict[Node, str]) -> None:
        site = self.site
        self.tally.promotions += 1
        self.tally.discarded |= site.round.discarded
        led = {former.name} | {ack.node for ack in list(self.workload.local_acks) if ack.at > site.round.began}
        for node in site.copies:
            if node is not primary:
                role = returns.role_of(node.name, site.round, node.name in led, node in site.second_site)
                way = returns.way_of(logs[node], replaced=node in replaced, waits=not site.follows_soon(node),
                                     restarted=node.postmaster() != postmasters[node])
                self.tally.ways[role, way] += 1
                if role == "standby past the fork" and not site.follows_soon(node):
                    self.repair_due.add(node.name)
                site.log(f"{node}, a {role}, {way}")

    def _follow_up_mistakes(self) -> None:
        """A mistake that raises no alarm must not keep other settings from taking effect."""
        site = self.site
        if site.corrections and {code for _, code in site.alarms()} & CONFIGURATION_ALARMS:
            correct_mistakes(site)
            site.log("an alarm points to a mistake, which is corrected")
        elif site.corrections:
            self._play([Step(0, "setting changed", "cluster", 0, len(self.workload.acks))])

    def _resolve(self, step: Step, dice: random.Random) -> Node:
        site, primary = self.site, self.workload.primary
        standby = dice.choice([node for node in site.data if node is not primary])
        names = {"primary": primary.name, "standby": standby.name, "witness": "w", "cluster": "w", "pooler": "p1"}
        return next(node for node in site.machines() if node.name == names.get(step.target, step.target))

    def _take(self, step: Step, alone: bool) -> None:
        site, kind, dice = self.site, KINDS[step.kind], random.Random(step.variant)
        if self.aborted.wait(step.start_s):
            return
        node = self._resolve(step, dice)
        resource = kind.holds.format(node.name)
        name = step.kind if kind.targets == CLUSTER else f"{step.kind}: {node}"
        with self.lock:
            if resource and resource in site.held:
                site.log(f"{name} is skipped: another step holds {resource!r}")
                return
            site.held.add(resource)
        began, applied = time.monotonic(), False
        try:
            with kind.apply(site, node, dice) as details:
                applied = True
                site.log(name + (f" ({details})" if details else ""))
                self.aborted.wait(step.duration_s)
                if alone and kind.tolerated and step.duration_s >= long_s(self.configuration.ttl):
                    self._check_available(name)
            if step.duration_s:
                site.log(f"{name} ends")
        except CommandFailed as error:
            # Another step may have stopped the node. Without one, only a process may be absent.
            if applied or (alone and not isinstance(error, NoSuchProcess)):
                raise
            self.steps_skipped += 1
            site.log(f"{name} is skipped: {(error.said or str(error)).splitlines()[-1][-120:]}")
        else:
            site.round.events.append(Event(step.kind, node.name, began, time.monotonic(), kind.disrupts, kind.planned))
            self.steps_taken += 1
        finally:
            site.held.discard(resource)

    # --- the checks ---

    def _check_available(self, fault: str) -> None:
        def commit() -> bool:
            with Session(self.workload.primary) as session:
                self.workload.acks.append(self.workload.insert(session, timeout=10))
            return True
        try:
            if self.site.mode in ("on", "quorum"):
                wait_for("a commit of a new client", commit, 15, 1)
        except Timeout as error:
            raise Finding(2, f"a single fault ({fault}) stops writes: {error}") from None

    def _check_observations(self) -> None:
        assert self.doctor and self.compare
        self.compare.check()
        self.workload.check()
        if text := history.two_primaries(list(self.workload.local_acks), self.site.thaws):
            raise Finding(1, text)
        if text := history.false_all_clear(list(self.doctor.samples), doctor.delay_s(self.configuration.ttl)):
            raise Finding(5, text)

    def _check_rows(self, acks: list[Ack], rows: set[int], ended_by_remedy: set[int]) -> None:
        round_ = self.site.round
        absent = {ack.row for ack in acks} - rows - self.given_up
        lost = [ack for ack in acks if ack.row in absent]
        may_lose = history.may_lose_commits(round_) and not any(ack.timeline in ended_by_remedy for ack in lost)
        bounded = history.publishes_position(round_, failsafe=self.configuration.failsafe)
        if text := history.forbidden_loss(lost, acks, asynchronous_since=self.copied_until if may_lose else None,
                                          stale_s=self.configuration.ttl + 2 if bounded else None,
                                          maximum_lag_bytes=self.configuration.maximum_lag_mb << 20):
            raise Finding(1, text)
        if lost:
            self.site.log(f"an asynchronous failover lost {len(lost)} rows")
        self.given_up |= absent

    def _check_applications(self, primary: Node) -> None:
        round_, applications = self.site.round, self.workload.applications
        seen = applications.seen()
        rows, = wait_for("the orders", lambda: [query(primary, "select id from orders", timeout=60)], 120, 1)
        known = {row for row, in rows} | self.forgotten
        lost = [each for each in seen if each.row not in known]
        since = self.copied_until if history.may_lose_commits(round_) else None
        if round_.undone:
            since = min(round_.undone[0], since or round_.undone[0])
        if text := history.forbidden_forgetting(lost, applications.lives, asynchronous_since=since,
                                                restart_s=None if history.may_lose_etcd(round_) else history.RESTART_S):
            raise Finding(1, text)
        self.forgotten |= {each.row for each in lost}

    def _unlogged_state(self) -> tuple[str, int | None]:
        """The primary's timeline, and the oldest row of the unlogged table."""
        sql = "select left(pg_walfile_name(pg_current_wal_lsn()), 8), min(id) from cache"
        (timeline, oldest), = wait_for("the unlogged table", lambda: query(self.workload.primary, sql), 120, 1)
        return timeline, oldest

    def _check_unlogged(self, before: tuple[str, int | None]) -> None:
        """Only a crash or a promotion empties an unlogged table."""
        timeline, oldest = self._unlogged_state()
        events = self.site.round.events
        if len(events) == 1 and events[0].planned and timeline == before[0] and before[1] not in (None, oldest):
            raise Finding(1, f"an unlogged table was emptied by a planned step ({events[0].kind})")

    def _promotions(self) -> list[float]:
        return history.promotions(list(self.workload.local_acks), self.site.round.began)

    def _find_replaced(self) -> list[Node]:
        before = self.identities
        self.identities = {node: wait_for(f"the data of {node}", lambda n=node: self.site.data_identity(n), 120, 1)
                           for node in before}
        return [node for node in before if self.identities[node] != before[node]]

    def _check_replacements(self, primary: Node, replaced: list[Node], logs: dict[Node, str]) -> None:
        if self.site.round.undone:  # every directory is a copy
            replaced, self.repair_due = [], set()
        self.short_wal += [Event("cloned or rewound", node.name, self.site.round.began, time.monotonic())
                           for node in self.site.data if node in replaced or returns.REWOUND in logs[node]]
        for node in replaced:
            self.site.round.replaced.add(node.name)
            reason = history.reason_to_replace(
                node.name, self.site.round, self._promotions(), primary=primary.name,
                may_rewind=self.configuration.rewind, rewound="pg_rewind: " in logs[node],
                rejected=returns.REJECTED in logs[node])
            # A delayed standby keeps its connection to a dead primary, whose kernel sends the rest after a cut.
            diverged_late = node is self.site.delayed and returns.had_wal_past_the_fork(logs[node])
            due = node.name in self.repair_due or diverged_late
            if due and (returns.REJECTED in logs[node] or not self.configuration.rewind):
                reason = reason or "it has reached an earlier round's fork, and no rewind could repair it"
            reason = reason or self._reason_for_delayed(node)
            site_was_cloned = node in self.site.second_site and set(self.site.second_site) <= set(replaced)
            if site_was_cloned and returns.MEMBER_LACKS_WAL.search(logs[node]):
                reason = reason or "the standby leader is a new clone, which lacks older WAL"
            if node in self.site.second_site and self.configuration.site_source == "archive":
                reason = self._reason_without_host(primary)
            if not reason:
                raise Finding(4, f"the data directory of {node} was replaced without need")
            kept = {(node.name, path) for path in self.site.old_directories(node)} - self.old_directories
            self.old_directories |= kept
            if text := history.forbidden_replacement(node.name, self.site.round, reclone=self.configuration.reclone,
                                                     kept=bool(kept)):
                raise Finding(4, f"the data directory of {node} was replaced, {text}")
            self.site.log(f"{node} was cloned again: {reason}")
        self.repair_due -= {node.name for node in self.site.data if node in replaced or returns.REWOUND in logs[node]}

    def _reason_without_host(self, primary: Node) -> str | None:
        since = max(ack.timeline for ack in list(self.workload.acks) if ack.at < self.site.round.began)
        if second_site.may_have_replayed_discarded_wal(self.site, primary, since):
            return "the archive has discarded WAL, and without a host there is no rewind"
        return None

    def _reason_for_delayed(self, node: Node) -> str | None:
        """docs/replication/slots.md: without an archive, it depends on WAL that not every member can keep."""
        if (node is not self.site.delayed or self.configuration.archive != "none"
                or self.configuration.delay_s < LONG_DELAY_S):
            return None
        if history.promoted_with_short_wal(node.name, self.short_wal, list(self.workload.local_acks)):
            return "a member was promoted that lacks older WAL after a clone or a rewind"
        return None

    def _check_slot(self, primary: Node) -> None:
        """docs/replication/slots.md: a slot survives if the promoted standby had its copy."""
        round_ = self.site.round
        recreated = [consumer for consumer in self.consumers if consumer.recreated]
        if not recreated:
            return
        if not (len(self._promotions()) > 1 or round_.replaced or primary is self.site.cascading):
            raise Finding(3, f"the slot {recreated[0].slot} was lost, although every standby had a copy")
        earlier = {ack.row for ack in list(self.workload.acks) if ack.at < self.copied_until}
        for consumer in recreated:
            consumer.rows |= ledger_of(primary) - earlier
            consumer.recreated = False

    def _finish(self, short: bool) -> None:
        site = self.site
        correct_mistakes(site)
        if site.delayed:
            site.delay_s = 0
            site.delayed.configure(site.cluster.config_of(site.delayed))
            site.ctl("reload", "--force", site.delayed.name)
        site.log("final checks")
        self.workload.check_ran()
        self._play([])
        assert self.doctor and self.compare
        self.doctor.check_ran()
        self.compare.finish()
        self.doctor.stop()
        self.workload.stop()
        primary = self.workload.primary
        contents.release_locks(primary)
        for node in site.copies:
            contents.amcheck(node.name, node)
        for consumer in self.consumers:
            contents.check_consumer(consumer, ledger_of(primary))
        if self.configuration.archive != "none":
            contents.check_restore(site, primary)
        if self.configuration.archive == "backups" and not short:
            contents.check_restore(site, primary, plain=True)
