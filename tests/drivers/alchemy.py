"""Writes through SQLAlchemy on asyncpg. tests/harness/lab/drivers.py describes the input and output."""

import asyncio
import os
import socket
import sys
import uuid
from typing import Any

from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import create_async_engine

engine = create_async_engine("postgresql+asyncpg://", pool_recycle=30 if "RECYCLE" in os.environ else -1,
                             pool_pre_ping=True, connect_args={"timeout": 7})


@event.listens_for(engine.sync_engine, "connect")
def set_tcp_timeouts(connection: Any, _: Any) -> None:
    tcp = connection.driver_connection._transport.get_extra_info("socket")
    tcp.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    tcp.setsockopt(socket.SOL_TCP, socket.TCP_KEEPIDLE, 2)
    tcp.setsockopt(socket.SOL_TCP, socket.TCP_KEEPINTVL, 1)
    tcp.setsockopt(socket.SOL_TCP, socket.TCP_USER_TIMEOUT, 5000)


async def write(pause_ms: int) -> None:
    while True:
        row = str(uuid.uuid4())
        try:
            async with engine.begin() as connection:
                await connection.execute(text("insert into driven values (:id)"), {"id": row})
            print("A", row, flush=True)
        except Exception as error:  # noqa: BLE001 - asyncpg also raises its own errors
            print("E", repr(error), flush=True)
        await asyncio.sleep(pause_ms / 1000)


async def main() -> None:
    await asyncio.gather(*(write(int(pause)) for pause in sys.argv[1:]))


asyncio.run(main())
