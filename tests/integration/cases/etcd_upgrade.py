"""Rolling upgrade of managed etcd on existing data."""
import json
import shutil
import urllib.request

from lab.cluster import wait_for
from lab.docker import docker, host_path, run
from scenarios.members import scratch, wait_alarm

from . import case

NEEDS = "etcd-next"
MOUNT = "/opt/etcd"


def collect_programs(folder):
    """Debian's etcd, which pgvigil 0.1.0 shipped, and the two pinned versions."""
    shutil.copy("/usr/bin/etcd", folder / "debian")
    shutil.copy("/usr/local/bin/etcd", folder / "3.5")
    run("env", "ETCD=3.6", "scripts/setup/images.sh", "etcd", timeout=900)
    container = docker("create", "pgvigil/etcd:etcd3.6")
    try:
        docker("cp", f"{container}:/usr/local/bin/etcd", str(folder / "3.6"))
    finally:
        docker("rm", container)


def version(node, of):
    with urllib.request.urlopen(f"http://{node.ip}:2379/version", timeout=2) as answer:
        return tuple(int(part) for part in json.load(answer)[of].split("."))


def members(cluster, node):
    listing = json.loads(cluster.etcd("member", "list", "-w", "json", node=node))
    return {member["ID"]: member.get("isLearner", False) for member in listing["members"]}


@case("etcd-upgrade")
def upgrade(context):
    """Members that joined as learners under 3.5.16 stay the same three voters through the shipped 3.5 and 3.6.
    A mistaken return to 3.5 is named by an alarm, and 3.6 heals it."""
    folder = scratch(context)
    collect_programs(folder)
    program = "debian"

    def edit(node, config):
        config["pgvigil"]["etcd"]["bin"] = f"{MOUNT}/{program}"
    cluster = context.up(edit=edit, docker_options=["-v", f"{host_path(folder)}:{MOUNT}:ro"])
    writer = context.load()
    assert version(cluster.witness, "etcdserver") < (3, 5, 20), "this etcd does not have the learner defect"
    voters = dict.fromkeys(members(cluster, cluster.witness), False)
    cluster.etcd("put", "/kept", "yes")

    for program, least in (("3.5", (3, 5, 26)), ("3.6", (3, 6, 0))):
        for node in reversed(cluster.voters):
            node.stop()
            node.configure(cluster.config_of(node))
            node.start()
            cluster.wait_healthy(60)
            writer.wait_writes(30)
            assert version(node, "etcdserver") >= least
            assert members(cluster, node) == voters, f"{node} on {program}: {members(cluster, node)}"
    wait_for("cluster version 3.6", lambda: version(cluster.witness, "etcdcluster") >= (3, 6, 0), 30, 0.3)

    primary = cluster.wait_healthy()
    mistaken = [node for node in reversed(cluster.voters) if node is not primary]
    for program in ("3.5", "3.6"):
        for node in mistaken:
            node.kill()
            node.configure(cluster.config_of(node))
            node.start()
        for node in cluster.voters if program == "3.5" else ():
            wait_alarm(node, "version-mismatch")
    assert members(cluster, cluster.wait_healthy(90)) == voters
    assert cluster.etcd("get", "/kept", "--print-value-only") == "yes"
    context.settle()
