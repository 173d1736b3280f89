"""Backups with pgBackRest, on S3 and on a shared volume."""
import json
import pathlib
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from lab import backup
from lab.cluster import DATA, wait_for
from lab.docker import docker, run
from scenarios import evidence
from scenarios.archive import small_wal, wait_quiet, write_segments
from scenarios.backups import VOLUME, begin, on_s3, restores_every_row, switch_over
from scenarios.browser import Browser, build_image, shot, wait_page
from scenarios.members import restart, roles

from . import case, now, within

NEEDS = "s3-server"
# pgBackRest starts its workers by name, after it has created the backup's directory.
HOLDING = """#!/bin/bash
while [[ $* = *backup:local && -e /shared/hold ]]; do touch /shared/held; sleep 0.1; done
exec -a pgbackrest /usr/bin/pgbackrest "$@"
"""
NEVER_BEGINNING = """#!/bin/bash
if [[ " $* " = *" backup "* && ! -e /shared/held ]]; then touch /shared/held; exec sleep 600; fi
exec -a pgbackrest /usr/bin/pgbackrest "$@"
"""


def doctor(node):
    return next(c for c in json.loads(node.ctl("doctor", "-f", "json", ok=None))["checks"] if c["id"] == "backup")


@case("backup-volume", short=True)
def volume(context):
    """On a shared volume, from a timer: the first backup, requests, retention, encryption and the reports."""
    cluster = context.make(ttl=10, shared=True)
    secret = {"repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo-passphrase", "repo1-retention-full": "1"}
    primary, standby = begin(context, {**VOLUME, **secret}, timer=True)
    first = backup.wait_backups(primary, ["full"])["last"]["label"]
    assert standby.ctl("backup").split()[-1].startswith(first + "_")
    assert [b["Type"] for b in json.loads(cluster.witness.ctl("backup", "list", "-f", "json"))] == ["full", "incr"]
    second = backup.take(cluster, "full")
    report = backup.wait_backups(primary, ["full"])
    assert report["last"]["label"] == second != first
    assert first not in primary.exec("ls", "/shared/repository/backup/demo")
    assert primary.exec("head", "-c", "8", f"/shared/repository/backup/demo/{second}/bundle/1") == "Salted__"

    assert report["recoverable_from"] == report["last"]["stop"] + 1
    assert primary.metric("pgvigil_backup_last_timestamp_seconds") == report["last"]["stop"]
    assert standby.metric("pgvigil_backup_last_timestamp_seconds") is None
    wait_for("the clock passes the backup", lambda: time.time() > report["last"]["stop"] + 4, 10)
    write_segments(primary, 1)
    wait_for("the window grows", lambda: backup.report(primary)["recoverable_until"] > report["recoverable_from"],
             20, 0.3)
    assert doctor(primary)["status"] == "ok"
    wait_for("the event", lambda: second in cluster.etcd("get", "--prefix", "/service/demo/pgvigil/events"), 20, 0.3)
    assert "archive_command" not in json.dumps(primary.rest("/config")[1])
    assert primary.rest("/pgvigil/backup")[0] == primary.rest("/pgvigil/backup", "POST", {}, auth=False)[0] == 401
    assert primary.rest("/pgvigil/backup", "POST", {"type": "all"})[0] == 400
    assert standby.rest("/pgvigil/backup", "POST", {})[0] == 503

    result = {"time": int(time.time()), "ok": False, "backup": second, "duration_seconds": 7, "message": "damaged"}
    primary.exec("tee", "/shared/repository/demo.verify.json", stdin=json.dumps(result))
    backup.take(cluster)  # reads the repository
    wait_for("the verification's alarm", lambda: "backup-verify-failed" in primary.alarms(), 20, 0.3)
    assert primary.metric("pgvigil_backup_verify_duration_seconds") == 7 and doctor(primary)["status"] == "critical"
    primary.exec("tee", "/shared/repository/demo.verify.json", stdin=json.dumps({**result, "ok": True}))
    backup.take(cluster)
    restores_every_row(context)


