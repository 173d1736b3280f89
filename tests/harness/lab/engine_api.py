"""Docker's HTTP API, for what the tests ask often. Starting the command-line client costs far more than a request."""
import http.client
import json
import os
import socket
import struct
import urllib.parse
from typing import Any

ENGINE_ERROR = "Error response from daemon"  # as the command-line client reports it
FRAME = struct.Struct(">BxxxI")  # precedes each piece of a log: the stream's number and the length


class CommandFailed(Exception):
    """The command and its output; `said` is the output alone."""

    def __init__(self, text: str, said: str = "") -> None:
        super().__init__(text)
        self.said = said


class NotFound(CommandFailed):
    """The container, volume or network does not exist."""


class _Connection(http.client.HTTPConnection):
    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect((os.environ.get("DOCKER_HOST") or "/var/run/docker.sock").removeprefix("unix://"))


def request(method: str, path: str, /, content: bytes | None = None, timeout: float = 60, **query: str) -> bytes:
    """The content of a POST is JSON, and that of a PUT a tar archive."""
    headers = {"Content-Type": "application/json"} if content and method == "POST" else {}
    connection = _Connection("localhost", timeout=timeout)
    try:
        connection.request(method, f"{path}?{urllib.parse.urlencode(query)}", content, headers)
        response = connection.getresponse()
        body = response.read()
    except (OSError, http.client.HTTPException) as error:
        raise CommandFailed(f"docker {method} {path}: {error!r}") from None
    finally:
        connection.close()
    if response.status >= 400:
        said = f"{ENGINE_ERROR}: {body.decode(errors='replace').strip()}"
        raise (NotFound if response.status == 404 else CommandFailed)(f"docker {method} {path}: {said}", said)
    return body


def post(path: str, document: object) -> None:
    request("POST", path, json.dumps(document).encode())


def state(container: str) -> Any:
    return json.loads(request("GET", f"/containers/{container}/json"))["State"]


def labelled(path: str, label: str) -> Any:
    return json.loads(request("GET", path, all="1", filters=json.dumps({"label": [label]})))


def logs(container: str) -> str:
    """Standard output, followed by standard error. The container must have no terminal."""
    frames = request("GET", f"/containers/{container}/logs", stdout="1", stderr="1")
    output, errors = bytearray(), bytearray()
    end = 0
    while end < len(frames):
        stream, length = FRAME.unpack_from(frames, end)
        end += FRAME.size + length
        (output if stream == 1 else errors).extend(frames[end - length:end])
    return (output + errors).decode(errors="replace").replace("\r\n", "\n").replace("\r", "\n")
