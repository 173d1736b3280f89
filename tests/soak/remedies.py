"""What an operator at either site can tell: which command a message names, and whether a member is catching up."""
import re
import shlex
import time
from typing import NamedTuple

from lab.cluster import Node

from .deployment import Site
from .history import Event

LIMIT_S = 600  # for a member that is still catching up, which takes as long as the machine needs
COMMAND = re.compile(r'"pgvigilctl ([^"]+)"|(SELECT \w+\(\))')
REPAIRS = ("reinit", "restart", "reload", "start")
# Outside a pause, a cluster has to find its leader by itself. In one, "resume" would hide every other remedy.
IN_A_PAUSE = (*REPAIRS, "failover", "switchover", "SELECT")
# With every member back, nothing has to be given up.
LOSS = re.compile(r"\b(loss|lose|gives? (\w+ )?up)\b")
REPLICATION_CHECKS = ("members", "leader", "sync-standby", "lag", "alarms")


class Source(NamedTuple):
    teller: str  # "alarm", "reason" or "doctor"
    member: str  # empty for the whole cluster
    code: str  # of the alarm or finding, or the rule


def read_messages(site: Site) -> dict[Source, str]:
    """Everything that the first site says about its state."""
    first_site = {node.name for node in site.nodes}
    messages = {Source("alarm", *key): text for key, text in site.alarms().items() if key[0] in first_site}
    for node, status in site.statuses().items():
        own = status.get("pgvigil", {})
        messages[Source("reason", node.name, own.get("rule", ""))] = own.get("reason", "")
    for each in site.findings()[1]:
        if each["check"] in REPLICATION_CHECKS:
            messages[Source("doctor", each["member"] or "", each["code"])] = f"{each['message']}. {each['remedy']}"
    return messages


def command_in(message: str, member: str, verbs: tuple[str, ...] = REPAIRS) -> list[str]:
    """The first command with one of these verbs whose sentence mentions no loss: the arguments for pgvigilctl, or
    the words of a statement. `member` takes the place of a placeholder."""
    for sentence in message.split(". "):
        for arguments, statement in [] if LOSS.search(sentence) else COMMAND.findall(sentence):
            argv = statement.split() or shlex.split(re.sub("MEMBER|NAME", member, arguments))
            if argv[0] in verbs and all(argv) and len(argv) > 1 + ("--candidate" in argv):
                return argv if statement or "--force" in argv else [*argv, "--force"]
    return []


def successors(site: Site) -> list[Node]:
    """The running members that may be promoted: those in /sync first, and then those with more WAL."""
    named = site.synchronous_standbys() | {site.key("sync").get("leader")}
    ranks = {node: (node.name in named, status.get("timeline", 0), max(
                 status["xlog"].get(key) or 0 for key in ("location", "received_location", "replayed_location")))
             for node, status in site.statuses().items() if "xlog" in status and node is not site.delayed}
    return sorted(ranks, key=ranks.__getitem__, reverse=True)


def note_command(site: Site, argv: list[str]) -> None:
    if argv[0] == "reinit":
        now = time.monotonic()
        site.round.events += [Event("reinit for an alarm", name, now, now) for name in argv[1:] if name[0] != "-"]


class Progress:
    def __init__(self) -> None:
        self.replayed: set[tuple[str, str]] = set()

    def is_made_by(self, node: Node) -> bool:
        """Whether it is being copied, or replays a WAL file that it has not replayed before."""
        titles = {title for _, title in node.processes()}
        files = {(node.name, title) for title in titles if "startup recovering" in title} - self.replayed
        self.replayed |= files
        return bool(files) or any(re.match(r"\S*/(pg_rewind|pg_basebackup) ", title) for title in titles)
