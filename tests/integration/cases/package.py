"""The package of "make deb" on clean Debian 13 machines with systemd."""
import re
import signal

import yaml

from lab.cluster import Cluster, wait_for
from lab.docker import CommandFailed, docker
from lab.machine import INSTALL, REPOSITORY, Machine, base_image, with_package
from lab.pooler import APP, APP_PASSWORD, PASSWORD, accept_poolers, create_app
from lab.proc import SIDECAR
from scenarios.members import roles, wait_alarm, wait_no_alarms

from . import case, now, unharmed

PROGRAMS = ("pgvigilctl", "pgvigil-sidecar", "pgvigil-guard", "pgvigil-backup", "pgvigil-restore", "pgvigil-pooler",
            "pgvigil-upgrade", "pgvigil-controller")


def with_default_paths(node, config):
    accept_poolers(node, config)
    del config["pgvigil"]["state_dir"]
    if not node.witness:
        for key in ("bin_dir", "pg_hba", "parameters"):
            del config["postgresql"][key]


def install(node):
    node.wait_booted()
    node.shell(INSTALL)
    assert node.state() == ["disabled", "inactive"], "the installation started a member"
    node.shell(f"install -o {'etcd' if node.witness else 'postgres'} -m 600 /dev/stdin {node.config_path}",
               stdin=yaml.safe_dump(node.cluster.config_of(node)))
    node.shell(f"pgvigil-sidecar {'--witness' * node.witness} --check-config {node.config_path}")
    node.shell(f"systemctl enable --now {node.unit}")


def machines(context, image, edit=with_default_paths, kind=Machine, ttl=10):
    cluster = context.cluster = Cluster(context.name, context.lane, ttl=ttl, image=image, edit=edit)
    cluster.nodes = cluster.voters = [kind(cluster, "n1", 1, False), kind(cluster, "n2", 2, False),
                                      kind(cluster, "w", 9, True)]
    cluster.make()
    cluster.start()
    for node in cluster.nodes:
        install(node)
    cluster.wait_healthy()
    return cluster


def bash_offers(node, *words):
    return node.exec("bash", "-c", '. /usr/share/bash-completion/bash_completion; _comp_load "$1"; COMP_WORDS=("$@");'
                     'COMP_CWORD=$(($# - 1)); "_${1//-/_}"; echo "${COMPREPLY[@]}"', "bash", *words).split()


def zsh_offers(node, *words):
    return node.exec("zsh", "-c", 'compadd() { shift; print -- "$@" }; _files() { };'
                     'words=("$@") CURRENT=$# PREFIX=${@[-1]}; autoload "_$1"; "_$1"', "zsh", *words).split()


def check_help(node):
    for program in PROGRAMS:
        page = node.shell(f"MANWIDTH=200 man --warnings {program} 2>&1")
        assert "warning:" not in page, page
        for option in re.findall(r"--[a-z][a-z-]*", node.exec(program, "--help")):
            assert option in page, f"the manual page of {program} lacks {option}"
    assert "--accept-delay" in node.shell("MANWIDTH=200 man pgvigilctl"), "the manual page lacks a subcommand's options"
    for offers in (bash_offers, zsh_offers):
        assert {"switchover", "recover-quorum"} <= set(offers(node, "pgvigilctl", "-c", "file", ""))
        assert "--candidate" in offers(node, "pgvigilctl", "failover", "--")
        assert "--candidate" not in offers(node, "pgvigilctl", "list", "--")
        assert "json" in offers(node, "pgvigilctl", "list", "-f", "")
        assert "json" not in offers(node, "pgvigilctl", "query", "-f", "")
        assert "--check-config" in offers(node, "pgvigil-sidecar", "--")
        assert offers(node, "pgvigil-restore", "") == ["verify", "restore"]


def check_pooler(machine, primary):
    """Its unit runs the package's PgBouncer, once the file names a mode."""
    def configure(**more):
        members = [f"http://{node.ip}:8008" for node in machine.cluster.data]
        machine.shell("install -o postgres -m 600 /dev/stdin /etc/pgvigil/pooler.yml",
                      stdin=yaml.safe_dump({"scope": "demo", "members": members, "password": PASSWORD, **more}))
        return machine.shell("pgvigil-pooler --check-config /etc/pgvigil/pooler.yml 2>&1 || :")

    create_app(primary)
    assert "mode is missing" in configure()
    machine.shell("printf '#!/bin/sh\\necho PgBouncer 1.23.1\\n' >/tmp/older && chmod +x /tmp/older")
    assert "1.24 or later" in configure(mode="session", pgbouncer={"bin": "/tmp/older"})
    assert not configure(mode="session")
    machine.shell("systemctl start pgvigil-pooler")
    log_in = f"PGPASSWORD={APP_PASSWORD} psql -h localhost -p 6432 -Atc 'select 1' postgres {APP}"
    wait_for("a login", lambda: machine.shell(log_in), 30, 0.5)
    assert machine.pids("^/usr/lib/pgvigil/pgbouncer ")
    machine.shell("systemctl stop pgvigil-pooler")


