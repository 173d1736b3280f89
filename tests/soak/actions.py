"""What operators do, right and wrong. A mistake stays in place until an alarm points to it (see healing.py)."""
import contextlib
import json
import random
import re
from collections.abc import Iterator

from lab.cluster import BIN, Node, Timeout
from lab.docker import CommandFailed

from .configuration import MODES, mode_settings
from .deployment import PGDATA, ROLES, Site
from .history import Finding
from .kinds import ANY_MEMBER, CLUSTER, insist, kind

LIMITS = (80, 100, 120, 150)  # of max_connections


def attempt(site: Site, *argv: str, timeout: float = 60) -> str:
    """Runs pgvigilctl, which may refuse. Returns the command and its result."""
    try:
        site.ctl(*argv, timeout=timeout)
    except CommandFailed as error:
        lines = (error.said or str(error)).splitlines()
        return f"{' '.join(argv)} -> {next((line for line in lines if re.match('Error|.*[Ff]ailed', line)), lines[-1])}"
    return f"{' '.join(argv)} -> done"


def attempt_promptly(site: Site, *argv: str) -> str:
    """Without other faults at the same time. In a pause, a command must not wait for what nothing will bring about."""
    result = attempt(site, *argv)
    if site.paused and "not done within" in result:
        reasons = {node: status["pgvigil"].get("reason") for node, status in site.statuses().items()}
        raise Finding(2, f"in a pause, \"pgvigilctl {' '.join(argv)}\" neither ends nor refuses. Reasons: {reasons}")
    return result


def edit_config(site: Site, *argv: str) -> None:
    try:
        insist(f"edit-config {' '.join(argv)}", lambda: site.ctl("edit-config", "--force", "-q", *argv))
    except Timeout as error:
        raise Finding(2, f"a valid setting cannot be changed: {error}. Alarms: {site.alarms() or 'none'}") from None


@kind("switchover", targets=("standby",), weight=2, planned=True)
def switchover(site: Site, node: Node, dice: random.Random) -> Iterator[str]:
    yield attempt(site, "switchover", "--force", *dice.choice([(), ("--candidate", node.name)]))


@kind("restart", weight=1.5, planned=True)
def restart(site: Site, node: Node, _: random.Random) -> Iterator[str]:
    yield attempt(site, "restart", "--force", node.name)


@kind("node stopped", targets=ANY_MEMBER, weight=2, lasts=True, holds="{} power", planned=True, tolerated=True)
def node_stopped(site: Site, node: Node, _: random.Random) -> Iterator[str]:
    node.stop()
    yield ""
    site.start(node)


@kind("reinit", targets=("standby", "standby", "standby", "primary"), planned=True)
def reinit(site: Site, node: Node, _: random.Random) -> Iterator[str]:
    """With --wait, since the cluster looks whole until the standby has stopped."""
    yield attempt(site, "reinit", "--force", "--wait", node.name)


def begin_pause(site: Site) -> bool:
    """Returns whether every member has confirmed it."""
    site.paused = True
    try:
        return "Warning" not in site.console("sh", "-c", "pgvigilctl pause --wait 2>&1", timeout=30)
    except CommandFailed:
        return False


def end_pause(site: Site) -> None:
    insist("resume", lambda: site.key("config").get("pause") and site.ctl("resume"))
    site.paused = False


@contextlib.contextmanager
def paused(site: Site) -> Iterator[bool]:
    yield begin_pause(site)
    end_pause(site)


@kind("pause", targets=CLUSTER, lasts=True, holds="pause", disrupts=False, planned=True, tolerated=True)
def pause(site: Site, _: Node, __: random.Random) -> Iterator[str]:
    with paused(site) as confirmed:
        yield "" if confirmed else "not confirmed"


@kind("pg_ctl in pause", lasts=True, holds="pause", planned=True)
def pg_ctl_in_pause(site: Site, node: Node, dice: random.Random) -> Iterator[str]:
    verbs = dice.choice([("stop",), ("stop", "start"), ("stop", "start")])
    with paused(site) as confirmed:
        done = []
        with contextlib.suppress(CommandFailed):
            for verb in verbs if confirmed else ():
                node.exec(f"{BIN}/pg_ctl", "-D", PGDATA, "-l", "/tmp/by-hand.log", "-t", "30", verb)
                done.append(verb)
        yield ", ".join(done) or "not done"


