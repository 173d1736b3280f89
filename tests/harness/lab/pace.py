"""How often the harness polls. Cases share the CPU with its polling, so it is relaxed where no time is measured."""

relaxed = False


def poll_pause(waited: float, poll_took: float) -> float:
    """After the first second of a wait, an expensive poll is repeated less often."""
    return min(max(0.05, 10 * poll_took), 0.25) if relaxed and waited > 1 else 0.05


def writer_options() -> dict[str, float]:
    return {"pause": 0.02, "poll": 0.2} if relaxed else {}
