"""What an idle release costs, and the values for many small ones."""
import json
import time
from collections import Counter
from datetime import datetime

import yaml

from kubelab import layout
from kubelab.checkout import ROOT

from . import case
from .given import ETCD, bring_etcd
from .heal import postmaster_killed

SECONDS = 60
SMALL = yaml.safe_load((ROOT / "charts/pgvigil/values-small.yaml").read_text())


def cpu_times(release):
    """{(pod, container): (seconds of the clock, seconds of CPU time)}, as the kubelets have last sampled them."""
    times = {}
    for node in layout.WORKERS:
        for pod in json.loads(release.kubectl("get", "--raw", f"/api/v1/nodes/{node}/proxy/stats/summary"))["pods"]:
            name = pod["podRef"]["name"]
            own = pod["podRef"]["namespace"] == release.namespace and name.startswith(f"{release.name}-")
            for container in pod["containers"] if own else ():
                cpu = container["cpu"]
                times[name, container["name"]] = (datetime.fromisoformat(cpu["time"]).timestamp(),
                                                  cpu["usageCoreNanoSeconds"] / 1e9)
    return times


def idle_cost(release):
    before = cpu_times(release)
    watched = release.kubectl("get", "lease/db-controller", "--watch-only", "-o", "name",
                              f"--request-timeout={SECONDS}s", timeout=SECONDS + 30, check=False)
    after, used = cpu_times(release), Counter()
    for key in before.keys() & after.keys():
        used[key[1]] += 1000 * (after[key][1] - before[key][1]) / (after[key][0] - before[key][0])
    assert used["postgres"] > 0, "the kubelets report no CPU time"
    parts = ", ".join(f"{name} {millicores:.0f}m" for name, millicores in used.most_common())
    writes = len(watched.splitlines())
    return f"{len(release.pods())} pods use {used.total():.0f}m ({parts}); {writes} writes of the Lease a minute"


@case("idle-cost")
def idle(context):
    """Measures the CPU time of all containers, and the writes to the API."""
    release, _ = context.up()
    time.sleep(SECONDS / 2)  # the work that follows a start is no part of the measurement
    return idle_cost(release)


@case("small-clusters", **SMALL | {"etcd.external.endpoints": [f"{ETCD}:2379"], "etcd.external.secret": ETCD})
def small(context):
    """With values-small.yaml, a release has three pods, and still fails over."""
    release, _ = context.up(bring_etcd)
    assert len(release.pods()) == 3
    return f"{idle_cost(release)}; {postmaster_killed(context)}"
