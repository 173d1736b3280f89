"""A real S3 server for the backup cases: SeaweedFS from conda-forge, in a container on the cluster's network.

It speaks HTTPS only, as pgBackRest requires, with a self-signed certificate, and checks request signatures."""
import json
import os
import subprocess
import tempfile
import urllib.parse
from typing import Any
from xml.etree import ElementTree

from .cluster import wait_for
from .docker import CommandFailed, docker, run

PACKAGE = "seaweedfs=4.18"
CONDA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..", "scripts", "setup", "conda.sh")
PORT = 8443
REGION = "us-east-1"
KEY, SECRET = "demo-s3-key", "demo-s3-secret"
# The container outlives the server, so that it keeps its address while the server is stopped.
SUPERVISOR = 'while :; do [ -e /data/run ] && "$@"; sleep 0.2; done'


class S3:
    """One server with one bucket. `label` is the Docker label by which its cluster removes containers."""

    bucket = "backups"
    port, region, key, secret = PORT, REGION, KEY, SECRET

    def __init__(self, name: str, network: str, ip: str, label: str) -> None:
        self.container, self.network, self.ip, self.label = name, network, ip, label
        self.endpoint = f"{ip}:{PORT}"
        self.certificate = ""  # PEM; it is its own authority

    @classmethod
    def beside(cls, cluster: Any) -> "S3":
        """A running server for a lab.cluster.Cluster that has been made. Cluster.destroy() removes it."""
        return cls(f"{cluster.name}-s3", cluster.network, f"{cluster.subnet}.200", f"pgvigil={cluster.name}").create()

    # --- life ---

    def create(self) -> "S3":
        weed = os.path.join(run(CONDA, PACKAGE, timeout=600), "bin", "weed")
        docker("create", "--name", self.container, "--label", self.label, "--network", self.network, "--ip", self.ip,
               "--init", "-v", f"{weed}:/weed:ro", "-v", "/data", "-e", "GOMAXPROCS=2", "debian:trixie-slim",
               "sh", "-c", SUPERVISOR, "s3", "/weed", "server", "-dir=/data", "-ip=127.0.0.1",
               "-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-master.electionTimeout=500ms",
               "-master.raftHashicorp", "-volume.max=64", "-volume.minFreeSpace=100MiB", "-volume.preStopSeconds=0",
               "-s3", "-s3.ip.bind=0.0.0.0", f"-s3.port={PORT}", "-s3.port.iceberg=0", "-s3.iam=false",
               "-s3.config=/data/s3.json", "-s3.cert.file=/data/tls.crt", "-s3.key.file=/data/tls.key")
        try:
            self._configure()
            docker("start", self.container)
        except CommandFailed:
            self.remove()
            raise
        docker("exec", self.container, "touch", "/data/run")
        wait_for("the S3 server", lambda: self._request("PUT", "") is not None, 90, 0.3)
        self._wait_usable()
        return self

    def _configure(self) -> None:
        identity = {"name": "backup", "credentials": [{"accessKey": KEY, "secretKey": SECRET}],
                    "actions": ["Admin", "Read", "Write", "List", "Tagging"]}
        with tempfile.TemporaryDirectory() as folder:
            run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-days", "30", "-subj", f"/CN={self.ip}", "-addext", f"subjectAltName=IP:{self.ip}",
                "-keyout", f"{folder}/tls.key", "-out", f"{folder}/tls.crt")
            with open(f"{folder}/s3.json", "w") as out:
                json.dump({"identities": [identity]}, out)
            with open(f"{folder}/tls.crt") as source:
                self.certificate = source.read()
            docker("cp", f"{folder}/.", f"{self.container}:/data/")

    def _wait_usable(self) -> None:
        """The gateway answers before the volume server can store data."""
        def works() -> bool:
            self.put("probe", b"x" * 4096)
            return self.get("probe") == b"x" * 4096
        wait_for("an S3 server that stores objects", works, 90, 0.3)
        self.delete("probe")

    def stop(self) -> None:
        """Connections are refused until start(). The objects are kept."""
        script = ('rm -f /data/run; for p in /proc/[0-9]*; do [ "$(cat $p/comm)" = weed ] || continue; '
                  "kill -9 ${p#/proc/}; while [ -e $p ]; do sleep 0.05; done; done 2>/dev/null; true")
        docker("exec", self.container, "sh", "-c", script)

    def start(self) -> None:
        docker("exec", self.container, "touch", "/data/run")
        self._wait_usable()

    def remove(self) -> None:
        docker("rm", "-f", "-v", self.container, check=False)

    # --- clients ---

    def options(self, ca_file: str, path: str = "/pgvigil") -> dict[str, str]:
        """pgBackRest options for a repository in the bucket; `ca_file` holds `certificate`."""
        return {"repo1-type": "s3", "repo1-path": path, "repo1-s3-bucket": self.bucket, "repo1-s3-region": REGION,
                "repo1-s3-endpoint": self.ip, "repo1-storage-port": str(PORT), "repo1-s3-uri-style": "path",
                "repo1-storage-ca-file": ca_file, "repo1-s3-key": KEY, "repo1-s3-key-secret": SECRET}

    def trust(self, container: str, path: str = "/etc/pgvigil/s3-ca.crt") -> str:
        """Copies the certificate into a container, which may be stopped, and returns its path there."""
        with tempfile.NamedTemporaryFile("w") as file:
            file.write(self.certificate)
            file.flush()
            os.chmod(file.name, 0o644)
            docker("cp", file.name, f"{container}:{path}")
        return path

    # --- objects ---

    def _request(self, method: str, target: str, body: bytes | None = None) -> bytes:
        with tempfile.NamedTemporaryFile("w") as authority:
            authority.write(self.certificate)
            authority.flush()
            done = subprocess.run(
                ["curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--max-time", "30",
                 "--cacert", authority.name, "--aws-sigv4", f"aws:amz:{REGION}:s3", "--user", f"{KEY}:{SECRET}",
                 "--request", method, *(["--data-binary", "@-"] if body is not None else []),
                 "--header", "Content-Type: application/octet-stream",
                 f"https://{self.endpoint}/{self.bucket}{target}"], input=body, capture_output=True, timeout=60,
                check=False)
        if done.returncode != 0:
            raise CommandFailed(f"S3 {method} {target}: {(done.stderr + done.stdout).decode(errors='replace')[-500:]}")
        return done.stdout

    def get(self, key: str) -> bytes:
        return self._request("GET", "/" + urllib.parse.quote(key))

    def put(self, key: str, content: bytes) -> None:
        self._request("PUT", "/" + urllib.parse.quote(key), content)

    def delete(self, key: str) -> None:
        self._request("DELETE", "/" + urllib.parse.quote(key))

    def objects(self, prefix: str = "") -> dict[str, tuple[int, str, str]]:
        """{key: (size, ETag, time of the last write)}. The ETag is a digest of the content."""
        found: dict[str, tuple[int, str, str]] = {}
        marker = ""
        while True:
            query = urllib.parse.urlencode({"marker": marker, "prefix": prefix.lstrip("/")})
            page = ElementTree.fromstring(self._request("GET", f"?{query}"))
            for item in page.iterfind("{*}Contents"):
                marker = item.findtext("{*}Key", "")
                found[marker] = (int(item.findtext("{*}Size", "0")), item.findtext("{*}ETag", ""),
                                 item.findtext("{*}LastModified", ""))
            if page.findtext("{*}IsTruncated") != "true":
                return found
