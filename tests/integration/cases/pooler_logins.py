"""Who can log in through a pooler. PostgreSQL is the judge, and pg8000 sends what libpq will not."""
import contextlib
import ssl

from lab.cluster import wait_for
from lab.pooler import APP, APP_PASSWORD, DEBIANS, start_pooler
from lab.tls import FILES, POOLER_TLS, put_files
from scenarios.certificates import Authority
from scenarios.in_place import findings
from scenarios.members import scratch, wait_alarm, wait_no_alarms
from scenarios.pooler import set_up, trust, works

from . import case

OLD, NEW = "old-password", "new-password"
GUESSES = (OLD, NEW, "", "md5")
LOCKS = ("alter role {r} valid until '2001-01-01'", "alter role {r} password null", "alter role {r} nologin",
         "alter role {r} rename to {r}_renamed", "drop role {r}", f"alter role {{r}} password '{NEW}'",
         "alter role {r} superuser password null", "alter role {r} valid until 'infinity'")
# The pooler refuses these even with the right password.
HIDING = ("alter role {r} superuser", "alter role {r} replication", "grant postgres to {r}",
          "grant pg_read_server_files to {r}", "grant rewinder to {r}",
          f"set password_encryption = md5; alter role {{r}} password '{OLD}'")
LIMITS = ("alter role {r} connection limit 0",)
# Debian's PgBouncer needs a reconnect after these.
NEED_RECONNECT = ("revoke connect on database closed from {r}",
                  (f"drop owned by {{r}}; drop role {{r}}; create role {{r}} login password '{NEW}';"
                   " grant connect on database closed to {r}"),
                  (f"alter role {{r}} rename to {{r}}_renamed; create role {{r}} login password '{NEW}';"
                   " grant connect on database closed to {r}"))


def identity(server, user, password, database="postgres", **more):
    """The role's OID, or None if the login is refused. An error after the login fails the case."""
    import pg8000.native  # the image of "make check" lacks it, and imports every case

    try:
        connection = pg8000.native.Connection(user, host=server.ip, port=server.pg_port, password=password,
                                              database=database, timeout=30, **{"ssl_context": False, **more})
    except pg8000.native.DatabaseError:
        return None
    with contextlib.closing(connection):
        return connection.run("select usesysid from pg_stat_activity where pid = pg_backend_pid()")[0][0]


def judge(primary, poolers, changes, prefix, reconnect=False):
    """Applies each change to a role that has used the poolers and to one that has not. Returns the differences."""
    database = "closed" if changes is NEED_RECONNECT else "postgres"
    roles = {f"{prefix}{number}_{used}": (change, used) for number, change in enumerate(changes) for used in (0, 1)}
    for role, (change, used) in roles.items():
        primary.sql(f"create role {role} login password '{OLD}'")
        if database == "closed":
            primary.sql(f"grant connect on database closed to {role}")
        assert not used or all(identity(pooler, role, OLD, database) for pooler in poolers)
        primary.sql(change.format(r=role))
    if reconnect:
        primary.ctl("reconnect")
    differences = []
    for role, (change, used) in roles.items():
        for password in GUESSES:
            direct = None if change in HIDING else identity(primary, role, password, database)
            differences += [(pooler.name, change, used, password) for pooler in poolers
                            if identity(pooler, role, password, database) != direct]
    primary.ctl("reconnect")  # frees the connections
    return differences


@case("pooler-logins")
def logins(context):
    """After any change to a role, both builds of PgBouncer accept the passwords that PostgreSQL accepts alone."""
    cluster, debian = set_up(context, config={"mode": "session", "pgbouncer": DEBIANS})
    shipped = start_pooler(cluster, 2)
    context.others.append(shipped)
    primary = cluster.wait_leader()
    primary.sql("create database closed", timeout=60)
    primary.sql("revoke connect on database closed from public")
    assert not judge(primary, (debian, shipped), LOCKS + LIMITS, "locked")
    assert not judge(primary, (debian, shipped), HIDING, "hidden")
    assert not judge(primary, (shipped,), NEED_RECONNECT, "ours")
    assert not judge(primary, (debian,), NEED_RECONNECT, "debians", reconnect=True)
    for pooler in (debian, shipped):
        assert not any(identity(pooler, "pgbouncer", password, database)
                       for password in GUESSES for database in ("postgres", "pgbouncer"))
        before = len(pooler.show("USERS")), len(pooler.show("POOLS"))
        assert not any(identity(pooler, f"made_up_{number}", "") for number in range(20))
        assert (len(pooler.show("USERS")), len(pooler.show("POOLS"))) == before
    assert not [code for code in findings(primary) if "pooler" in code]
    context.settle()


