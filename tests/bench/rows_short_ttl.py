"""What a shorter lease gains when a node is lost, and whether load alone then causes failovers."""
import time

from clusters import now, wait_ready
from load import Load, any_primary
from samples import Row, at_most, share_of_patroni
from writers import Writers

from scenarios.rejoin import timeline_of

PRESETS = {"quick": {"dcs": {"short_lease": 2}}, "ttl3": {"ttl": 3}}
SHARES = {"quick": 9, "ttl3": 4}
SAMPLES, LOAD_S = 3, 200  # ten minutes in all


def rows(samples, scale, preset):
    name = f"load{scale}-{preset}"
    return (Row(f"{name}-needless", f"{preset}: failovers in {LOAD_S} s of load", "times", SAMPLES,
                at_most("times", worst=0)),
            Row(f"{name}-lost-gap", f"{preset}, scale {scale}, lost: write gap", "s", SAMPLES,
                [share_of_patroni(samples, f"load{scale}-lost-gap", SHARES[preset])]))


def needless_failovers(cluster):
    """A primary that is fenced and then leads again counts too, by the sessions that it ends."""
    timeline = timeline_of(wait_ready(cluster))
    with Writers(cluster) as writers:
        with Load(any_primary(cluster)) as load:
            began = now()
            time.sleep(LOAD_S)
        primary = wait_ready(cluster)
        checked = writers.check(primary)
    cluster.warm = True
    return (max(timeline_of(primary) - timeline, len(writers.lost)),
            {"longest_gap": round(writers.gap(began), 3), "tps": round(load.done / LOAD_S), "checked": checked})
