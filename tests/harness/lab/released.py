"""The release that upgrade tests start from, built from this repository's history.

Its programs are compiled once and kept in the cache directory. Its images are those programs and Debian's etcd on top
of the current base images, so nothing is downloaded or installed."""
import fcntl
import os
import shutil
import tempfile
from pathlib import Path

from .docker import CommandFailed, docker, run

COMMIT = "e5b45f2a38884aa0c202d2f20bfa083c921fc829"
TAG = COMMIT[:7]
ETCD_VERSION = "3.5.16"
REPOSITORY = Path(__file__).resolve().parents[3]
SIDECAR = ("pgvigil-guard", "pgvigil-sidecar", "pgvigilctl")


class NoHistory(CommandFailed):
    """The checkout does not contain the release: it is a shallow clone or an exported tree."""


def _build(folder: Path) -> None:
    try:
        run("git", "-C", str(REPOSITORY), "cat-file", "-e", f"{COMMIT}^{{commit}}")
    except CommandFailed:
        raise NoHistory(f'needs commit {TAG} from the git history; run "git fetch --unshallow"') from None
    with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
        archive, source = f"{scratch}/source.tar", f"{scratch}/source"
        run("git", "-C", str(REPOSITORY), "archive", "--prefix=source/", "-o", archive, COMMIT)
        run("tar", "-xf", archive, "-C", scratch)
        # A clean environment keeps the calling make's variables out. The low priority protects the time bounds of
        # cases that run alongside.
        run("env", "-i", f"PATH={os.environ['PATH']}", "nice", "make", "-C", source, f"-j{os.cpu_count() or 1}",
            "CCACHE=", "OPTIMIZE=-O2", "all", timeout=1800)
        shutil.move(source, folder)


def tree() -> Path:
    """The release's source tree, with its programs in build/."""
    cache = Path(os.environ.get("PGVIGIL_CACHE") or Path.home() / ".cache/pgvigil")
    cache.mkdir(parents=True, exist_ok=True)
    folder = cache / f"release-{TAG}"
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            _build(folder)
    return folder


def _programs(*names: str) -> list[str]:
    return [str(tree() / "build" / name) for name in names]


def _etcd() -> list[str]:
    version = run("/usr/bin/etcd", "--version").split()[2]
    if version != ETCD_VERSION:
        raise CommandFailed(f"release {TAG} shipped etcd {ETCD_VERSION}, but /usr/bin/etcd is {version}; "
                            "run the test in the dev container")
    return ["/usr/bin/etcd", "/usr/bin/etcdctl"]


def _image(name: str, base: str, programs: list[str]) -> str:
    image = f"pgvigil/{name}:{TAG}"
    base_id = docker("image", "inspect", "-f", "{{.Id}}", base)
    if docker("image", "inspect", "-f", '{{index .Config.Labels "pgvigil.base"}}', image, check=False) != base_id:
        run(str(REPOSITORY / "scripts/setup/program_image.sh"), base, image, f"LABEL pgvigil.base={base_id}", *programs,
            timeout=600)
    return image


def node_image(current: str) -> str:
    """The released counterpart of a node image."""
    return _image("node", current, _programs(*SIDECAR) + _etcd())


def chart_images(current: dict[str, str]) -> dict[str, str]:
    """The released counterparts of the sidecar, controller and etcd images."""
    programs = {"sidecar": _programs(*SIDECAR), "controller": _programs("pgvigil-controller"), "etcd": _etcd()}
    return {part: _image(part, current[part], files) for part, files in programs.items()}
