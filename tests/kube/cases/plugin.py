"""kubectl pgvigil with the real kubectl."""
import json

from kubelab.cluster import wait_for
from kubelab.plugin import output, plugin

from . import case


@case("kubectl-plugin")
def kubectl_plugin(context):
    """status, doctor, psql, switchover and logs; doctor also without the first pod. The status page's data."""
    context.installed = None  # doctor warns for an hour about a postmaster that an earlier case has killed
    release, primary = context.up()
    first, second = f"{release.name}-0", f"{release.name}-1"
    began = context.load().now()
    rows = json.loads(output(release, "status", "-f", "json"))
    assert [row["Member"] for row in rows if row["Role"] == "Leader"] == [primary]
    wait_for("a healthy report", lambda: plugin(release, "doctor").returncode == 0, 30, 1)
    assert plugin(release, "doctor", "--wait").returncode == 2
    assert plugin(release, "status", "--release", "absent").returncode == 1
    assert json.loads(output(release, "compare", "-f", "json"))["summary"]["result"] == "equal"
    assert "ttl" in output(release, "show-config")
    overview = release.rest(first, "/pgvigil/overview")[1]
    assert ["status" in member for member in overview["members"]] == [True] * 3, overview

    if primary == first:
        output(release, "switchover", "--candidate", second, "--force")
        assert release.wait_healthy() == second
    else:
        assert plugin(release, "switchover", "--candidate", "absent", "--force").returncode == 1
    assert output(release, "psql", "-At", stdin="select pg_is_in_recovery()") == "f\n"
    assert output(release, "psql", "--pod", first, "-Atc", "select pg_is_in_recovery()") == "t\n"
    assert plugin(release, "psql", "-v", "ON_ERROR_STOP=1", stdin="select 1/0").returncode == 3

    lines = [line.split(" ", 2) for line in output(release, "logs", "--tail", "50").splitlines()]
    assert [line[0] for line in lines] == sorted(line[0] for line in lines)
    members = [pod["metadata"]["name"] for pod in release.pods("data") + release.pods("witness")]
    assert {line[1] for line in lines} >= {f"{pod}/sidecar" for pod in members} | {f"{second}/postgres"}

    def reports_first():
        done = plugin(release, "doctor", "-f", "json")
        findings = [f for check in json.loads(done.stdout or '{"checks": []}')["checks"] for f in check["findings"]]
        return done.returncode == 3 and any(finding["member"] == first for finding in findings)
    release.kubectl("delete", "pod", first, "--wait=false")
    wait_for(f"doctor to report {first}", reports_first, 60)
    return context.settle(began, moves=int(primary == first))
