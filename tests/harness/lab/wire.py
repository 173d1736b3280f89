"""A client that speaks PostgreSQL's protocol message by message, and shares no code with a driver."""
import base64
import hashlib
import hmac
import os
import select
import socket
import ssl
import struct
import time
from collections.abc import Callable
from typing import NamedTuple, Self

TEXT_OID = 25


class Login(NamedTuple):
    host: str
    port: int
    user: str
    password: str
    database: str = "postgres"


class Reply(NamedTuple):
    kind: str
    body: bytes

    @property
    def fields(self) -> dict[str, str]:
        """Of an error or a notice."""
        return {chr(field[0]): field[1:].decode(errors="replace") for field in self.body.split(b"\0") if field}

    @property
    def columns(self) -> list[str | None]:
        """Of a row."""
        values: list[str | None] = []
        at = 2
        while at < len(self.body):
            (size,) = struct.unpack_from("!i", self.body, at)
            values.append(None if size < 0 else self.body[at + 4:at + 4 + size].decode())
            at += 4 + max(size, 0)
        return values

    @property
    def described(self) -> list[tuple[bytes, int, int]]:
        """Of a RowDescription: the name, type and type modifier of each column."""
        columns, rest = [], self.body[2:]
        while rest:
            name, _, rest = rest.partition(b"\0")
            oid, modifier = struct.unpack_from("!6xI2xi", rest)
            columns.append((name, oid, modifier))
            rest = rest[18:]
        return columns


class Refused(Exception):
    """An ErrorResponse where none was expected."""


def message(kind: str, *parts: str | bytes) -> bytes:
    body = b"".join(part.encode() + b"\0" if isinstance(part, str) else part for part in parts)
    return kind.encode() + struct.pack("!i", len(body) + 4) + body


SYNC, FLUSH, COPY_DONE, COPY_FAIL = message("S"), message("H"), message("c"), message("f", "given up")


def query(sql: str) -> bytes:
    return message("Q", sql)


def parse(name: str, sql: str, parameters: int = 0) -> bytes:
    return message("P", name, sql, struct.pack(f"!h{parameters}i", parameters, *[TEXT_OID] * parameters))


def bind(name: str, *values: str, portal: str = "") -> bytes:
    sized = [struct.pack("!i", len(value.encode())) + value.encode() for value in values]
    return message("B", portal, name, struct.pack("!hh", 0, len(values)), *sized, b"\0\0")


def bind_binary(name: str, *values: bytes) -> bytes:
    """The result is binary too."""
    sized = [struct.pack("!i", len(value)) + value for value in values]
    return message("B", "", name, struct.pack("!hhh", 1, 1, len(values)), *sized, struct.pack("!hh", 1, 1))


def execute(portal: str = "", rows: int = 0) -> bytes:
    return message("E", portal, struct.pack("!i", rows))


def describe(name: str, kind: bytes = b"S") -> bytes:
    return message("D", kind, name)


def close(name: str, kind: bytes = b"S") -> bytes:
    return message("C", kind, name)


def copy_data(data: str) -> bytes:
    return message("d", data.encode())


def kinds(replies: list[Reply]) -> str:
    return "".join(reply.kind for reply in replies)


def rows_of(replies: list[Reply]) -> list[list[str | None]]:
    for reply in replies:
        if reply.kind == "E":
            raise Refused(reply.fields)
    return [reply.columns for reply in replies if reply.kind == "D"]


class Wire:
    def __init__(self, login: Login, tls: bool = False, timeout: float = 20) -> None:
        """Connects, but does not log in."""
        self.login, self.timeout = login, timeout
        self.received = bytearray()
        self.welcome: list[Reply] = []
        self.socket = socket.create_connection((login.host, login.port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket.sendall(struct.pack("!ii", 8, 80877103))
            assert self.socket.recv(1) == b"S", "TLS is not offered"
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self.socket = context.wrap_socket(self.socket)
        self.socket.setblocking(False)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def start(self, minor: int = 0, **parameters: str) -> None:
        pairs = {"user": self.login.user, "database": self.login.database, **parameters}
        self.send(message("", struct.pack("!hh", 3, minor), *(text for pair in pairs.items() for text in pair), ""))

    def log_in(self, minor: int = 0, **parameters: str) -> Self:
        self.start(minor, **parameters)
        nonce = f"n=,r={base64.b64encode(os.urandom(18)).decode()}"
        while not self.welcome or self.welcome[-1].kind != "Z":
            reply = self.receive()
            self.welcome.append(reply)
            if reply.kind == "E":
                raise Refused(reply.fields)
            if reply.kind == "R" and reply.body[3] == 10:
                self.send(message("p", "SCRAM-SHA-256", struct.pack("!i", len(nonce) + 3), f"n,,{nonce}".encode()))
            if reply.kind == "R" and reply.body[3] == 11:
                self.send(message("p", self._prove(nonce, reply.body[4:].decode())))
        return self

    def _prove(self, first: str, challenge: str) -> bytes:
        given = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(
            "sha256", self.login.password.encode(), base64.b64decode(given["s"]), int(given["i"])
        )
        key, final = hmac.digest(salted, b"Client Key", "sha256"), f"c=biws,r={given['r']}"
        signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{final}".encode(), "sha256")
        return f"{final},p=".encode() + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))

    def _transfer(self, data: bytes, enough: Callable[[], bool]) -> None:
        """Reads while it writes, so that neither side can block the other."""
        deadline, unsent = time.monotonic() + self.timeout, memoryview(data)
        while unsent or not enough():
            try:
                if unsent:
                    unsent = unsent[self.socket.send(unsent[:1 << 16]):]
                    continue
            except (BlockingIOError, ssl.SSLWantWriteError):
                pass
            try:
                chunk = self.socket.recv(1 << 16)
            except (BlockingIOError, ssl.SSLWantReadError):
                left = max(0, deadline - time.monotonic())
                if not any(select.select([self.socket], [self.socket] if unsent else [], [], left)):
                    raise TimeoutError("no reply") from None
                continue
            if not chunk:
                raise ConnectionError("the connection was closed")
            self.received += chunk

    def send(self, *messages: bytes) -> None:
        self._transfer(b"".join(messages), lambda: True)

    def receive(self) -> Reply:
        self._transfer(b"", lambda: len(self.received) >= 5)
        end = 1 + int.from_bytes(self.received[1:5])
        self._transfer(b"", lambda: len(self.received) >= end)
        reply = Reply(chr(self.received[0]), bytes(self.received[5:end]))
        del self.received[:end]
        return reply

    def ask(self, *messages: bytes, until: str = "Z") -> list[Reply]:
        """Sends the messages, and returns the replies up to the first of the kind `until`."""
        self.send(*messages)
        replies = [self.receive()]
        while replies[-1].kind != until:
            replies.append(self.receive())
        return replies

    def cancel(self) -> None:
        """Asks the server to cancel this session's statement, as a driver does after its timeout."""
        key = next(reply.body for reply in self.welcome if reply.kind == "K")
        with socket.create_connection((self.login.host, self.login.port), self.timeout) as other:
            other.sendall(message("", struct.pack("!i", 80877102), key))
            other.recv(1)

    def value(self, sql: str) -> str | None:
        """The first value of the result, if it has one. An error raises Refused."""
        rows = rows_of(self.ask(query(sql)))
        return rows[0][0] if rows else None
