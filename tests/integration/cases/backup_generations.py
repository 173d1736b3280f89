"""Backups across a major upgrade."""
from lab import backup, majors
from lab.cluster import wait_for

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


@case("backup-major-upgrade")
def major_upgrade(context):
    """The stanza follows by itself, and the old version stays restorable, even with a retention of one."""
    cluster = context.make(shared=True, **majors.V17_TO_18.options())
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
    spare.exec("ln", "-s", f"{majors.bin_dir(17)}/..", "/usr/pgsql-previous", user="root")
    program(spare, "verify", "--scratch=/tmp", f"--bin-dir={majors.bin_dir(18)}")

    print(primary.ctl("upgrade", "--to", "18", "--force", timeout=300))
    report = backup.wait_backups(primary, ["full", "full"])
    assert [entry["version"] for entry in report["backups"]] == [17, 18], report
    assert report["recoverable_from"] == report["backups"][1]["stop"] + 1, report
    primary.sql("insert into steps values ('c')")
    backup.take(cluster)
    assert old in primary.ctl("backup", "list")
    context.settle()

    now = primary.sql("select extract(epoch from now())::bigint")[0][0]
    backup.pgbackrest(spare, "annotate", f"--set={old}", f'--annotation=pgvigil-verify={{"time":{now},"ok":false}}')
    assert restored_steps(spare, 17, f"--time={moment}") == "a"
    assert restored_steps(spare, 17, "--latest", f"--backup={old}") == "ab"
    assert restored_steps(spare, 18, "--latest") == "abc"
    refusal = program(spare, "restore", "--datadir=/tmp/restored", "--latest", f"--bin-dir={majors.bin_dir(17)}",
                      check=False)
    assert refusal.startswith("error") and old in refusal, refusal
    wait_for("the old version's failure", lambda: "backup-verify-failed" in primary.alarms(), 90, 0.5)
    program(spare, "verify", "--scratch=/tmp")

    backup.take(cluster, "full")
    program(spare, "verify", "--scratch=/tmp")  # releases the backup that passed before
    backup.wait_backups(primary, ["full"], 120)
    wait_for("no alarm", lambda: not any(node.alarms() for node in cluster.data), 30)
