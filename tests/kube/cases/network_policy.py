"""The chart's NetworkPolicies under kube-router, the enforcer that k3s embeds."""
import contextlib
from pathlib import Path

from kubelab import cluster, images, layout, machine
from kubelab import s3 as s3_server
from kubelab.backups import give_credentials, wait_backup
from kubelab.cluster import wait_for
from kubelab.plugin import output
from kubelab.poolers import POOLER, PooledWriter, wait_poolers
from lab.docker import docker

from . import Skip, case

NEEDS = "s3-server kube-neighbors"
CONNECT = "import socket, sys; s = socket.socket(); s.settimeout(2); print(s.connect_ex(('db-0.db', int(sys.argv[1]))))"


@contextlib.contextmanager
def enforced():
    """Its rules would stay on the nodes, so a new cluster follows."""
    program = Path(machine.cached("kube-router")) / "kube-router"
    if not program.exists():
        raise Skip("run tests/kube/build kube-router")
    for worker in layout.WORKERS:
        docker("cp", str(program), f"{machine.container(worker)}:/usr/local/bin/")
        docker("exec", "-d", machine.container(worker), "sh", "-c",
               "kube-router --kubeconfig=/kube/admin.conf --run-firewall --run-router=false --run-service-proxy=false "
               f"--disable-source-dest-check=false --service-cluster-ip-range={layout.SERVICES} "
               ">/run/kube/kube-router.log 2>&1")
    for worker in layout.WORKERS:
        wait_for(f"the enforcer on {worker}", lambda w=worker: machine.node_exec(
            w, "sh", "-c", "iptables-save | grep KUBE-POD-FW || iptables-save | grep KUBE-NWPLCY-DEFAULT || "
            "! cat /run/kube/kube-router.log >&2"), 30, 1)
    yield
    machine.end()
    cluster.up(more_images=images.of_the_chart())


@case("network-policy", own=True)
def network_policy(context):
    """etcd is closed to clients, while a failover, the pooler, a backup to S3 and helm test work."""
    release = context.release
    context.tear_down()
    release.make_namespace()
    with enforced(), contextlib.ExitStack() as cleanup:
        s3 = s3_server.start(release)
        cleanup.callback(s3.remove)
        give_credentials(release, s3)
        release.install(**POOLER, backup={"enabled": True, "s3": {
            "bucket": s3.bucket, "endpoint": f"https://{s3.endpoint}", "secret": "s3", "caSecret": "s3"}})
        primary = release.wait_healthy(180)
        wait_poolers(release)
        wait_backup(release)
        context.begin_watch()
        writer = context.writer = PooledWriter(release).start()
        began = writer.now()
        release.kill_postmaster(primary)
        release.wait_primary(other_than=primary)
        release.wait_healthy()
        assert [port for port in ("2379", "2380", "5432", "8008")
                if writer.exec("python3", "-c", CONNECT, port) == "0"] == ["5432", "8008"]
        words = context.settle(began)
        output(release, "backup")
        release.test()
        context.end_watch()
    return words
