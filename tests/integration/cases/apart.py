"""Postgres in a container of its own beside the sidecar's, as in a pod: the sidecar cannot see its processes."""
from lab.cluster import wait_for
from lab.docker import docker
from scenarios import evidence
from scenarios.apart import container_of, up_apart

from . import case, now, within


@case("postgres-container-gone", short=True)
def postgres_container_gone(context):
    """The container of the primary's Postgres ends and waits for its restart: that nothing holds the lock beside PGDATA is
    word enough (G1, G3)."""
    cluster = up_apart(context, ttl=3)
    writer = context.load()
    old = cluster.leader()
    began = now()
    docker("kill", container_of(old))
    new = cluster.wait_leader(30, other_than=old)
    writer.wait_writes(30)
    evidence.assert_handed_over(old)
    words = within("write gap", writer.gap(began), 1)
    assert old.rest("/primary")[0] == 503 and old.rest("/patroni")[1]["state"] != "running"
    docker("start", container_of(old))
    wait_for(f"{old} follows {new}", lambda: old.rest("/replica")[0] == 200, 60, 0.2)
    context.settle()
    return words
