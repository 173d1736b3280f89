"""Creates a cluster's network, and removes what carries its label.

Docker can miscount a network's endpoints when containers leave it at the same time (moby/moby#42119). It then refuses
to remove the empty network until it restarts. Such a network still works.
"""
import json
import sys
from collections.abc import Callable

from .docker import CommandFailed, docker

ENGINE_ERROR = "Error response from daemon"
NETWORK_ATTEMPTS = 3


def on_fresh_network(set_up: Callable[[int], None]) -> None:
    """Calls set_up(attempt), which uses another network each time, until none of its commands fails."""
    for attempt in range(NETWORK_ATTEMPTS - 1):
        try:
            return set_up(attempt)
        except CommandFailed as error:
            print(f"warning: {error}; trying another network", file=sys.stderr)
    set_up(NETWORK_ATTEMPTS - 1)


def _labelled(label: str, *listing: str) -> list[str]:
    return str(docker(*listing, "--filter", f"label={label}")).split()


def create_network(name: str, subnet: str, label: str) -> None:
    """An empty network with this name, subnet and label is used again."""
    if name not in _labelled(label, "network", "ls", "--format", "{{.Name}}"):
        docker("network", "create", "--label", label, "--subnet", subnet, name)
        return
    network = json.loads(docker("network", "inspect", name))[0]
    if users := sorted(endpoint["Name"] for endpoint in network["Containers"].values()):
        raise CommandFailed(f"the network {name} is still used by {', '.join(users)}; remove them with docker rm -f")
    if subnet not in [pool["Subnet"] for pool in network["IPAM"]["Config"]]:
        raise CommandFailed(f"the network {name} does not have the subnet {subnet}; remove it with docker network rm")


def _remove(*command: str) -> None:
    try:
        docker(*command, timeout=300)
    except CommandFailed as error:
        print(f"warning: {error}", file=sys.stderr)


def remove_network(label: str) -> None:
    if networks := _labelled(label, "network", "ls", "-q"):
        _remove("network", "rm", *networks)


def remove_labelled(label: str) -> None:
    """Removes containers, volumes and networks. A failure is reported, and does not keep the rest."""
    for container in _labelled(label, "ps", "-aq"):  # one command would remove them at the same time
        _remove("rm", "-f", "-v", container)
    if volumes := _labelled(label, "volume", "ls", "-q"):
        _remove("volume", "rm", "-f", *volumes)
    remove_network(label)
