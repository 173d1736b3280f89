"""Finds, restarts and observes the members of a cluster."""
import itertools
import json
import os
import pathlib
import re
import shutil
import signal
import tempfile
from collections.abc import Iterable
from typing import Any

from lab.cluster import IMAGE, PASSWORDS, Cluster, Node, wait_for
from lab.docker import docker
from lab.proc import SIDECAR
from scenarios import Context


def roles(cluster: Cluster) -> tuple[Node, Node]:
    primary = cluster.wait_leader()
    return primary, next(n for n in cluster.data if n is not primary)


def restart_sidecar(node: Node) -> None:
    before = node.pids(SIDECAR)
    node.signal(SIDECAR, signal.SIGKILL)
    wait_for("a new sidecar", lambda: node.pids(SIDECAR) not in ([], before) and node.rest("/health")[0] == 200, 15)


def switch(old: Node, new: Node) -> Any:
    return old.rest("/switchover", "POST", {"leader": old.name, "candidate": new.name}, timeout=40)[0]


def other_than(cluster: Cluster, primary: Node) -> Node:
    return next(n for n in cluster.data if n is not primary)


def scratch(context: Context) -> pathlib.Path:
    """A directory that containers can mount (see host_path); removed when the case ends."""
    pathlib.Path("build").mkdir(exist_ok=True)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="case-", dir="build")).absolute()
    folder.chmod(0o755)
    context.more.append(lambda: shutil.rmtree(folder))
    return folder


def wait_renewals(primary: Node, count: int) -> None:
    """Waits until the primary has extended its lease that many times. Four renewals take one ttl."""
    seen = []

    def renewed() -> bool:
        found = re.search(r"^pgvigil_lease_left_seconds\{.*\} (\S+)$", primary.rest("/metrics")[1], re.MULTILINE)
        seen.append(float(found.group(1)) if found else 0)
        return sum(after > before for before, after in itertools.pairwise(seen)) >= count
    wait_for(f"{count} lease renewals on {primary}", renewed, count * primary.cluster.ttl, 0.2)


def psql(node: Node, sql: str, database: str = "postgres", password: str = "") -> str:
    password = password or PASSWORDS["postgres"]
    return node.exec("psql", "-At", f"host=/tmp dbname={database} password={password}", "-c", sql)


def wait_alarm(node: Node, code: str, words: str = "") -> None:
    wait_for(f"{code} on {node}", lambda: words in node.alarms()[code], 90, 0.5)


def wait_no_alarms(*nodes: Node) -> None:
    for node in nodes:
        wait_for(f"no alarm on {node}", lambda n=node: not n.alarms(), 60, 0.5)


def restart(node: Node) -> None:
    """Retries while another plan is in progress, as an administrator would."""
    def asked() -> bool:
        status, body = node.rest("/restart", "POST", {}, timeout=60)
        assert status in (200, 503), (node, status, body)
        return status == 200
    wait_for(f"a restart of {node}", asked, 60, 0.3)


def pg_ctl(cluster: Cluster, node: Node, *argv: str) -> None:
    config = cluster.config_of(node)["postgresql"]
    data = config["data_dir"]
    node.exec(f"{config['bin_dir']}/pg_ctl", "-D", data, "-l", f"{data}.log", *argv)


def wait_state(cluster: Cluster, node: Node, state: str) -> None:
    """Until the member key, the member's own REST API and the other member's /cluster agree."""
    def states() -> set[str]:
        listed = next(m for m in other_than(cluster, node).rest("/cluster")[1]["members"] if m["name"] == node.name)
        return {json.loads(cluster.key(f"members/{node.name}"))["state"], node.rest("/patroni")[1]["state"],
                listed["state"].replace("streaming", "running")}
    wait_for(f"{node} is {state}", lambda: states() == {state}, 20, 0.2)


def wait_reason(node: Node, words: str) -> None:
    wait_for(f"{node} says '{words}'", lambda: words in node.rest("/patroni")[1]["pgvigil"]["reason"], 30, 0.2)


def reason(node: Node) -> str:
    return node.rest("/patroni", timeout=1)[1].get("pgvigil", {}).get("reason", "")


def freeze_supervisor_and_kill(node: Node) -> None:
    """Permanently: the supervisor cannot restart it."""
    for pid in node.pids(r"^\S*pgvigil-guard --supervise"):
        os.kill(pid, signal.SIGSTOP)
    node.signal(SIDECAR, signal.SIGKILL)


def thaw_supervisor(node: Node) -> None:
    for pid in node.pids(r"^\S*pgvigil-guard --supervise"):
        os.kill(pid, signal.SIGCONT)


def up_three(context: Context, ttl: int = 3, **options: Any) -> tuple[Cluster, Node, Node, Node]:
    """Primary, sync standby and a third one that streams and is not in /sync."""
    cluster = context.up(data=3, ttl=ttl, **options)
    primary = cluster.leader()
    wait_for("two standbys stream", lambda: len(streaming(primary)) == 2, 60, 0.2)
    sync = cluster.node(cluster.sync_standbys()[0])
    third = next(n for n in cluster.data if n not in (primary, sync))
    return cluster, primary, sync, third


def up_three_with_voting_third(context: Context, **options: Any) -> tuple[Cluster, Node, Node, Node]:
    """As up_three, but etcd keeps its quorum without the primary and the sync standby. n3 has no etcd member."""
    cluster, primary, sync, third = up_three(context, **options)
    if third.name != "n3":
        return cluster, primary, sync, third
    sync.stop(30)
    cluster.wait_sync(60, standby=third)
    sync.start()
    wait_for("two standbys stream", lambda: len(streaming(primary)) == 2, 60, 0.2)
    wait_for("three voters", lambda: len(cluster.voters_started()) == 3, 60, 0.3)
    return cluster, primary, third, sync


def streaming(primary: Node) -> list[str]:
    return sorted(r[0] for r in primary.sql(
        "select application_name from pg_stat_replication where state = 'streaming'"))


def said(node: Node) -> str:
    """What the node says of itself: reason, alarm and step, in one line."""
    words = node.rest("/patroni", timeout=1)[1].get("pgvigil", {})
    return " | ".join(str(words[k]) for k in ("reason", "alarm", "etcd") if words.get(k))


def install_programs(node: Node, programs: Iterable[str]) -> None:
    """Replaces the files with this tree's, as a package does. The running processes stay."""
    with tempfile.TemporaryDirectory() as folder:
        source = docker("create", "--label", f"pgvigil={node.cluster.name}", IMAGE)
        for program in programs:
            docker("cp", f"{source}:/usr/local/bin/{program}", folder)
            docker("cp", f"{folder}/{program}", f"{node.container}:/usr/local/bin/")
