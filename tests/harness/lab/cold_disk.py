"""A volume with limited reads, and its files in the page cache. Nothing here affects another cluster's files."""
from pathlib import Path

from . import engine_api
from .cluster import IMAGE, Node, wait_for
from .docker import docker, pid_of


def on_volume(volume: str, script: str) -> str:
    """Runs in a container of its own, whose reads are not limited."""
    return str(docker("run", "--rm", "--network", "none", "--user", "root", "--entrypoint", "sh",
                      "-v", f"{volume}:/volume", IMAGE, "-ec", script, timeout=300))


def can_limit_reads() -> bool:
    return ":blkio:" in Path("/proc/self/cgroup").read_text(encoding="ascii")


def start_with_limited_reads(node: Node, reads_per_s: int, mb_per_s: int) -> None:
    """The limits last until the container stops. They are set in its cgroup, because the docker command of Debian 13
    silently ignores --device-read-iops."""
    disk = Path("/sys/dev/block", on_volume(node.volume, "stat -c %Hd:%Ld /volume")).resolve()
    device = ((disk.parent if (disk / "partition").exists() else disk) / "dev").read_text(encoding="ascii").strip()
    node.start()

    def paused() -> bool:
        """The freezer gives up on a process that waits for the disk."""
        engine_api.request("POST", f"/containers/{node.container}/pause")
        return True
    wait_for(f"a pause of {node}", paused, 20)
    try:
        groups = Path(f"/proc/{pid_of(node.container)}/cgroup").read_text(encoding="ascii")
        group = groups.split(":blkio:")[1].splitlines()[0]
        docker("run", "--rm", "--user", "root", "--network", "none", "--entrypoint", "sh",
               "--mount", f"type=bind,src=/sys/fs/cgroup/blkio{group},dst=/blkio", IMAGE, "-ec",
               f"echo {device} {reads_per_s} >/blkio/blkio.throttle.read_iops_device;"
               f"echo {device} {mb_per_s << 20} >/blkio/blkio.throttle.read_bps_device")
    finally:
        engine_api.request("POST", f"/containers/{node.container}/unpause")


def load_cache(volume: str, path: str) -> None:
    """A running server may remove files meanwhile."""
    on_volume(volume, f"find /volume/{path} -type f -exec cat {{}} + >/dev/null || true")


def evict_cache(volume: str, path: str) -> None:
    """As after a move to another node, except for the small files, which would take a process each."""
    on_volume(volume, f"sync -f /volume; find /volume/{path} -type f -size +64k "
                      "-exec dd if={} iflag=nocache count=0 status=none ';'")
