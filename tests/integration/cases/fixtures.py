"""Files, certificates and waits that the network cases share."""
import itertools
import pathlib
import re
import shutil
import tempfile

from lab import tls
from lab.cluster import wait_for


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


class Authority(tls.Authority):
    def __init__(self, context):
        super().__init__(scratch(context))
