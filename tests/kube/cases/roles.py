"""Declared roles and databases, and superuser init SQL."""

import json
import urllib.parse

from kubelab.cluster import wait_for
from kubelab.credentials import set_secret, user_of
from kubelab.rollouts import rollout

from . import case

ODD = "O'Brien \"x\" $(id) `id` é\n"
ODD_DATABASE = "host=nowhere Café/?"
SHOP = {"name": "shop", "login": True, "inRoles": ["readers"]}
REPORTS = {"name": "reports", "passwordSecret": {"name": "reports-login", "key": "word"}}
APP = {"name": "app", "extensions": ["pg_stat_statements", {"name": "citext", "schema": "ext"}], "locale": "C"}
VALUES = {
    "roles": [SHOP, {"name": "readers"}],
    "databases": [APP],
    "postgresql.superuserInitSQL": "create schema audit; create table audit.runs as select current_user::text;"
    " set search_path = audit;",
    "postgresql.initSQL": "create table seed (name ext.citext); grant select on seed to readers;",
}


def uri_of(release, user, password):
    return f"postgresql://{user}:{urllib.parse.quote(password, safe='')}@{release.name}-primary/app"


def wait_rollout(release):
    rollout(release, "--wait", "--timeout", "100")


def processes(release):
    """Changes if a pod is replaced or a container restarts."""
    return {
        status["containerID"]
        for pod in release.pods()
        if pod["metadata"]["labels"].get("app.kubernetes.io/component") in ("data", "witness", "controller")
        for status in pod["status"].get("initContainerStatuses", []) + pod["status"]["containerStatuses"]
    }


@case("declared-roles", **VALUES)
def declared_roles(context):
    """Install, add entries with mistakes, correct them, rotate passwords and remove entries, with no restart."""
    release, primary = context.up()
    context.installed = None
    assert release.event("BootstrapFailed") is None and release.event("ReconcileFailed") is None
    assert release.sql("table audit.runs", primary, "app") == ["postgres"]
    assert release.sql("select has_table_privilege('shop', 'public.seed', 'select')", primary, "app") == ["t"]
    assert release.sql("select datlocprovider from pg_database where datname = 'app'", primary) == ["c"]
    assert user_of(release, release.secret("db-role-shop", "uri")) == "shop"
    before, began = processes(release), context.load().now()

    roles = [*VALUES["roles"], REPORTS, {"name": ODD, "login": True, "secretName": "odd-login"}]
    odd_database = {"name": ODD_DATABASE, "owner": ODD, "extensions": ["pg_trgm"]}
    release.upgrade(roles=roles, databases=[{**APP, "extensions": ["no_such_extension"]}, odd_database])
    message = wait_for("the Event", lambda: release.event("ReconcileFailed"), 100, pause=1)
    assert "reports-login" in message and "no_such_extension" in message, message
    wait_for("the cause in the rollout's status", lambda: "reports-login" in rollout(release), 30, pause=1)
    assert user_of(release, release.secret("odd-login", "uri")) == ODD
    assert release.secret("odd-login", "dbname") == ODD_DATABASE

    set_secret(release, "reports-login", word="first 'one'\n")
    release.upgrade(databases=[odd_database])
    wait_rollout(release)
    assert user_of(release, uri_of(release, "reports", "first 'one'")) == "reports"

    former = release.secret("db-app", "uri")
    set_secret(release, "reports-login", word="second-s3cret")
    set_secret(release, "db-role-shop", password="shop/s3cret")
    set_secret(release, "db-app", password="app@s3cret")
    for user, password in (("reports", "second-s3cret"), ("shop", "shop/s3cret"), ("app", "app@s3cret")):
        uri = uri_of(release, user, password)
        wait_for(f"the new password of {user}", lambda uri=uri: user_of(release, uri), 100, pause=1)
    assert user_of(release, former) is None
    assert user_of(release, release.secret("db-role-shop", "uri")) == "shop"

    never_run = {"postgresql.superuserInitSQL": "drop table seed"}
    release.upgrade(roles=[{"name": "shop", "login": True}], databases=[], **never_run)
    wait_rollout(release)
    assert release.sql("select pg_has_role('shop', 'readers', 'member'), count(*) from seed", primary, "app") == ["f|0"]
    assert user_of(release, release.secret("odd-login", "uri")) == ODD
    assert processes(release) == before
    logs = "".join(release.kubectl("logs", pod["metadata"]["name"], "--all-containers") for pod in release.pods()
                   if pod["status"]["phase"] == "Running")
    assert "s3cret" not in logs + json.dumps(release.get("events"))
    words = context.settle(began, moves=0)

    # A later installation must not find these entries.
    release.uninstall()
    wait_for("the Secret to go", lambda: "secret/db-roles" not in release.kubectl("get", "secrets", "-oname"), 60, 1)
    assert release.secret("db-role-shop", "password") == "shop/s3cret"
    return words