@kind("setting changed", targets=CLUSTER, weight=1.5, holds="config", disrupts=False, planned=True)
def setting_changed(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    value = f"{dice.randrange(5, 60)}MB"
    edit_config(site, "-p", f"work_mem={value}")
    site.work_mem = value
    yield f"work_mem={value}"


@kind("setting changed with restarts", targets=CLUSTER, holds="config", planned=True)
def setting_changed_with_restarts(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    site.max_connections = dice.choice(LIMITS)
    setting = f"max_connections={site.max_connections}"
    edit_config(site, "-p", setting)
    roles = dice.sample(["replica", "primary"], 2)
    yield "; ".join([setting, *(attempt(site, "restart", "--force", "--role", role) for role in roles)])


@kind("mode changed", targets=CLUSTER, holds="config", disrupts=False, planned=True)
def mode_changed(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    mode = dice.choice(MODES)
    site.round.modes.add(mode)
    edit_config(site, *(f"-s{key}={json.dumps(value)}" for key, value in mode_settings(mode).items()))
    site.mode = mode
    yield mode


@kind("wrong setting", targets=CLUSTER, weight=1.5, holds="config", disrupts=False, planned=True)
def wrong_setting(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    name, value = dice.choice([("app.settings.jwt_exp", "3600"), ("temp_buffers", "lots"), ("no_such_parameter", "1"),
                               ("shared_preload_libraries", "no_such_library")])
    site.corrections.append(lambda: edit_config(site, "-p", f"{name}=null"))
    yield attempt(site, "edit-config", "--force", "-q", "-p", f"{name}={value}")


@kind("wrong entry in etcd", targets=CLUSTER, holds="config", disrupts=False, planned=True)
def wrong_entry(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    """patronictl writes to etcd without pgvigil's checks."""
    name, value = dice.choice([("maximum_lag_on_syncnode", "much"), ("ignore_slots", 7), ("member_slots_ttl", [])])
    config = site.key("config")
    site.corrections.append(lambda: edit_config(site, "-s", f"{name}=null"))
    site.etcdctl("put", "/service/demo/config", stdin=json.dumps({**config, name: value}))
    yield f"{name}={value!r}"


@kind("file edited", weight=1.5, disrupts=False, planned=True)
def file_edited(site: Site, node: Node, dice: random.Random) -> Iterator[str]:
    name = dice.choice(["postgresql.conf", "postgresql.base.conf", "postgresql.auto.conf", "pg_hba.conf"])
    line = dice.choice(["mistyped line", "mistyped_parameter = 1", "include 'mistyped.conf'"])
    path = f"{PGDATA}/{name}"
    node.exec("sh", "-c", 'test -f "$1" && echo "$0" >>"$1"', line, path)

    def correct() -> None:
        for member in site.data:  # a clone or a rewind may have copied the line
            member.exec("sed", "-i", "/mistyped/d", path, check=False)
        attempt(site, "reload", "--force")
    site.corrections.append(correct)
    yield f"{line!r} in {name}; {attempt(site, 'reload', '--force', node.name)}"


@kind("password rotated", targets=("primary",), holds="passwords", disrupts=False, planned=True)
def password_rotated(site: Site, primary: Node, dice: random.Random) -> Iterator[str]:
    role, as_documented = dice.choice(sorted(ROLES)), dice.random() < 0.7
    site.passwords[role] = f"it's \\ {dice.getrandbits(32)}"
    for node in sorted(site.data, key=lambda node: (node is primary) == as_documented):
        site.write_passwords(node)
    yield f"{role}, the primary {'last' if as_documented else 'first'}"


@kind("backup", targets=CLUSTER, weight=2, holds="backup", needs=lambda c: c.archive == "backups", disrupts=False,
      planned=True)
def take_backup(site: Site, _: Node, dice: random.Random) -> Iterator[str]:
    yield attempt(site, "backup", "--type", dice.choice(["full", "diff", "incr"]), "--timeout", "60", timeout=90)


@kind("upgrade", weight=0, holds="{} power", planned=True)
def upgrade(site: Site, node: Node, _: random.Random) -> Iterator[str]:
    node.stop()
    site.replace(node, upgrade=True)
    yield ""
