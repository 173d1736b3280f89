"""The agent changes PgBouncer's settings while it logs in to PostgreSQL with TLS."""

import os
import signal
from pathlib import Path

from lab.cluster import wait_for
from lab.pooler import AGENT, Clients, new_pooler, start_pooler
from lab.tls import FILES, POOLER_TLS, put_files
from scenarios import evidence
from scenarios.certificates import Authority
from scenarios.pooler import set_up, switch_over
from scenarios.settings import set_parameters

from . import case

CHANGES = 500
LOG = "/tmp/pgbouncer.log"


@case("pooler-reloads")
def reloads(context):
    """The image's PgBouncer survives 500 changes of certificate, pool size and primary during logins."""
    (cluster,) = set_up(context, poolers=0)
    authority, pooler = Authority(context), new_pooler(cluster)
    pooler.create()
    context.others.append(pooler)
    for node in (*cluster.data, pooler):
        put_files(node.container, authority.issue(f"IP:{node.ip}"))
    set_parameters(cluster, ssl="on", ssl_cert_file=FILES["cert"], ssl_key_file=FILES["key"])
    # With this lifetime, every transaction needs a login.
    settings = {**POOLER_TLS, "server_lifetime": 0, "logfile": LOG, "client_tls_key_file": FILES["cert"]}
    pairs = [files["server.pem"] + files["server.key"] for files in (authority.issue("DNS:pooler") for _ in range(2))]
    put_files(pooler.container, {"server.pem": pairs[1]})

    def configure(size):
        pooler.configure({**pooler.default_config(),
                          "pgbouncer": {"settings": {**settings, "default_pool_size": size}}})

    configure(4)
    pooler.start()
    pooler.wait_ready()
    (agent,) = pooler.pids(AGENT)
    certificate, log = (Path(f"/proc/{agent}/root{path}") for path in (FILES["cert"], LOG))

    def loads():
        text = log.read_text()
        assert text.count("process up") == 1, f"PgBouncer crashed after {text.count('RELOAD')} reloads"
        return text.count("RELOAD")

    with Clients(pooler, count=3, pause=0) as clients:
        for change in range(CHANGES):
            if change % 100 == 50:
                switch_over(cluster)
            before = loads()
            if change % 10 == 0:
                configure(5 + change // 10)
            certificate.with_suffix(".new").write_bytes(pairs[change % 2])
            certificate.with_suffix(".new").replace(certificate)
            os.kill(agent, signal.SIGHUP)
            wait_for("the reload", lambda n=before: loads() > n, 30, 0.01)
        clients.wait_writes()
    assert not clients.missing(context.settle())
    return f"{loads()} reloads, {len(clients.acks)} transactions, {len(clients.errors)} errors"


@case("pooler-settings")
def settings_in_effect(context):
    """Pool sizes change without a reload, and what PgBouncer rejects at a reload is reported."""
    cluster, pooler = set_up(context, config={"pgbouncer": {"settings": {"server_lifetime": 1234.5}}})

    def shown(name):
        rows = pooler.exec("psql", "-h", pooler.run_dir, "-p6432", "-U", "pgbouncer", "-Atc", "SHOW CONFIG")
        return float(dict(row.split("|")[:2] for row in rows.splitlines())[name])

    alone = wait_for("its share", lambda: shown("max_db_connections"), 30, 0.5)
    before = pooler.logs().count("RELOAD")
    context.others.append(start_pooler(cluster, 2))
    wait_for("a smaller share", lambda: shown("max_db_connections") < alone, 30, 0.5)
    assert pooler.logs().count("RELOAD") == before
    assert shown("server_lifetime") == 1234.5
    assert evidence.message("command failed", "pooler") not in pooler.logs()
    put_files(pooler.container, dict.fromkeys(("ca.pem", "server.pem", "server.key"), b"empty"))
    with Clients(pooler, pause=0.05, reconnect=True) as clients:
        for settings in ({"server_lifetime": "1h"}, {}, POOLER_TLS, {}):
            pooler.configure({**pooler.default_config(), "pgbouncer": {"settings": settings}})
            wait_for(f"the result for {settings}",
                     lambda s=settings: pooler.metric("pgvigil_pooler_config_rejected") == bool(s), 30)
            clients.wait_writes()
    assert not clients.errors and not clients.missing(context.settle())
