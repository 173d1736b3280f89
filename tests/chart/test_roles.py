"""Checks of the rendered roles, databases and superuser init SQL."""

import json

from rendering import one, refused, render, replaced, revision

ODD = "A 'b' \"c\" \\ $(d) `e` {{ f }} g=h é\u0085\n---\n"


def declared(objects):
    return json.loads(one(objects, "ConfigMap", "shop-roles")["data"]["roles.json"])


def verbs_on_secret(objects, name):
    rules = one(objects, "Role", "shop-controller")["rules"]
    return {v for r in rules if "secrets" in r["resources"] and name in r.get("resourceNames", []) for v in r["verbs"]}


def test_roles_change_no_pod(release):
    values = {
        "roles": [
            {"name": ODD, "login": True, "inRoles": [ODD[1:]], "connectionLimit": 0},
            {"name": "web_shop", "login": True},
            {"name": "reports", "passwordSecret": {"name": "mine"}},
            {"name": "app", "createdb": True},
        ],
        "databases": [{"name": ODD, "owner": ODD, "extensions": [ODD, {"name": "e", "schema": ODD}]}],
        "postgresql": {"superuserInitSQL": f" {ODD}"},
    }
    plain, objects = render(release, {}), render(release, values)
    assert replaced(plain, objects) == {"ready"}
    assert revision(plain) != revision(objects) == declared(objects)["revision"]
    odd, web, reports, app = declared(objects)["roles"]
    assert (odd["name"], odd["in_roles"], odd["connection_limit"]) == (ODD, [ODD[1:]], 0)
    assert odd["password_secret"]["dbname"] == ODD and web["password_secret"]["name"] == "shop-role-web-shop"
    assert reports["password_secret"] == {"name": "mine", "key": "password"}
    assert app == {"name": "app", "createdb": True, "login": True}
    assert declared(objects)["databases"][0]["extensions"] == [{"name": ODD}, {"name": "e", "schema": ODD}]
    assert verbs_on_secret(objects, "mine") == {"get"}
    assert verbs_on_secret(objects, odd["password_secret"]["name"]) == {"get", "patch"}
    files = one(objects, "ConfigMap", "shop-config")["data"]
    assert files["superuser.sql"] == f" {ODD}" and "$(d)" not in files["first.sh"]


def test_roles_are_optional(release):
    absent = {"roles": None, "databases": None, "postgresql": {"superuserInitSQL": None}}
    assert render(release, absent) == render(release, {})
    objects = render(release, {"postgresql": {"database": "", "superuserInitSQL": "select 1"}})
    files = one(objects, "ConfigMap", "shop-config")["data"]
    assert "post_bootstrap" in files["data.yml"] and "first.sh" in files
    assert "application" not in declared(objects)


def test_wrong_roles(release):
    for roles in (
        *([{"name": name}] for name in ("postgres", "rewinder", "pg_x", "pgvigil_x", "public", "", "é" * 32)),
        [{"name": "a"}, {"name": "a"}],
        [{"name": "a", "password": "plain"}],
        [{"name": "a", "inRoles": ["replicator"]}],
        [{"name": "a", "secretName": "unused"}],
        [{"name": "a", "login": True, "secretName": "shop-credentials"}],
        [{"name": "a_b", "login": True}, {"name": "a-b", "login": True}],
        [{"name": "app", "passwordSecret": {"name": "mine"}}],
    ):
        refused(release, {"roles": roles}, "roles")
    for database in (
        {"name": "template1"},
        {"name": "d", "owner": "é" * 32},
        {"name": "d", "localeProvider": "icu"},
        {"name": "d", "extensions": ["e", {"name": "e"}]},
        {"name": "d", "extensions": [{"name": "e", "version": 1.1}]},
    ):
        refused(release, {"databases": [database]}, "databases")


def test_a_thousand_roles_and_databases(release):
    names = [f"tenant_{number}" for number in range(1000)]
    roles = [{"name": name, "login": True} for name in names]
    databases = [{"name": f"{name}_db", "owner": name} for name in names]
    found = declared(render(release, {"roles": [*roles, {"name": "all", "inRoles": names}], "databases": databases}))
    assert [role["password_secret"]["dbname"] for role in found["roles"][:-1]] == [d["name"] for d in databases]
    assert found["roles"][-1]["in_roles"] == names and len(found["databases"]) == 1000
    refused(release, {"databases": [{"name": f"d{number}"} for number in range(4097)]}, "databases")
