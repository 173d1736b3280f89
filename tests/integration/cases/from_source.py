"""Installation from a git URL with "make install"."""
import os
import signal
import tempfile
from pathlib import Path
from unittest import mock

import pytest

from lab.docker import CommandFailed, run
from lab.processes import REPOSITORY, ProcessCluster
from lab.released import NoHistory

from . import case


@case("install-from-git")
def install_from_git(context):
    """A clone of HEAD builds and installs without its tests, and the installed programs fail over."""
    if not (REPOSITORY / ".git").is_dir():
        raise NoHistory("cannot clone from the git history")
    with tempfile.TemporaryDirectory() as folder:
        run("git", "clone", "--depth=1", f"file://{REPOSITORY}", f"{folder}/source")
        run("rm", "-r", f"{folder}/source/tests")
        # The compiler cache applies to the clone too.
        run("env", "-i", f"PATH={os.environ['PATH']}", f"CCACHE_DIR={os.environ.get('CCACHE_DIR', folder)}",
            "CCACHE_NOHASHDIR=1", "make", "-C", f"{folder}/source", f"-j{os.cpu_count()}", "install",
            f"PREFIX={folder}/prefix", timeout=900)
        for file in "man/man1/pgvigilctl.1", "bash-completion/completions/pgvigilctl", "pgvigil/pgvigil.schema.json":
            assert os.path.getsize(f"{folder}/prefix/share/{file}") > 0
        with open(f"{folder}/pooler.yml", "w", encoding="ascii") as file:
            file.write("{scope: demo, mode: session, members: ['http://n1:8008'], password: secret}")
        run(f"{folder}/prefix/bin/pgvigil-pooler", "--check-config", file.name)  # finds its PgBouncer
        context.cluster = cluster = ProcessCluster(context.name, context.lane)
        with mock.patch.dict(os.environ, BUILD=f"{folder}/prefix/bin"):
            cluster.make()
    cluster.start()
    primary = cluster.wait_healthy()
    context.load()
    os.kill(primary.postmaster(), signal.SIGKILL)
    successor = cluster.wait_leader(other_than=primary)
    assert context.settle() is successor


# Stands in for apt-get after a security update of Debian's PgBouncer.
UPDATED_APT = """#!/bin/sh -e
/usr/bin/apt-get "$@"
for packaging in pgbouncer_*.debian.tar.xz; do
    [ -f "$packaging" ] || continue
    tar -xf "$packaging"
    echo 'fits no source' >debian/patches/CVE-2026-145683.patch
    echo CVE-2026-145683.patch >>debian/patches/series
    tar -cJf "$packaging" debian
done
"""


@case("pgbouncer-pinned-source")
def pinned_source(_):
    """A new patch of Debian's stops only a release, and an archive with another checksum stops the build."""
    with tempfile.TemporaryDirectory() as folder:
        run("cp", "-r", str(REPOSITORY / "deploy/pgbouncer"), f"{folder}/recipe")
        apt = Path(folder, "apt-get")
        apt.write_text(UPDATED_APT, encoding="ascii")
        apt.chmod(0o755)
        updated = ("env", f"PATH={folder}:{os.environ['PATH']}")
        build = (f"{folder}/recipe/build.sh", f"{folder}/built")
        run(*updated, *build, timeout=900)
        assert "pgvigil patches" in run(f"{folder}/built", "--version")
        with pytest.raises(CommandFailed, match=r"CVE-2026-145683\.patch"):
            run(*updated, f"{folder}/recipe/check.sh", timeout=300)
        Path(folder, "recipe/source.tar.gz").write_text("another archive", encoding="ascii")
        with pytest.raises(CommandFailed, match="lacks the SHA-256 checksum"):
            run(*build, timeout=300)
