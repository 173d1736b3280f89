"""Files and directories are as the user and PostgreSQL need them."""

import time

from lab import backup
from lab.cluster import DATA, PASSWORDS, wait_for
from lab.tls import FILES, put_files
from scenarios.certificates import Authority
from scenarios.members import roles
from scenarios.restore import PGDATA, archive_all, with_backups
from scenarios.settings import fail_over_and_rewind, set_parameters

from . import case


@case("files-survive-rewind")
def files_survive_rewind(context):
    """Group access and the crashed primary's log survive a clone and a rewind; a socket directory is created."""

    def edit(node, config):
        config["bootstrap"]["initdb"] = ["data-checksums", "allow-group-access"]
        if not node.witness:
            config["postgresql"]["parameters"].update(
                logging_collector=True, log_filename=f"{node.name}.log", unix_socket_directories="/tmp, /tmp/a/b"
            )

    cluster = context.up(edit=edit)
    context.load(pause=0.02)
    primary, _ = roles(cluster)
    primary.sql("do $$ begin raise log 'before the crash'; end $$")
    primary.exec("rm", "-r", "/tmp/a")
    fail_over_and_rewind(context, primary)
    assert primary.exec("ls", f"{PGDATA}/log").split() == [f"{primary.name}.log"]
    assert "before the crash" in primary.exec("cat", f"{PGDATA}/log/{primary.name}.log")
    for node in cluster.data:
        assert node.sql("show data_directory_mode") == [("0750",)]
        assert not node.exec("find", PGDATA, "-ignore_readdir_race", "!", "-perm", "-g+r",
                             "!", "-name", "*.log", "!", "-name", "*.tmp")
    pgpass = f"{DATA}/pg/pgvigil/pgpass"
    primary.exec("chmod", "660", pgpass)
    wait_for("the password file's mode", lambda: primary.exec("find", pgpass, "-perm", "600"), 30, 0.5)
    context.settle()


@case("files-own-pgpass")
def own_pgpass(context):
    """Without configured passwords, the user's ~/.pgpass serves every login. It keeps its lines also with them."""
    home_file = "/var/lib/postgresql/.pgpass"
    lines = "# mine\n" + "".join(f"*:*:*:{user}:{password}\n" for user, password in PASSWORDS.items())
    cluster = context.up()
    context.load(pause=0.02)
    for node in reversed(roles(cluster)):
        node.exec("sh", "-ec", f"umask 077; cat >{home_file}", stdin=lines)
        config = cluster.config_of(node)
        config["postgresql"]["pgpass"] = home_file
        node.stop()
        node.configure(config)
        node.start()
        cluster.wait_healthy()
        content = node.exec("cat", home_file)
        assert content.endswith(lines.strip()) and content.count(PASSWORDS["replicator"]) == 2, content
        for login in config["postgresql"]["authentication"].values():
            del login["password"]
        node.stop()
        node.configure(config)
        node.start()
        cluster.wait_healthy()
    fail_over_and_rewind(context, cluster.wait_leader())
    for node in cluster.data:
        assert node.exec("cat", home_file) == lines.strip()
    context.settle()


@case("rewind-with-base-restore-command")
def rewind_with_base_restore_command(context):
    """pg_rewind fetches missing WAL with a restore_command from the base file."""
    parameters = {"archive_mode": "on", "archive_command": "cp %p /shared/%f.tmp && mv /shared/%f.tmp /shared/%f-1"}
    cluster = context.up(shared=True, dcs={"postgresql": {"parameters": parameters}})
    context.load(pause=0.02)
    old, new = roles(cluster)
    old.exec("tee", "-a", f"{PGDATA}/postgresql.base.conf", stdin="restore_command = 'cp /shared/%f-1 %p'\n")
    needed = old.sql("checkpoint; select redo_wal_file from pg_control_checkpoint()", timeout=60)[0][0]
    archive_all(old)
    context.writer.wait_writes(30)
    old.cut_ports([new], [5432])
    old.sql("create table diverged (); checkpoint", options="-c synchronous_commit=local", timeout=60)
    old.kill()
    old.on_volume(f"find {PGDATA}/pg_wal -name {needed} -delete")
    cluster.wait_leader(other_than=old)
    old.start()
    context.settle()
    assert "BACKUP METHOD: pg_rewind" in old.exec("cat", f"{PGDATA}/backup_label.old")


@case("backup-without-pins")
def backup_without_pins(context):
    """A backup omits the hard links that keep WAL for a rewind."""
    cluster = with_backups(context, dcs={"synchronous_mode_strict": True})
    primary, standby = roles(cluster)
    standby.kill()

    def pins():
        return primary.exec("find", f"{PGDATA}/pg_wal", "-path", "*pgvigil_pins*", "-type", "f")

    wait_for("the pins", pins, 60, 0.3)
    label = backup.take(cluster, "full")
    assert pins()
    assert "pgvigil_pins" not in primary.exec("cat", f"/shared/source/backup/demo/{label}/backup.manifest")
    standby.start()
    context.settle()


@case("certificate-expiry-metric")
def certificate_expiry_metric(context):
    """The expiry of a certificate that only PostgreSQL uses is a metric."""
    cluster = context.up()
    context.load(pause=0.02)
    authority = Authority(context)
    for node in cluster.data:
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    set_parameters(cluster, ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])
    name, label = "pgvigil_certificate_expiry_timestamp_seconds", f'file="{FILES["cert"]}"'
    expiry = wait_for("the metric", lambda: cluster.data[0].metric(name, label), 120, 1)
    assert round((expiry - time.time()) / 3600) == 48
    context.settle()
