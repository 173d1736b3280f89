"""Names that are not UTF-8 fail no query of pgvigil's."""
import json

import yaml

from lab.cluster import PASSWORDS, wait_for
from scenarios.members import roles, wait_no_alarms
from scenarios.rejoin import PGDATA
from scenarios.roles import FILE, use_file
from scenarios.slots import CDC, LOGICAL, patch, switch_over, wait_synchronized
from scenarios.standbys import wait_commits

from . import case

CAFE = r"caf\351"  # in LATIN1, for printf


def up(context, encoding, declared=None):
    def edit(node, config):
        config["bootstrap"]["initdb"] = [{"encoding": encoding}, {"locale": "C"}, "data-checksums"]
        use_file(node, config)
    cluster = context.make(ttl=5, dcs=LOGICAL, edit=edit)
    for node in cluster.data:
        node.on_volume(f"cat >{FILE}", stdin=yaml.safe_dump(declared or {"roles": []}))
    cluster.start()
    cluster.wait_healthy()
    context.load(pause=0.05)
    context.incomparable.update(dict.fromkeys(cluster.data, "has a name that only pgvigilctl compare can log in to"))
    return cluster, *roles(cluster)


def raw(node, sql, database="postgres"):
    """Sends the bytes that printf makes of both arguments."""
    return node.exec("sh", "-c", f'PGPASSWORD={PASSWORDS["postgres"]} PGCLIENTENCODING=SQL_ASCII'
                     ' psql -XAt -h /tmp -d "$(printf "$1")" -c "$(printf "$2")"', "sh", database, sql).strip()


def compared(node, *options):
    report = json.loads(node.ctl("compare", "--force", "-f", "json", *options))
    return {(table["database"], table["table"]) for table in report["tables"]}


@case("encoding-foreign-names")
def foreign_names(context):
    """A SQL_ASCII cluster has LATIN1 in the names of a slot's database, a table, a replication role and a setting."""
    cluster, old, new = up(context, "SQL_ASCII")
    raw(old, f'create database "{CAFE}"')
    raw(old, f'create table "{CAFE}" as select 1', CAFE)
    raw(old, "select pg_create_logical_replication_slot('odd', 'test_decoding')", CAFE)
    raw(old, f"create role \"{CAFE}\" login replication password 'x'")
    old.exec("sh", "-c", f'mkdir /tmp/wal; PGPASSWORD=x setsid pg_receivewal -h {old.ip} -D /tmp/wal'
             f' -U "$(printf "{CAFE}")" >/dev/null 2>&1 &')
    for node in (old, new):
        node.exec("sh", "-c", f"printf \"restore_command = 'false {CAFE}'\\n\" >>{PGDATA}/postgresql.auto.conf")
        raw(node, "select pg_reload_conf()")
    wait_for("the receiver in the status",
             lambda: "caf?" in {row["usename"] for row in old.rest("/patroni")[1]["replication"]}, 30, 0.3)
    assert ("caf?", 'public."caf?"') in compared(old)

    new.kill()
    wait_for("no synchronous standby", lambda: not cluster.sync_standbys(), 60, 0.3)
    wait_commits(context.writer, 10)
    assert old.rest("/primary")[0] == 200 and "probe-failing" not in old.alarms()
    new.start()
    switch_over(context, old, new)
    context.settle()


@case("encoding-declared-names")
def declared_names(context):
    """In a LATIN1 cluster, extensions, slots and compare find a database by its name in UTF-8."""
    cluster, old, new = up(context, "LATIN1", {"databases": [{"name": "café", "extensions": ["hstore"]}]})
    wait_for("the extension", lambda: raw(old, "select 1 from pg_extension where extname = 'hstore'", CAFE), 30, 0.5)
    patch(cluster, {"slots": {"cdc": {**CDC, "database": "café"}}})
    wait_synchronized(new, "cdc")
    raw(old, "create table t as select 1", CAFE)
    assert ("caf?", "public.t") in compared(old, "--database", "café") & compared(old)
    switch_over(context, old, new)
    wait_synchronized(old, "cdc")
    assert "public.t: INSERT" in raw(new, "select data from pg_logical_slot_get_changes('cdc', null, null)", CAFE)
    wait_no_alarms(old, new)
    context.settle()