@case("backup-failover", short=True)
def failover(context):
    """The primary is lost or replaced during a backup. The backup is taken again."""
    cluster = context.make(ttl=10, shared=True)
    spare = cluster.witness
    old, new = begin(context, on_s3(cluster)[1])
    backup.wait_backups(old, ["full"])
    for node in cluster.data:
        node.exec("install", "/dev/stdin", "/usr/local/bin/pgbackrest", stdin=HOLDING, user="root")

    def hold():
        spare.exec("sh", "-c", "rm -f /shared/held; touch /shared/hold")

    def wait_held():
        wait_for("a backup under way", lambda: "held" in spare.exec("ls", "/shared"), 90, 0.2)

    hold()
    with ThreadPoolExecutor() as pool:
        requested = pool.submit(spare.ctl, "backup", "--type", "diff")
        wait_held()
        gap = switch_over(context, old, new)
        assert not old.pids("pgbackrest.* backup ")
        spare.exec("rm", "/shared/hold")
        label = requested.result().split()[-1]
    assert backup.wait_backups(new, ["full", "diff"])["last"]["label"] == label

    hold()  # nobody waits for this one
    assert new.rest("/pgvigil/backup", "POST", {"type": "full"})[0] == 202
    wait_held()
    new.kill()
    spare.exec("rm", "/shared/hold")
    cluster.wait_leader(30, other_than=new)
    backup.wait_backups(old, ["full", "diff", "full"])
    restores_every_row(context, sync=False)
    return within("write gap of the switchover", gap, 2.0)


@case("backup-request-interrupted")
def request_interrupted(context):
    """Without resume, a backup that is interrupted early leaves no directory. The next primary still takes it."""
    cluster = context.make(ttl=10, shared=True)
    spare = cluster.witness
    encrypted = {"repo1-cipher-type": "aes-256-cbc", "repo1-cipher-pass": "demo"}
    old, new = begin(context, {**VOLUME, **encrypted, "resume": "n"})
    backup.wait_backups(old, ["full"])
    old.exec("install", "/dev/stdin", "/usr/local/bin/pgbackrest", stdin=NEVER_BEGINNING, user="root")
    assert old.rest("/pgvigil/backup", "POST", {"type": "diff"})[0] == 202
    wait_for("a backup under way", lambda: "held" in spare.exec("ls", "/shared"), 90, 0.2)
    old.kill()
    cluster.wait_leader(30, other_than=old)
    backup.wait_backups(new, ["full", "diff"])
    old.start()
    backup.start(old)
    cluster.wait_healthy()
    switch_over(context, new, old)
    backup.take(cluster, "incr")
    backup.wait_backups(old, ["full", "diff", "incr"])
    wait_for("the marks' removal", lambda: not spare.exec("find", "/shared", "-name", "requested_*"), 60, 1)
    context.settle()


@case("backup-schedule")
def schedule(context):
    """Backups are enabled on a running cluster; a missed time is caught up once; the user's archive_command wins."""
    cluster = context.up(ttl=10, shared=True)
    context.load()
    primary, standby = roles(cluster)
    assert doctor(primary)["status"] == "skipped" and primary.ctl("backup", ok=False)
    backup.enable(cluster, VOLUME)
    backup.start(*cluster.data)
    for node in (standby, primary):
        assert node.rest("/reload", "POST")[0] == 202
        wait_for(f"pending restart on {node}", lambda n=node: n.rest("/patroni")[1].get("pending_restart"), 20)
    wait_for("the alarm about archive_mode", lambda: "backup-failing" in primary.alarms(), 20, 0.3)
    for node in (standby, primary):
        restart(node)
    start = backup.wait_backups(primary, ["full"])["last"]["start"]

    minute = start // 60 + 1
    wait_for("the scheduled minute has passed", lambda: time.time() > minute * 60 + 1, 70, 0.5)
    backup.enable(cluster, VOLUME, {"differential": f"{minute % 60} * * * *", "incremental": f"{minute % 60} * * * *"})
    report = backup.wait_backups(primary, ["full", "diff"])
    assert report["next"] == {"type": "diff", "time": (minute + 60) * 60}, report

    for command, alarmed in (("true", True), (None, False)):
        assert primary.rest("/config", "PATCH", {"postgresql": {"parameters": {"archive_command": command}}})[0] == 200
        wait_for("the conflict's alarm", lambda a=alarmed: ("backup-failing" in primary.alarms()) == a, 20, 0.3)
        wait_for("the command", lambda a=alarmed: (primary.sql("show archive_command") == [("true",)]) == a, 20, 0.3)
        primary.ctl("backup", ok=not alarmed)
    context.settle()


