"""Keeps standbys from streaming."""
import contextlib


@contextlib.contextmanager
def not_streaming(release, pods):
    """Suspends the startup process of these standbys, so that their WAL receivers stay down."""
    query = "select pid from pg_stat_activity where backend_type in ('startup', 'walreceiver') order by backend_type"
    pids = {pod: release.sql(query, pod) for pod in pods}
    for pod, (startup, receiver) in pids.items():
        release.in_container(pod, "postgres", "sh", "-c", f"kill -STOP {startup}; kill {receiver}")
    yield
    for pod, (startup, _) in pids.items():
        release.in_container(pod, "postgres", "sh", "-c", f"kill -CONT {startup}")
