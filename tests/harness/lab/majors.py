"""Nodes with two major versions of PostgreSQL, each in /usr/lib/postgresql/MAJOR as on a Debian machine.

    cluster = context.up(**majors.V17_TO_18.options())
"""
import fcntl
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from .cluster import IMAGE
from .docker import CommandFailed, docker, run

SETUP = Path(__file__).resolve().parents[3] / "scripts/setup"
ADD_DEBIAN_17 = """FROM pgvigil/node-base:pg15
USER root
RUN apt-get update && apt-get install -y postgresql-17 && rm -rf /var/lib/apt/lists/*
USER postgres"""
Edit = Callable[[Any, dict[str, Any]], None]


def bin_dir(major: int) -> str:
    return f"/usr/lib/postgresql/{major}/bin"


class Pair(NamedTuple):
    old: int
    new: int
    packages: tuple[str, ...]  # conda-forge's versions; without one of 17, that is Debian's, as 19 is

    def _tag(self, packages: int) -> str:
        return f"{'pg19-' if self.new == 19 else ''}with-{'-'.join(self.packages[:packages]) or self.old}"

    def _base(self) -> str:
        """The large layers, which do not change with our programs."""
        base = "pgvigil/node-base"
        if self.new == 19:
            run("env", "PG=19", "ETCD=", str(SETUP / "images.sh"), "node-base", timeout=900)
            base = "pgvigil/node-base:pg19"
        if self.old == 15:
            run("env", "PG=15", "ETCD=", str(SETUP / "images.sh"), "node-base", timeout=900)
            base = "pgvigil/node-base:pg15-with-17"
            docker("build", "-q", "-t", base, "-", stdin=ADD_DEBIAN_17, timeout=600)
        for count, version in enumerate(self.packages, 1):
            try:
                run(str(SETUP / "conda.sh"), f"postgresql={version}", timeout=600)
            except CommandFailed as error:
                pytest.skip(f"needs PostgreSQL from conda-forge: {error.said}")
            image = f"pgvigil/node-base:{self._tag(count)}"
            run(str(SETUP / "postgres_image.sh"), version, image, base, timeout=600)
            base = image
        return base

    def image(self) -> str:
        """The node image with both versions. The old one is in PATH, so a new cluster gets it."""
        image = f"{IMAGE}{'-' if ':' in IMAGE else ':'}{self._tag(len(self.packages))}"
        with open(Path(tempfile.gettempdir()) / "pgvigil-majors.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            recipe = (f"FROM {self._base()}\nCOPY --from={IMAGE} /usr/local/bin/pgvigil* /usr/local/bin/\n"
                      f"COPY --from={IMAGE} /usr/local/lib/pgvigil /usr/local/lib/pgvigil\n"
                      f"ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:{bin_dir(self.old)}\n")
            docker("build", "-q", "-t", image, "-", stdin=recipe, timeout=600)
        return image

    def options(self, edit: Edit | None = None) -> dict[str, Any]:
        """Arguments for a Cluster. As in the manual, bin_dir is not set, unless `edit` does so."""
        def without_bin_dir(node: Any, config: dict[str, Any]) -> None:
            config.get("postgresql", {}).pop("bin_dir", None)
            if edit:
                edit(node, config)
        return {"image": self.image(), "edit": without_bin_dir}


DEBIAN_15_TO_17 = Pair(15, 17, ())
V16_TO_17 = Pair(16, 17, ("16.14",))
V17_TO_18 = Pair(17, 18, ("18.6", "17.10"))
V18_TO_19 = Pair(18, 19, ("18.6",))
DEBIAN_17_TO_19 = Pair(17, 19, ())
# 17.12 gives columns an option that 18.6 does not know. "pg_upgrade --check" does not notice.
DEBIAN_17_TO_18 = Pair(17, 18, ("18.6",))
