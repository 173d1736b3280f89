"""postgresql.data_dir as a mount point, as a symbolic link and as a relative path."""
import os
import signal

from lab.cluster import DATA, wait_for
from lab.docker import run
from scenarios import evidence
from scenarios.archive import ARCHIVE, reinit, wait_archived, write_segments
from scenarios.members import roles
from scenarios.rejoin import break_rewind

from . import case

# It makes a whole copy and then waits, so only the marker can tell that it has not ended.
CLONE = """#!/bin/sh -e
test -e use-script
for word; do case $word in --datadir=*) data=${word#*=};; --connstring=*) source=${word#*=};; esac; done
pg_basebackup -c fast -D "$data" -d "$source"
if rm hang; then exec tail -f /dev/null; fi
"""


def as_root(node, script, stdin=None):
    """Runs a script on the volumes of a node, which may be stopped, from another container."""
    return run("docker", "run", "--rm", "-i", "--user", "root", "--network", "none", "--entrypoint", "sh",
               "--volumes-from", node.container, node.cluster.image, "-ec", script, stdin=stdin)


def fail_over_with_lost_commits(context, old, new):
    old.sql("create table lonely(n int)")
    new.cut_wal(old)
    old.sql("insert into lonely select generate_series(1, 20)", options="-c synchronous_commit=local")
    os.kill(old.postmaster(), signal.SIGKILL)
    context.cluster.wait_leader(40, other_than=old)
    new.heal()
    context.cluster.wait_sync(90, standby=old)
    assert old.sql("select count(*) from lonely") == [(0,)]


@case("data-dir-mount-point", short=True)
def mount_point(context):
    """A volume at /pgdata with root's lost+found: bootstrap, clone, lock, an interrupted reinit, rewind and spool."""
    def edit(node, config):
        if not node.witness:
            del config["pgvigil"]["state_dir"]
            config["postgresql"].update(data_dir="/pgdata", create_replica_methods=["script", "basebackup"],
                                        script={"command": "./clone"})
    cluster = context.make(ttl=5, edit=edit, shared=True, docker_options=["-v", "/pgdata"],
                           dcs={"postgresql": {"parameters": {"archive_mode": "on", "archive_command": ARCHIVE}}})
    for node in cluster.data:
        as_root(node, f"chown postgres /pgdata; mkdir -m 700 /pgdata/lost+found; install /dev/stdin {DATA}/clone",
                CLONE)
    cluster.start()
    cluster.wait_healthy()
    context.load()
    old, new = roles(cluster)
    assert as_root(old, "flock -n /pgdata true || echo locked").strip() == "locked"

    new.exec("touch", "use-script", "hang")
    assert new.rest("/reinitialize", "POST", {}, timeout=30)[0] == 200
    wait_for("the script has copied everything", lambda: new.pids("^tail -f"), 60, 0.2)
    new.exec("sh", "-ec", "touch /pgdata/interrupted; rm use-script")
    new.kill()
    new.start()
    wait_for(f"{new} is cloned again", lambda: new.rest("/sync")[0] == 200, 90, 0.3)
    new.exec("test", "!", "-e", "/pgdata/interrupted")

    old.exec("sh", "-ec", "touch /shared/down; cd /pgdata; echo mine >key; chmod 400 key; ln -s /tmp logs")
    unarchived = write_segments(old, 1)
    fail_over_with_lost_commits(context, old, new)
    assert evidence.planned(old, "pg_rewind")
    kept = old.exec("sh", "-ec", "cd /pgdata; cat key; stat -c %a key; readlink logs")
    assert kept.split() == ["mine", "400", "/tmp"]
    assert unarchived <= set(old.exec("sh", "-c", f"ls {DATA}/pgdata-*/pgdata.unarchived").split())
    old.exec("rm", "/shared/down")
    wait_archived(cluster, unarchived)
    wait_for("the spool is empty", lambda: old.metric("pgvigil_archive_pending_files") == 0, 60, 0.3)
    assert context.settle() is new
    new.exec("test", "-d", "/pgdata/lost+found")


@case("data-dir-relative-link", short=True)
def relative_link(context):
    """A relative data_dir that is a symbolic link, and relative commands: bootstrap, reinit and auto_reclone."""
    def edit(node, config):
        if not node.witness:
            del config["pgvigil"]["state_dir"]
            config["postgresql"].update(data_dir="data/pg0", pgpass="pgpass0", create_replica_methods=["script"],
                                        script={"command": "bin/clone"})
            config["bootstrap"].update(method="script", script={"command": "bin/init"}, post_bootstrap="bin/after")
    cluster = context.make(ttl=5, edit=edit)
    for node in cluster.data:
        node.on_volume("""mkdir -p bin data disk/pg; ln -s ../disk/pg data/pg0; touch use-script; cat >bin/clone
            printf '#!/bin/sh\\nexec initdb -k -U postgres "${2#*=}"\\n' >bin/init
            printf '#!/bin/sh\\nexec psql "$1" -f after.sql\\n' >bin/after
            echo 'create table made()' >after.sql; chmod +x bin/*""", stdin=CLONE)
    cluster.start()
    cluster.wait_healthy()
    context.load()
    old, new = roles(cluster)
    reinit(new)
    break_rewind(cluster)
    fail_over_with_lost_commits(context, old, new)
    assert context.settle() is new and old.sql("select * from made") == []
    old.exec("sh", "-ec", "test -L data/pg0; test -f disk/pg.old-*/PG_VERSION; test -f disk/pg/postmaster.pid")
    wait_for("the old data are counted", lambda: old.metric("pgvigil_old_data_directories") == 1, 20, 0.3)
