"""Timeline histories that restores leave: targets before a promotion, copies that archive, very long ones."""

import json

from lab import backup
from lab.cluster import BIN, wait_for
from lab.docker import docker
from scenarios.archive import wait_quiet
from scenarios.members import roles
from scenarios.restore import (
    PGDATA,
    SOURCE,
    SOURCE_CONFIG,
    Program,
    archive_all,
    fail_over,
    lose_everything,
    rows_of,
    step,
    switch_over,
    with_backups,
)

from . import case

OWN = {"repo1-path": "/shared/restored"}


def rewind_the_primary(context):
    """The primary dies with a commit that only it has, and returns."""
    cluster = context.cluster
    cluster.wait_sync()
    old, standby = cluster.wait_leader(), cluster.node(cluster.sync_standbys()[0])
    old.sql("create table lonely(n int)", timeout=30)
    wait_for("the table on the standby", lambda: standby.sql("select to_regclass('lonely')")[0][0], 30)
    old.cut_ports([standby], [5432])
    old.sql("insert into lonely values (1)", options="-c synchronous_commit=local")
    old.kill()
    new = cluster.wait_leader(other_than=old)
    old.start()
    cluster.wait_sync(120, standby=old)
    assert old.sql("select count(*) from lonely") == [(0,)]
    assert "BACKUP METHOD: pg_rewind" in old.exec("cat", f"{PGDATA}/backup_label.old")
    context.writer.wait_writes()
    return new


def switch_points(text):
    return [int(line.split()[1].split("/")[1], 16) for line in text.splitlines() if line.strip()]


@case("restore-before-promotion")
def restore_before_promotion(context):
    """Targets before, between and after promotions; the restored cluster fails over and is restored in turn."""
    cluster = with_backups(context)
    wanted = rows_of(list(context.writer.acks))
    times = {"a": step(cluster, "a")}
    step(cluster, "b")
    switch_over(cluster)
    times["abc"] = step(cluster, "c")
    step(cluster, "d")
    switch_over(cluster)
    times["abcde"] = step(cluster, "e")
    step(cluster, "f")
    archive_all(context.settle())
    wait_quiet(*cluster.data)
    program = Program(cluster.witness)
    for entries, (steps, time) in enumerate(times.items(), 1):
        assert program.steps(f"--time={time}") == steps
        points = switch_points(program.node.exec("cat", "/tmp/restored/pg_wal/00000004.history"))
        assert len(points) == entries and points == sorted(points), points
    # The shared volume is a tmpfs, which lasts only while a container has it.
    holder = ["--label", f"pgvigil={cluster.name}", "--network", "none", "-v", f"{cluster.name}-shared:/shared"]
    docker("run", "-d", *holder, "--entrypoint", "sleep", cluster.image, "3600")
    lose_everything(context)

    def restoring(node, config):
        if not node.witness:
            config["bootstrap"].update(method="restore", restore={"config_path": SOURCE_CONFIG, "time": times["a"]})

    cluster.edit = restoring
    for node in cluster.nodes:
        node.create()
        backup.configure(node, SOURCE, SOURCE_CONFIG)
    backup.enable(cluster, OWN)
    cluster.start()
    primary = cluster.wait_healthy(180)
    assert primary.sql("select step from steps") == [("a",)]
    assert not wanted - set(primary.sql("select node, lane, number from load"))
    backup.start(*cluster.data)
    context.load(table="load_after", pause=0.02)
    backup.wait_backups(primary, ["full"])
    again = step(cluster, "x")
    step(cluster, "y")
    rewind_the_primary(context)
    step(cluster, "z")
    backup.take(cluster)
    primary = context.settle()
    archive_all(primary)
    wait_quiet(primary)
    assert program.steps(f"--time={again}") == "ax"
    assert program.steps("--latest") == "axyz"
    assert not primary.alarms(), primary.alarms()


