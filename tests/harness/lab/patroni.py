"""Patroni's latest release, which `make patroni-next` fetches from PyPI. Debian's package supplies its dependencies."""
import compileall
from pathlib import Path

from .released import CACHE

LATEST = "5.0.0"


def latest_package() -> Path:
    """The package's folder, with byte code for this Python, which an installed one would have too."""
    folder = CACHE / f"patroni-{LATEST}/patroni"
    if not folder.is_dir():
        raise FileNotFoundError(f'{folder} is missing; run "make patroni-next" on the host')
    compileall.compile_dir(folder, quiet=1)
    return folder
