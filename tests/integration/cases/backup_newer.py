"""The pgBackRest of Debian's testing, which the build argument PGBACKREST selects."""
from lab import backup
from lab.cluster import IMAGE
from lab.docker import docker, run
from scenarios.backups import begin, on_s3, restores_every_row, switch_over

from . import case

NEEDS = "s3-server"
RECIPE = f"""FROM {IMAGE}
COPY --from=pgvigil/node-base /usr/bin/pgbackrest /usr/bin/
COPY --from=pgvigil/pgbackrest:testing /opt/pgbackrest /opt/pgbackrest"""


def update(node):
    before = node.exec("pgbackrest", "version")
    node.exec("install", "/dev/stdin", "/usr/local/bin/pgbackrest", user="root",
              stdin='#!/bin/sh\nexec /opt/pgbackrest/bin/pgbackrest "$@"\n')
    after = node.exec("pgbackrest", "version")
    assert after != before
    return f"{before} to {after}"


@case("backup-newer-pgbackrest")
def newer_pgbackrest(context):
    """The members get the newer bundle one at a time. It continues and restores what the default release wrote."""
    run("env", "PGBACKREST=testing", "scripts/setup/images.sh", "pgbackrest", timeout=900)
    docker("build", "-q", "-t", "pgvigil/node:two-pgbackrests", "-", stdin=RECIPE, timeout=300)
    cluster = context.make(ttl=10, image="pgvigil/node:two-pgbackrests")
    options = {"repo1-block": "y", "repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo-passphrase"}
    old, new = begin(context, on_s3(cluster)[1] | options)
    backup.wait_backups(old, ["full"])
    update(new)
    switch_over(context, old, new)
    backup.take(cluster)
    switch_over(context, new, old)
    backup.take(cluster)
    backup.wait_backups(old, ["full", "incr", "incr"])
    releases = update(cluster.witness)
    restores_every_row(context)
    return releases
