"""Applications that read with a login Secret's read-uri and read-jdbc-uri, and verify the server's name.

Each has two routes, whose URIs are in the variables of their names: READ is the Secret's, and REPLICAS has db-replicas
as its host. A line of output is a letter, the route, and "standby", "primary" or an error: A for a read, R for a
refused insert, W for an accepted one, and E for a failure."""
import time
from datetime import datetime
from itertools import pairwise

from lab.docker import docker
from lab.drivers import TABLE, run_application
from suite import speed

from . import machine
from .cluster import wait_for
from .poolers import CLIENT_NODE

ROUTES = ("READ", "REPLICAS")
GAP_S = 1.5
VERIFIED = "&sslmode=verify-full&sslrootcert=/tmp/ca.crt"
PREPARE = 'echo "$CA" >/tmp/ca.crt; echo "$HOSTS" >/tmp/hosts; exec "$@"'


class Readers:
    """They run beside a node, where the Services have addresses but no names."""

    def __init__(self, release):
        self.release, self.containers, self.since = release, {}, 0.0

    def __enter__(self):
        release = self.release
        release.sql(f"set role app; drop table if exists driven; {TABLE}", database="app")
        hosts = {f"{name}.{release.namespace}.svc": release.get("service", name)["spec"]["clusterIP"]
                 for name in ("db-replicas", "db-reads")}
        common = {"CA": release.secret("db-app", "ca.crt"),
                  "HOSTS": "\n".join(f"{address} {name}" for name, address in hosts.items())}

        def start(driver, key, options, *argv):
            given = release.secret("db-app", key) + VERIFIED
            assert "db-reads." in given and "," not in given, given
            uris = zip(ROUTES, (given, given.replace("db-reads.", "db-replicas.")), strict=True)
            environment = common | {route: uri + options(uri) for route, uri in uris}
            self.containers[driver] = run_application(machine.container(CLIENT_NODE), environment,
                                                      "sh", "-ec", PREPARE, "sh", *argv, mode="-d")
        start("psycopg", "read-uri", lambda uri: "&hostaddr=" + next(hosts[name] for name in hosts if name in uri),
              "python3", "reads.py")
        start("JDBC", "read-jdbc-uri", lambda _: "",
              "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djdk.net.hosts.file=/tmp/hosts", "Reads")
        return self

    def __exit__(self, failure, *_):
        for container in self.containers.values() if failure else ():
            print(docker("logs", "--tail=20", container))
        docker("rm", "-f", *self.containers.values())

    def times(self, driver, beginning, since=0.0):
        lines = (line.partition(" ") for line in docker("logs", "--timestamps", self.containers[driver]).splitlines())
        found = (datetime.fromisoformat(stamp).timestamp() for stamp, _, text in lines if text.startswith(beginning))
        return [moment for moment in found if moment >= since]

    def wait_for(self, beginning, since):
        for driver in self.containers:
            wait_for(f'"{beginning}" from {driver}', lambda d=driver: self.times(d, beginning, since), 120, 1)

    def begin(self):
        """Begins a step once both routes lead to the standby."""
        self.since = time.time()
        for route in ROUTES:
            self.wait_for(f"A {route} standby", self.since)
        self.since = time.time()

    def skip_pause(self):
        """Leaves a time without any server out of this step, and returns its length."""
        pauses = [max(pairwise(self.times(driver, "A READ ", self.since)), key=lambda pair: pair[1] - pair[0])
                  for driver in self.containers]
        self.since = min(until for _, until in pauses)
        return max(until - began for began, until in pauses)

    def end(self, step):
        """Checks that the primary has served reads in this step, and refused an insert like the standby."""
        since = self.since
        self.wait_for("R READ primary", since)
        self.begin()
        self.wait_for("R READ standby", since)
        assert self.release.sql("select count(*) from driven", database="app") == ["0"]

        def gap(driver, route):
            times = [since, *self.times(driver, f"A {route} ", since)]
            return max(later - earlier for earlier, later in pairwise(times))
        for driver in self.containers:
            speed.within(f"{step}: read gap of {driver}", gap(driver, "READ"), GAP_S)
        return f"{step}: " + ", ".join(
            f"{driver} {gap(driver, 'READ'):.1f} s (db-replicas {gap(driver, 'REPLICAS'):.1f} s)"
            for driver in self.containers)
