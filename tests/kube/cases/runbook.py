"""The runbook's commands, in the containers of the shipped images."""

import re
from pathlib import Path

from kubelab.poolers import POOLER

from . import case

RUNBOOK = Path(__file__).parents[3] / "docs/runbook.md"
DATA_DIR = "/var/lib/postgresql/data/pgdata"
OUTSIDE = ("kubectl", "helm", "systemctl", "journalctl")
CONTAINERS = {"pgvigilctl": "sidecar", "pgvigil-sidecar": "sidecar", "pgbackrest": "sidecar", "etcdctl": "etcd"}
READS = re.compile(r"pgvigilctl (get|list)|pgvigil-sidecar|du |cut ")


def commands():
    """Lines of shell blocks, and code spans that follow "run" or begin with a common program."""
    text = RUNBOOK.read_text().replace("DATA_DIR", DATA_DIR)
    lines = [line for block in re.findall(r"```sh\n(.*?)```", text, re.DOTALL) for line in block.splitlines()]
    lines += re.findall(r"\b[Rr]un\s`([a-z][\w-]* [^`]+)`", text)
    lines += re.findall(r"`((?:pgvigilctl|etcdctl|psql|curl|wget|jq|ps|pkill|kill) [^`]+)`", text)
    return [line for line in dict.fromkeys(lines) if not line.startswith(OUTSIDE) and "PATH" not in line]


@case("runbook-commands", own=True, **POOLER)
def runbook_commands(context):
    """Commands that only read succeed. Of the others, the programs exist, and pgvigilctl knows the arguments."""
    release, _ = context.up()
    scripts = {}
    for line in commands():
        if READS.match(line):
            check = line
        elif line.startswith("pgvigilctl"):
            check = line.replace("pgvigilctl", "pgvigilctl --help", 1)
        else:
            check = "; ".join(f"command -v {part.split()[0]}" for part in line.split(" | "))
        scripts.setdefault(CONTAINERS.get(line.split()[0], "postgres"), []).append(check)
    for container, checks in scripts.items():
        release.in_container(release.primary(), container, "sh", "-exc", "\n".join(checks))
    (readiness,) = (line.split() for line in commands() if ":8009" in line)
    assert "ready" in release.in_container(release.pods("pooler")[0]["metadata"]["name"], "pooler", *readiness)
    for query in re.findall(r"^SELECT .*", RUNBOOK.read_text(), re.MULTILINE):
        release.in_container(release.sync_standby(), "postgres", "psql", "-U", "postgres", "-c", query)
    return f"{len(commands())} commands"
