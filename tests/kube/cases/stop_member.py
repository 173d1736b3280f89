"""Keeping one member stopped, although Kubernetes starts its pod again."""
from kubelab.cluster import wait_for
from kubelab.plugin import output, plugin

from . import case


@case("stop-member", own=True)
def stop_member(context):
    """A primary is stopped. Its new pod stays so and votes, also without the witness, until it is started."""
    release, old = context.up()
    writer = context.load()
    began = writer.now()

    def is_stopped():
        status = release.rest(old, "/patroni")[1]  # the API server's error is a string
        return isinstance(status, dict) and status["state"] == "stopped" and "pgvigilctl start" in str(status)

    assert "is stopped" in output(release, "stop", old, "--force")
    new = release.wait_primary(other_than=old)
    release.kubectl("delete", "pod", old, timeout=120)
    wait_for("the stop in the new pod", is_stopped, 120, 1)
    wait_for("doctor's undo", lambda: f"pgvigilctl start {old}" in plugin(release, "doctor").stdout, 30, 1)
    (witness,) = release.pods("witness")
    release.kubectl("delete", "pod", witness["metadata"]["name"], timeout=120)
    writer.wait_writes(60, after=writer.now())
    assert is_stopped() and release.labelled() == [new] and not release.labelled("replica")
    output(release, "start", old)
    return context.settle(began)
