"""This machine's processes, from /proc."""
import os
from pathlib import Path
from typing import NamedTuple

# Matches the sidecar's command line, but not that of its supervisor, which has the same words after "--".
SIDECAR = r"^\S*pgvigil-sidecar "


class Process(NamedTuple):
    pid: int
    parent: int
    command: str


def live_process(pid: int) -> Process | None:
    """None if the process has exited."""
    try:
        state, parent = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[:2]
        command = Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
    except OSError:
        return None
    return None if state == b"Z" else Process(pid, int(parent), command.strip())


def live_processes() -> list[Process]:
    return [process for entry in os.listdir("/proc") if entry.isdigit() and (process := live_process(int(entry)))]
