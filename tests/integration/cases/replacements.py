"""A new CA, a new machine for an etcd vote, and keys that a reload cannot apply."""
import json
import re
import signal

from lab.cluster import wait_for
from lab.proc import SIDECAR
from lab.tls import put_files
from scenarios.certificates import Authority, use_mode, use_tls_in_test, wait_ready
from scenarios.members import restart_sidecar, roles, streaming, wait_alarm, wait_no_alarms

from . import case


def reload(node):
    assert node.signal(SIDECAR, signal.SIGHUP)


def findings(node):
    report = json.loads(node.exec("pgvigilctl", "doctor", "-f", "json", check=False))
    return [found for check in report["checks"] for found in check["findings"]]


def up_with_tls(context, authority, **options):
    cluster = context.make(ttl=5, **options)
    use_mode(cluster, "require")
    use_tls_in_test(cluster)
    for node in cluster.nodes:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
        node.configure(cluster.config_of(node))
    cluster.start()
    wait_ready(cluster)
    context.load()
    return cluster


def trust(cluster, *authorities):
    for node in cluster.nodes:
        put_files(node.container, {"ca.pem": b"".join(each.ca.read_bytes() for each in authorities)})
        reload(node)


def install_certificates(cluster, authority):
    for node in cluster.nodes:
        files = authority.issue(f"IP:{node.ip}")
        put_files(node.container, {name: files[name] for name in ("server.pem", "server.key")})
        reload(node)


@case("ca-replaced")
def ca_replaced(context):
    """The alarm asks for the restarts, also after a new sidecar. In the manual's order, the primary stays."""
    old, new = Authority(context), Authority(context)
    cluster = up_with_tls(context, old)
    install_certificates(cluster, old)
    trust(cluster, old)
    primary, standby = roles(cluster)
    assert not any(node.alarms() for node in cluster.nodes)
    trust(cluster, old, new)
    for node in cluster.nodes:
        wait_alarm(node, "restart-pending", "CA")
    restart_sidecar(standby)
    wait_alarm(standby, "restart-pending", "CA")
    assert "restart-pending" in {found["code"] for found in findings(primary)}
    for node in (cluster.witness, standby, primary):
        node.stop()
        node.start()
        primary = wait_ready(cluster)
    wait_no_alarms(*cluster.nodes)
    install_certificates(cluster, new)
    restart_sidecar(cluster.data[cluster.data[0] is primary])
    assert wait_ready(cluster) is primary
    wait_no_alarms(*cluster.nodes)
    trust(cluster, new)
    wait_alarm(primary, "restart-pending", "CA")
    assert context.settle() is primary


@case("ca-replaced-without-restarts")
def ca_replaced_without_restarts(context):
    """The alarms name the cause, and the former certificates end it."""
    old, new = Authority(context), Authority(context)
    cluster = up_with_tls(context, old)
    trust(cluster, old, new)
    install_certificates(cluster, new)
    for node in cluster.nodes:
        wait_alarm(node, "tls-refused", "has not loaded")
    install_certificates(cluster, old)
    for node in cluster.nodes:
        wait_for(f"the end of tls-refused on {node}", lambda n=node: "tls-refused" not in n.alarms(), 60, 0.5)
    context.settle()


def move_vote(context, cluster, lost):
    """The steps of docs/operate/members.md, and then the loss of the primary's machine."""
    *voters, new = cluster.data
    if cluster.wait_leader() is new:
        new.ctl("switchover", "--force", "--candidate", cluster.wait_sync()[0])
    first = cluster.wait_leader(other_than=new)
    retired, = (node for node in voters if node is not first)
    wait_for("both standbys", lambda: len(streaming(first)) == 2, 90, 0.5)
    if lost:
        retired.kill()
    cluster.voters = [first, new, cluster.witness]
    for node in cluster.voters:
        node.configure(cluster.config_of(node))
    reload(first)
    wait_alarm(first, "restart-pending", "pgvigil.etcd.members")
    for node in cluster.voters:
        before = node.pids(SIDECAR)
        node.signal(SIDECAR, signal.SIGKILL)
        wait_for(f"a new sidecar on {node}", lambda n=node, old=before: (
            n.pids(SIDECAR) not in ([], old) and "restart-pending" not in n.alarms()), 30, 0.2)
    if not lost:
        status = retired.rest("/pgvigil/etcd")[1]
        if status["leader"] != status["member"]:  # its sidecar would not admit the new voter
            wait_for("the fourth voter", lambda: len(cluster.voters_started()) == 3, 90, 0.5)
        retired.stop()
    message = wait_for("doctor's finding", lambda: next(
        found["message"] for found in findings(first)
        if (found["code"], found["member"]) == ("voter-not-configured", first.name)), 60, 0.5)
    assert f"{retired.name} votes" in message
    assert "still registered" in first.ctl("remove-member", "--force", cluster.witness.name, ok=False)
    command, = re.findall('"(pgvigilctl .*?)"', message)
    wait_for("the removal", lambda: first.exec(*command.split(), "--force"), 60, 1)
    cluster.wait_three_voters(90)
    cluster.nodes.remove(retired)
    wait_for("a clean doctor", lambda: not findings(first), 90, 1)
    cluster.wait_sync()
    first.kill()
    assert cluster.wait_leader(other_than=first) is new
    first.start()
    context.settle()


@case("voter-replaced")
def voter_replaced(context):
    """A vote moves to a new name while its former holder runs, with TLS."""
    move_vote(context, up_with_tls(context, Authority(context), data=3), lost=False)


@case("voter-replaced-after-loss")
def voter_replaced_after_loss(context):
    """etcd admits the new voter once doctor's command has removed the lost one."""
    cluster = context.up(ttl=5, data=3)
    context.load()
    move_vote(context, cluster, lost=True)