@case("backup-wrong-credentials")
def wrong_credentials(context):
    """Wrong credentials raise an alarm that does not show them, and a correction needs no restart."""
    cluster = context.make(ttl=10)
    _, options = on_s3(cluster)
    primary, _ = begin(context, {**options, "repo1-s3-key-secret": "not-the-secret"})
    postmaster = primary.postmaster()
    message = wait_for("the alarm", lambda: primary.alarms().get("backup-failing"), 60, 0.3)
    assert "403" in message, message
    shown = [primary.ctl("backup", ok=False), primary.ctl("backup", "list", ok=False), backup.log(primary),
             primary.logs(), *(str(primary.rest(p)[1]) for p in ("/config", "/pgvigil/overview", "/metrics"))]
    assert not [text for text in shown if "not-the-secret" in text or options["repo1-s3-key"] in text]
    for node in cluster.nodes:
        backup.configure(node, options)
    backup.wait_backups(primary, ["full"])
    assert primary.postmaster() == postmaster
    restores_every_row(context)
    return message


@case("backup-other-cluster")
def other_cluster(context):
    """A repository that belongs to another cluster is reported and left unchanged."""
    cluster = context.make(ttl=10, shared=True)
    cluster.witness.start()
    backup.configure(cluster.witness, VOLUME)
    cluster.witness.exec("initdb", "-N", "/tmp/other")
    backup.pgbackrest(cluster.witness, "--pg1-path=/tmp/other", "--no-online", "stanza-create")
    listing = "find /shared/repository -type f | sort | xargs md5sum"
    before = cluster.witness.exec("sh", "-c", listing)
    primary, _ = begin(context, VOLUME)
    write_segments(primary, 1)
    wait_for("the alarms", lambda: {"backup-failing", "archive-failing"} <= set(primary.alarms()), 60, 0.3)
    assert cluster.key("initialize") in primary.ctl("backup", ok=False)
    assert cluster.witness.exec("sh", "-c", listing) == before
    for node in cluster.nodes:
        backup.configure(node, {"repo1-path": "/shared/another"})
    backup.wait_backups(primary, ["full"])
    context.settle()


@case("backup-s3-down")
def s3_down(context):
    """S3 is down for two minutes, with a switchover and a failover while it hangs. It has no gap afterwards."""
    cluster = context.make(ttl=10)
    s3, options = on_s3(cluster)
    old, new = begin(context, options)
    backup.wait_backups(old, ["full"])
    s3.stop()
    began, postmaster = now(), old.postmaster()
    write_segments(old, 2)
    wait_for("both alarms", lambda: {"backup-failing", "archive-failing"} <= set(old.alarms()), 100, 1)
    assert old.metric("pgvigil_archive_lag_seconds") >= 5
    assert backup.report(old)["recoverable_until"] <= time.time() - (now() - began) + 1
    assert not [at for at, node in context.writer.failures if node == old.name and at > began]
    assert old.postmaster() == postmaster
    pause = context.writer.gap(began)

    for node in cluster.data:
        node.cut([s3])
    gap = switch_over(context, old, new)
    write_segments(new, 1)
    killed = now()
    new.kill()
    cluster.wait_leader(30, other_than=new)
    context.writer.wait_writes(30)
    outage = context.writer.gap(killed)
    assert evidence.message("restore_command has blocked") not in old.logs()
    new.start()
    backup.start(new)
    cluster.wait_sync(90, standby=new)
    wait_for("two minutes", lambda: now() - began > 120, 130, 1)
    s3.start()
    for node in cluster.data:
        node.heal()
    for node in cluster.data:
        wait_for(f"{node} has caught up", lambda n=node: not n.alarms(), 150, 1)
    wait_quiet(old, new)
    assert [b["type"] for b in backup.report(cluster.wait_leader())["backups"]] == ["full"]
    restores_every_row(context)
    return "; ".join((within("longest pause while S3 is down", pause, 1.0),
                      within("write gap of the switchover", gap, 2.0),
                      within("write gap of the failover", outage, cluster.ttl + 1)))


