"""Faults by chance, one after the other and side by side, on a cluster that is never made anew (make soak CASE=faults-by-chance).

What each does is in the list below; which, of whom, when and for how long falls from a seed (SEED=n repeats one). After
each turn everything is mended, and nobody helps: the cluster must write again, be whole again, and have every row that
was acknowledged. Beside the clients that commit synchronously stand two that commit at synchronous_commit=local on a
node each: of two timelines the older one's last commit must lie before the younger one's first (I1)."""
import os
import random
import signal
import time

from lab import stall
from lab.cluster import wait_for
from lab.docker import CommandFailed, docker
from lab.proc import SIDECAR
from scenarios.pinned import Pinned

from . import case, now

TURNS = 25
WHOLE = 120         # seconds from the last mending to a cluster that is whole: a ttl of 20, a rewind, a clone, an etcd member
THAWED = 0.1        # I1 excuses a node that stood still as a whole, for as long as its guard takes to be scheduled


def anyone(cluster, dice):
    return dice.choice(cluster.nodes)


def data_node(cluster, dice):
    """The primary more often than not."""
    leader = cluster.leader()
    return leader if leader is not None and dice.random() < 0.7 else dice.choice(cluster.data)


def nothing():
    pass


def kill(pattern):
    def fault(node, _dice):
        node.signal(pattern, signal.SIGKILL)
        return nothing
    return fault


def stand_still(pattern):
    def fault(node, _dice):
        node.signal(pattern, signal.SIGSTOP)
        return lambda: node.signal(pattern, signal.SIGCONT)
    return fault


def postmaster_killed(node, _dice):
    pid = node.postmaster()
    if pid:
        os.kill(pid, signal.SIGKILL)
    return nothing


def postmaster_stopped(node, _dice):
    pid = node.postmaster()
    if pid:
        os.kill(pid, signal.SIGSTOP)
    return lambda: node.signal(r"^\S*/?postgres .*(-D|data)", signal.SIGCONT)


def disk_hangs(node, dice):
    stall.hang(node, sidecar=dice.random() < 0.5, writes=dice.random() < 0.5,
               directory=dice.choice([stall.VOLUME, stall.WAL]))
    return lambda: stall.end_stall(node)


def frozen(node, _dice):
    def thaw():
        began = now()
        docker("unpause", node.container)
        node.cluster.thaws.append((node.name, began, now() + THAWED))
    docker("pause", node.container)
    return thaw


def node_killed(node, _dice):
    node.kill()
    return node.start


def node_lost_from_sight(node, _dice):
    """A dead node sends no FIN."""
    node.cut()
    node.kill()
    return node.start


def node_stopped(node, _dice):
    node.stop(30)
    return node.start


def cut(node, dice):
    others = dice.choice([None, dice.sample([n for n in node.cluster.nodes if n is not node], 1)])
    way = dice.choice([{}, {}, {"inbound": False}, {"outbound": False}])
    node.cut(others, **way)
    return node.heal


def cut_from_etcd(node, _dice):
    node.cut_ports([n for n in node.cluster.nodes if n is not node], (2379, 2380))
    return node.heal


def cut_from_postgres(node, _dice):
    node.cut_ports([n for n in node.cluster.nodes if n is not node], (5432,))
    return node.heal


def switchover(node, dice):
    candidate = dice.choice([n for n in node.cluster.data if n is not node])
    try:
        node.rest("/switchover", "POST", {"leader": node.name, "candidate": candidate.name}, timeout=dice.choice([0.2, 20]))
    except OSError:
        pass  # a client that goes away, a node that is not there
    return nothing


def restarted(node, _dice):
    try:
        node.rest("/restart", "POST", {}, timeout=20)
    except OSError:
        pass
    return nothing


def another_ttl(node, dice):
    try:
        node.rest("/config", "PATCH", {"ttl": dice.choice([3, 5, 10, 20])}, timeout=5)
    except OSError:
        pass
    return nothing


def failsafe(node, dice):
    try:
        node.rest("/config", "PATCH", {"failsafe_mode": dice.random() < 0.5}, timeout=5)
    except OSError:
        pass
    return nothing


