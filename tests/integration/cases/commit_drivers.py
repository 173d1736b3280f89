"""Real drivers, whose own timeouts cancel a commit's wait for the standby (S12)."""
from lab.cluster import wait_for
from lab.docker import docker
from lab.drivers import TABLE, lines_of, run_application
from lab.pooler import APP, APP_PASSWORD
from scenarios.commit_wait import up

from . import case

NEEDS = "drivers-image"
DRIVERS = {"JDBC": ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "Timeouts"),
           "lib/pq": ("./timeouts", "postgres"), "pgx": ("./timeouts", "pgx")}


@case("drivers-timeouts-partition")
def partition(context):
    """The clients still reach a primary that is cut off. Each row that they take for stored is kept."""
    def stored():
        return {name: lines_of("A", docker("logs", container)) for name, container in containers.items()}

    cluster, old, new = up(context)
    old.sql(f"set role {APP}; set search_path = {APP}; {TABLE}")
    login = {"PGHOST": old.ip, "PGPORT": str(old.pg_port), "PGUSER": APP, "PGPASSWORD": APP_PASSWORD,
             "PGDATABASE": "postgres", "PGSSLMODE": "disable"}
    containers = {name: run_application(old.container, login, *argv, mode="-d") for name, argv in DRIVERS.items()}
    wait_for("a commit of every driver", lambda: all(stored().values()), 90, 1)
    old.cut([new, cluster.witness])
    assert cluster.wait_leader(other_than=old) is new
    old.heal()
    context.settle()
    kept = {row for row, in new.sql(f"select id from {APP}.driven")}
    lost = {name: sorted(set(rows) - kept) for name, rows in stored().items()}
    docker("rm", "-f", *containers.values())
    assert not any(lost.values()), f"these rows were reported as stored, and are lost: {lost}"
    assert old.logs().count("keeps waiting for the synchronous standby") >= len(DRIVERS), "a driver never canceled"
    return f"{len(kept)} rows"
