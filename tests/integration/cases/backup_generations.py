"""Backups across a major upgrade."""
from lab import backup, majors, upgrade
from lab.cluster import wait_for
from lab.docker import docker
from scenarios.backups import VOLUME, begin
from scenarios.members import wait_alarm

from . import case

NEEDS = "upgrade-postgres"


def program(node, *argv, check=True):
    return node.exec("pgvigil-restore", *argv, "--stanza=demo", f"--config-path={backup.CONFIG_PATH}", timeout=180,
                     check=check)


def restored_steps(node, major, *target):
    program(node, "restore", "--datadir=/tmp/restored", *target)
    said = node.exec(f"{majors.bin_dir(major)}/postgres", "--single", "-D", "/tmp/restored", "-c",
                     "config_file=/dev/null", "postgres",
                     stdin="select string_agg(name, '' order by name) from steps")
    node.exec("rm", "-r", "/tmp/restored")
    return said.split('string_agg = "')[1].split('"')[0]


def across_upgrade(context, pair):
    """The stanza follows by itself, and the old version stays restorable, even with a retention of one."""
    cluster = context.make(shared=True, **pair.options())
    backup.enable(cluster, {"repo1-path": "/shared/repository", "repo1-retention-full": "1"})
    cluster.start()
    backup.start(*cluster.data)
    first = cluster.wait_healthy()
    context.load(pause=0.05)
    old = backup.wait_backups(first, ["full"])["backups"][0]["label"]
    first.ctl("switchover", "--force")  # the old archive gets a timeline that the new one lacks
    primary = cluster.wait_leader(other_than=first)
    cluster.wait_sync(standby=first)
    primary.sql("create table steps as select 'a' as name")
    moment = primary.sql("select clock_timestamp()::text")[0][0]
    primary.sql("insert into steps values ('b')")

    spare = cluster.witness  # like the chart's Job with upgrade.from
    spare.exec("ln", "-s", f"{majors.bin_dir(pair.old)}/..", "/usr/pgsql-previous", user="root")
    program(spare, "verify", "--scratch=/tmp", f"--bin-dir={majors.bin_dir(pair.new)}")

    print(primary.ctl("upgrade", "--to", str(pair.new), "--force", timeout=300))
    report = backup.wait_backups(primary, ["full", "full"])
    assert [entry["version"] for entry in report["backups"]] == [pair.old, pair.new], report
    assert report["recoverable_from"] == report["backups"][1]["stop"] + 1, report
    primary.sql("insert into steps values ('c')")
    backup.take(cluster)
    listed = primary.ctl("backup", "list")
    assert old in listed and f"new cluster of PostgreSQL {pair.old}" in listed, listed
    earlier = report["earlier_window"]
    assert earlier["from"] == report["backups"][0]["stop"] + 1 <= earlier["until"] < report["recoverable_from"], report
    between = primary.sql("select to_timestamp(%s - 0.1)::text", report["recoverable_from"])[0][0]
    refusals = [primary.ctl("restore", f"--time={between}", "--check", ok=False)] + [
        program(spare, "restore", "--datadir=/tmp/between", f"--time={between}", f"--bin-dir={majors.bin_dir(major)}",
                check=False) for major in (pair.new, pair.old)]
    assert all("between a major upgrade" in said and old in said for said in refusals), refusals
    assert "from before a major upgrade" in primary.ctl("restore", f"--time={moment}", "--check", ok=False)
    context.settle()

    now = primary.sql("select extract(epoch from now())::bigint")[0][0]
    backup.pgbackrest(spare, "annotate", f"--set={old}", f'--annotation=pgvigil-verify={{"time":{now},"ok":false}}')
    assert restored_steps(spare, pair.old, f"--time={moment}") == "a"
    assert restored_steps(spare, pair.old, "--latest", f"--backup={old}") == "ab"
    assert restored_steps(spare, pair.new, "--latest") == "abc"
    refusal = program(spare, "restore", "--datadir=/tmp/restored", "--latest",
                      f"--bin-dir={majors.bin_dir(pair.old)}", check=False)
    assert refusal.startswith("error") and old in refusal, refusal
    wait_for("the old version's failure", lambda: "backup-verify-failed" in primary.alarms(), 90, 0.5)
    program(spare, "verify", "--scratch=/tmp")

    backup.take(cluster, "full")
    program(spare, "verify", "--scratch=/tmp")  # releases the backup that passed before
    backup.wait_backups(primary, ["full"], 120)
    wait_for("no alarm", lambda: not any(node.alarms() for node in cluster.data), 30)


@case("backup-major-upgrade")
def to_18(context):
    across_upgrade(context, majors.V17_TO_18)


@case("backup-major-upgrade-19")
def to_19(context):
    across_upgrade(context, majors.V18_TO_19)


def use_old_pgbackrest(node, old=True):
    node.exec("ln", "-sf", f"/usr/bin/pgbackrest{'-old' if old else ''}", "/usr/local/bin/pgbackrest", user="root")


@case("backup-too-old-for-19")
def too_old(context):
    """One member with pgBackRest 2.55 prevents the upgrade. On 19, errors name the remedy."""
    options = majors.V18_TO_19.options()
    recipe = f"FROM {options['image']}\nCOPY --from=pgvigil/node-base /usr/bin/pgbackrest /usr/bin/pgbackrest-old"
    options["image"] += "-old-pgbackrest"
    docker("build", "-q", "-t", options["image"], "-", stdin=recipe, timeout=300)
    cluster = context.make(shared=True, **options)
    primary, standby = begin(context, VOLUME)
    backup.wait_backups(primary, ["full"])
    postmaster, tag = primary.postmaster(), "-newer-pgbackrest"

    use_old_pgbackrest(primary)
    assert tag in upgrade.wait_refusal(cluster, 19, f"{primary.name} could not archive")
    use_old_pgbackrest(primary, False)
    use_old_pgbackrest(standby)
    said = primary.ctl("upgrade", "--to", "19", "--force", ok=False, timeout=240)
    assert f"{standby.name} could not archive" in said and tag in said and "not 2.55" in said, said
    assert primary.postmaster() == postmaster and cluster.key("pgvigil/upgrade") is None

    use_old_pgbackrest(standby, False)
    use_old_pgbackrest(cluster.witness)
    upgrade.request(cluster, 19)
    upgrade.wait_end(cluster, "done")
    backup.wait_backups(primary, ["full", "full"])
    for command in (("restore", "--datadir=/tmp/restored", "--latest"), ("verify", "--scratch=/tmp")):
        said = program(cluster.witness, *command, check=False)
        assert tag in said, said
    use_old_pgbackrest(primary)
    assert tag in primary.ctl("backup", ok=False, timeout=120)
    wait_alarm(primary, "backup-failing", tag)
    use_old_pgbackrest(primary, False)
    backup.take(cluster)
    context.settle()
