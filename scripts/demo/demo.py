#!/usr/bin/env python3
"""The demo: forms a cluster and writes to it. It switches over behind a pooler, kills the primary's postmaster,
then a whole node, and shows what the clients saw each time."""
import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "harness"))

from lab.cluster import Cluster, Timeout, wait_for  # noqa: E402
from lab.docker import CommandFailed, docker  # noqa: E402
from lab.pooler import APP, APP_PASSWORD, DEBIANS, Clients, accept_poolers, create_app, new_pooler  # noqa: E402
from lab.processes import ProcessCluster  # noqa: E402
from lab.writer import Writer  # noqa: E402

NAME = os.environ.get("DEMO_NAME", "pgvigil-demo")
LANE = int(os.environ.get("DEMO_LANE", "250"))
NATIVE = os.environ.get("PGVIGIL_NATIVE") == "1"
COLOUR = sys.stdout.isatty()


def paint(text, code):
    return f"\033[{code}m{text}\033[0m" if COLOUR else text


def head(text):
    print("\n" + paint(text, "1;36"), flush=True)


def line(text):
    print(f"  {text}", flush=True)


class Progress:
    """A word now and then while something takes longer than two seconds."""

    def __init__(self, what, look=lambda: ""):
        self.what, self.look, self.ended = what, look, threading.Event()

    def __enter__(self):
        self.began = time.monotonic()
        threading.Thread(target=self._tell, daemon=True).start()
        return self

    def __exit__(self, kind, *_):
        self.ended.set()
        took = time.monotonic() - self.began
        if kind is None:
            line(f"{paint('ok', '32')}  {self.what}  ({took:.1f} s)")

    def _tell(self):
        while not self.ended.wait(2):
            try:
                word = self.look()
            except Exception:  # a progress line must not end the demo
                word = ""
            if self.ended.is_set():  # while it looked
                return
            line(f"    … {self.what}, {time.monotonic() - self.began:.0f} s{': ' + word if word else ''}")


def why(node):
    """What the node itself says that it is doing."""
    try:
        own = node.rest("/patroni", timeout=1)[1]["pgvigil"]
        # what it would decide now is no news while it is at something
        return f"{node.name}: {own['running'] + ', ' + own['step'] if 'running' in own else own['reason']}"
    except (OSError, KeyError, TypeError):
        return ""


def doing(cluster):
    return "; ".join(w for w in (why(n) for n in cluster.data) if w)


def table(cluster):
    body = wait_for("a response from /cluster", cluster.view, 20)
    line(paint(f"{'member':8} {'role':14} {'state':12} {'timeline':>8}  lag", "1"))
    for member in body["members"]:
        line(f"{member['name']:8} {member['role']:14} {member['state']:12} {str(member.get('timeline', '')):>8}  "
             f"{member.get('lag', '')}")
    for witness in body.get("witness", []):
        line(f"{witness['name'] if isinstance(witness, dict) else witness:8} witness")


def show_failover(node, known):
    """The log lines of the node's promotion, apart from the lines in `known`."""
    for log_line in node.logs().splitlines():
        if f" {node.name} " in log_line and "plan: acquire leader key" in log_line and log_line not in known:
            line(paint(log_line[11:165], "2"))


def broken(cluster, writer, title, act, heal):
    head(title)
    old = cluster.wait_leader()
    known = {log_line for node in cluster.data for log_line in node.logs().splitlines()}
    began = time.monotonic()
    act(old)
    with Progress("promote the standby", lambda: doing(cluster)):
        new = cluster.wait_leader(60, other_than=old)
    writer.wait_writes(30)
    gap = writer.gap(began - 1, time.monotonic())
    line(f"The new primary is {paint(new.name, '1;32')}. Writes were interrupted for {paint(f'{gap:.2f} s', '1;33')}.")
    show_failover(new, known)
    heal(old)
    with Progress(f"rejoin {old} as the synchronous standby", lambda: doing(cluster)):
        cluster.wait_sync(120, standby=old)
    table(cluster)
    return gap


def switchover(cluster, pooler):
    """Returns whether every acknowledged transaction is there. Session mode may close an idle connection."""
    head("Switchover: planned maintenance behind the pooler")
    old = cluster.wait_leader()
    with Clients(pooler, 8, reconnect=True) as clients:
        line("8 clients connect through PgBouncer in session mode, once for each transaction.")
        with Progress("pause the pooler, switch over and resume", lambda: doing(cluster)):
            old.rest("/switchover", "POST", {"leader": old.name}, timeout=60)
            new = cluster.wait_leader(60, other_than=old)
            clients.wait_writes()
    missing = len(clients.missing(new))
    line(f"The new primary is {paint(new.name, '1;32')}. Clients waited for {paint(f'{clients.gap():.2f} s', '1;33')}.")
    line(f"Transactions: {len(clients.acks)}, connections closed: {len(clients.errors)}, "
         f"missing: {paint(str(missing), '1;31' if missing else '1;32')}")
    with Progress(f"rejoin {old} as the synchronous standby", lambda: doing(cluster)):
        cluster.wait_sync(120, standby=old)
    return not missing


