"""A cluster installed with the commands of docs/install/machines.md, as its administrator and a stranger see it."""
import base64
import json
import os
import re
import signal
import socket
import ssl
from unittest import mock

import psycopg2
import yaml

from lab import released
from lab.cluster import PASSWORDS, Cluster, wait_for
from lab.docker import CommandFailed, docker, run
from lab.machine import INSTALL, REPOSITORY, Machine, base_image, with_package
from lab.neighbor import Neighbor, capture, open_ports, request, unverified
from scenarios.members import roles, scratch, wait_alarm, wait_no_alarms

from . import case

# The machines share one key, and n1 is also the administrator's.
SSH = ("apt-get install -y --no-install-recommends openssh-server"
       " && mkdir -p /root/.ssh && cd /root/.ssh && ssh-keygen -q -N '' -t ed25519 -f id_ed25519"
       " && cp id_ed25519.pub authorized_keys && echo StrictHostKeyChecking no >config")
INSTALL_EARLIER = "apt-get install -y --no-install-recommends --allow-downgrades /root/earlier.deb"
ROW, SETTING = "a-row-that-nobody-may-see", "a-key-in-the-settings"
METHODS = ("GET", "HEAD", "OPTIONS", "POST", "PUT", "PATCH", "DELETE")


def from_manual(cluster, heading):
    """The blocks of commands in a section, with the cluster's addresses."""
    section = (REPOSITORY / "docs/install/machines.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section.replace("10.0.0.", f"{cluster.subnet}."), re.DOTALL)


def printed_commands(said):
    return "cd demo\n" + "".join(re.findall(r"^  ((?:scp|tar) .*\n)", said + "\n", re.MULTILINE))


class Site:
    """The machines, and a copy of the directory that init wrote."""

    def __init__(self, context, mistakes=False, second_addresses=False, earlier=None):
        install = f"{INSTALL_EARLIER} etcd-server && systemctl disable etcd" if earlier else INSTALL
        image = with_package(context, "debian-ssh", base_image(), f"{SSH} && {install}", earlier)
        cluster = self.cluster = context.cluster = Cluster(context.name, context.lane, image=image)
        cluster.nodes = [Machine(cluster, "n1", 1, False), Machine(cluster, "n2", 2, False),
                         Machine(cluster, "w", 9, True)]
        cluster.voters = list(cluster.nodes)
        for number, node in enumerate(cluster.nodes if second_addresses else ()):
            node.first_ip = f"{cluster.subnet}.{111 + number}"
        self.admin, self.scratch = cluster.nodes[0], scratch(context)
        self.files = self.scratch / "demo"
        cluster.make()
        cluster.start()
        for node in cluster.nodes:
            node.wait_booted()

        init, = from_manual(cluster, "Write the configuration")
        if mistakes:
            self.begin_with_mistakes(init)
        said = self.shell(init)
        start, check = from_manual(cluster, "Start the members")
        assert printed_commands(said) == start
        self.shell(start)
        docker("cp", f"{self.admin.container}:/root/demo", str(self.scratch))
        self.passwords = {file.stem: file.read_text().strip() for file in self.files.glob("private/*.password")}
        assert len(self.passwords) == 5 and not self.secrets_in(said.encode())
        logins = mock.patch.dict(PASSWORDS, postgres=self.passwords["superuser"])
        logins.start()
        context.more.append(logins.stop)
        cluster.etcd = lambda *argv, **_: self.shell(
            f"cd demo/admin; etcdctl --endpoints {cluster.witness.ip}:2379 --cacert ca.crt --cert tls.crt"
            f" --key tls.key {' '.join(argv)}")
        cluster.wait_healthy()
        for node in cluster.nodes:
            wait_for(f"a healthy report on {node}", lambda n=node: n.shell(check), 60, 1)
            checked = node.shell(f"pgvigil-sidecar {'--witness' * node.witness} --check-config {node.config_path}")
            assert len(checked.splitlines()) == 1, checked
        connect, = from_manual(cluster, "Connect clients")
        assert self.shell(f"cd demo; {connect.strip()} -Atc 'select pg_is_in_recovery()'") == "f"

    def shell(self, script):
        return self.admin.shell(f"cd /root; {script}")

    def begin_with_mistakes(self, init):
        """The files have a wrong address for n2, and one of them does not reach it. Ends as the advice says."""
        second, wrong = self.cluster.nodes[1], f"{self.cluster.subnet}.77"
        commands = printed_commands(self.shell(init.replace(second.ip, wrong))).replace(wrong, second.ip)
        self.shell(f"rm demo/n2/member/tls.key; {commands}")
        wait_for("the file in the log", lambda: "member/tls.key" in second.shell("journalctl -u pgvigil"), 30, 0.5)
        wait_for("doctor to name the address", lambda: wrong in self.shell("pgvigilctl doctor || :"), 30, 1)
        assert "remove demo" in self.shell(f"! {init.strip()} 2>&1")
        for node in self.cluster.nodes:
            node.shell(f"systemctl stop {node.unit}; rm -r /etc/pgvigil/pgvigil.yml /etc/pgvigil/member")
        self.shell("rm -r demo")

    def ctl(self, arguments):
        return self.shell(f"cd demo/admin; pgvigilctl -c ctl.yml {arguments}")

    def patronictl(self, *argv):
        return run("env", "-C", str(self.files / "admin"), "patronictl", "-c", "ctl.yml", *argv)

    def add_pooler(self, machine):
        said = self.shell(f"pgvigilctl init demo --add --pooler p={machine.ip}")
        setting, = re.findall(r"^  (pooler: .*)$", said, re.MULTILINE)
        for node in self.cluster.data:
            node.shell(f"echo '{setting}' >>{node.config_path}; systemctl reload pgvigil")
        self.shell(printed_commands(said))
        self.cluster.wait_leader().sql("create role app login password 'app'")
        wait_for("a verified login through the pooler", lambda: self.shell(
            f"PGPASSWORD=app psql -Atc 'select 1' 'host={machine.ip} port=6432 user=app dbname=postgres"
            " sslmode=verify-full sslrootcert=demo/ca.crt'"), 60, 0.5)
        docker("cp", f"{self.admin.container}:/root/demo/p", str(self.files))

    def write_member(self, arguments):
        """Steps 2 and 3 of docs/operate/members.md."""
        fetch, = re.findall(r"rm -rf present .*", (REPOSITORY / "docs/operate/members.md").read_text())
        self.shell(fetch.replace("10.0.0.", f"{self.cluster.subnet}."))
        return self.shell(f"pgvigilctl init demo --from present {arguments}")

    def basic(self):
        return base64.b64encode(f"admin:{self.passwords['restapi']}".encode()).decode()

    def secrets_in(self, content):
        secrets = {**self.passwords, "basic": self.basic(), "row": ROW, "setting": SETTING, "key": "PRIVATE KEY"}
        return {name for name, secret in secrets.items() if secret.encode() in content}


def try_routes(site, node, port):
    documented = re.findall(r"`(?:[A-Z]+) (/[\w/-]*)", (REPOSITORY / "docs/reference/rest.md").read_text())
    assert {"/config", "/switchover", "/pgvigil/views"} <= set(documented)
    leader, standby = roles(site.cluster)
    body = json.dumps({"leader": leader.name, "candidate": standby.name, "ttl": 77, "name": "x", "force": True})
    for tls in (None, unverified()) if port == 8008 else (None,):
        assert request((node.ip, port), tls, "GET", "/metrics")[0] == 200
        for path in sorted({path.replace("MEMBER", standby.name) for path in documented}):
            for method in METHODS:
                reads = method in METHODS[:3]
                status, reply = request((node.ip, port), tls, method, path, None if reads else body)
                assert not site.secrets_in(reply.encode()), (node, method, path)
                assert reads or status in (0, 401, 403, 404, 405, 501), (node, port, method, path, status, reply)


def try_etcd(site, node, port):
    def as_holder_of(folder):
        context = unverified()
        context.load_cert_chain(site.files / folder / "tls.crt", site.files / folder / "tls.key")
        return context

    assert request((node.ip, port), as_holder_of("admin"), "GET", "/version")[0] == 200
    for tls in (None, unverified(), as_holder_of("p/pooler")):
        for method, path in (("GET", "/version"), ("GET", "/members"), ("POST", "/v3/kv/range"),
                             ("POST", "/v3/kv/put")):
            body = '{"key": "eA=="}' if method == "POST" else None
            status, reply = request((node.ip, port), tls, method, path, body)
            assert status == 0 or (tls is None and status == 400), (node, port, path, status, reply)


def try_logins(_, node, port):
    for user in ("postgres", "replicator", "rewinder", "pgvigil_pooler", "pgbouncer", "app"):
        for more in ({"dbname": "postgres"}, {"dbname": "pgbouncer"}, {"replication": "true"}):
            for sslmode in ("disable", "require"):
                try:
                    psycopg2.connect(host=node.ip, port=port, user=user, sslmode=sslmode, connect_timeout=10, **more)
                except psycopg2.OperationalError as error:
                    assert "timeout" not in str(error), error
                    assert sslmode == "require" or "no password supplied" not in str(error), "a login without TLS"
                else:
                    raise AssertionError(f"{user} logged in at {node}:{port}")


ATTEMPTS = {2379: try_etcd, 2380: try_etcd, 5432: try_logins, 6432: try_logins, 8008: try_routes, 8009: try_routes}


def try_everything(site):
    for node in site.cluster.nodes:
        ports = open_ports(node) - {22}
        assert ports == {2379, 2380, 8008} | ({6432, 8009} if node.witness else {5432}), (node, ports)
        for port in ports:
            ATTEMPTS[port](site, node, port)


def state(site):
    cluster = site.cluster
    return ([cluster.key(name) for name in ("config", "leader", "failover", "history")], cluster.etcd("get", "x"),
            site.ctl("operations"), [node.postmaster() for node in cluster.data])


def seen_in(site, files):
    return set().union(*(site.secrets_in(file.read_bytes()) for file in files))


@case("machines-closed")
def machines_closed(context):
    """A neighbor without credentials changes nothing and reads no secret, and the traffic has no password or row."""
    site = Site(context)
    cluster = site.cluster
    site.add_pooler(cluster.witness)
    first, second = roles(cluster)
    first.sql(f"create table load (node text, lane int, number bigint, secret text default '{ROW}',"
              " primary key (node, lane, number)); grant select on load to app")
    writer = context.load()

    with capture(cluster.nodes, site.scratch) as files:
        site.ctl(f"edit-config --force -p 'archive_command=true {SETTING}'")
        site.ctl(f"switchover --force --candidate {second}")
        assert cluster.wait_leader(other_than=first) is second
        writer.wait_writes()
        cluster.wait_sync(standby=first)
        assert ROW in site.shell(
            f"PGPASSWORD=app psql -h {cluster.witness.ip} -p 6432 -c 'table load limit 1' postgres app")
        assert SETTING in site.patronictl("show-config")
        site.patronictl("switchover", "--force", "--candidate", first.name)
        assert cluster.wait_leader(other_than=second) is first
        writer.wait_writes()
        wait_for("a healthy report", lambda: cluster.witness.shell("pgvigilctl doctor"), 60, 1)
    assert seen_in(site, files) == set()
    for port in (2379, 2380, 5432, 8008):
        assert run("tcpdump", "-c", "1", "-nr", str(files[0]), f"port {port} and greater 200"), f"no traffic on {port}"

    before = state(site)
    Neighbor(cluster).call(try_everything, site)
    assert state(site) == before
    assert not any(site.secrets_in(node.logs().encode()) & set(site.passwords) for node in cluster.nodes)

    # The control: the same search finds what is sent in clear.
    site.ctl("edit-config --force -s 'postgresql.pg_hba=[host all all all password, hostssl replication all all md5]'")
    with capture(cluster.nodes, site.scratch) as files:
        assert request((first.ip, 8008), None, "POST", "/reload", Authorization=f"Basic {site.basic()}")[0] == 403
        wait_for("the secrets in the capture", lambda: second.shell(
            f"PGPASSWORD=$(cat /etc/pgvigil/member/superuser.password) psql -c 'table load limit 1'"
            f" 'host={first.ip} user=postgres sslmode=disable'")
            and seen_in(site, files) == {"basic", "superuser", "row"}, 30, 0.5)
    context.settle()


def served_certificate(node, port):
    """In DER. With TLS 1.3, etcd rejects a client without a certificate only after it has shown its own."""
    with socket.create_connection((node.ip, port), 5) as plain:
        if port in (5432, 6432):
            plain.sendall(bytes.fromhex("0000000804d2162f"))  # SSLRequest
            assert plain.recv(1) == b"S"
        with unverified().wrap_socket(plain) as secure:
            return secure.getpeercert(binary_form=True)


def servers_of(cluster):
    return [(node.postmaster(), node.pids(r"^\S*(etcd|pgbouncer) ")) for node in cluster.nodes]


@case("machines-add-and-renew")
def machines_add_and_renew(context):
    """After a false start, init's commands add a member by host name, and renew certificates without a restart."""
    site = Site(context, mistakes=True)
    cluster = site.cluster
    site.add_pooler(cluster.witness)
    writer = context.load()
    third = Machine(cluster, "n3", 3, False)
    third.create()
    third.start()
    cluster.nodes.insert(2, third)
    third.wait_booted()
    try:
        site.write_member(f"n3={site.admin.ip}")
        raise AssertionError("two members got one address")
    except CommandFailed as error:
        assert site.admin.ip in error.said, error
    site.shell(printed_commands(site.write_member("n3=n3")))
    wait_for("n3 to stream", lambda: third.rest("/replica?replication_state=streaming")[0] == 200, 90, 0.5)

    servers, failures = servers_of(cluster), len(writer.failures)
    site.shell(printed_commands(site.shell("pgvigilctl init demo --renew --days 900")))
    for node in cluster.nodes:
        node.shell(f"systemctl reload {node.unit}")
    for node in cluster.nodes:
        ports = [8008, *[5432] * (not node.witness), *[2379, 2380] * (node in cluster.voters)]
        folders = dict.fromkeys(ports, f"{node}/member")
        for port, folder in (folders | ({6432: "p/pooler"} if node.witness else {})).items():
            renewed = ssl.PEM_cert_to_DER_cert(site.shell(f"cat demo/{folder}/tls.crt"))
            wait_for(f"the new certificate at {node}:{port}",
                     lambda n=node, p=port, r=renewed: served_certificate(n, p) == r, 30, 0.3)
    writer.wait_writes()
    assert len(writer.failures) == failures
    assert servers_of(cluster) == servers
    wait_for("a healthy report", lambda: site.ctl("doctor"), 60, 1)
    context.settle()


def edit_file(node, path, change):
    content = yaml.safe_load(node.shell(f"cat {path}"))
    change(content)
    node.shell(f"cat >{path}", stdin=yaml.safe_dump(content))


def replace_machine(site, new, name, number, arguments):
    """Follows what init prints. The object of the former machine, which the writer has too, becomes the new one."""
    cluster, former = site.cluster, new.name
    new.remove()
    new.name, new.ip, new.first_ip = name, f"{cluster.subnet}.{number}", None
    new.create()
    new.start()
    new.wait_booted()
    said = site.write_member(f"{name}={new.ip} {arguments}")
    assert not site.secrets_in(said.encode())
    site.shell(printed_commands(said))
    entry = yaml.safe_load(re.findall(r"^    - ({name: .*)$", said, re.MULTILINE)[0])
    restart, *others = re.findall(r'run "((?:systemctl reload|pgvigilctl remove-member) .*?)"', said)
    for node in cluster.nodes:
        if node is not new:
            edit_file(node, node.config_path, lambda config: config["pgvigil"]["etcd"].update(members=[
                entry if voter["name"] == former else voter for voter in config["pgvigil"]["etcd"]["members"]]))
            node.shell(restart.replace("pgvigil &&", "pgvigil-witness &&") if node.witness else restart)
            wait_for(f"a sidecar on {node} that knows {new}", lambda n=node: any(
                new.ip in member.get("etcd_url", "")
                for member in n.rest("/patroni?details=1")[1]["details"]["members"]), 30, 0.3)
    for command in others:
        wait_for("the removal", lambda c=command: site.shell(f"{c} --force"), 60, 1)
    for line in re.findall(r"^    (members: .*)$", said, re.MULTILINE):
        edit_file(site.admin, "/etc/pgvigil/pooler.yml", lambda config, new=line: config.update(yaml.safe_load(new)))
        site.shell("systemctl reload pgvigil-pooler")
    cluster.wait_three_voters(90)
    wait_for("a healthy report", lambda: site.shell("pgvigilctl doctor"), 90, 1)


def break_and_repair_files(site, standby):
    """The reload, the alarm and systemd name the cause, before and after a restart."""
    def status():
        return standby.shell("systemctl show -P StatusText pgvigil")

    password = "/etc/pgvigil/member/rewind.password"
    standby.shell(f"cp {standby.config_path} /root/kept; echo 'tags: [' >>{standby.config_path}")
    standby.shell("! systemctl reload pgvigil 2>&1")
    assert "pgvigil.yml: line" in status()
    wait_alarm(standby, "restart-would-fail", "at line")
    assert "pgvigil.yml: line" in site.shell(f"! pgvigilctl reload --force {standby} 2>&1")
    standby.shell(f"cat /root/kept >{standby.config_path}; systemctl reload pgvigil")
    wait_no_alarms(standby)
    assert status() == ""

    standby.shell(f"chown root: {password}")
    wait_alarm(standby, "restart-would-fail", "rewind.password_file (Permission denied)")
    standby.shell("systemctl restart pgvigil")
    wait_for("the cause in systemd", lambda: re.match(f"cannot start: .*{password}", status()), 30, 0.3)
    standby.shell(f"chown postgres: {password}")
    wait_for("the standby", lambda: standby.rest("/sync")[0] == 200, 90, 0.5)
    assert status() == ""


def lose_primary_under_a_session(site, primary):
    """The guide's URI ends a session on the lost machine, and finds the next primary."""
    uri, = re.findall(r"^postgresql://.*", (REPOSITORY / "docs/install/machines.md").read_text(), re.MULTILINE)
    uri = uri.replace("10.0.0.", f"{site.cluster.subnet}.").replace("/app?", "/postgres?")
    psql = f"cd demo; PGPASSWORD=app psql '{uri}' -Atc"
    site.shell(f"({psql} 'select pg_sleep(600)' || touch /root/ended) >/dev/null 2>&1 &")
    wait_for("the session", lambda: primary.sql("select from pg_stat_activity where wait_event = 'PgSleep'"), 30, 0.2)
    primary.cut()
    wait_for("the end of the session", lambda: site.shell("ls ended"), 20, 0.5)
    wait_for("the next primary", lambda: site.shell(f"{psql} 'select pg_is_in_recovery()'") == "f", 60, 0.5)
    primary.kill()


@case("machines-replace")
def machines_replace(context):
    """On second addresses, and after later changes and mistakes, replaced machines are like their predecessors."""
    site = Site(context, second_addresses=True)
    cluster = site.cluster
    first, second = cluster.data
    site.add_pooler(first)
    context.load()
    break_and_repair_files(site, roles(cluster)[1])

    for node in cluster.data:
        node.shell("echo new-password >/etc/pgvigil/member/restapi.password; systemctl reload pgvigil")
    assert "accepted on n1,n2 but not on w" in site.shell("! pgvigilctl doctor")
    witness = cluster.witness
    replace_machine(site, witness, "v", 29, "--replace w")
    assert request((witness.ip, 8008), unverified(), "GET", "/config", Authorization=f"Basic {site.basic()}")[0] == 401
    assert witness.shell("cd /etc/pgvigil/member; echo *.password") == "restapi.password"

    if cluster.wait_leader() is first:
        site.shell("pgvigilctl switchover --force --candidate n2")
    assert cluster.wait_leader(other_than=first) is second
    cluster.wait_sync(standby=first)
    lose_primary_under_a_session(site, second)
    replace_machine(site, second, "n2", 22, "")
    site.shell("pgvigilctl switchover --force --candidate n2")
    wait_for("the pooler at the new machine",
             lambda: second.rest("/patroni?details=1")[1]["details"].get("poolers"), 30, 0.5)
    assert context.settle() is second


def change_packages(site, writer, install):
    """The steps of docs/upgrading.md. Returns the versions of pgvigil and etcd that then run."""
    primary, standby = roles(site.cluster)
    for node in (site.cluster.witness, standby, primary):
        servers = node.pids(r"^\S*(etcd|pgvigil-sidecar) ")
        node.shell(install)
        node.shell(f"pgvigil-sidecar {'--witness' * node.witness} --check-config {node.config_path}")
        assert node.pids(r"^\S*(etcd|pgvigil-sidecar) ") == servers, "the package has restarted the member"
        node.shell(f"systemctl restart {node.unit}")
        wait_for(f"{node} to be ready", lambda n=node: n.rest("/readiness")[0] == 200, 90, 0.5)
        wait_for("a synchronous standby", lambda: "Sync Standby" in site.shell("pgvigilctl list"), 90, 0.5)
        writer.wait_writes()
    assert site.cluster.wait_leader() is standby
    statuses = json.loads(site.cluster.etcd("endpoint", "status", "--cluster", "-w", "json"))
    assert len(statuses) == 3
    return ({re.findall(r"start: pgvigil-sidecar (\S+)", node.logs())[-1] for node in site.cluster.nodes},
            {status["Status"]["version"] for status in statuses})


def crash_primary(site, writer):
    primary, standby = roles(site.cluster)
    os.kill(primary.postmaster(), signal.SIGKILL)
    assert site.cluster.wait_leader(other_than=primary) is standby
    writer.wait_writes()
    site.cluster.wait_sync(standby=primary)


@case("machines-upgrade-and-return")
def machines_upgrade_and_return(context):
    """A cluster from the last release's package and init follows the changelog's steps under load, and returns."""
    release = released.V1_2_0
    site = Site(context, earlier=released.package(release, scratch(context)))
    cluster, writer = site.cluster, context.load()

    def holds_commits(value):
        return all(node.sql("select setting from pg_settings where name = 'pgvigil.hold_commits'") == value
                   for node in cluster.data)

    def etcd_of(program):
        return {site.shell(f"{program} --version").split()[2]}

    versions, etcd = change_packages(site, writer, INSTALL)
    assert versions == {site.shell("pgvigil-sidecar --version").split()[-1]} != {release.name}
    assert etcd == etcd_of("/usr/lib/pgvigil/etcd") != etcd_of("/usr/bin/etcd")
    assert holds_commits([("on",)])
    site.ctl("edit-config --force -s failsafe_mode=true")
    wait_for("the failsafe key", lambda: set(json.loads(cluster.key("failsafe"))) == {"n1", "n2"}, 30, 0.5)

    site.shell(printed_commands(site.shell("pgvigilctl init demo --renew")))
    site.shell(f"openssl x509 -noout -checkend {3000 * 86400} -in demo/n2/member/tls.crt")
    site.ctl("reload --force")
    renewed = ssl.PEM_cert_to_DER_cert(site.shell("cat demo/n2/member/tls.crt"))
    wait_for("the new certificate", lambda: served_certificate(cluster.data[1], 5432) == renewed, 30, 0.3)
    wait_for("a healthy report", lambda: site.ctl("doctor"), 60, 1)
    crash_primary(site, writer)

    site.ctl("edit-config --force -p pgvigil.hold_commits=off")
    wait_for("the former behavior", lambda: holds_commits([("off",)]), 30, 0.5)

    site.ctl("edit-config --force -s failsafe_mode=false")
    assert change_packages(site, writer, INSTALL_EARLIER) == ({release.name}, etcd_of("/usr/bin/etcd"))
    assert holds_commits([])
    wait_for("a healthy report", lambda: site.ctl("doctor"), 60, 1)
    crash_primary(site, writer)
    context.settle()
