"""Volumes on loop devices, which can lose power: whatever was not synced is then gone."""
import fcntl
import os
import re
import struct
import uuid
from pathlib import Path

from .cluster import DATA, Node, wait_for
from .docker import docker, pid_of

IMAGE = "pgvigil/disks"
DOCKERFILE = Path(__file__).parents[2] / "disks/Dockerfile"
LOOP_MAJOR = 7
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2  # EXT4_IOC_SHUTDOWN, which equals XFS_IOC_GOINGDOWN
# Detaching a device that is open takes effect at its last close, so it disappears with the cluster's containers.
ATTACH = f"""
    truncate -s 4G "$0"; "mkfs.$1" -q "$0"
    for n in $(seq 0 255); do mknod /dev/loop$n b {LOOP_MAJOR} $n; done
    device=$(losetup --find --show "$0"); exec 3<$device; losetup --detach $device
    echo "attached $device"; exec sleep infinity"""


class WrongDevice(Exception):
    pass


def build_image() -> None:
    docker("build", "-t", IMAGE, "-", stdin=DOCKERFILE.read_text(), timeout=900)


class LoopDisk:
    """Replaces the volume of a node that has not started. The engine mounts it at each start of the node."""

    def __init__(self, node: Node, file_system: str) -> None:
        self.node, self.file = node, f"{uuid.uuid4().hex}.img"
        label = ("--label", f"pgvigil={node.cluster.name}")
        holder = docker("run", "-d", *label, "--network", "none", "--cap-add", "SYS_ADMIN", "--device",
                        "/dev/loop-control", "--device-cgroup-rule", f"b {LOOP_MAJOR}:* rmw", "-v", "/images", IMAGE,
                        "sh", "-ec", f"exec 2>&1; {ATTACH}", f"/images/{self.file}", file_system)

        def attached() -> str:
            output = docker("logs", holder)
            if found := re.search(r"attached /dev/loop(\d+)", output):
                return found[1]
            raise ValueError(output)
        name = f"loop{wait_for('a loop device', attached, 60, 0.3)}"
        self.sysfs = Path("/sys/block", name)
        node.remove()
        docker("volume", "create", *label, "--opt", f"type={file_system}", "--opt", f"device=/dev/{name}", node.volume)
        docker("run", "--rm", "--network", "none", "-v", f"{node.volume}:/disk", IMAGE, "chown", "999:999", "/disk")
        node.create()

    def _verify(self, descriptor: int) -> None:
        """The ioctl stops whichever file system the descriptor is on, even this machine's own."""
        device = os.fstat(descriptor).st_dev
        number = f"{os.major(device)}:{os.minor(device)}"
        if (os.major(device) != LOOP_MAJOR or number != (self.sysfs / "dev").read_text().strip()
                or Path((self.sysfs / "loop/backing_file").read_text().strip()).name != self.file):
            raise WrongDevice(f"the volume of {self.node} is on device {number}, which is not this disk")

    def lose_power(self) -> None:
        """The node must be running or paused. Every access fails until it has been stopped and started."""
        descriptor = os.open(f"/proc/{pid_of(self.node.container)}/root{DATA}", os.O_RDONLY | os.O_DIRECTORY)
        try:
            self._verify(descriptor)
            fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)
