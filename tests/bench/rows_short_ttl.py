"""What a short ttl gains when a node is lost, and whether load alone then causes failovers."""
import time

from clusters import now, wait_ready
from load import Load, any_primary
from samples import Row, at_most, median
from writers import Writers

from scenarios.rejoin import timeline_of

TTLS = (3, 5)
SAMPLES, LOAD_S = 3, 200  # ten minutes in all
SHARE = 4


def rows(samples, scale, ttl):
    def beats_patroni(values):
        theirs = samples.values(f"patroni-load{scale}-lost-gap")
        return bool(theirs) and median(values) * SHARE <= median(theirs)
    name = f"load{scale}-ttl{ttl}"
    return (Row(f"{name}-needless", f"ttl {ttl}: failovers in {LOAD_S} s of load", "times", SAMPLES,
                at_most("times", worst=0)),
            Row(f"{name}-lost-gap", f"ttl {ttl}, scale {scale}, lost: write gap", "s", SAMPLES,
                [(f"median ≤ 1/{SHARE} of Patroni's", beats_patroni)]))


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
