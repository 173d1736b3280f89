"""A setting that was forgotten, or kept from another cluster, is no request."""
from lab import backup
from lab.cluster import DATA, wait_for
from scenarios.archive import hold_shared_volume, wait_quiet, write_segments
from scenarios.backups import VOLUME
from scenarios.members import wait_alarm
from scenarios.restore import SOURCE_CONFIG, archive_all, lose_everything

from . import case


def restoring(node, config):
    if not node.witness:
        config["bootstrap"].update(method="restore", restore={"config_path": SOURCE_CONFIG, "latest": True})


@case("source-forgotten")
def source_forgotten(context):
    """The restore is dropped before it has succeeded. Even a member with a new volume starts empty only on request.
    Later all is lost but one member's record, which holds both members."""
    cluster = context.make(edit=restoring)
    first, second = cluster.data
    cluster.start()
    wait_for("the record", lambda: cluster.key("pgvigil/expected") == "1", 60, 0.5)
    for node in cluster.data:
        node.stop()
    second.wipe("pg")
    cluster.edit = None
    for node in cluster.data:
        node.configure(cluster.config_of(node))
        node.start()
    for node in cluster.data:
        wait_alarm(node, "operation-failed", f'"pgvigilctl accept {node}"')
    assert not cluster.key("initialize")
    second.ctl("accept", second.name, "--force")
    assert cluster.wait_healthy() is second
    context.load(lanes=1, pause=0.05)
    context.settle()
    wait_quiet(first, second)
    first.exec("ls", f"{DATA}/pg/pgvigil/had-data")
    lose_everything(context)
    for node in cluster.nodes:
        node.create()
        node.configure(cluster.config_of(node))
    second.on_volume(f"mkdir -p {DATA}/pg/pgvigil; touch {DATA}/pg/pgvigil/had-data")
    cluster.start()
    for node in cluster.data:
        wait_alarm(node, "operation-failed", "has had data")
    assert not cluster.key("initialize")


@case("restore-keeps-second-repository")
def second_repository(context):
    """A restored cluster is given its source's repo2-path. It writes nothing there, and goes on with its own."""
    cluster = context.make(shared=True)
    hold_shared_volume(cluster)
    backup.enable(cluster, {**VOLUME, "repo2-path": "/shared/second"})
    cluster.start()
    primary = cluster.wait_healthy()
    backup.start(primary)
    writer = context.load(lanes=1, pause=0.05)
    backup.wait_backups(primary, ["full"])
    writer.stop()
    archive_all(primary)
    lose_everything(context)

    own = {"repo1-path": "/shared/own", "repo2-path": "/shared/own-second"}
    cluster.edit = restoring
    for node in cluster.nodes:
        node.create()
        backup.configure(node, VOLUME, SOURCE_CONFIG)
    backup.enable(cluster, own)
    cluster.start()
    primary = cluster.wait_healthy(180)
    backup.start(primary)
    backup.wait_backups(primary, ["full"])
    listing = ("find", "/shared/second", "-printf", "%p %T@\n")
    before = primary.exec(*listing)
    backup.configure(primary, {**own, "repo2-path": "/shared/second"})
    write_segments(primary, 1)
    assert "repo2-path" in primary.ctl("backup", ok=False)
    wait_alarm(primary, "archive-failing")
    assert primary.exec(*listing) == before
    backup.configure(primary, own)
    backup.take(cluster)
    wait_quiet(primary)
    assert not writer.missing(primary)
