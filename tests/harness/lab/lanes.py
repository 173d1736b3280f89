"""Lanes: each cluster that runs beside others needs its own name, subnet and ports."""
import os
import re
import socket
from typing import NamedTuple

from suite.reservation import reserve

from .docker import docker

COUNT = 200  # the benchmarks use higher numbers


class Lane(NamedTuple):
    name: str
    number: int
    reservation: socket.socket  # the lane is taken until this is closed


def claim(has_engine: bool = True) -> Lane:
    # A cluster that was kept, or abandoned by a run in another tree, still occupies its subnet.
    networks = docker("network", "ls", "--format", "{{.Name}}").split() if has_engine else []
    for offset in range(COUNT):
        number = (os.getpid() * 2 + offset) % COUNT
        if any(re.fullmatch(rf"pgv\d+l{number}", network) for network in networks):
            continue
        if reservation := reserve(f"lane-{number}"):
            return Lane(f"pgv{os.getpid() % 10000}l{number}", number, reservation)
    raise OSError(f"all {COUNT} lanes are in use; lower LANES or wait for other runs")
