"""The releases that upgrade tests start from, built from this repository's history.

A release's programs are compiled once and kept in the cache directory. Its images are those programs on top of the
current base images, so nothing is downloaded or installed."""
import fcntl
import os
import shutil
import tempfile
from pathlib import Path
from typing import NamedTuple

from .docker import CommandFailed, docker, run

REPOSITORY = Path(__file__).resolve().parents[3]
CACHE = Path(os.environ.get("PGVIGIL_CACHE") or Path.home() / ".cache/pgvigil")


class Version(NamedTuple):
    name: str
    commit: str
    programs: tuple[str, ...]  # of the sidecar image
    debian_etcd: str | None  # None: it shipped the etcd of the base images

    @property
    def tag(self) -> str:
        return self.commit[:7]


V0_1_0 = Version("0.1.0", "e5b45f2a38884aa0c202d2f20bfa083c921fc829",
                 ("pgvigil-guard", "pgvigil-sidecar", "pgvigilctl"), "3.5.16")
V0_2_0 = Version("0.2.0", "05d1a51625366e36ed66929cf91267c5d543ef08",
                 (*V0_1_0.programs, "pgvigil-backup", "pgvigil-pooler", "pgvigil-restore"), None)
V0_3_0 = Version("0.3.0", "f9e1976848a324ebb22db787b32df6a1ea8aad9d", V0_2_0.programs, None)
V0_4_0 = Version("0.4.0", "b2db6456d61d43c46897611bfd87c42222261838", V0_3_0.programs, None)
V0_5_0 = Version("0.5.0", "cb998d9ca0b35b159dc1ec3f86f83593b40c6b79", (*V0_4_0.programs, "pgvigil-upgrade"), None)
V0_6_0 = Version("0.6.0", "d8e826c0ff3f4da3e8dc4165176516a25bca789b", V0_5_0.programs, None)
V0_7_0 = Version("0.7.0", "5136032ceb544aff9e42dd577ea20fce0f940140", V0_5_0.programs, None)
V1_0_0 = Version("1.0.0", "8c3e5dd4129a0f1a6e8b01f0eef522d339237358", V0_5_0.programs, None)
V1_1_0 = Version("1.1.0", "3423960a18d1c4ee5f975390ddaefbeff7860981", V0_5_0.programs, None)
V1_2_0 = Version("1.2.0", "eb92abcf090c2fb68ae206cdadfcac09943c6d42", V0_5_0.programs, None)
ALL = (V0_1_0, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V1_0_0, V1_1_0, V1_2_0)


class NoHistory(CommandFailed):
    """The checkout does not contain the release: it is a shallow clone or an exported tree."""


def _make(version: Version, source: Path | str, *arguments: str) -> None:
    # Unoptimized code compiles faster, but a benchmark compares with 0.3.0.
    flags = ["OPTIMIZE=-O2"] if version == V0_3_0 else ["OPTIMIZE=-O0", "HARDEN=-fPIE"]
    # A clean environment keeps the calling make's variables out. The low priority protects the time bounds of
    # cases that run alongside.
    run("env", "-i", f"PATH={os.environ['PATH']}", "nice", "make", "-C", str(source), f"-j{os.cpu_count() or 1}",
        "CCACHE=", *flags, *arguments, timeout=1800)


def _build(version: Version, folder: Path) -> None:
    try:
        run("git", "-C", str(REPOSITORY), "cat-file", "-e", f"{version.commit}^{{commit}}")
    except CommandFailed:
        raise NoHistory(f'needs commit {version.tag} from the git history; run "git fetch --unshallow"') from None
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        archive, source = f"{scratch}/source.tar", f"{scratch}/source"
        run("git", "-C", str(REPOSITORY), "archive", "--prefix=source/", "-o", archive, version.commit)
        run("tar", "-xf", archive, "-C", scratch)
        _make(version, source, "all")
        shutil.move(source, folder)


def tree(version: Version = V0_1_0) -> Path:
    """The release's source tree, with its programs in build/."""
    CACHE.mkdir(parents=True, exist_ok=True)
    folder = CACHE / f"release-{version.tag}"
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            _build(version, folder)
    return folder


def package(version: Version, folder: Path) -> Path:
    """Builds the release's Debian package in `folder`, without its PgBouncer."""
    source, staging = tree(version), folder / "pgvigil"
    _make(version, source, "install-programs", "PREFIX=/usr", f"DESTDIR={staging}/root")
    run(str(source / "deploy/debian/build"), str(staging), version.name, timeout=900)
    return next(folder.glob("pgvigil_*.deb"))


def _programs(version: Version, *names: str) -> list[str]:
    return [str(tree(version) / "build" / name) for name in names]


def _etcd(version: Version) -> list[str]:
    if version.debian_etcd is None:
        return []
    found = run("/usr/bin/etcd", "--version").split()[2]
    if found != version.debian_etcd:
        raise CommandFailed(f"release {version.name} shipped etcd {version.debian_etcd}, but /usr/bin/etcd is {found}; "
                            "run the test in the dev container")
    return ["/usr/bin/etcd", "/usr/bin/etcdctl"]


def _image(version: Version, name: str, base: str, programs: list[str]) -> str:
    image = f"pgvigil/{name}:{version.tag}"
    base_id = docker("image", "inspect", "-f", "{{.Id}}", base)
    if not programs:
        docker("tag", base, image)
    elif docker("image", "inspect", "-f", '{{index .Config.Labels "pgvigil.base"}}', image, check=False) != base_id:
        run(str(REPOSITORY / "scripts/setup/program_image.sh"), base, image, f"LABEL pgvigil.base={base_id}", *programs,
            timeout=600)
    return image


def node_image(current: str, version: Version = V0_1_0) -> str:
    """The released counterpart of a node image."""
    return _image(version, "node", current, _programs(version, *version.programs) + _etcd(version))


def chart_images(current: dict[str, str], version: Version = V0_1_0) -> dict[str, str]:
    """The released counterparts of the sidecar, controller and etcd images."""
    programs = {"sidecar": _programs(version, *version.programs),
                "controller": _programs(version, "pgvigil-controller"), "etcd": _etcd(version)}
    return {part: _image(version, part, current[part], files) for part, files in programs.items()}
