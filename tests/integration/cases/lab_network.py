"""The harness itself: a network that the engine has not removed."""
import pytest

from lab.docker import CommandFailed, docker
from lab.engine import create_network

from . import case


@case("network-left-over")
def network_left_over(context):
    """The next cluster runs on it, unless it is in use or has other addresses."""
    name, subnet, label = context.name, f"10.213.{context.lane}.0/24", f"pgvigil={context.name}"
    create_network(name, subnet, label)
    left = docker("network", "inspect", "-f", "{{.Id}}", name)
    with pytest.raises(CommandFailed, match="does not have the subnet"):
        create_network(name, subnet.replace("/24", "/25"), label)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("lab.engine.remove_network", lambda _: None)
        context.up()
    assert docker("network", "inspect", "-f", "{{.Id}}", name) == left
    with pytest.raises(CommandFailed, match=f"still used by {name}-n1"):
        create_network(name, subnet, label)
    context.load()
    context.settle()
