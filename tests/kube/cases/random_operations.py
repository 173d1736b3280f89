"""Seeded random sequences of voluntary operations under writes.

KUBE_SEEDS lists the seeds, which run side by side as separate releases. KUBE_MINUTES is the time after which no
further round begins. A seed fixes the operations and the pauses between them, but not the cluster's timing.
Odd seeds also resize and replace volumes."""
import concurrent.futures
import os
import random
import time
import traceback

from kubelab.cluster import wait_for
from kubelab.operations import Operations
from kubelab.release import Release
from kubelab.rollouts import TOO_LARGE
from kubelab.sized_volumes import SizedVolumes

from . import Context, case

MISTAKES = {**TOO_LARGE, "sidecar.image": "pgvigil/sidecar:missing", "postgres.image": "pgvigil/postgres:missing",
            "controller.image": "pgvigil/controller:missing", "witness.nodeSelector": {"no-node": "has-this"}}
# A deletion bypasses the budget, so it is harmless only while every member can come back.
ROUNDS = (("upgrade", "rollback", "scale", "evict", "delete", "delete", "delete controller"),
          ("upgrade", "bad upgrade", "bad upgrade", "any rollback", "scale", "evict", "drain", "drain", "uncordon"))
VOLUME_ROUND = ("replace", "replace", "resize", "resize", "upgrade", "evict", "delete controller")


def perform(operations, kind, dice):
    """Returns a description of what was done."""
    member = dice.choice([*(f"db-{i}" for i in range(operations.release.values["replicas"])), "witness"])
    pod = member if member != "witness" else operations.witness() or "db-0"
    detail = ""
    if kind == "upgrade":
        operations.change_pods()
    elif kind == "bad upgrade":
        detail = dice.choice(sorted(MISTAKES))
        operations.change_pods(**{detail: MISTAKES[detail]})
    elif kind.endswith("rollback"):
        detail = dice.choice([steps for steps, values in enumerate(operations.revisions[:-5:-1])
                              if kind == "any rollback" or not MISTAKES.keys() & values])
        operations.roll_back(detail)
    elif kind == "scale":
        detail = dice.choice([n for n in range(2, len(operations.nodes) + 1)
                              if n != operations.release.values["replicas"]])
        operations.upgrade(replicas=detail)
    elif kind == "resize":
        detail = f"{dice.randint(2, 6)}Gi"
        operations.upgrade(**{"storage.data.size": detail})
    elif kind == "replace":
        detail = "db-0" if member == "witness" else member
        wait_for(f"the claim of {detail}", lambda: operations.replace(detail) is None, 30, 1)
    elif kind == "evict":
        detail = pod if operations.evict(pod) else f"{pod} (refused)"
    elif kind == "delete":
        # Deleting every member is a shutdown.
        staying = [name for name, other in operations.members().items() if name != pod
                   and other["spec"].get("nodeName") and "deletionTimestamp" not in other["metadata"]]
        detail = pod if len(staying) >= len(operations.nodes) - 2 else ""
        if detail:
            operations.delete(pod)
    elif kind == "delete controller":
        operations.delete(operations.release.get("lease", "db-controller")["spec"].get("holderIdentity") or "none")
    elif kind == "drain":
        detail = dice.choice(operations.nodes)
        operations.cordon(detail)
        operations.evict_from(detail)
    else:
        operations.uncordon()
    return f"{kind} {detail}"


def run_round(operations, dice, rounds, report):
    kinds = dice.choices(dice.choice(rounds), k=dice.randint(3, 6))
    if "replace" in kinds:  # or a new volume could take the node of an absent pod's
        operations.upgrade(replicas=len(operations.nodes))
        operations.wait_whole()
    for kind in kinds:
        report(perform(operations, kind, dice))
        time.sleep(dice.choice((0, 0, 1, 3, 10, 25)))
    operations.wait_writes()  # before anything is repaired
    operations.uncordon()
    if MISTAKES.keys() & operations.release.values:
        operations.upgrade(**dict.fromkeys(MISTAKES))
        kinds.append("upgrade")
    report(operations.check(handovers=len(kinds)))
    return len(kinds)


def claims_are_settled(volumes):
    values, claims = volumes.release.values, volumes.claims()
    return all(int(claim["status"]["capacity"]["storage"][:-2]) >= int(values["storage.data.size"][:-2])
               and "pgvigil/replace" not in claim["metadata"]["annotations"]
               for claim in (claims[f"data-db-{i}"] for i in range(values["replicas"])))


def run_seed(kubeconfig, seed, minutes):
    def report(text):
        print(f"{time.strftime('%T')} seed {seed}: {text}", flush=True)

    dice = random.Random(seed)
    context = Context(Release(kubeconfig, f"pgvigil-random-{seed}"))
    operations = Operations(context.release, nodes=dice.choice((3, 3, 4)))
    context.tear_down()
    try:
        with SizedVolumes(context.release) as volumes:
            # Every data pod gets its local volumes now, so that a new one cannot take the node of another's.
            operations.install(replicas=len(operations.nodes), routing=dice.choice(("label", "slice")),
                               **{"storage.data.size": "2Gi", "storage.data.storageClass": volumes.expandable})
            context.begin_watch()
            began, count = time.monotonic(), 0
            while time.monotonic() - began < minutes * 60:
                count += run_round(operations, dice, (*ROUNDS, VOLUME_ROUND) if seed % 2 else ROUNDS, report)
                wait_for("claims that match the values", lambda: claims_are_settled(volumes), 60, 2)
        return f"seed {seed}: {count} operations in {time.monotonic() - began:.0f} s"
    except Exception as error:
        report(f"failed: {error}")
        context.save(f"{os.environ.get('BUILD', 'build')}/kube-check/random-{seed}", traceback.format_exc())
        raise
    finally:
        context.tear_down()


@case("random-operations", own=True)
def random_operations(context):
    """Upgrades, mistakes, rollbacks, evictions, drains, deletions, scaling and new volumes cost at most a handover."""
    seeds = [int(seed) for seed in os.environ.get("KUBE_SEEDS", "1").split()]
    minutes = float(os.environ.get("KUBE_MINUTES", "5"))
    context.tear_down()
    with concurrent.futures.ThreadPoolExecutor(len(seeds)) as pool:
        return "; ".join(pool.map(lambda seed: run_seed(context.release.kubeconfig, seed, minutes), seeds))