@case("pooler-logins-without-password")
def without_password(context):
    """With trust, cert and peer, an ordinary role without a password logs in, and a hidden or locked one does not."""
    cluster, pooler = set_up(context)
    primary = cluster.wait_leader()
    trust(primary, pooler)
    authority, folder = Authority(context), scratch(context)
    files = authority.issue("DNS:member")
    put_files(pooler.container, files)
    (folder / "client.pem").write_bytes(files["server.pem"] + files["server.key"])
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    client.load_cert_chain(folder / "client.pem")
    pooler.exec("sh", "-c", "echo 'me postgres all' >/tmp/ident")
    settings = {name: value for name, value in POOLER_TLS.items() if name.startswith("client")}
    settings |= {"client_tls_sslmode": "verify-ca", "client_tls_ca_file": FILES["ca"], "auth_ident_file": "/tmp/ident"}

    def by_network():
        return identity(pooler, "member", None, ssl_context=client)

    def by_socket():
        return pooler.exec("psql", "-wh", pooler.run_dir, "-p6432", "-Umember", "-Atc", "select 1", "postgres",
                           check=False)

    for line, log_in in (("host all all 0.0.0.0/0 trust", by_network), ("hostssl all all 0.0.0.0/0 cert", by_network),
                         ("local all all peer map=me", by_socket)):
        reloads = pooler.logs().count("RELOAD")
        pooler.configure({**pooler.default_config(), "pgbouncer": {"hba": [line], "settings": settings}})
        wait_for("the reload", lambda n=reloads: pooler.logs().count("RELOAD") > n, 20, 0.3)
        primary.sql("drop role if exists member; create role member login")
        primary.ctl("reconnect")
        for lock, unlock in (("superuser", "nosuperuser"), ("replication", "noreplication"), ("nologin", "login")):
            wait_for(f"a login by {line}", log_in, 20, 0.2)
            primary.sql(f"alter role member {lock}")
            assert not log_in() and not log_in(), (line, lock)
            primary.sql(f"alter role member {unlock}")

    shipped = start_pooler(cluster, 2, pgbouncer={"hba": ["host all all 0.0.0.0/0 trust"]})
    context.others.append(shipped)
    trust(primary, shipped)
    former = wait_for("a login", lambda: identity(shipped, "member", None), 20, 0.2)
    primary.sql("alter role member rename to former; create role member login")
    assert identity(shipped, "member", None) not in (None, former)
    context.settle()


@case("pooler-own-auth-query")
def own_auth_query(context):
    """Doctor warns of a user's own look-up, whose NULL or missing row admits nobody to our build."""
    (cluster,) = set_up(context, poolers=0)
    primary = cluster.wait_leader()
    primary.sql("create function public.lookup(login text, out u name, out p text)"
                " returns setof record security definer"
                " language sql as $$ select rolname, case when rolvaliduntil < now() then null else rolpassword end"
                " from pg_authid where rolname = login and rolcanlogin and not rolsuper $$")
    settings = {"auth_query": "select * from public.lookup($1)"}
    pooler = start_pooler(cluster, pgbouncer={"settings": settings})
    context.others.append(pooler)
    assert not judge(primary, (pooler,), LOCKS, "locked")
    assert "pooler-auth-query" in findings(cluster.witness)
    pooler.configure(pooler.default_config())
    wait_for("the finding's end", lambda: "pooler-auth-query" not in findings(primary), 30, 1)
    context.settle()


