"""A name server for a test cluster that can be slow or silent."""
import socket
import struct
import threading
from typing import Any


def name_of(node: Any) -> str:
    return f"{node.name}.pgvigil.test"


class NameServer:
    """Answers for the nodes on the gateway address of the cluster's network. delay None: drops every query."""

    def __init__(self, cluster: Any) -> None:
        self.addresses = {name_of(node): node.ip for node in cluster.nodes}
        self.services: dict[str, list[tuple[str, int]]] = {}  # SRV records: name -> [(host, port)]
        self.delay: float | None = 0
        self.impaired = 0
        self.closing = threading.Event()
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((f"{cluster.subnet}.1", 53))
        self.socket.settimeout(0.2)
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def close(self) -> None:
        self.closing.set()
        self.thread.join()
        self.socket.close()

    def serve(self) -> None:
        while not self.closing.is_set():
            try:
                query, client = self.socket.recvfrom(1500)
            except TimeoutError:
                continue
            delay = self.delay
            self.impaired += delay != 0
            if delay is not None:
                threading.Thread(target=self.answer, args=(query, client, delay), daemon=True).start()

    def answer(self, query: bytes, client: tuple[str, int], delay: float) -> None:
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode())
            at += 1 + query[at]
        name, kind = ".".join(labels).lower(), query[at + 2]
        found = []
        if name in self.addresses and kind == 1:  # A
            found = [socket.inet_aton(self.addresses[name])]
        if kind == 33:  # SRV
            for host, port in self.services.get(name, []):
                target = b"".join(bytes([len(label)]) + label for label in f"{host}.".encode().split(b"."))
                found.append(struct.pack("!HHH", 0, 0, port) + target)
        records = b"".join(struct.pack("!HHHIH", 0xC00C, kind, 1, 5, len(data)) + data for data in found)
        header = struct.pack("!HHHHH", 0x8580 if found or name in self.addresses else 0x8583, 1, len(found), 0, 0)
        if not self.closing.wait(delay):
            self.socket.sendto(query[:2] + header + query[12:at + 5] + records, client)