@case("adopt-long-history")
def adopt_long_history(context):
    """Data with 1,200 earlier timelines, some with decreasing switch points, fail over and are rewound."""
    cluster = context.up(shared=True)
    primary, standby = roles(cluster)
    for node in (standby, primary):
        node.stop()
    standby.wipe("pg/data")
    backup.enable(cluster, SOURCE)
    standby.start()
    # The position that was confirmed on timeline 1 is not part of the history that is made up here.
    wait_for("etcd", lambda: cluster.etcd("del", "/service/demo/pgvigil/confirmed", node=standby), 60, 0.5)
    points = [0x1000000 + 16 * tli + (0x8000000 if tli in (7, 1199) else 0) for tli in range(1, 1201)]
    primary.on_volume(
        f"cd {PGDATA}; rm -f standby.signal; {BIN}/pg_resetwal -l 000004B10000000000000007 .;"
        f" cat >pg_wal/000004B1.history; {BIN}/postgres --single -D . postgres </dev/null",
        stdin="".join(f"{tli}\t0/{lsn:X}\tno recovery target specified\n\n" for tli, lsn in enumerate(points, 1)),
    )
    primary.start()
    cluster.wait_healthy(180)
    backup.start(*cluster.data)
    context.load(pause=0.02)
    backup.wait_backups(primary, ["full"])
    rewind_the_primary(context)
    backup.start(primary)
    primary = fail_over(context)
    rows = wait_for("/history", lambda: len(found := primary.rest("/history")[1]) >= 1202 and found, 30, 0.3)
    assert [row[0] for row in rows] == list(range(1, len(rows) + 1))
    assert [row[1] for row in rows] == sorted(row[1] for row in rows)
    assert len(json.loads(primary.ctl("history", "-f", "json"))) == len(rows)
    backup.take(cluster)
    archive_all(context.settle())
    wait_for("no alarm", lambda: not primary.alarms(), 30, 0.5)


@case("restore-foreign-timeline")
def restore_foreign_timeline(context):
    """A trial restore archives timeline 2: an alarm, restores of the cluster's history, and promotions past it."""

    def third_reads_the_archive(node, config):
        if node.name == "n3":
            config["tags"] = {"nostream": True, "nosync": True, "nofailover": True}

    cluster = context.make(shared=True, data=3, edit=third_reads_the_archive)
    backup.enable(cluster, SOURCE)
    reader, trial = cluster.node("n3"), cluster.witness
    cluster.start([node for node in cluster.nodes if node is not reader])
    primary = cluster.wait_leader(120)
    cluster.wait_sync()
    backup.start(*cluster.data[:2])
    context.load(pause=0.02)
    backup.wait_backups(primary, ["full"])
    reader.start()
    primary.sql("create table steps(step text)")
    step(cluster, "a")
    archive_all(primary)
    wait_for("the standby that reads the archive", lambda: reader.rest("/health")[0] == 200, 120, 0.5)
    reader.stop()

    pgbackrest = f"pgbackrest --config-path={backup.CONFIG_PATH} --stanza=demo --pg1-path=/tmp/trial"
    trial.exec(
        "sh",
        "-ec",
        f"""{pgbackrest} restore; cd /tmp/trial; echo 'local all all trust' >pg_hba.conf
        echo "archive_command = '{pgbackrest} archive-push %p'" >>postgresql.auto.conf
        pg_ctl start -t 120 -D . -l log -o '-c hba_file=pg_hba.conf -c ident_file=pg_ident.conf \
            -c synchronous_standby_names= -c listen_addresses= -c hot_standby=off'
        until psql -h /tmp -U postgres -c "insert into steps values ('t'); select pg_switch_wal()"; do sleep 0.5; done
        pg_ctl stop -D .""",
        timeout=180,
    )
    assert trial.exec("find", "/shared", "-name", "00000002????????????????-*")
    step(cluster, "b")
    archive_all(primary)
    program = Program(trial)
    refusal = program.restore("--latest", ok=False)
    assert "timeline to 1 " in refusal and "to 2 " in refusal, refusal
    assert program.steps("--latest", "--timeline=2") == "at"

    backup.take(cluster)
    wait_for("the alarm", lambda: "foreign-timeline" in primary.alarms(), 90, 0.5)
    time = step(cluster, "c")
    step(cluster, "d")
    archive_all(primary)
    assert program.steps("--latest") == "abcd"
    assert program.steps(f"--time={time}") == "abc"
    program.run("verify", "--scratch=/tmp")

    def reader_has(count):
        wait_for("the steps from the archive", lambda: len(reader.sql("select * from steps")) == count, 120, 0.5)

    reader.start()
    reader_has(4)
    primary = switch_over(cluster)
    assert primary.rest("/patroni")[1]["timeline"] == 3
    step(cluster, "e")
    archive_all(primary)
    reader_has(5)
    assert program.steps("--latest") == "abcde"
    backup.take(cluster, "full")
    wait_for("the stored verification", lambda: backup.report(primary).get("verification", {}).get("ok"), 90, 0.5)
    primary = rewind_the_primary(context)
    archive_all(context.settle())
    wait_for("no alarm", lambda: not primary.alarms(), 90, 0.5)
