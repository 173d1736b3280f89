"""Certificates for a test cluster, and the settings that use them."""
import io
import subprocess
import tarfile
from pathlib import Path

from .docker import run

CERTS = "/etc/pgvigil/etcd"
FILES = {"cert": f"{CERTS}/server.pem", "key": f"{CERTS}/server.key", "ca": f"{CERTS}/ca.pem"}
AS_MEMBER = (f"--cacert={FILES['ca']}", f"--cert={FILES['cert']}", f"--key={FILES['key']}")  # options of etcdctl
POOLER_TLS = {
    "client_tls_sslmode": "require",
    "client_tls_cert_file": FILES["cert"],
    "client_tls_key_file": FILES["key"],
    "client_tls_ca_file": FILES["ca"],
    "server_tls_sslmode": "verify-ca",
    "server_tls_ca_file": FILES["ca"],
}


class Authority:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.ca = self.folder / "ca.pem"
        self._make("ca", self.folder.name)

    def _make(self, name: str, subject: str, *more: str) -> None:
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
            "-subj", f"/CN={subject}", "-keyout", f"{self.folder}/{name}.key", "-out", f"{self.folder}/{name}.pem",
            *more)

    def issue(self, names: str) -> dict[str, bytes]:
        """{file name: PEM} of the CA and of a certificate with this subjectAltName."""
        self._make("server", "member", "-CA", str(self.ca), "-CAkey", f"{self.folder}/ca.key",
                   "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:FALSE")
        return {name: (self.folder / name).read_bytes() for name in ("ca.pem", "server.pem", "server.key")}


def put_files(container: str, files: dict[str, bytes]) -> None:
    """Writes {name: bytes} into CERTS of a container, which may be stopped."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        folder = tarfile.TarInfo("etcd")
        folder.type, folder.mode, folder.uid, folder.gid = tarfile.DIRTYPE, 0o700, 999, 999
        tar.addfile(folder)
        for name, content in files.items():
            entry = tarfile.TarInfo(f"etcd/{name}")
            entry.size, entry.mode, entry.uid, entry.gid = len(content), 0o600, 999, 999
            tar.addfile(entry, io.BytesIO(content))
    subprocess.run(["docker", "cp", "-", f"{container}:/etc/pgvigil/"], input=packed.getvalue(),
                   check=True, capture_output=True, timeout=60)
