"""Cases share the CPU. Where no time is measured, the harness polls less often and the members use less of it."""

relaxed = False
cheap_logins = False


def poll_pause(waited: float, poll_took: float) -> float:
    """After the first second of a wait, an expensive poll is repeated less often."""
    return min(max(0.05, 10 * poll_took), 0.25) if relaxed and waited > 1 else 0.05


def docker_options() -> list[str]:
    """With more threads, an idle etcd spends much of its time on waking them."""
    return ["--env=GOMAXPROCS=1", "--env=GOGC=400"] if relaxed else []


def initdb_options() -> list[dict[str, str]]:
    """For PostgreSQL 16 and later. The default of 4096 iterations is most of the cost of a login."""
    return [{"set": "scram_iterations=64"}] if cheap_logins else []


def writer_options() -> dict[str, float]:
    return {"pause": 0.02, "poll": 0.2} if relaxed else {}
