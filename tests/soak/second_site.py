"""Check 6: within a minute the standby cluster follows, or an alarm names a command that works. And its own faults."""
import contextlib
import random
import re
import threading
import time
from collections.abc import Iterator, Sequence

import psycopg2

from lab.cluster import Node, Timeout, wait_for
from lab.docker import CommandFailed

from . import history
from .deployment import Site
from .history import Finding
from .kinds import CLUSTER, kind
from .remedies import LIMIT_S, Progress, command_in, note_command
from .session import LOCAL, Session, query

UNUSED_FILE = re.compile(r"(?:unexpected pageaddr|invalid magic number 0000) .*, offset 0$", re.MULTILINE)
BOUND_S = 60
PATIENCE_S = 5  # for which an alarm must stand before the operator acts on it
MAXIMUM_REMEDIES = 4
HISTORY = "select pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', true)"


def archived_files(site: Site) -> set[str]:
    """By the names that PostgreSQL gave them. pgBackRest appends a checksum to those of segments."""
    folder = "/shared/repository/archive" if site.configuration.archive == "backups" else "/shared/wal"
    names = site.spare.exec("find", folder, "-type", "f", "-printf", r"%f\n", check=False)
    return set(re.findall(r"^([0-9A-F]{24}|[0-9A-F]{8}\.history)(?:-\w+\.zst)?$", names, re.MULTILINE))


def await_archived(site: Site, name: str, timeout: float) -> None:
    wait_for(f"{name} in the archive", lambda: name in archived_files(site), timeout, 0.3)


def archive_segment(site: Site, primary: Node, timeout: float) -> None:
    """Ends the current segment, and waits until the archive has it."""
    (name,), = query(primary, "select pg_walfile_name(pg_switch_wal() - 1)")
    await_archived(site, name, timeout)


@contextlib.contextmanager
def archiving_promptly(site: Site) -> Iterator[None]:
    """As a short archive_timeout would, for a site that gets only complete segments."""
    ending = threading.Event()

    def switch() -> None:
        while not ending.wait(1):
            with contextlib.suppress(psycopg2.Error):
                if primary := site.cluster.leader():
                    query(primary, "select pg_switch_wal()")
    if site.configuration.site_source == "archive":
        threading.Thread(target=switch, daemon=True).start()
    try:
        yield
    finally:
        ending.set()


def may_have_replayed_discarded_wal(site: Site, primary: Node, since_timeline: int) -> bool:
    (text,), = query(primary, HISTORY)
    return not site.round.site_slept and history.has_discarded_wal(archived_files(site), text or "", since_timeline)


