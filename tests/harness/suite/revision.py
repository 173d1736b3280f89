"""Names the state of the source tree and the images that a result belongs to."""
import hashlib
import os
import re
import shutil
import subprocess
from collections.abc import Iterable
from pathlib import Path


def _git(root: Path, *arguments: str) -> list[str]:
    done = subprocess.run(["git", "--no-optional-locks", "-C", root, *arguments], capture_output=True, check=True,
                          timeout=120)
    return [os.fsdecode(word) for word in done.stdout.split(b"\0") if word]


def _digest(root: Path, names: Iterable[str]) -> str:
    digest = hashlib.sha256()
    for name in sorted(set(names)):
        path = root / name
        if path.is_symlink():
            state = f"link {os.readlink(path)}"
        elif path.is_file():
            state = f"{path.stat().st_mode & 0o100} {hashlib.sha256(path.read_bytes()).hexdigest()}"
        else:
            state = "absent"
        digest.update(os.fsencode(f"{name}\0{state}\0"))
    return digest.hexdigest()[:12]


def _from_git(root: Path) -> str:
    commit = _git(root, "rev-parse", "HEAD")[0][:12]
    changed = _git(root, "diff", "-z", "--name-only", "--no-renames", "HEAD", "--")
    # A new file in a source directory may be compiled or imported. One at the top, such as the run's log, is not.
    directories = _git(root, "ls-tree", "-z", "-d", "--name-only", "HEAD")
    changed += [name for name in _git(root, "ls-files", "-z", "--others", "--exclude-standard")
                if name.partition("/")[0] in directories]
    return f"{commit}-dirty-{_digest(root, changed)}" if changed else commit


def _from_files(root: Path) -> str:
    names = ["Makefile", "Dockerfile", "pytest.ini"]
    for top in root.iterdir():
        if top.is_dir() and not top.name.startswith((".", "build")):
            names += [str(path.relative_to(root)) for path in top.rglob("*") if "__pycache__" not in path.parts]
    return f"files-{_digest(root, names)}"


def image_ids(root: Path, suite: str) -> str:
    """Identifies the images with pgvigil's programs. A build in another tree can give their names to other images."""
    if suite.startswith("kube"):
        values = "".join(path.read_text() for path in root.glob("charts/*/values.yaml"))
        names = re.findall(r"image: (pgvigil/(?:sidecar|controller)\S*)", values)
    elif suite.startswith("integration") and "processes" not in suite:
        names = [os.environ.get("NODE_IMAGE", "pgvigil/node")]
    else:
        return ""
    if not (names and shutil.which("docker")):
        return ""
    return subprocess.run(["docker", "image", "inspect", "--format", "{{.Id}}", *names], capture_output=True, text=True,
                          check=False, timeout=120).stdout


def revision(root: Path) -> str:
    """The commit, followed by a checksum of uncommitted changes. Without a repository, a checksum of the sources."""
    if (root / ".git").exists():
        try:
            return _from_git(root)
        except (FileNotFoundError, subprocess.CalledProcessError):
            pass  # no git, or a work tree whose repository is not mounted in the container
    return _from_files(root)
