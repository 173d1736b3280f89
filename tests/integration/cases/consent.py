"""S1: an administrator's consent to a loss counts only while its request stands."""
from concurrent.futures import ThreadPoolExecutor

from lab.cluster import DATA, wait_for
from scenarios.members import streaming, up_three_with_voting_third

from . import case

HOLD = f"{DATA}/hold"


def with_pre_promote(node, config):
    if not node.witness:
        config["postgresql"]["pre_promote"] = f"sh -c 'while test -e {HOLD}; do sleep 0.2; done'"


@case("failover-chooses-again")
def chooses_again(context):
    """The synchronous standby returns during another member's pre_promote. A failover to it keeps every commit."""
    cluster, primary, sync, third = up_three_with_voting_third(context, ttl=10, edit=with_pre_promote)
    writer = context.load()
    cluster.move_raft_leader(cluster.witness)
    third.exec("touch", HOLD)
    third.cut_wal(primary, sync)
    wait_for("rows that the third member lacks", lambda: len(writer.missing(third)) > 100, 60, 0.3)
    primary.kill()
    sync.kill()
    third.heal()
    wait_for("the leader key to expire", lambda: not cluster.key("leader"), 60, 0.3)
    with ThreadPoolExecutor() as pool:
        pool.submit(third.ctl, "failover", "--candidate", third.name, "--force")
        wait_for("the first candidate to have the key", lambda: cluster.key("leader") == third.name, 60, 0.2)
        sync.start()
        wait_for("the synchronous standby to run", lambda: not writer.missing(sync), 60, 0.2)
        pool.submit(sync.ctl, "failover", "--candidate", sync.name, "--force")
        wait_for("the first candidate to see that request",
                 lambda: third.rest("/patroni")[1]["pgvigil"]["rule"] == "not-fit-to-lead", 60, 0.2)
        third.exec("rm", HOLD)
        assert cluster.wait_leader(60) is sync
    primary.start()
    wait_for("both others to stream", lambda: len(streaming(sync)) == 2, 90, 0.2)
    context.settle()