class Following:
    """Waits for a new commit to reach the site's running members, and acts on their alarms."""

    def __init__(self, site: Site, primary: Node) -> None:
        self.site, self.primary = site, primary
        self.members = [node for node in site.second_site if node.running]
        self.row = -time.monotonic_ns()
        self.progress = Progress()
        self.alarms_since: dict[tuple[Node, str], float] = {}
        self.remedies: list[str] = []
        self.refusal = ""

    def wait(self) -> int:
        """Returns the number of commands that were needed."""
        self._commit()
        began = time.monotonic()
        deadline = began + BOUND_S
        while True:
            behind = [node for node in self.members if not self._has_commit(node)]
            alarms = {(node, code): text for node in self.members for code, text in self._alarms(node).items()}
            commands = {key: argv for key, text in alarms.items()
                        if (argv := command_in(text, self.site.member_name(key[0])))}
            if not behind and not commands:
                return len(self.remedies)
            if [node for node in behind if self.progress.is_made_by(node)]:
                deadline = max(deadline, min(time.monotonic() + BOUND_S / 2, began + LIMIT_S))
            if self._act({key: argv for key, argv in commands.items() if key[0] in behind}, alarms):
                deadline = time.monotonic() + BOUND_S
            if time.monotonic() > deadline:
                state = f"{behind} do not follow {self.primary}" if behind else "it follows, but asks for a repair"
                raise Finding(6, f"the standby cluster after {time.monotonic() - began:.0f} s: {state}. Alarms: "
                                 f"{alarms or 'none'}. Remedies tried: {self.remedies or 'none'}. {self.refusal}")
            time.sleep(1)

    def _commit(self) -> None:
        with Session(self.primary, options=LOCAL) as session:
            session.query("insert into unreplicated values (%s)", self.row, timeout=30)
        if self.site.configuration.site_source == "archive":
            try:
                archive_segment(self.site, self.primary, 2 * BOUND_S)
            except Timeout as error:
                raise Finding(6, f"the remote does not archive: {error}. Alarms: {self.site.alarms()}") from None

    def _has_commit(self, node: Node) -> bool:
        try:
            return bool(query(node, "select 1 from unreplicated where id = %s", self.row))
        except psycopg2.Error:
            return False

    @staticmethod
    def _alarms(node: Node) -> dict[str, str]:
        try:
            return dict(node.alarms())
        except (OSError, KeyError, TypeError):
            return {}

    def _got_unused_file(self, node: Node) -> bool:
        """docs/replication/standby-clusters.md, "A member stops at the source's failover"."""
        return (self.site.configuration.site_source == "archive" and node.rest("/standby-leader")[0] != 200
                and len(UNUSED_FILE.findall(node.logs()[-5000:])) > 2)

    def _act(self, commands: dict[tuple[Node, str], list[str]], alarms: dict[tuple[Node, str], str]) -> bool:
        now = time.monotonic()
        self.alarms_since = {key: self.alarms_since.get(key, now) for key in commands}
        for (node, code), advised in commands.items():
            if now - self.alarms_since[node, code] < PATIENCE_S or len(self.remedies) >= MAXIMUM_REMEDIES:
                continue
            self.site.log(f"alarm {code} on {node}: {alarms[node, code]}")
            self.alarms_since[node, code] = now
            restart = ["restart", self.site.member_name(node), "--force"]
            tries_restart = code == "replay-stalled" and " ".join(restart) not in self.remedies
            argv = restart if tries_restart and self._got_unused_file(node) else advised
            try:
                node.exec("pgvigilctl", "-c", node.config_path, *argv, stdin="")
            except CommandFailed as error:
                self.refusal = f"{' '.join(argv)} failed: {error.said or error}"
                self.site.log(self.refusal)
                continue
            machines = {self.site.member_name(member): member.name for member in self.site.second_site}
            note_command(self.site, [machines.get(word, word) for word in argv])
            self.site.log(f"remedy: {' '.join(argv)}")
            self.remedies.append(" ".join(argv))
            self.alarms_since.clear()
            return True
        return False


def take_down(members: Sequence[Node], dice: random.Random) -> str:
    orderly = dice.random() < 0.7
    for node in dice.sample(members, len(members)):
        (node.stop if orderly else node.kill)()
    return f"{members} {'stopped' if orderly else 'lost'}"


def bring_up(site: Site, dice: random.Random) -> None:
    for node in dice.sample(site.second_site, len(site.second_site)):
        if not node.running:
            site.start(node)


@kind("site down", targets=CLUSTER, lasts=True, holds="site power", needs=lambda c: c.standby_cluster)
def site_down(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    yield take_down(dice.sample(site.second_site, dice.choice([1, 2, 2])), dice)
    bring_up(site, dice)


@kind("remote host lost", weight=3, alone=True, needs=lambda c: c.standby_cluster)
def remote_host_lost(site: Site, node: Node, dice: random.Random) -> Iterator[str]:
    """The site must follow while the host is away, also if it starts only then."""
    down = take_down(site.second_site, dice) if dice.random() < 0.5 else ""
    node.cut()
    node.kill()
    yield down
    primary = None
    with contextlib.suppress(Timeout):  # a standby that lags is not promoted
        primary = site.cluster.wait_leader(site.configuration.ttl + 15, other_than=node)
    bring_up(site, dice)
    if primary:
        site.remedies += Following(site, primary).wait()
        site.log(f"the standby cluster follows {primary} without {node}")
    site.start(node)
