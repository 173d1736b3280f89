"""A proxy before the tests' S3 server that delays listings of the WAL archive, as a large archive does."""
import contextlib
import select
import socket
import ssl
import tempfile
import threading

from .docker import docker
from .s3 import S3


class SlowS3:
    """Listens in this process, on `ip`. While `hangs` is set, it accepts connections and passes nothing on."""

    def __init__(self, s3: S3, ip: str, delay_s: float) -> None:
        self.s3, self.ip, self.delay_s = s3, ip, delay_s
        self.hangs, self.delayed = False, 0
        self.closed = threading.Event()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with tempfile.NamedTemporaryFile("w") as file:
            print(docker("exec", s3.container, "cat", "/data/tls.crt", "/data/tls.key"), file=file, flush=True)
            self.tls.load_cert_chain(file.name)
        self.listener = socket.create_server((ip, 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def options(self) -> dict[str, str]:
        """These replace the server's own. Its certificate names another address."""
        return {"repo1-s3-endpoint": self.ip, "repo1-storage-port": str(self.port), "repo1-storage-verify-tls": "n"}

    def close(self) -> None:
        """Connections are refused from now on."""
        self.closed.set()
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.listener.accept()[0],), daemon=True).start()

    def _hold(self, request: bytes) -> None:
        line = request.partition(b"\r\n")[0]
        if line.startswith(b"GET ") and b"list-type" in line and b"archive" in line and self.delay_s:
            self.delayed += 1
            self.closed.wait(self.delay_s)
        while self.hangs and not self.closed.wait(0.1):
            pass

    def _serve(self, accepted: socket.socket) -> None:
        trust = ssl.create_default_context(cadata=self.s3.certificate)
        with (contextlib.suppress(OSError), accepted, self.tls.wrap_socket(accepted, server_side=True) as client,
              trust.wrap_socket(socket.create_connection((self.s3.ip, self.s3.port), 10),
                                server_hostname=self.s3.ip) as server):
            other = {client: server, server: client}
            while not self.closed.is_set():
                for source in select.select(list(other), [], [], 0.5)[0]:
                    source.setblocking(False)
                    try:
                        data = source.recv(1 << 16)
                    except ssl.SSLWantReadError:  # only a message of TLS itself has arrived
                        continue
                    finally:
                        source.setblocking(True)
                    if not data:
                        return
                    if source is client:
                        self._hold(data)
                    other[source].sendall(data)
