"""The S3 server of lab/s3.py beside the test cluster's nodes. It is outside Kubernetes and outlives a namespace."""
from lab.docker import CommandFailed, in_network_of
from lab.s3 import S3

from . import layout, machine


def start(release):
    """A running server that pods can reach. The caller removes it; so does the end of the cluster."""
    name = f"{layout.NAME}-s3-{release.namespace}"
    for number in range(100, 120):
        server = S3(name, layout.NETWORK, f"{layout.PREFIX}.{number}", machine.LABEL)
        server.remove()  # left by a run with --keep
        try:
            server.create()
        except CommandFailed as error:
            if "already in use" not in error.said:
                raise
            continue
        for worker in layout.WORKERS:
            in_network_of(name, "ip", "route", "replace", layout.pod_range(worker), "via", layout.address(worker))
        return server
    raise CommandFailed("no free address for an S3 server")
