"""Access to the managed etcd of a release."""
import functools
from collections.abc import Callable
from typing import Any

from lab.docker import CommandFailed

from .cluster import wait_for


def etcdctl_in(release: Any, witness: dict[str, Any]) -> Callable[..., str]:
    """Runs etcdctl in the witness's pod. An upgraded cluster can have certificates and still use plaintext."""
    return wait_for("an answer from the witness's etcd", lambda: _connect(release, witness), 30)


def _connect(release: Any, witness: dict[str, Any]) -> Callable[..., str]:
    etcdctl = functools.partial(release.in_container, witness["metadata"]["name"], "etcd", "etcdctl")
    address = f"{release.name}-witness.{release.name}.{release.namespace}.svc:2379"
    mounts = {mount["mountPath"] for container in witness["spec"]["containers"] for mount in container["volumeMounts"]}
    for files in sorted(mounts & {"/etc/pgvigil/member-tls", "/etc/pgvigil/tls"}):
        secure = functools.partial(etcdctl, f"--endpoints=https://{address}", f"--cacert={files}/ca.crt",
                                   f"--cert={files}/tls.crt", f"--key={files}/tls.key")
        try:
            secure("get", "/")
        except CommandFailed:
            continue
        return secure
    plain = functools.partial(etcdctl, f"--endpoints=http://{address}")
    plain("get", "/")
    return plain
