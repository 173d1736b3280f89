"""The environment of the postgres container."""
from kubelab import images
from kubelab.cluster import wait_for
from lab.docker import docker

from . import case

IMAGE = "pgvigil/postgres:17.0-env"
VALUES = {"postgres.image": IMAGE,
          "postgres.extraEnv": [{"name": "ARCHIVE_BUCKET", "value": "wal bucket"}],
          "postgresql.parameters.archive_mode": "on",
          "postgresql.parameters.archive_command": "env >/tmp/env.new && mv /tmp/env.new /tmp/archive.env"}


@case("archive-environment", own=True, **VALUES)
def archive_environment(context):
    """archive_command sees postgres.extraEnv and the image's ENV, and none of the cluster's passwords."""
    docker("build", "-t", IMAGE, "-", stdin="FROM pgvigil/postgres\nENV FROM_IMAGE=yes PATH=/opt/tools:$PATH\n")
    images.load([IMAGE])
    release, primary = context.up()
    began = context.load().now()
    release.sql("select pg_switch_wal()", primary)
    seen = wait_for("archive_command to run",
                    lambda: release.in_container(primary, "postgres", "cat", "/tmp/archive.env"), 60, pause=1)
    variables = dict(line.split("=", 1) for line in seen.splitlines() if "=" in line)
    assert variables.get("ARCHIVE_BUCKET") == "wal bucket"
    assert variables.get("FROM_IMAGE") == "yes"
    assert "/opt/tools" in variables["PATH"].split(":")
    for role in ("superuser", "replication", "rewind", "restapi"):
        assert release.secret(f"{release.name}-credentials", f"{role}-password") not in seen, role
    return context.settle(began, moves=0)
