"""An image with extensions, built by the manual's recipe."""
import re

from kubelab import images
from kubelab.backups import archive_all, wait_backup
from kubelab.checkout import ROOT
from kubelab.cluster import wait_for
from kubelab.failovers import fail_over
from kubelab.poolers import postgres_image
from lab.docker import docker

from . import case

TABLE = """create table places(id int, embedding vector(2), position geometry(point, 4326));
create index on places using hnsw (embedding vector_l2_ops); create index on places using gist (position)"""
INSERT = "insert into places select n, array[n, n], ST_Point(n / 100.0, 0, 4326) from generate_series({}, {}) n"
NEAREST = """set enable_seqscan = off; select (select id from places order by embedding <-> '[150,150]' limit 1),
(select id from places order by position <-> ST_Point(1.7, 0, 4326) limit 1), count(*) from places"""


def build_image():
    page = (ROOT / "docs/install/kubernetes-options.md").read_text()
    recipe = re.search(r"```dockerfile\n(.*?)```", page, re.DOTALL)[1]
    image = f"{postgres_image()}-extensions1"
    docker("build", "-t", image, "-", stdin=recipe, timeout=900)
    return image


@case("extensions", own=True)
def extensions(context):
    """Indexes of pgvector and PostGIS answer after a failover, and after a restore that replays their WAL."""
    images.load([image := build_image()])
    context.values = {"postgres.image": image, "backup": {"enabled": True, "volume": {"size": "1Gi"}},
                      "databases": [{"name": "app", "owner": "app", "extensions": ["vector", "postgis"]}]}
    release, _ = context.up()
    context.installed = None
    wait_backup(release)
    release.sql(f"{TABLE}; {INSERT.format(1, 160)}", database="app")
    began = context.load().now()
    fail_over(release, context.writer)
    words = context.settle(began)
    release.sql(INSERT.format(161, 200), database="app")
    assert release.sql(NEAREST, database="app")[-1] == "150|170|200"
    archive_all(release)

    release.uninstall()
    wait_for("the pods to end", lambda: not release.pods(), 150, 1)
    release.kubectl("delete", "pvc", "-l", "app.kubernetes.io/component=data")
    release.install(**{"postgres.image": image}, restore={"enabled": True, "source": {
        "volume": {"existingClaim": "db-backup"}, "path": f"/pgvigil/{release.namespace}/db", "stanza": "db"}})
    release.wait_healthy(240)
    assert release.sql(NEAREST, database="app")[-1] == "150|170|200"
    return words