@case("backup-standby-catches-up")
def standby_catches_up(context):
    """A standby whose WAL the primary has removed fetches it from the repository, and then stops using that."""
    parameters = {"wal_keep_size": "16MB", "max_slot_wal_keep_size": "48MB"}
    cluster = context.make(ttl=10, shared=True, edit=small_wal, dcs={"postgresql": {"parameters": parameters}})
    primary, standby = begin(context, VOLUME)
    backup.wait_backups(primary, ["full"])
    usual, data_id = standby.sql("show restore_command"), cluster.key(f"pgvigil/data/{standby}")
    standby.stop()
    needed = min(write_segments(primary, 1))
    wait_for(f"{needed} is removed", lambda: write_segments(primary, 1) and not primary.sql("checkpoint", timeout=30)
             and needed not in primary.exec("ls", f"{DATA}/pg/data/pg_wal"), 90, 0.5)
    standby.start()
    cluster.wait_sync(90, standby=standby)
    assert cluster.key(f"pgvigil/data/{standby}") == data_id, f"{standby} was cloned"
    wait_for("the usual restore_command", lambda: standby.sql("show restore_command") == usual, 20, 0.3)
    context.settle()


@case("backup-relocatable")
def relocatable(context):
    """The bundled pgBackRest restores from S3, by host name and with workers, in an image without a C library."""
    cluster = context.make(ttl=10)
    s3, options = on_s3(cluster)
    primary, _ = begin(context, options)
    backup.wait_backups(primary, ["full"])
    context.settle()
    secrets = {option: options.pop(option) for option in ("repo1-s3-key", "repo1-s3-key-secret")}
    options.update({"repo1-s3-endpoint": s3.container, "repo1-storage-verify-tls": "n", "log-level-file": "off"})
    del options["repo1-storage-ca-file"]
    image = f"pgvigil/relocated:{cluster.name}"
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        run("deploy/pgbackrest/bundle.sh", f"{root}/any where", timeout=180)
        run("sh", "-ec", 'cd "$0"; chmod 755 .; mkdir -p bin conf/secrets; mkdir -m 1777 tmp; cp /bin/busybox bin; '
            "ln -s busybox bin/sh; ln -s busybox bin/cat", folder)
        (root / "conf/pgbackrest.conf").write_text("[global]\n" + "".join(f"{k}={v}\n" for k, v in options.items()))
        for option, value in secrets.items():
            (root / f"conf/secrets/PGBACKREST_{option.upper().replace('-', '_')}").write_text(value + "\n")
        run("sh", "-ec", 'tar -C "$0" -c . | docker import - "$1"', folder, image, timeout=120)
    context.more.append(lambda: docker("rmi", "-f", image, check=False))
    script = ("'/any where/bin/pgbackrest' --config-path=/conf --stanza=demo --pg1-path=/tmp/data --process-max=2 "
              "restore && cat /tmp/data/PG_VERSION")
    restored = docker("run", "--rm", "--network", cluster.network, "--user", "12345", image, "/bin/sh", "-c", script,
                      timeout=120)
    assert restored.split()[-1] == primary.exec("cat", f"{DATA}/pg/data/PG_VERSION")


@case("backup-status-page")
def status_page(context):
    """The status page shows the last backup and the verification, and a failed one as critical."""
    build_image()
    cluster = context.make(ttl=10, shared=True)
    browser = Browser(cluster)
    primary, _ = begin(context, VOLUME, {"incremental": "0 2 * * *"})
    label = backup.wait_backups(primary, ["full"])["last"]["label"]
    browser.emulate(1100, 920, "light")
    browser.open(f"http://{cluster.witness.ip}:{cluster.witness.rest_port}/ui")

    def tiles():
        return browser.evaluate("[...document.querySelectorAll('#backup dd')].map(tile => tile.innerText)")

    for ok, level, word in ((False, "critical", "Failed"), (True, "ok", "Passed")):
        result = {"time": int(time.time()), "ok": ok, "backup": label, "duration_seconds": 7, "message": "<b>"}
        primary.exec("tee", "/shared/repository/demo.verify.json", stdin=json.dumps(result))
        backup.take(cluster)
        wait_page(browser, f"the level {level}", lambda page, wanted=level: page["level"] == wanted)
        wait_for(f"the tiles with {word}", lambda w=word: "(incr)" in tiles()[0] and tiles()[3].startswith(w), 20, 0.3)
        shot(context, browser, level)
    assert not browser.errors()
    context.settle()
