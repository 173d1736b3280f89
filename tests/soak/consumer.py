"""Logical replication clients that read the table "ledger", each from a permanent slot of its own."""
import contextlib
import select
import struct
import threading
from typing import Any

import psycopg2
import psycopg2.extras

from .session import parameters
from .workload import Workload

# The slots are created in this order, which is not that of their names. Their consumers confirm at different
# intervals, in seconds, so that the positions differ too.
SLOTS = {"cdc_c": 1, "cdc_a": 4, "cdc_b": 2}
DECLARATION = {"type": "logical", "database": "postgres", "plugin": "pgoutput"}
INSERT_HEADER = struct.Struct("!cIcHcI")  # pgoutput: type, relation, tuple kind, columns, column kind, length


class Consumer:
    def __init__(self, workload: Workload, slot: str) -> None:
        self.workload, self.slot = workload, slot
        self.rows: set[int] = set()
        self.error = ""
        self.recreated = False  # in this round
        self.ending = threading.Event()
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        while not self.ending.wait(1):
            if not self.workload.has_primary():
                continue
            node = self.workload.primary
            try:
                with contextlib.closing(psycopg2.connect(
                        connection_factory=psycopg2.extras.LogicalReplicationConnection, connect_timeout=5,
                        target_session_attrs="primary", **parameters(node))) as connection:
                    self._stream(connection.cursor(), node)
            except psycopg2.Error as error:
                self.error = str(error).strip()

    def _stream(self, cursor: Any, node: Any) -> None:
        cursor.start_replication(self.slot, options={"proto_version": "1", "publication_names": "ledger"},
                                 status_interval=SLOTS[self.slot])
        self.error = ""
        transaction = []
        while not self.ending.is_set() and self.workload.primary is node:
            message = cursor.read_message()
            if message is None:
                select.select([cursor], [], [], 0.5)
            elif message.payload[:1] == b"I":
                transaction.append(int(message.payload[INSERT_HEADER.size:]))
            elif message.payload[:1] == b"C":
                self.rows.update(transaction)
                transaction.clear()
                cursor.send_feedback(flush_lsn=message.data_start)
