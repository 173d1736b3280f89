"""Failovers that several cases cause."""


def postmaster_killed(context):
    """SIGKILL to the primary's postmaster: the standby takes over, the old primary comes back as standby."""
    release, primary = context.up()
    writer = context.load()
    began = writer.now()
    release.kill_postmaster(primary)
    release.wait_primary(other_than=primary)
    return context.settle(began)


def fail_over(release, writer):
    old = release.wait_healthy(180)
    release.kill_postmaster(old)
    release.wait_primary(other_than=old)
    writer.wait_writes(after=writer.now())