def kill_postmaster(node):
    line(f"Sending SIGKILL to the postmaster of {node}.")
    os.kill(node.postmaster(), signal.SIGKILL)


def up(cluster, pooler):
    head("Starting two PostgreSQL members, a witness and a pooler")
    with Progress(f"start the members as processes in {cluster.directory}" if NATIVE else "start the containers"):
        cluster.witness.docker_options = ("--publish", "127.0.0.1::8008")  # Windows cannot reach a container's address
        cluster.make()
        cluster.start()
        pooler.create()
        pooler.configure({"pgbouncer": DEBIANS, **pooler.default_config()})  # compiling ours would take a minute
        pooler.start()
    with Progress("bootstrap etcd and the primary", lambda: doing(cluster)):
        cluster.wait_leader(180)
    with Progress("clone the synchronous standby", lambda: doing(cluster)):
        cluster.wait_sync(180)
    with Progress("wait for three voting etcd members"):
        wait_for("three voting etcd members", lambda: len(cluster.voters_started()) == 3, 120, 0.3)
    with Progress("wait for the pooler"):
        create_app(cluster.wait_leader())
        pooler.wait_ready()
    table(cluster)


def log_command(node):
    return f"tail -f {node.log_path}" if NATIVE else f"docker logs -f {node.container}"


def farewell(cluster, pooler):
    leader, first = cluster.wait_leader(), cluster.data[0]
    ctl = f"{first.bin}/pgvigilctl" if NATIVE else f"docker exec -it {first.container} pgvigilctl"
    ctl += f" -c {first.config_path}"
    psql = "PGPASSWORD={} psql" if NATIVE else f"docker exec -it -e PGPASSWORD={{}} {first.container} psql"
    hosts = f"host={','.join(n.ip for n in cluster.data)} port={','.join(str(n.pg_port) for n in cluster.data)}"
    page = f"{first.ip}:{first.rest_port}" if NATIVE else docker("port", cluster.witness.container, "8008")
    head("The cluster is still running")
    for what, how in (("Status page", f"http://{page}/ui"),
                      ("List members", f"{ctl} list"),
                      ("Health check", f"{ctl} doctor"),
                      ("Switch over", f"{ctl} switchover"),
                      ("Connect", f"{psql.format(APP_PASSWORD)} -h {pooler.ip} -p {pooler.pg_port} postgres {APP}"),
                      ("As superuser", (f"{psql.format('demo-superuser')} "
                                        f"'{hosts} user=postgres target_session_attrs=read-write'")),
                      ("Follow a log", log_command(leader)),
                      ("Remove it", "make demo-down")):
        line(f"{what:13} {how}")


def play(cluster, pooler):
    up(cluster, pooler)
    with Writer(cluster) as writer:
        writer.wait_writes(30)
        complete = switchover(cluster, pooler)
        broken(cluster, writer, "Failover 1: PostgreSQL crashes on the primary", kill_postmaster, lambda node: None)

        def kill_node(node):
            line(f"Killing all processes of {node}. The standby takes over after {cluster.ttl / 2:g} s, which is half of ttl.")
            node.kill()

        broken(cluster, writer, "Failover 2: the primary's node fails", kill_node, lambda node: node.start())
    leader = cluster.wait_leader()
    missing = writer.missing(leader)
    head("Checking the data on the new primary")
    line(f"Acknowledged commits: {len(writer.acks)}, missing: {paint(str(len(missing)), '1;31' if missing else '1;32')}")
    if missing or not complete:
        return 1
    farewell(cluster, pooler)
    return 0


def main():
    cluster = (ProcessCluster if NATIVE else Cluster)(NAME, LANE, ttl=int(os.environ.get("DEMO_TTL", "10")),
                                                      edit=accept_poolers)
    pooler = new_pooler(cluster)
    pooler.mode = "session"
    try:
        return cluster.destroy() if sys.argv[1:] == ["down"] else play(cluster, pooler)
    except (Timeout, TimeoutError, CommandFailed) as error:
        print(f"\nThe demo failed: {error}\nRead a member's log with: {log_command(cluster.data[0])}\n"
              "Remove the cluster with: make demo-down", file=sys.stderr)
        return 1


sys.exit(main())