def check_files_at_installation(machine):
    """An installation is silent about good files, prints what fails or is warned of, and succeeds."""
    def warnings(change):
        said = machine.shell(f"cp -a /etc/pgvigil /root/kept; cd /etc/pgvigil; {change};"
                             " dpkg --install /root/pgvigil.deb 2>&1; cp -a /root/kept/. .; rm -r /root/kept")
        return said if "Warning" in said else ""

    assert not warnings(":")
    assert "pgvigil.tls.mode" in warnings("sed -i '/^  tls:/,+1d' pgvigil.yml")
    said = warnings("sed -i '/^scope:/d' pgvigil.yml; echo 'mode: none' >pooler.yml")
    assert "scope: missing" in said and "correct /etc/pgvigil/pooler.yml" in said, said


def check_upgrade_and_removal(writer, primary):
    """Neither disturbs the primary, and a sidecar from the new package takes over under the old guard."""
    postmaster, began = primary.postmaster(), now()
    assert "Warning" not in primary.shell("dpkg --install /root/pgvigil.deb 2>&1")
    try:
        primary.shell("apt-get remove -y pgvigil")
        raise AssertionError("the package was removed under a running primary")
    except CommandFailed as error:
        assert "pgvigil.service is running" in error.said, error
    assert primary.shell("dpkg-query -W -f '${db:Status-Status}' pgvigil") == "installed"
    assert primary.state() == ["enabled", "active"]
    enabled = primary.shell("systemctl list-unit-files --no-legend --state=enabled 'pgvigil*'")
    assert len(enabled.splitlines()) == 1, enabled
    assert primary.signal(SIDECAR, signal.SIGKILL) == 1
    wait_for("a new sidecar", lambda: primary.rest("/primary")[0] == 200, 20)
    writer.wait_writes()
    unharmed(writer, primary, postmaster, began)


@case("debian-package")
def debian_package(context):
    """The package installs on a bare Debian 13. Its units fail over under load, and it stops and deletes nothing."""
    versions = " && ".join(f"{program} --version" for program in PROGRAMS)
    with_package(context, "debian-bare", "debian:trixie-slim",
                 f"{INSTALL} && {versions} && runuser -u postgres -- /usr/lib/pgvigil/pgbouncer --version"
                 " && runuser -u etcd -- /usr/lib/pgvigil/etcd --version")
    image = with_package(context, "debian-downloaded", base_image(), f"{INSTALL} --download-only")

    cluster = machines(context, image, ttl=5)
    check_help(cluster.witness)
    first = cluster.wait_healthy()
    assert "Sync Standby" in first.shell("pgvigilctl list")
    check_pooler(cluster.witness, first)
    check_files_at_installation(cluster.witness)
    writer = context.load()
    check_upgrade_and_removal(writer, first)

    began = now()
    first.kill()
    second = cluster.wait_leader(other_than=first)
    writer.wait_writes()
    gap = writer.gap(began)
    first.start()
    cluster.wait_sync(standby=first)
    cluster.wait_healthy()

    second.shell("systemctl disable --now pgvigil")
    assert cluster.wait_leader() is first
    assert not second.pids(r"^\S*(postgres|etcd|pgvigil-\w+)\b"), "stopping the unit left processes behind"
    files = "find /var/lib/pgvigil /etc/pgvigil -type f | sort"
    before = second.shell(files)
    second.shell("apt-get purge -y pgvigil; ! command -v pgvigil-sidecar")
    assert second.shell(files) == before, "purging the package deleted data or configuration"
    second.shell(f"dpkg --install /root/pgvigil.deb; systemctl enable --now {second.unit}")
    cluster.wait_sync(standby=second)
    context.settle()
    return f"writes resumed {gap:.1f} s after the primary's machine was killed"


class WithRepository(Machine):
    """Mounts the directory of the backups, which outlives it."""

    def create(self):
        docker("volume", "create", "--label", f"pgvigil={self.cluster.name}", f"{self.cluster.name}-backups")
        super().create("-v", f"{self.cluster.name}-backups:/backups")


@case("package-etcd")
def package_etcd(context):
    """Under load, a cluster on Debian's etcd moves to the package's, and back. A newer one in PATH is not replaced."""
    program = "etcd"

    def with_program(node, config):
        with_default_paths(node, config)
        config["pgvigil"]["etcd"]["bin"] = program

    def restart(node):
        node.shell(f"cat >{node.config_path}; systemctl restart {node.unit}",
                   stdin=yaml.safe_dump(cluster.config_of(node)))
        cluster.wait_healthy()
        writer.wait_writes()

    def roll(expected):
        for node in (cluster.witness, *reversed(roles(cluster))):
            restart(node)
            assert node.pids(f"^{expected} "), f"{node} does not run {expected}"

    image = with_package(context, "debian-etcd", base_image(), f"{INSTALL} etcd-server && systemctl disable etcd")
    cluster = machines(context, image, with_program)
    writer = context.load()
    assert all(node.pids(r"^(/usr)?/bin/etcd ") for node in cluster.nodes)
    assert "3.5.16" in cluster.witness.shell("etcd --version")
    program = None
    roll("/usr/lib/pgvigil/etcd")
    program = "etcd"
    roll("(/usr)?/bin/etcd")

    program = None
    cluster.witness.shell("install /dev/stdin /usr/local/bin/etcd", stdin=(
        '#!/bin/sh\n[ "$1" != --version ] || exec echo "etcd Version: 3.5.999"\nexec /usr/bin/etcd "$@"\n'))
    restart(cluster.witness)
    assert not cluster.witness.pids("^/usr/lib/pgvigil/etcd ")
    wait_no_alarms(*cluster.nodes)
    context.settle()