FAULTS = {  # name: (whom, what)
    "postmaster killed": (data_node, postmaster_killed),
    "postmaster stopped": (data_node, postmaster_stopped),
    "disk hangs": (data_node, disk_hangs),
    "backend killed": (data_node, kill(r"^postgres: demo: postgres ")),
    "walsenders killed": (data_node, kill(r"^postgres: demo: walsender ")),
    "walreceiver stands still": (data_node, stand_still(r"^postgres: demo: walreceiver ")),
    "checkpointer stands still": (data_node, stand_still(r"^postgres: demo: checkpointer")),
    "sidecar killed": (anyone, kill(SIDECAR)),
    "sidecar stands still": (anyone, stand_still(SIDECAR)),
    "guard of Postgres killed": (data_node, kill(r"^\S*pgvigil-guard --socket (?!.*--no-deadline)")),
    "etcd killed": (anyone, kill(r"^\S*etcd ")),
    "etcd stands still": (anyone, stand_still(r"^\S*etcd ")),
    "node frozen": (anyone, frozen),
    "node killed": (anyone, node_killed),
    "node silent and killed": (anyone, node_lost_from_sight),
    "node stopped": (anyone, node_stopped),
    "network cut": (anyone, cut),
    "cut from etcd": (anyone, cut_from_etcd),
    "cut from Postgres": (data_node, cut_from_postgres),
    "switchover": (data_node, switchover),
    "restart": (data_node, restarted),
    "another ttl": (anyone, another_ttl),
    "failsafe_mode": (anyone, failsafe),
}


class Turn:
    """Up to three faults that may overlap, each of a node of its own, and what mends them."""

    def __init__(self, cluster, dice):
        self.cluster, self.dice = cluster, dice
        self.words = []

    def run(self):
        mending, hurt = [], set()
        for _ in range(self.dice.choice([1, 1, 2, 2, 3])):
            name = self.dice.choice(sorted(FAULTS))
            whom, fault = FAULTS[name]
            node = whom(self.cluster, self.dice)
            if node in hurt:
                continue
            hurt.add(node)
            self.words.append(f"{name}: {node}")
            try:
                mending.append(fault(node, self.dice))
            except CommandFailed as error:
                self.words.append(f"({error})")
            time.sleep(self.dice.choice([0, 0.05, 0.3, 1, 2, 5]))  # how they fall together is what is tried
        time.sleep(self.dice.choice([0, 0.5, 3, 6, 14]))
        self.dice.shuffle(mending)
        for mend in mending:
            mend()

    def __str__(self):
        return ", ".join(self.words)


def never_two(pinned, cluster):
    """Of two timelines the older one's last commit, at any level, lies before the younger one's first; what a node is
    caught at as it thaws does not count."""
    spans = {}
    for each in pinned:
        excused = [(began, end) for name, began, end in cluster.thaws if name == each.node.name]
        for at, timeline in list(zip(each.acks, each.timelines)):
            if any(began <= at <= end for began, end in excused):
                continue
            first, last = spans.get((timeline, each.node.name), (at, at))
            spans[timeline, each.node.name] = min(first, at), max(last, at)
    order = sorted(spans)
    for older, younger in zip(order, order[1:]):
        late = spans[older][1] - spans[younger][0]
        assert late < 0, \
            f"{older} took commits until {late:.3f} s after the first of {younger} (timeline, node)"


def whole(cluster):
    """Every data node but the leader is in /sync or streams, and every member votes."""
    cluster.wait_leader(WHOLE)
    cluster.wait_sync(WHOLE)
    wait_for("three voters", lambda: len(cluster.voters_started()) == 3, WHOLE, 0.3)
    wait_for("every standby streams", lambda: all(
        m["state"] in ("running", "streaming") for m in cluster.view()["members"]), WHOLE, 0.3)


def by_chance(context, data):
    seed = int(os.environ.get("SEED") or time.time())
    print(f"     {context.case.name}: SEED={seed}", flush=True)
    dice = random.Random(seed)
    cluster = context.make(ttl=3, data=data)
    stall.install(cluster.data)
    cluster.start()
    cluster.wait_healthy()
    cluster.thaws = []  # (node, from, to)
    writer = context.load()
    cluster.leader().sql("create table pinned(node text, number bigint)")
    pinned = [Pinned(node, pause=0.005) for node in cluster.data]
    context.more += [each.stop for each in pinned]
    longest = 0
    for number in range(1, TURNS + 1):
        turn = Turn(cluster, dice)
        began = now()
        try:
            turn.run()
            mended = now()
            writer.wait_writes(WHOLE)
            whole(cluster)
            longest = max(longest, now() - mended)
            missing = writer.missing(cluster.wait_leader(10))
            assert not missing, f"{len(missing)} acknowledged rows are missing: {missing[:5]}"
            never_two(pinned, cluster)
        except Exception as error:
            raise AssertionError(f"SEED={seed}, turn {number} ({turn}): {error}") from error
        print(f"     {context.case.name} {number}: {turn}; whole {now() - mended:.1f} s after, "
              f"{now() - began:.1f} s in all", flush=True)
    context.settle()
    return f"SEED={seed}: {TURNS} turns, whole again after {longest:.0f} s at most, {len(writer.acks)} rows"


@case("faults-by-chance", soak=True)
def two_nodes(context):
    """Faults by chance on two data nodes and a witness."""
    return by_chance(context, 2)


@case("faults-by-chance-three", soak=True)
def three_nodes(context):
    """Faults by chance on three data nodes and a witness."""
    return by_chance(context, 3)
