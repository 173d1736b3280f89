"""Many databases, and so many files: the return of a former primary and the CPU time at rest, beside Patroni."""
import functools
import json
import os
import time
from typing import Any

import rows_gap
from clusters import PatroniCluster, now, start_from_copies, synchronous_on, wait_ready
from load import Template
from phases import repair
from rows_idle import meter, use_peer_authentication
from rows_loaded import AWAY_S, managed_takeover
from rows_other import managers
from samples import Row, at_most, median
from writers import Writers

from lab.cluster import IMAGE, Cluster, wait_for
from scenarios.roles import FILE, use_file

FEW, MANY = map(int, os.environ.get("DATABASES", "50,500").split(","))
RUNS = 3
MANAGERS = {"": "pgvigil", "patroni-": "Patroni"}
FAULTS = {"crash": "from a crash", "lost": "from a lost node's return"}
REST_S = {"": 300, "patroni-": 60}  # pgvigil's span has one recheck of the roles file
SEARCH_S, SEARCH_INTERVAL_S = 20, 3600
FILL = """psql -v ON_ERROR_STOP=1 -q <<SQL
create database model;
\\c model
create extension citext;
\\c postgres
select format('create database many_%s template model strategy file_copy', n) from generate_series(1, {n}) n \\gexec
drop database model;
SQL"""


def without_autovacuum(config: dict[str, Any]) -> dict[str, Any]:
    """Its workers visit every database once a minute, under any manager."""
    if "postgresql" in config:
        config["postgresql"]["parameters"]["autovacuum"] = "off"
    return config


class QuietPatroni(PatroniCluster):
    def config_of(self, node: Any) -> dict[str, Any]:
        return without_autovacuum(super().config_of(node))


def edit(node: Any, config: dict[str, Any]) -> None:
    use_file(node, config)
    use_peer_authentication(node, config)
    without_autovacuum(config)


def roles_file(n: int) -> str:
    return json.dumps({"roles": [{"name": f"role_{i}", "password": f"password {i}"} for i in range(2 * n // 5)],
                       "databases": [{"name": f"many_{i + 1}", "extensions": ["citext"]} for i in range(n)]})


def row(samples: Any, who: str, n: int, fault: str) -> Row:
    def within_twice_the_few(values: list[float]) -> bool:
        few = samples.values(f"databases{FEW}-crash")
        return bool(few) and median(values) <= 2 * median(few)
    goals = [(f"median ≤ 2 × that with {FEW}", within_twice_the_few)] if (who, n, fault) == ("", MANY, "crash") else []
    what = f"{MANAGERS[who]}, {n} databases: {FAULTS[fault]} to a synchronous standby"
    return Row(f"{who}databases{n}-{fault}", what, "s", RUNS, goals)


def rest_row(who: str) -> Row:
    return Row(f"{who}databases{MANY}-rest", f"{MANAGERS[who]}, {MANY} databases: CPU of the idle primary", "%", 1,
               [] if who else at_most("%", mean=2))


def rows(samples: Any) -> list[Row]:
    return [*(row(samples, who, n, fault) for who in MANAGERS for n in (FEW, MANY) for fault in FAULTS),
            *map(rest_row, MANAGERS)]


def start(bench: Any, who: str, n: int, template: Template) -> None:
    """Both members begin with a copy of the template, because a clone would take longer than the samples."""
    if bench.cluster is not None:
        return
    bench.say(f"starting a cluster: {MANAGERS[who]}, {n} databases")
    cluster = QuietPatroni(bench.name, bench.lane, IMAGE) if who else Cluster(bench.name, bench.lane, edit=edit)
    bench.cluster = cluster
    cluster.make()
    for node in cluster.data:
        template.copy_to(node.volume, "bench" if who else "pg/data")
        if not who:
            node.on_volume(f"cat >{FILE}", stdin=roles_file(n))
    start_from_copies(cluster, 600)


def wait_settled(cluster: Any) -> Any:
    """Returns the primary, once no member applies the roles file or searches for damage."""
    primary = wait_ready(cluster, 600)
    busy = "select 1 from pg_stat_activity where application_name = 'pgvigil_roles' or datname ~ '^many_'"
    wait_for("rest", lambda: not any(time.sleep(0.1) or node.sql(busy) for node in cluster.data * 5), 600, 0.5)
    return primary


def lose_and_return(cluster: Any, old: Any, new: Any) -> tuple[float, float]:
    """Under light writes, a lost node needs no rewind unless it is given a commit of its own."""
    new.cut_wal(old)
    old.sql("create table lonely (); drop table lonely", options="-c synchronous_commit=local")
    old.cut()
    old.kill()
    new.heal()
    cluster.wait_leader(120, other_than=old)
    time.sleep(AWAY_S)
    old.start()
    returned = now()
    wait_for(f"{old} is the synchronous standby", lambda: synchronous_on([old]), 600, 0.1)
    return returned, now()


def takeover(bench: Any, fault: str, _number: int) -> tuple[float, dict[str, Any]]:
    cluster = bench.cluster
    old = wait_settled(cluster)
    new = next(node for node in cluster.data if node is not old)
    for node in (old, new):
        node.sql("checkpoint", timeout=600)
    with Writers(cluster) as writers:
        writers.wait("writes", lambda: len(writers.acks) > 50, 60)
        cause = (functools.partial(lose_and_return, cluster, old, new) if fault == "lost"
                 else managed_takeover(cluster, fault, old))
        began, wall = now(), time.time()
        available, synchronous = cause()
        time.sleep(rows_gap.LATER)
        writers.check(new)
    return synchronous - available, {"gap": round(writers.gap(began), 2), "repair": repair(old, wall)}


def search_seconds(primary: Any, read: Any) -> float:
    """The CPU time of one search for damage, from a span in which it is repeated."""
    def logins() -> int:
        return int(primary.sql("select sum(sessions) from pg_stat_database where datname ~ '^many_'")[0][0])
    before, logins_before = read()[0], logins()
    primary.ctl("edit-config", "--force", "-s", "damage_check_interval=1")
    time.sleep(SEARCH_S)
    primary.ctl("edit-config", "--force", "-s", "damage_check_interval=null")
    return float((read()[0] - before) * MANY / (logins() - logins_before))


def rest(bench: Any, who: str, _number: int) -> tuple[float, dict[str, Any]]:
    """The manager and PostgreSQL, without etcd. pgvigil's hourly search counts with its share."""
    primary = wait_settled(bench.cluster)
    read = meter(primary, managers(bench.cluster, bool(who))[primary.name])
    before = read()[0]
    time.sleep(REST_S[who])
    percent = 100 * (read()[0] - before) / REST_S[who]
    search = 0.0 if who else search_seconds(primary, read)
    return percent + 100 * search / SEARCH_INTERVAL_S, {"search_seconds": round(search, 1)}


def run(bench: Any) -> None:
    for n in (FEW, MANY):
        template = Template(f"{bench.name}-databases", n, FILL.format(n=n))
        try:
            for who in MANAGERS:
                up = functools.partial(start, bench, who, n, template)
                for fault in FAULTS:
                    bench.repeat(row(bench.samples, who, n, fault), functools.partial(takeover, bench, fault), up)
                if n == MANY:
                    bench.repeat(rest_row(who), functools.partial(rest, bench, who), up)
                if bench.cluster is not None:
                    bench.save(os.path.dirname(bench.samples.path), f"{who}databases{n}-")
                bench.drop()
        finally:
            template.remove()
