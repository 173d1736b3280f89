"""The environment of the PostgreSQL container reaches the server and its tools."""
from lab.cluster import DATA, wait_for
from lab.docker import docker
from scenarios.apart import SOCKET, container_of

from . import case

VARIABLES = ["BUCKET=a b", f"PATH={DATA}/bin:/usr/local/bin:/usr/bin:/bin", "PGVIGIL_RESTAPI_PASSWORD=secret",
             "PGOPTIONS=-c no_such_setting=1", "PGHOST=/nonexistent", "PGUSER=nobody", "PGPASSWORD=wrong",
             "PGSSLMODE=require", "PGSERVICE=missing", "LC_ALL=xx_XX.UTF-8"]
ARCHIVE = f'#!/bin/sh\nenv >{DATA}/archive.env\ncp "$1" {DATA}/wal/\n'
RESTORE = f'#!/bin/sh\ngrep -qs pg_rewind /proc/*/comm || exit 1\nenv >{DATA}/rewind.env\ncp {DATA}/wal/"$1" "$2"\n'


def check_environment(node, name):
    lines = wait_for(name, lambda: node.exec("cat", f"{DATA}/{name}", check=False), 60, 0.3).splitlines()
    assert "BUCKET=a b" in lines, lines
    assert not [line for line in lines if "PGVIGIL_" in line or line.startswith("PGPASSWORD=")], lines


@case("guard-environment")
def guard_environment(context):
    """archive_command and pg_rewind's restore_command get the container's variables; libpq's do no harm."""
    def edit(node, config):
        if not node.witness:
            config["pgvigil"]["guard"] = {"postgres_socket": SOCKET}
            config["postgresql"]["parameters"].update(archive_mode="on", archive_command="wal-push %p")
            config["postgresql"]["recovery_conf"] = {"restore_command": "wal-fetch %f %p"}

    cluster = context.make(edit=edit)
    cluster.start()
    for node in cluster.data:
        node.exec("mkdir", "-p", f"{DATA}/bin", f"{DATA}/wal", f"{DATA}/pg")
        for name, script in (("wal-push", ARCHIVE), ("wal-fetch", RESTORE)):
            node.exec("sh", "-c", 'cat >"$0" && chmod +x "$0"', f"{DATA}/bin/{name}", stdin=script)
        docker("run", "-d", "--name", container_of(node), "--label", f"pgvigil={cluster.name}",
               "--network", f"container:{node.container}", "--shm-size", "256m", "-v", f"{node.volume}:{DATA}",
               *(f"--env={variable}" for variable in VARIABLES), "--entrypoint", "pgvigil-guard", cluster.image,
               "--socket", SOCKET, "--lock", f"{DATA}/pg/pgvigil/lock")
    cluster.wait_healthy()
    context.load()
    old = cluster.leader()
    old.sql("select pg_switch_wal()")
    check_environment(old, "archive.env")

    # Diverge, and leave the segment with the point of divergence in the archive only.
    old.cut_ports([node for node in cluster.data if node is not old], [5432])
    old.sql("create table diverged ()", options="-c synchronous_commit=local")
    segment = old.sql("select pg_walfile_name(pg_switch_wal())")[0][0]
    old.sql("checkpoint")
    wait_for("archiving", lambda: old.sql("select last_archived_wal from pg_stat_archiver") == [(segment,)], 8)
    docker("kill", container_of(old))
    cluster.wait_leader(30, other_than=old)
    assert old.exec("find", f"{DATA}/pg/data/pg_wal", "-name", segment, "-print", "-delete")  # its pin too
    old.heal()
    docker("start", container_of(old))
    check_environment(old, "rewind.env")
    context.settle()
