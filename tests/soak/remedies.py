"""What an operator at either site can tell: which command an alarm names, and whether a member is catching up."""
import re
import shlex
import time

from lab.cluster import Node

from .deployment import Site
from .history import Event

LIMIT_S = 600  # for a member that is still catching up, which takes as long as the machine needs
# Commands that give up commits are not among these: with every member back, nothing has to be given up.
COMMAND = re.compile(r'"pgvigilctl ((?:reinit|restart|reload) [^"]+)"')


def command_in(message: str, member: str) -> list[str]:
    """The arguments for pgvigilctl, if the alarm of this member names any."""
    if not (command := COMMAND.search(message)):
        return []
    argv = shlex.split(command[1].replace("MEMBER", member))
    return argv if "--force" in argv else [*argv, "--force"]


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
