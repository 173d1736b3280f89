"""doctor compares what replication does not copy."""
import json

from lab.cluster import wait_for
from scenarios.members import roles

from . import case


def findings(node):
    report = json.loads(node.exec("sh", "-c", "pgvigilctl doctor -f json; true"))
    check, = (check for check in report["checks"] if check["id"] == "installation")
    assert check["status"] in ("ok", "warning"), check
    return [(finding["member"], finding["code"], finding["message"]) for finding in check["findings"]]


@case("doctor-installation")
def installation(context):
    """Each file, locale and rule that only the standby lacks is named. What nothing uses is not."""
    cluster = context.up()
    primary, standby = roles(cluster)
    context.load(pause=0.05)
    (lib,), (share,) = primary.sql("select setting from pg_config where name ~ '^(PKGLIB|SHARE)DIR' order by name")
    primary.exec("cp", "-r", "/usr/lib/locale/C.utf8", "/usr/lib/locale/own.utf8", user="root")
    primary.sql("create database app", timeout=60)
    primary.sql("create extension hstore; create extension citext;"
                " create text search dictionary words (template = simple, stopwords = danish)", dbname="app")
    wait_for("replay", lambda: standby.sql("select from pg_ts_dict where dictname = 'words'", dbname="app"), 30, 0.2)
    standby.exec("rm", f"{lib}/ltree.so", user="root")
    assert findings(cluster.witness) == []

    primary.sql("create collation own (locale = 'own.utf8'); create table t (name text collate own)", dbname="app")
    wait_for("replay", lambda: standby.sql("select from t union select", dbname="app"), 30, 0.2)
    standby.exec("rm", f"{lib}/hstore.so", f"{share}/extension/citext.control", f"{share}/tsearch_data/danish.stop",
                 user="root")
    config = cluster.config_of(primary)
    config["postgresql"]["pg_hba"].append("host app app 10.0.0.0/8 md5")
    primary.configure(config)
    assert primary.rest("/reload", "POST", {})[0] == 202
    wait_for("the rule", lambda: primary.sql("select from pg_hba_file_rules where database = '{app}'"), 30, 0.2)
    found = findings(cluster.witness)
    assert len(found) == 5 and {member for member, _, _ in found} == {standby.name}, found
    for code, words in (("not-installed", "hstore.so"), ("not-installed", "citext"), ("not-installed", "danish.stop"),
                        ("not-installed", "public.own"), ("not-configured", "pg_hba.conf")):
        assert any(code == its_code and words in message for _, its_code, message in found), (words, found)
    primary.sql("drop database app", timeout=60)
    context.settle()
