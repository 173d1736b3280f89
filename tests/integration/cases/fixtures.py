"""Files, certificates and waits that the network cases share."""
import itertools
import pathlib
import re
import shutil
import tempfile

from lab.cluster import wait_for
from lab.docker import run


def scratch(context):
    """A directory that containers can mount (see host_path); removed when the case ends."""
    pathlib.Path("build").mkdir(exist_ok=True)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="case-", dir="build")).absolute()
    folder.chmod(0o755)
    context.more.append(lambda: shutil.rmtree(folder))
    return folder


def wait_renewals(primary, count):
    """Waits until the primary has extended its lease that many times. Four renewals take one ttl."""
    seen = []

    def renewed():
        found = re.search(r"^pgvigil_lease_left_seconds\{.*\} (\S+)$", primary.rest("/metrics")[1], re.MULTILINE)
        seen.append(float(found.group(1)) if found else 0)
        return sum(after > before for before, after in itertools.pairwise(seen)) >= count
    wait_for(f"{count} lease renewals on {primary}", renewed, count * primary.cluster.ttl, 0.2)


class Authority:
    def __init__(self, context):
        self.folder = scratch(context)
        self.ca = self.folder / "ca.pem"
        self._make("ca", self.folder.name)

    def _make(self, name, subject, *more):
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
            "-subj", f"/CN={subject}", "-keyout", f"{self.folder}/{name}.key", "-out", f"{self.folder}/{name}.pem",
            *more)

    def issue(self, names):
        """{file name: PEM} of the CA and of a certificate with this subjectAltName."""
        self._make("server", "member", "-CA", str(self.ca), "-CAkey", f"{self.folder}/ca.key",
                   "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:FALSE")
        return {name: (self.folder / name).read_bytes() for name in ("ca.pem", "server.pem", "server.key")}