def recipe(page, heading):
    """The blocks of commands in a section of the manual."""
    section = re.split(r"\n#+ ", (REPOSITORY / "docs" / page).read_text().split(f"# {heading}\n")[1])[0]
    return re.findall(r"```sh\n(.*?) *```", section, re.DOTALL)


def set_up_backups(cluster):
    _, start = recipe("backup/backup.md", "On plain machines")
    *on_each, once = start.splitlines()
    for node in cluster.data:
        node.shell("chown postgres /backups; install -D -o postgres -m 600 /dev/stdin /etc/pgbackrest/pgbackrest.conf",
                   stdin="[global]\nrepo1-path=/backups\nrepo1-bundle=y\ncompress-type=lz4\nstart-fast=y\n")
        node.shell(f"echo 'backup: {{enabled: true}}' >>{node.config_path};" + ";".join(on_each))
    wait_for("pending restarts", lambda: all(n.rest("/patroni")[1].get("pending_restart") for n in cluster.data), 30)
    cluster.data[0].shell(f"{once} --force")
    return cluster.wait_healthy()


def archive(primary):
    (segment,), = primary.sql("select pg_walfile_name(pg_switch_wal())")
    wait_for(f"{segment} in the archive", lambda: primary.sql(
        "select from pg_stat_archiver where last_archived_wal >= %s", segment), 60, 0.3)


def bring_one_table_back(primary, standby):
    (moment,), = primary.sql("select now()::text")
    primary.sql("delete from notes where id > 10", dbname="app")
    archive(primary)
    dump, load, remove = recipe("backup/restore.md", "One table on plain machines")
    standby.shell(dump.replace("2026-01-31 14:30:00+00", moment))
    primary.shell("cat >/root/notes.sql", stdin=standby.shell("cat /root/notes.sql"))
    primary.shell(load)
    standby.shell(remove)
    assert primary.sql("select count(*) from notes", dbname="app") == [(100,)]


@case("machines-restore")
def machines_restore(context):
    """The manual's recipes on machines: one table comes back, and then the whole cluster with its settings."""
    image = with_package(context, "debian-backups", base_image(), f"{INSTALL} pgbackrest")
    cluster = machines(context, image, kind=WithRepository)
    hba = ["local all postgres peer", "host all intruder all reject", "host all all all scram-sha-256",
           "host replication all all scram-sha-256"]
    lost = {"synchronous_mode_strict": True, "postgresql": {"pg_hba": hba}}
    assert cluster.leader().rest("/config", "PATCH", lost)[0] == 200
    primary = set_up_backups(cluster)
    primary.shell("pgvigilctl backup")
    writer = context.load()
    primary.sql("create database app")
    primary.sql("create table notes (id serial primary key); insert into notes select generate_series(1, 100)",
                dbname="app")
    bring_one_table_back(*roles(cluster))
    wait_no_alarms(*cluster.nodes)
    context.settle()
    archive(primary)

    for node in cluster.nodes:
        docker("rm", "-f", node.container)
        node.create()
    cluster.start()
    for node in cluster.nodes:
        install(node)
    cluster.wait_healthy()
    primary = set_up_backups(cluster)
    wait_alarm(primary, "backup-failing")
    restore, finish = recipe("backup/restore-in-place.md", "After a total loss")
    primary.shell(f"{restore.strip()} --force")
    primary = cluster.wait_healthy()
    assert not writer.missing(primary)
    assert primary.sql("select count(*) from notes", dbname="app") == [(100,)]
    wait_alarm(primary, "left-behind")
    report = " ".join(primary.shell("pgvigilctl doctor || :").split())
    assert re.search(r"these differ: (?=.*synchronous_mode_strict)(?=.*postgresql\.pg_hba)", report), report
    primary.shell(re.findall(r'"(pgvigilctl edit-config --apply .*?)"', report)[0] + " --force")
    wait_for("the former pg_hba", lambda: primary.sql(
        "select from pg_hba_file_rules where user_name = '{intruder}'"), 30, 0.3)
    assert primary.rest("/config")[1]["synchronous_mode_strict"]
    primary.shell(finish.replace("--finish", "--finish --force"))
    wait_no_alarms(*cluster.nodes)
