"""A volume with limited reads, and its files in the page cache. Nothing here affects another cluster's files."""
import os

from .cluster import IMAGE
from .docker import docker


def on_volume(volume: str, script: str) -> str:
    """Runs in a container of its own, whose reads are not limited."""
    return str(docker("run", "--rm", "--network", "none", "--user", "root", "--entrypoint", "sh",
                      "-v", f"{volume}:/volume", IMAGE, "-ec", script, timeout=300))


def limited_reads(volume: str, reads_per_s: int, mb_per_s: int) -> list[str]:
    """Docker's options for the disk that has this volume. A limit cannot be set on a partition."""
    disk = os.path.realpath("/sys/dev/block/" + on_volume(volume, "stat -c %Hd:%Ld /volume").strip())
    if os.path.exists(f"{disk}/partition"):
        disk = os.path.dirname(disk)
    device = f"/dev/{os.path.basename(disk)}"
    return ["--device-read-iops", f"{device}:{reads_per_s}", "--device-read-bps", f"{device}:{mb_per_s}mb"]


def load_cache(volume: str, path: str) -> None:
    """A running server may remove files meanwhile."""
    on_volume(volume, f"find /volume/{path} -type f -exec cat {{}} + >/dev/null || true")


def evict_cache(volume: str, path: str) -> None:
    """As after a move to another node, except for the small files, which would take a process each."""
    on_volume(volume, f"sync -f /volume; find /volume/{path} -type f -size +64k "
                      "-exec dd if={} iflag=nocache count=0 status=none ';'")
