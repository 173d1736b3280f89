"""POST /pgvigil/end-sessions, which the controller sends to a former primary."""
import contextlib

import psycopg2

from lab.cluster import wait_for
from scenarios.members import other_than

from . import case

ROUTE = "/pgvigil/end-sessions"


def works(connection):
    try:
        connection.cursor().execute("select")
    except psycopg2.Error:
        return False
    return True


@case("end-sessions")
def end_sessions(context):
    """Only a standby ends its clients' sessions. It spares younger ones, its own and replication."""
    cluster = context.up()
    context.load(lanes=1, pause=0.05)
    primary = cluster.leader()
    standby = other_than(cluster, primary)
    kept = "select pid from pg_stat_activity where 'pgvigil' = application_name or backend_type ~ 'walrec' order by 1"
    before = standby.sql(kept)
    with contextlib.closing(primary.connect()) as writer, contextlib.closing(standby.connect()) as stray:
        assert standby.rest(ROUTE, "POST", {}, auth=False)[0] == 401
        assert standby.rest(ROUTE, "POST", {"older_than_ms": "0; select"})[0] == 400
        assert standby.rest(ROUTE, "POST", {"older_than_ms": 3600000}, timeout=5)[0] == 200
        assert primary.rest(ROUTE, "POST", {}, timeout=5)[0] == 200
        assert works(stray)
        assert standby.rest(ROUTE, "POST", {}, timeout=5)[0] == 200
        wait_for("the session's end", lambda: not works(stray), 10)
        assert works(writer)
    assert len(before) >= 2
    assert standby.sql(kept) == before
    context.settle()
