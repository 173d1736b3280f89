"""conda_headers.py DIRECTORY: unpacks the server headers of conda-forge's PostgreSQL into DIRECTORY/MAJOR."""

import asyncio
import shutil
import sys
import tempfile
from pathlib import Path

from rattler import Channel
from rattler.networking.client import Client
from rattler.package_streaming import download_and_extract

# The structures that the library reads are the same in every minor release.
PACKAGES = {
    "16": ("libpq-16.15-hb2dfd55_0", "95637692228cc40949204eca4128098e72e2bbd07d68342426ea5c42ecac3ab8"),
    "18": ("libpq-18.6-h3883810_3", "60fa3b973f6f68a367171336382d801404ee7b38c987c3b6a55c207086f736de"),
}


async def unpack(build: str, checksum: str, target: Path) -> None:
    url = f"{Channel('conda-forge').base_url.rstrip('/')}/linux-64/{build}.conda"
    with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
        found, _ = await download_and_extract(Client(timeout=120), url, Path(scratch))
        if bytes(found).hex() != checksum:
            sys.exit(f"{build} has the checksum {bytes(found).hex()}, not {checksum}")
        headers = next(Path(scratch).glob("include/**/server/postgres.h")).parent
        # That build found this header in an older C library.
        (headers / "xlocale.h").write_text("#include <locale.h>\n")
        shutil.move(headers, target)


for major, (package, sha256) in PACKAGES.items():
    if not Path(sys.argv[1], major).is_dir():
        asyncio.run(unpack(package, sha256, Path(sys.argv[1], major)))
