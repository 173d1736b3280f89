"""The OpenAPI description and the configuration's JSON schema, against a running cluster."""
import datetime
import json
import re

import yaml

from lab import backup
from lab.cluster import wait_for
from scenarios.backups import VOLUME, begin
from scenarios.evidence import ROOT

from . import case

LOGIN = ("admin", "demo-rest")


def closed(part):
    """A client must accept new keys, but a key that the description lacks fails the test."""
    if isinstance(part, list):
        return [closed(item) for item in part]
    if not isinstance(part, dict):
        return part
    whole = {key: closed(value) for key, value in part.items()}
    return {"additionalProperties": False} | whole if "properties" in part else whole


class Api:
    """A client that checks each request and reply."""

    def __init__(self):
        self.description = closed(yaml.safe_load((ROOT / "docs/reference/openapi.yaml").read_text()))
        self.operations = {(method.upper(), path): operation for path, item in self.description["paths"].items()
                           for method, operation in self.resolve(item).items()}
        self.uncalled = {route for route, operation in self.operations.items() if "internal" not in operation["tags"]}

    def resolve(self, part):
        if "$ref" not in part:
            return part
        found = self.description
        for key in part["$ref"].split("/")[1:]:
            found = found[key.replace("~1", "/")]
        return found

    def validate(self, value, schema):
        import jsonschema  # the image of "make check" lacks it, and imports every case
        jsonschema.Draft202012Validator(schema | {"components": self.description["components"]}).validate(value)

    def call(self, node, method, url, body=None, expect=None):
        import requests
        path = re.sub(r"(operations|members)/.+", lambda m: m[1] + ("/{id}" if m[1] == "operations" else "/{name}"),
                      url.partition("?")[0])
        operation = self.operations[method, path]
        self.uncalled.discard((method, path))
        if body is not None:
            self.validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
        send = {"method": method, "url": f"http://{node.ip}:{node.rest_port}{url}", "json": body, "timeout": 90}
        reply = requests.request(**send)
        assert (reply.status_code == 401) == bool(operation.get("security")), (method, url, reply.status_code)
        if reply.status_code == 401:
            reply = requests.request(**send, auth=LOGIN)
        said = (node, method, url, reply.status_code, reply.text)
        assert reply.status_code == expect if expect else reply.status_code not in (400, 500, 501), said
        responses = operation["responses"]
        content = self.resolve(responses.get(str(reply.status_code)) or responses["default"]).get("content", {})
        if not reply.content:
            assert not content or method == "HEAD", said
            return None
        media_type = reply.headers["Content-Type"].partition(";")[0]
        assert media_type in content, (media_type, *said)
        if "schema" not in content[media_type]:
            return reply.text
        self.validate(reply.json(), content[media_type]["schema"])
        return reply.json()

    def read_all(self, *nodes):
        for node in nodes:
            for method, path in self.operations:
                if method in ("GET", "HEAD") and "{" not in path and path != "/pgvigil/pooler":
                    self.call(node, method, path, expect=501 if node.witness and "installation" in path else None)
            self.call(node, "GET", "/patroni?details=1")


def check_configuration_schema(cluster):
    import jsonschema
    schema = json.loads(cluster.witness.exec("pgvigil-sidecar", "--print-schema"))
    validator = jsonschema.validators.validator_for(schema)
    validator.check_schema(schema)
    for node in cluster.nodes:
        config = cluster.config_of(node)
        validator(schema).validate(config)
        for wrong in ({"state_dri": "/tmp"}, {"tls": {"mode": "sometimes"}}, {"etcd": {"members": "n1"}}):
            assert not validator(schema).is_valid(config | {"pgvigil": config["pgvigil"] | wrong}), wrong


@case("openapi")
def openapi(context):
    """Every route replies as described, on each kind of member, in good times and bad."""
    api = Api()
    cluster = context.make(shared=True)
    old, new = begin(context, VOLUME)
    check_configuration_schema(cluster)
    backup.wait_backups(old, ["full"])
    api.call(old, "POST", "/pgvigil/backup", {"type": "diff"}, 202)
    later = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)).isoformat()
    settings = api.call(old, "PATCH", "/config", {"postgresql": {"parameters": {"max_connections": 70}}}, 200)
    api.call(old, "PUT", "/config", settings, 200)
    api.call(old, "POST", "/reload", None, 202)
    api.call(new, "POST", "/restart", {"schedule": later, "role": "replica", "timeout": "1min"}, 202)
    api.call(old, "POST", "/switchover", {"leader": old.name, "candidate": new.name, "scheduled_at": later}, 202)
    for key in ("scheduled_switchover", "scheduled_restart", "pending_restart_reason"):
        wait_for(key, lambda key=key: key in json.dumps(old.rest("/cluster")[1]), 30)
    api.read_all(*cluster.nodes)
    api.call(old, "DELETE", "/switchover", None, 200)
    api.call(new, "DELETE", "/restart", None, 200)
    backup.wait_backups(old, ["full", "diff"])

    api.call(old, "POST", "/failover", {"candidate": "nobody"}, 412)
    api.call(old, "POST", "/reinitialize", {"force": False, "from_leader": True}, 503)
    api.call(old, "POST", "/pgvigil/etcd/recover", {"member": old.name, "check": True})
    api.call(old, "POST", "/pgvigil/pooler/reconnect")
    api.call(new, "POST", "/pgvigil/end-sessions", {"older_than_ms": 0}, 200)
    api.call(old, "POST", "/pgvigil/accept-loss", None, 409)
    api.call(old, "POST", "/pgvigil/dismiss", {"member": new.name, "undo": False})
    api.call(new, "POST", "/pgvigil/accept", {"dead": []})
    api.call(old, "POST", "/pgvigil/upgrade", {"to": 18, "max_pause": 30, "check": True, "programs": False})
    api.call(old, "POST", "/pgvigil/restore", {"latest": True, "check": True})
    api.call(old, "POST", "/pgvigil/relocate", {"as": "moved", "check": True})
    api.call(old, "DELETE", "/pgvigil/members/nobody", None, 404)
    api.call(old, "GET", "/pgvigil/operations/unknown", None, 404)

    record = api.call(old, "POST", "/switchover?async=1", {"leader": old.name, "candidate": new.name}, 202)
    url = f"/pgvigil/operations/{record['id']}"
    wait_for("the switchover", lambda: api.call(new, "GET", url)["outcome"] == "succeeded", 60)
    cluster.wait_sync(standby=old)
    old.kill()
    wait_for("the warning", lambda: "warning" in new.rest("/patroni")[1]["pgvigil"], 60)
    api.read_all(new, cluster.witness)
    old.start()
    assert not api.uncalled
    context.settle()
