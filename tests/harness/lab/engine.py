"""Creates a cluster's network, and removes what carries its label.

Docker can miscount a network's endpoints when containers leave it at the same time (moby/moby#42119). It then refuses
to remove the empty network until it restarts. Such a network still works.
"""
import json
import sys
from collections.abc import Callable

from .docker import CommandFailed, docker
from .engine_api import labelled, post, request

NETWORK_ATTEMPTS = 3
kept_networks: set[str] = set()  # the labels of those that a lane keeps from case to case


def on_fresh_network(set_up: Callable[[int], None]) -> None:
    """Calls set_up(attempt), which uses another network each time, until none of its commands fails."""
    for attempt in range(NETWORK_ATTEMPTS - 1):
        try:
            return set_up(attempt)
        except CommandFailed as error:
            print(f"warning: {error}; trying another network", file=sys.stderr)
    set_up(NETWORK_ATTEMPTS - 1)


def create_network(name: str, subnet: str, label: str) -> None:
    """An empty network with this name, subnet and label is used again."""
    if name not in [network["Name"] for network in labelled("/networks", label)]:
        docker("network", "create", "--label", label, "--subnet", subnet, name)
        return
    network = json.loads(request("GET", f"/networks/{name}"))
    if users := sorted(endpoint["Name"] for endpoint in network["Containers"].values()):
        raise CommandFailed(f"the network {name} is still used by {', '.join(users)}; remove them with docker rm -f")
    if subnet not in [pool["Subnet"] for pool in network["IPAM"]["Config"]]:
        raise CommandFailed(f"the network {name} does not have the subnet {subnet}; remove it with docker network rm")


def create_volume(name: str, cluster: str, tmpfs: str | None = None) -> None:
    """tmpfs: the mount options of a volume in memory. A volume that exists is kept."""
    options = {"type": "tmpfs", "device": "tmpfs", "o": tmpfs} if tmpfs else {}
    post("/volumes/create", {"Name": name, "Labels": {"pgvigil": cluster}, "DriverOpts": options})


def _remove(path: str) -> None:
    try:
        request("DELETE", path, timeout=300, force="1", v="1")
    except CommandFailed as error:
        print(f"warning: {error}", file=sys.stderr)


def remove_network(label: str) -> None:
    kept_networks.discard(label)
    for network in labelled("/networks", label):
        _remove(f"/networks/{network['Id']}")


def remove_labelled(label: str) -> None:
    """Removes containers, volumes and networks. A failure is reported, and does not keep the rest."""
    for container in labelled("/containers/json", label):
        _remove(f"/containers/{container['Id']}")
    for volume in labelled("/volumes", label)["Volumes"] or []:
        _remove(f"/volumes/{volume['Name']}")
    if label not in kept_networks:
        remove_network(label)
