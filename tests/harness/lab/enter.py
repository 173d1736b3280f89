"""Runs short commands in a container's namespaces with nsenter, which takes a fraction of the CPU time of docker exec.

Such a process is outside the container's cgroup. So only programs that leave nothing running qualify, and only in a
container that has no limits. pgvigil's own programs always go through Docker."""
import getopt
import json
from collections.abc import Sequence

from . import engine_api

PROGRAMS = frozenset(("cat", "chmod", "cp", "df", "du", "etcdctl", "find", "grep", "ls", "md5sum", "mkdir", "mv",
                      "pg_controldata", "readlink", "rm", "stat", "tail", "test", "touch"))


def _account(pid: int, user: str) -> list[str] | None:
    try:
        with open(f"/proc/{pid}/root/etc/passwd", encoding="utf-8") as accounts:
            return next((line.split(":") for line in accounts if line.startswith(f"{user}:")), None)
    except OSError:
        return None


def instead_of_exec(arguments: Sequence[str]) -> list[str] | None:
    """The command that does what docker exec does with these arguments, or None if it takes Docker."""
    try:
        options, (container, *command) = getopt.getopt(list(arguments), "u:")
        if command[0] not in PROGRAMS:
            return None
        details = json.loads(engine_api.request("GET", f"/containers/{container}/json"))
    except (getopt.GetoptError, engine_api.CommandFailed):
        return None
    state, config, limits = details["State"], details["Config"], details["HostConfig"]
    user = dict(options).get("-u", config["User"])
    if user != "postgres" or state["Status"] != "running" or limits["Memory"] or limits["PidsLimit"]:
        return None
    if not (account := _account(state["Pid"], user)):
        return None
    _, _, uid, gid, _, home, _ = account
    return ["nsenter", f"--target={state['Pid']}", "--mount", "--uts", "--ipc", "--net", "--pid", f"--setuid={uid}",
            f"--setgid={gid}", "env", "-i", f"--chdir={config['WorkingDir'] or '/'}", f"HOME={home}", *config["Env"],
            *command]
