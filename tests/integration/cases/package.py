"""The package of "make deb" on clean Debian 13 machines with systemd."""
import re
import signal

import yaml

from lab.cluster import Cluster, wait_for
from lab.docker import CommandFailed
from lab.machine import INSTALL, Machine, base_image, with_package
from lab.pooler import APP, APP_PASSWORD, PASSWORD, accept_poolers, create_app
from lab.proc import SIDECAR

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
                 f"{INSTALL} && {versions} && runuser -u postgres -- /usr/lib/pgvigil/pgbouncer --version")
    image = with_package(context, "debian-downloaded", base_image(), f"{INSTALL} --download-only")

    cluster = context.cluster = Cluster(context.name, context.lane, ttl=5, image=image, edit=with_default_paths)
    cluster.nodes = cluster.voters = [Machine(cluster, "n1", 1, False), Machine(cluster, "n2", 2, False),
                                      Machine(cluster, "w", 9, True)]
    cluster.make()
    cluster.start()
    for node in cluster.nodes:
        install(node)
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