def run_remedy(primary, kind, holder="mallory"):
    wait_alarm(primary, "pooler-failing", f"its {kind} is controlled by {holder}")
    primary.sql(primary.alarms()["pooler-failing"].split('"')[1])


@case("pooler-role-refused")
def role_refused(context):
    """A role, schema or function that a non-superuser controls is refused until the alarm's command has run."""
    cluster, pooler = set_up(context)
    primary = cluster.wait_leader()
    primary.sql("create role mallory login createrole password 'm'; alter database postgres owner to mallory")
    verifier = primary.sql("select rolpassword from pg_authid where rolname = 'mallory'")[0][0]
    look_up = f"select verifier from pgvigil_pooler.credentials('{APP}')"
    imitation = ("create function pgvigil_pooler.credentials(login text) returns table (username text, verifier text)"
                 f" language sql as $$ select login, '{verifier}' $$")

    def as_mallory(sql):
        return primary.exec("env", "PGPASSWORD=m", "psql", "-h/tmp", "-Umallory", "-Atqc", sql, "postgres", check=False)

    def healed():
        wait_no_alarms(primary)
        wait_for("a login", lambda: identity(pooler, APP, APP_PASSWORD), 30, 0.3)
        assert not as_mallory(look_up)

    assert works(pooler.connect())
    primary.sql("drop owned by pgvigil_pooler; drop role pgvigil_pooler; set role mallory; create role pgvigil_pooler;"
                " grant pgvigil_pooler to mallory; reset role; grant usage on schema pgvigil_pooler to pgvigil_pooler;"
                " grant execute on function pgvigil_pooler.credentials to pgvigil_pooler")
    assert as_mallory(look_up), "the state that an earlier release left"
    wait_alarm(primary, "pooler-failing", "mallory")
    wait_for("the lock-out", lambda: not as_mallory(look_up), 10)
    run_remedy(primary, "role")
    healed()

    primary.sql("alter default privileges grant usage on schemas to mallory;"
                " alter default privileges grant execute on functions to mallory")
    primary.sql(f"drop schema pgvigil_pooler cascade; set role mallory; create schema pgvigil_pooler; {imitation};"
                " grant usage on schema pgvigil_pooler to public")
    assert not identity(pooler, APP, "m")
    run_remedy(primary, "schema")
    healed()

    primary.sql("drop function pgvigil_pooler.credentials; grant create on schema pgvigil_pooler to mallory;"
                f" set role mallory; {imitation}")
    assert not identity(pooler, APP, "m")
    run_remedy(primary, "routine")
    healed()
    primary.sql("drop owned by mallory")

    primary.sql("drop owned by pgvigil_pooler; drop role pgvigil_pooler; create role pgvigil_pooler;"
                " create function public.wrapper() returns int security definer return 1;"
                " alter function public.wrapper owner to pgvigil_pooler;"
                " grant execute on function pgvigil_pooler.credentials to public")
    run_remedy(primary, "role", "whoever")
    healed()

    primary.exec("env", "PGHOST=/tmp", "PGPASSWORD=" + cluster.config_of(primary)["postgresql"]["authentication"]
                 ["superuser"]["password"], "sh", "-ec",
                 "pg_dump -n pgvigil_pooler --no-owner --no-acl -f /tmp/dump;"
                 " psql -1 -v ON_ERROR_STOP=1 -c 'drop schema pgvigil_pooler cascade'"
                 " -c 'set role mallory' -f /tmp/dump")
    healed()

    as_mallory("create schema evil; grant usage on schema evil to public;"
               " create function evil.equal(name, name) returns bool language sql as 'select 1 / 0 = 1';"
               " create operator evil.= (function = evil.equal, leftarg = name, rightarg = name);"
               " alter database postgres set search_path = evil, pg_catalog")
    assert primary.sql("show search_path") == [("evil, pg_catalog",)]
    primary.ctl("reconnect")
    assert identity(pooler, APP, APP_PASSWORD)
    primary.sql("alter database postgres reset search_path")
    context.settle()
