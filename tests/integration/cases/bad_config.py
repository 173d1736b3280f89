"""Settings that must not reach pgvigil's sessions, and configurations that PostgreSQL cannot start with."""

from lab.cluster import DATA, PG, wait_for
from scenarios.settings import HBA, TYPO, fail_over_and_rewind, on_all, patch, restart_nodes, set_parameters, start

from . import case


def read(node, name):
    return node.exec("cat", f"{DATA}/pg/data/{name}")


@case("session-settings")
def session_settings(context):
    """Failover and rewind ignore a serializable default, which a standby refuses, and the rewind role's settings."""
    cluster, primary, _ = start(context)
    set_parameters(cluster, default_transaction_isolation="serializable")
    primary.sql("create role powerless; grant powerless to rewinder")
    settings = ["idle_session_timeout = 1", "statement_timeout = 1", "role = powerless",
                "local_preload_libraries = missing"] + (["transaction_timeout = 1"] if int(PG) >= 17 else [])
    for setting in settings:
        primary.sql(f"alter role rewinder set {setting}")
    fail_over_and_rewind(context, primary)
    patch(primary, parameters={"default_transaction_isolation": None})
    context.settle()


@case("probe-failing")
def probe_failing(context):
    """A probe that fails in one database is only an alarm. If it fails in the spare one too, members become unready."""
    cluster, primary, _ = start(context)
    primary.sql("alter function pg_control_recovery rename to renamed")
    on_all(cluster, "the new name", lambda n: n.sql("select renamed()"))
    for node in cluster.data:  # an open session keeps its prepared statement
        node.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgvigil'")
    on_all(cluster, "the first alarm", lambda n: "database-unavailable" in n.alarms())
    assert [node.rest("/readiness")[0] for node in cluster.data] == [200, 200]
    primary.sql("alter database template1 allow_connections false")
    on_all(cluster, "the alarm", lambda n: "probe-failing" in n.alarms())
    assert [node.rest("/readiness")[0] for node in cluster.data] == [503, 503]
    primary.sql("alter function renamed rename to pg_control_recovery")
    on_all(cluster, "readiness", lambda n: n.rest("/readiness")[0] == 200 and not n.alarms())
    context.settle()


@case("config-typo", short=True)
def typo(context):
    """Both nodes restart with a misspelled library: they fall back, and reverting clears the alarm."""
    cluster, primary, _ = start(context)
    set_parameters(cluster, shared_preload_libraries=TYPO)
    restart_nodes(cluster)
    context.writer.wait_writes(60)
    on_all(cluster, "the FATAL line", lambda n: f'"{TYPO}"' in n.alarms()["config-rejected"])
    on_all(cluster, "the reloadable change", lambda n: n.sql("show work_mem") == [("7MB",)])
    cluster.wait_sync()
    assert not any(node.rest("/patroni")[1].get("pending_restart") for node in cluster.data)
    patch(primary, parameters={"shared_preload_libraries": None})
    on_all(cluster, "no alarm", lambda n: not n.alarms())
    context.settle()


@case("config-typo-rewind")
def typo_rewind(context):
    """Crash recovery before pg_rewind falls back too, and so does a new clone without a saved configuration."""
    cluster, primary, _ = start(context)
    set_parameters(cluster, shared_preload_libraries=TYPO, logging_collector=True, log_directory="/missing")
    fail_over_and_rewind(context, primary)
    assert "config-rejected" in primary.alarms()
    primary.stop()
    primary.wipe("pg")
    primary.start()
    wait_for("the clone", lambda: primary.rest("/replica")[0] == 200, 60, 0.3)
    assert "config-rejected" in primary.alarms()
    context.settle()


@case("config-restart-paused")
def restart_paused(context):
    """A requested restart falls back even in pause, and a corrected value takes effect with the next one."""
    cluster, primary, _ = start(context)
    set_parameters(cluster, shared_preload_libraries=TYPO)
    assert primary.rest("/config", "PATCH", {"pause": True})[0] == 200
    on_all(cluster, "the pause", lambda n: n.rest("/patroni")[1].get("pause"))
    primary.rest("/restart", "POST", {}, timeout=60)
    wait_for("the fallback", lambda: set(primary.alarms()) == {"config-rejected"}, 30)
    context.writer.wait_writes(30)
    patch(primary, parameters={"shared_preload_libraries": "pg_stat_statements"})
    wait_for("a pending restart", lambda: primary.rest("/patroni")[1].get("pending_restart"), 30)
    assert primary.rest("/restart", "POST", {}, timeout=60)[0] == 200
    assert primary.sql("show shared_preload_libraries") == [("pg_stat_statements",)]
    assert "config-rejected" not in primary.alarms()
    context.settle()


@case("hba-invalid")
def hba_invalid(context):
    """An invalid pg_hba raises an alarm, the last valid file stays, and both nodes can restart."""
    cluster, primary, _ = start(context)
    patch(primary, pg_hba=[*HBA, "host all all app.invalid/32 scram-sha-256"])
    on_all(cluster, "the alarm", lambda n: "hba-rejected" in n.alarms())
    on_all(cluster, "the valid file", lambda n: "app.invalid" not in read(n, "pg_hba.conf"))
    restart_nodes(cluster)
    context.writer.wait_writes(60)
    on_all(cluster, "the alarm", lambda n: set(n.alarms()) == {"hba-rejected"})
    patch(primary, pg_hba=HBA)
    on_all(cluster, "no alarm", lambda n: not n.alarms())
    context.settle()


@case("hba-lockout")
def hba_lockout(context):
    """A valid pg_hba locks pgvigil out and both nodes restart: one leads all the same, and restoring it is enough."""
    cluster, primary, _ = start(context)
    patch(primary, pg_hba=["host all app 0.0.0.0/0 scram-sha-256"])
    on_all(cluster, "the alarm", lambda n: "hba-rejected" in n.alarms())
    restart_nodes(cluster)
    on_all(cluster, "the alarms", lambda n: {"hba-rejected", "probe-failing"} <= set(n.alarms()))
    cluster.wait_leader()
    patch(primary, pg_hba=HBA)
    context.settle()
    on_all(cluster, "no alarm", lambda n: not n.alarms())
