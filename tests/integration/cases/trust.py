"""Which peers a member talks to: no proxy, only the configured CA, only the right host name."""

from lab.cluster import wait_for
from lab.neighbor import unverified
from lab.tls import CERTS, put_files
from scenarios.certificates import Authority

from . import case


@case("proxy-variables")
def proxy_variables(context):
    """With proxy variables that name a closed port of the node itself, the cluster forms and switches over."""
    names = ("HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "http_proxy", "https_proxy", "all_proxy")
    cluster = context.make(docker_options=[f"--env={name}=http://127.0.0.1:9" for name in names])
    cluster.etcd = lambda *argv: cluster.witness.exec(  # the test's own etcdctl would use the proxy
        "env", "NO_PROXY=*", "etcdctl", f"--endpoints=http://{cluster.witness.ip}:2379", *argv)
    cluster.start()
    primary = cluster.wait_healthy(60)
    context.load()
    standby = next(node for node in cluster.data if node is not primary)
    primary.ctl("switchover", "--leader", primary.name, "--candidate", standby.name, "--force")
    assert context.settle() is standby


@case("tls-member-verification")
def member_verification(context):
    """A candidate is rejected while its certificate is from a system CA or for another host, then accepted."""
    def edit(node, config):
        config["restapi"].update(certfile=f"{CERTS}/server.pem", keyfile=f"{CERTS}/server.key",
                                 cafile=f"{CERTS}/ca.pem", allowlist=[f"{node.cluster.subnet}.0/24"])
        del config["restapi"]["authentication"]
        for member in config["pgvigil"]["etcd"]["members"]:
            member["api_url"] = member["api_url"].replace("http:", "https:")
    cluster = context.make(edit=edit)
    ours, system = Authority(context), Authority(context)
    for node in cluster.nodes:
        put_files(node.container, ours.issue(f"IP:{node.ip}"))
        node.rest_tls = unverified()
    cluster.start()
    primary = cluster.wait_healthy(60)
    standby = next(node for node in cluster.data if node is not primary)
    context.load()
    primary.exec("sh", "-c", "cat >/usr/local/share/ca-certificates/test.crt && update-ca-certificates",
                 user="root", stdin=system.ca.read_text())

    def switch_over_with(files):
        standby.stop()
        put_files(standby.container, {**files, "ca.pem": ours.ca.read_bytes()})
        standby.start()
        wait_for("the standby", lambda: standby.rest("/sync")[0] == 200, 60, 0.2)
        body = {"leader": primary.name, "candidate": standby.name}
        return primary.rest("/switchover", "POST", body, 30, auth=False)[0]

    assert switch_over_with(system.issue(f"IP:{standby.ip}")) == 412, "a system CA was trusted"
    primary.exec("curl", "-sS", f"https://{standby.ip}:8008/liveness")  # the system does trust it
    for said in (primary.ctl("reload", standby.name, "--force", ok=False), primary.ctl("doctor", ok=False)):
        assert "ctl.cacert" in said and "--insecure" in said, said
    assert switch_over_with(ours.issue(f"IP:{primary.ip}")) == 412, "the certificate of another host was accepted"
    assert all("subjectAltName" in node.logs() for node in cluster.data)
    assert switch_over_with(ours.issue(f"IP:{standby.ip}")) == 200
    primary.ctl("reload", standby.name, "--force")
    assert context.settle() is standby
