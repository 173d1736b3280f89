# The chart with its defaults, release db in namespace default; made by `make manifests`.
---
# Source: pgvigil/templates/policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  podSelector: 
    matchLabels: 
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: ["data","witness"]}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: 
              app.kubernetes.io/name: pgvigil
              app.kubernetes.io/instance: db
      ports: 
        - {port: 5432}
        - {port: 8008}
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 5432}
    - ports:
        - {port: 8008}
  egress: 
    - to:
        - podSelector:
            matchLabels: 
              app.kubernetes.io/name: pgvigil
              app.kubernetes.io/instance: db
      ports: 
        - {port: 5432}
        - {port: 8008}
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP} # OpenShift's
        - {port: 5353, protocol: TCP}
    - {}
---
# Source: pgvigil/templates/policy.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  podSelector: 
    matchLabels: 
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: ["controller"]}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: 8008}
  egress:
    - to:
        - podSelector:
            matchLabels: 
              app.kubernetes.io/name: pgvigil
              app.kubernetes.io/instance: db
      ports: 
        - {port: 5432}
        - {port: 8008}
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP} # OpenShift's
        - {port: 5353, protocol: TCP}
    - {}
    # The Kubernetes API, wherever it is: of minikube 8443, of MicroK8s 16443.
    - ports:
        - {port: 443}
        - {port: 6443}
        - {port: 8443}
        - {port: 16443}
---
# Source: pgvigil/templates/policy.yaml
# `helm test`, the rehearsal of a major upgrade, and the pods that wait for a rollout.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: db-jobs
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  podSelector: 
    matchLabels: 
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: ["test","rollout","ready","upgrade-check"]}
  policyTypes: [Ingress, Egress]
  egress: 
    - to:
        - podSelector:
            matchLabels: 
              app.kubernetes.io/name: pgvigil
              app.kubernetes.io/instance: db
      ports: 
        - {port: 5432}
        - {port: 8008}
        - {port: 2379}
        - {port: 2380}
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP} # OpenShift's
        - {port: 5353, protocol: TCP}
    - {}

---
# Source: pgvigil/templates/policy.yaml
# One member may go at a time. The controller exempts a second one if that is safe and a node holds both. Pods that
# a scale-in removes do not count as available.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: db
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  minAvailable: 2
  selector: 
    matchLabels: 
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: ["data","witness"]}
      - {key: pgvigil/budget-exempt, operator: NotIn, values: ["true"]}
      - {key: statefulset.kubernetes.io/pod-name, operator: NotIn, values: ["db-2","db-3","db-4","db-5","db-6","db-7","db-8"]}
---
# Source: pgvigil/templates/policy.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  maxUnavailable: 1
  selector: 
    matchLabels: 
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: ["controller"]}
---
# Source: pgvigil/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
# Only the controller's pods mount its token, and say so themselves.
automountServiceAccountToken: false
---
# Source: pgvigil/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: db-config
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
data:
  data.yml: |
    scope: "db"
    log: {level: info, type: json}
    restapi:
      listen: "*:8008"
      authentication: {username: pgvigil}
    postgresql:
      listen: "*:5432"
      data_dir: /var/lib/postgresql/data/pgdata
      use_unix_socket: true
      parameters: {unix_socket_directories: /var/run/postgresql}
      authentication:
        superuser: {username: postgres}
        replication: {username: replicator}
        rewind: {username: rewinder}
    pgvigil:
      guard:
        postgres_socket: /run/pgvigil/postgres.sock
        etcd_socket: /run/pgvigil/etcd.sock
      roles_file: /etc/pgvigil/roles/roles.json
      tls: 
        mode: auto
        cert: /etc/pgvigil/tls/tls.crt
        key: /etc/pgvigil/tls/tls.key
        ca: /etc/pgvigil/tls/ca.crt
        restapi: true
      cpu_limited: false
      etcd: 
        data_dir: /var/lib/etcd/data
        members:
          - name: db-0
            peer_url: http://db-0.db.default.svc.cluster.local:2380
            client_url: http://db-0.db.default.svc.cluster.local:2379
            api_url: http://db-0.db.default.svc.cluster.local:8008
          - name: db-1
            peer_url: http://db-1.db.default.svc.cluster.local:2380
            client_url: http://db-1.db.default.svc.cluster.local:2379
            api_url: http://db-1.db.default.svc.cluster.local:8008
          - name: db-witness
            peer_url: http://db-witness.db.default.svc.cluster.local:2380
            client_url: http://db-witness.db.default.svc.cluster.local:2379
            api_url: http://db-witness.db.default.svc.cluster.local:8008
    bootstrap:
      dcs: 
        maximum_lag_on_failover: 1048576
        postgresql:
          parameters:
            max_connections: 100
            shared_buffers: 128MB
          pg_hba:
          - local all postgres peer
          - local all all scram-sha-256
          - host replication replicator all scram-sha-256
          - 'host all rewinder all scram-sha-256 # hostssl with require_client_tls'
          - 'host all postgres all scram-sha-256 # hostssl with require_client_tls'
          - 'host all all all scram-sha-256 # hostssl with require_client_tls'
          use_pg_rewind: true
          use_slots: true
        synchronous_mode: true
        ttl: 10
      post_bootstrap: /bin/sh /etc/pgvigil/first.sh
  witness.yml: |
    scope: "db"
    log: {level: info, type: json}
    restapi:
      listen: "*:8008"
      authentication: {username: pgvigil}
    pgvigil:
      guard:
        etcd_socket: /run/pgvigil/etcd.sock
      tls: 
        mode: auto
        cert: /etc/pgvigil/tls/tls.crt
        key: /etc/pgvigil/tls/tls.key
        ca: /etc/pgvigil/tls/ca.crt
        restapi: true
      state_dir: /var/lib/etcd/pgvigil
      etcd: 
        data_dir: /var/lib/etcd/data
        members:
          - name: db-0
            peer_url: http://db-0.db.default.svc.cluster.local:2380
            client_url: http://db-0.db.default.svc.cluster.local:2379
            api_url: http://db-0.db.default.svc.cluster.local:8008
          - name: db-1
            peer_url: http://db-1.db.default.svc.cluster.local:2380
            client_url: http://db-1.db.default.svc.cluster.local:2379
            api_url: http://db-1.db.default.svc.cluster.local:8008
          - name: db-witness
            peer_url: http://db-witness.db.default.svc.cluster.local:2380
            client_url: http://db-witness.db.default.svc.cluster.local:2379
            api_url: http://db-witness.db.default.svc.cluster.local:8008
        stop_patience: 100
    bootstrap: {dcs: {"ttl":10}}
  first.sh: |
    #!/bin/sh
    # post_bootstrap, in the PostgreSQL container; $1 is a connection string. It runs again after a failure, so each part
    # checks whether it is done. The init SQL records that in its own transaction. The value "partial" survives only if
    # the init SQL commits by itself and then fails; the next attempt then recreates the database. Only superusers can
    # connect before the init SQL has succeeded, so it holds no application data. Our own SQL searches only
    # pg_catalog, because an imported database can have functions that would take the place of built-in ones.
    set -eu
    
    has() {
      if [ -e "/etc/pgvigil/$1" ]; then echo true; else echo false; fi
    }
    
    if [ -e /etc/pgvigil/app ]; then
      user=$(cat /etc/pgvigil/app/user)
      case $user in postgres | replicator | rewinder)
        echo "the application's Secret: the user name $user is reserved; choose another" >&2
        exit 1 ;;
      esac
      # A Secret from before the values were corrected would lead to an empty database beside the imported one.
      login="database $(cat /etc/pgvigil/app/dbname) and role $user"
      if [ -e /etc/pgvigil/import-login ] && [ "$login" != "$(cat /etc/pgvigil/import-login)" ]; then
        echo "the Secret <release>-app names $login, but the import is for $(cat /etc/pgvigil/import-login);" \
          "delete the Secret, and the controller creates it again" >&2
        exit 1
      fi
      # \password reads the password twice, and sends only a verifier. Its prompts are of no interest.
      password=$(tr -d '\r\n' </etc/pgvigil/app/password)
      said=$(printf '%s\n%s\n' "$password" "$password" | psql -X -q -v ON_ERROR_STOP=1 -v name="$user" -f /dev/fd/3 "$1" 2>&1 3<<'SQL'
    \encoding UTF8
    SET search_path = pg_catalog;
    SET log_statement = 'none';
    SET log_min_duration_statement = -1;
    SET log_min_error_statement = 'panic';
    SET pg_stat_statements.track_utility = off;
    SET track_activities = off;
    SELECT format('CREATE ROLE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'name') \gexec
    \password :"name"
    ALTER ROLE :"name" LOGIN;
    SQL
      ) || { printf '%s\n' "$said" >&2; exit 1; }
    fi
    
    psql -X -q -v ON_ERROR_STOP=1 -v has_app="$(has app)" -v has_superuser_sql="$(has superuser.sql)" \
      -v has_init_sql="$(has init.sql)" -v imported="$(has import-into-app)" "$1" <<'SQL'
    SET search_path = pg_catalog;
    \if :has_app
    -- Creates the application's database and connects to it. The options and extensions of its entry in
    -- `databases` are used as in sidecar/postgres/declared/sql.c. An extension that fails does not stop the bootstrap;
    -- the sidecar retries and reports it.
    \set name `cat /etc/pgvigil/app/user`
    \set db `cat /etc/pgvigil/app/dbname`
    \set databases `cat /etc/pgvigil/databases.json`
    \encoding UTF8
    SELECT format('DO %L', format('BEGIN RAISE USING MESSAGE = %L; END',
        format('the import did not create database %I; set postgresql.database as it was during the import', :'db')))
      WHERE :imported AND NOT EXISTS (SELECT FROM pg_database WHERE datname = :'db') \gexec
    SELECT format('DROP DATABASE %I WITH (FORCE)', datname)
      FROM pg_database d JOIN pg_db_role_setting s ON s.setdatabase = d.oid AND s.setrole = 0
      WHERE datname = :'db' AND datconnlimit = 0 AND 'pgvigil.first=partial' = ANY (setconfig) \gexec
    SELECT coalesce((SELECT e FROM json_array_elements(:'databases') e WHERE e->>'name' = :'db'), '{}') AS entry \gset
    SELECT concat(format('CREATE DATABASE %I OWNER %I CONNECTION LIMIT 0', :'db', :'name'),
        ' TEMPLATE ' || quote_ident(coalesce(template, CASE WHEN coalesce(encoding, locale) IS NOT NULL THEN 'template0' END)),
        ' ENCODING ' || quote_literal(encoding),
        ' LOCALE_PROVIDER ' || CASE locale_provider WHEN 'icu' THEN 'icu ICU_' WHEN 'builtin' THEN 'builtin BUILTIN_' ELSE 'libc ' END
          || 'LOCALE ' || quote_literal(locale))
      FROM json_to_record(:'entry') AS e (template text, encoding text, locale text, locale_provider text)
      WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'db') \gexec
    \connect :"db"
    SET search_path = pg_catalog;
    \encoding UTF8
    \set ON_ERROR_STOP off
    SELECT concat(
        CASE WHEN to_regnamespace(quote_ident(target)) IS NULL
          THEN format('CREATE SCHEMA IF NOT EXISTS %I; GRANT USAGE ON SCHEMA %1$I TO PUBLIC; ', target) END,
        format('CREATE EXTENSION IF NOT EXISTS %I SCHEMA %I CASCADE', e.name, target), ' VERSION ' || quote_literal(e.version))
      FROM json_to_recordset(:'entry'::json->'extensions') AS e (name text, schema text, version text),
        LATERAL (SELECT coalesce(e.schema, max(v.schema::text), 'public') FROM pg_available_extension_versions v
          WHERE v.name = e.name) AS t (target) \gexec
    \set ON_ERROR_STOP on
    \else
    SELECT current_database() AS db \gset
    \endif
    
    SELECT current_setting('pgvigil.first', true) IS DISTINCT FROM 'done' AS due,
      :has_superuser_sql OR :has_init_sql AS has_sql \gset
    \if :due
    BEGIN;
    \if :has_sql
    ALTER DATABASE :"db" SET pgvigil.first = 'partial';
    \endif
    RESET search_path;
    \if :has_superuser_sql
    SET log_statement = 'none';
    SET log_min_duration_statement = -1;
    SET log_min_error_statement = 'panic';
    SET pg_stat_statements.track_utility = off;
    SET track_activities = off;
    \ir /etc/pgvigil/superuser.sql
    RESET SESSION AUTHORIZATION;
    RESET ROLE;
    RESET ALL;
    \encoding UTF8
    \endif
    \if :has_init_sql
    SET ROLE :"name";
    \ir /etc/pgvigil/init.sql
    RESET ROLE;
    \endif
    SET search_path = pg_catalog;
    SELECT format('ALTER DATABASE %I SET pgvigil.first = done; ALTER DATABASE %1$I CONNECTION LIMIT %s',
      datname, coalesce(nullif(datconnlimit, 0), -1)) FROM pg_database WHERE datname = :'db' \gexec
    COMMIT;
    \endif
    SQL
  databases.json: "[]"
---
# Source: pgvigil/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: db-settings
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
  annotations:
    pgvigil/revision: "00d93d4516b91d43"
    pgvigil/restore: "none"
    pgvigil/no-source: "true"
    pgvigil/tls: "auto"
    pgvigil/bootstrap: "b33fe8c890f01385"
data:
  config.yml: |
    maximum_lag_on_failover: 1048576
    postgresql:
      parameters:
        max_connections: 100
        shared_buffers: 128MB
      pg_hba:
      - local all postgres peer
      - local all all scram-sha-256
      - host replication replicator all scram-sha-256
      - 'host all rewinder all scram-sha-256 # hostssl with require_client_tls'
      - 'host all postgres all scram-sha-256 # hostssl with require_client_tls'
      - 'host all all all scram-sha-256 # hostssl with require_client_tls'
      use_pg_rewind: true
      use_slots: true
    synchronous_mode: true
    ttl: 10

---
# Source: pgvigil/templates/layout.yaml
# Argo CD applies this first, so a changed singleInstance fails before it reaches a pod. Never add a key.
apiVersion: v1
kind: ConfigMap
metadata:
  name: db-layout
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
  annotations:
    argocd.argoproj.io/sync-wave: "-1"
immutable: true
data:
  singleInstance: "false"

---
# Source: pgvigil/templates/proxy.yaml
# For an HAProxy container in an application's pod (docs/configure/applications.md#a-proxy-in-the-applications-pod). The release itself runs none.
apiVersion: v1
kind: ConfigMap
metadata:
  name: db-proxy
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
data:
  haproxy.cfg: |
    global
      maxconn 1000
      nbthread 1

    # A member keeps its last address while DNS fails.
    resolvers dns
      parse-resolv-conf
      timeout resolve 2s
      hold nx 20d
      hold other 20d
      hold refused 20d
      hold timeout 20d

    defaults
      mode tcp
      retries 0
      timeout connect 2s
      timeout check 3s
      timeout client 24d
      timeout server 24d
      default-server resolvers dns init-addr none resolve-prefer ipv4 resolve-opts allow-dup-ip rise 1

    # Chooses the server for new connections. Addresses are reused, so each check names its member.
    backend leader
      option httpchk
      http-check send meth GET uri /primary hdr Pgvigil-Member %[srv_name] hdr Pgvigil-Scope db
      http-check expect status 200
      server db-0 db-0.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-0.db.default.svc.cluster.local
      server db-1 db-1.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-1.db.default.svc.cluster.local
      server db-2 db-2.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-2.db.default.svc.cluster.local
      server db-3 db-3.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-3.db.default.svc.cluster.local
      server db-4 db-4.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-4.db.default.svc.cluster.local
      server db-5 db-5.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-5.db.default.svc.cluster.local
      server db-6 db-6.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-6.db.default.svc.cluster.local
      server db-7 db-7.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-7.db.default.svc.cluster.local
      server db-8 db-8.db.default.svc.cluster.local:8008 check inter 1s fastinter 100ms downinter 500ms fall 2 check-ssl verify required ca-file /db/ca.crt verifyhost db-8.db.default.svc.cluster.local

    # Finds a member that has been silent for about 5 s. A failed check takes 0.5 to 0.6 s.
    backend alive
      timeout connect 100ms
      server db-0 db-0.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-1 db-1.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-2 db-2.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-3 db-3.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-4 db-4.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-5 db-5.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-6 db-6.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-7 db-7.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10
      server db-8 db-8.db.default.svc.cluster.local:8008 check inter 1s fastinter 500ms downinter 500ms fall 10

    # Only that silence closes sessions.
    listen primary
      bind 127.0.0.1:5432
      tcp-request connection reject unless { nbsrv(leader) eq 1 }
      use-server db-0 if { srv_is_up(leader/db-0) }
      server db-0 db-0.db.default.svc.cluster.local:5432 weight 0 track alive/db-0 on-marked-down shutdown-sessions
      use-server db-1 if { srv_is_up(leader/db-1) }
      server db-1 db-1.db.default.svc.cluster.local:5432 weight 0 track alive/db-1 on-marked-down shutdown-sessions
      use-server db-2 if { srv_is_up(leader/db-2) }
      server db-2 db-2.db.default.svc.cluster.local:5432 weight 0 track alive/db-2 on-marked-down shutdown-sessions
      use-server db-3 if { srv_is_up(leader/db-3) }
      server db-3 db-3.db.default.svc.cluster.local:5432 weight 0 track alive/db-3 on-marked-down shutdown-sessions
      use-server db-4 if { srv_is_up(leader/db-4) }
      server db-4 db-4.db.default.svc.cluster.local:5432 weight 0 track alive/db-4 on-marked-down shutdown-sessions
      use-server db-5 if { srv_is_up(leader/db-5) }
      server db-5 db-5.db.default.svc.cluster.local:5432 weight 0 track alive/db-5 on-marked-down shutdown-sessions
      use-server db-6 if { srv_is_up(leader/db-6) }
      server db-6 db-6.db.default.svc.cluster.local:5432 weight 0 track alive/db-6 on-marked-down shutdown-sessions
      use-server db-7 if { srv_is_up(leader/db-7) }
      server db-7 db-7.db.default.svc.cluster.local:5432 weight 0 track alive/db-7 on-marked-down shutdown-sessions
      use-server db-8 if { srv_is_up(leader/db-8) }
      server db-8 db-8.db.default.svc.cluster.local:5432 weight 0 track alive/db-8 on-marked-down shutdown-sessions

---
# Source: pgvigil/templates/roles.yaml
# The controller adds the passwords and writes the result to the Secret of the same name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: db-roles
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
data:
  roles.json: "{\"application\":{\"keep_existing\":true,\"secret\":{\"key\":\"password\",\"name\":\"db-app\"}},\"databases\":[],\"revision\":\"00d93d4516b91d43\",\"roles\":[]}"

---
# Source: pgvigil/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [pods]
    resourceNames: ["db-0","db-1","db-2","db-3","db-4","db-5","db-6","db-7","db-8"]
    verbs: [delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [list, watch, create]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    resourceNames: ["data-db-0","data-db-1","data-db-2","data-db-3","data-db-4","data-db-5","data-db-6","data-db-7","data-db-8","etcd-db-0","etcd-db-1","etcd-db-2","etcd-db-3","etcd-db-4","etcd-db-5","etcd-db-6","etcd-db-7","etcd-db-8"]
    verbs: [patch, delete]
  # For the pods that a delayed scale-in keeps.
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    resourceNames: [db-0-detached, db-1-detached, db-2-detached, db-3-detached, db-4-detached, db-5-detached, db-6-detached, db-7-detached, db-8-detached]
    verbs: [delete]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [db]
    verbs: [get, list, watch, patch]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [db-witness]
    verbs: [get, list, watch, patch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [db-controller]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [services]
    resourceNames: [db-primary]
    verbs: [list, watch]
  # With `label`, too: a controller of before the change goes on, the next one takes the slices away.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    resourceNames: [db-primary-ipv4, db-primary-ipv6]
    verbs: [patch, delete]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [db-settings]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [db-credentials, db-app, db-ca, db-server, db-client]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [db-source-named]
    verbs: [patch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [db-roles]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: ["db-roles"]
    verbs: [get, patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, list]
---
# Source: pgvigil/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: db-controller}
subjects:
  - {kind: ServiceAccount, name: db-controller, namespace: "default"}

---
# Source: pgvigil/templates/services.yaml
# The pods by name, whether ready or not: they find each other before they are.
apiVersion: v1
kind: Service
metadata:
  name: db
  labels:
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
    pgvigil/members-of: "db"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    pgvigil/member: "true"
  ports:
    - {name: postgres, port: 5432}
    - {name: rest, port: 8008}
    - {name: etcd, port: 2379}
    - {name: etcd-peers, port: 2380}
---
# Source: pgvigil/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: db-primary
  labels: 
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/version: 1.3.0
    helm.sh/chart: pgvigil-1.3.0
  annotations: 
    helm.sh/resource-policy: keep
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  # The label is stricter than the probe, and faster.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    role: "primary"
  ports:
    - {name: postgres, port: 5432, targetPort: 5432}
---
# Source: pgvigil/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: db-replicas
  labels: 
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/version: 1.3.0
    helm.sh/chart: pgvigil-1.3.0
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    role: "replica"
  ports:
    - {name: postgres, port: 5432, targetPort: 5432}
---
# Source: pgvigil/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: db-reads
  labels: 
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/version: 1.3.0
    helm.sh/chart: pgvigil-1.3.0
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  # The controller labels the ready standbys, or else the primary. Readiness removes a stale one while no controller acts.
  selector:
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    pgvigil/reads: "true"
  ports:
    - {name: postgres, port: 5432, targetPort: 5432}

---
# Source: pgvigil/templates/controller.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db-controller
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  replicas: 2
  revisionHistoryLimit: 2
  # Where there are as many nodes as controllers one more would find none.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pgvigil
        app.kubernetes.io/instance: db
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: "1.3.0"
        istio.io/dataplane-mode: "none"
        sidecar.istio.io/inject: "false"
        app.kubernetes.io/component: controller
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: tmp
        linkerd.io/inject: disabled
    spec:
      serviceAccountName: db-controller
      automountServiceAccountToken: true
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      securityContext: 
        runAsNonRoot: true
        fsGroup: 999
        runAsGroup: 999
        runAsUser: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # A drain of the primary's node, or its loss, moves no controller at the same time, where there are nodes enough.
      
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: 
                matchLabels: 
                  app.kubernetes.io/name: pgvigil
                  app.kubernetes.io/instance: db
                matchExpressions:
                  - {key: app.kubernetes.io/component, operator: In, values: ["controller"]}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 50
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: 
                  matchLabels: 
                    app.kubernetes.io/name: pgvigil
                    app.kubernetes.io/instance: db
                  matchExpressions:
                    - {key: app.kubernetes.io/component, operator: In, values: ["data"]}
      
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      containers:
        - name: controller
          image: pgvigil/controller:1.3.0
          imagePullPolicy: Never
          env:
            - {name: PGVIGIL_RELEASE, value: "db"}
            - name: PGVIGIL_POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: PGVIGIL_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: PGVIGIL_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - {name: PGVIGIL_LABEL_KEY, value: "role"}
            - {name: PGVIGIL_LABEL_PRIMARY, value: "primary"}
            - {name: PGVIGIL_LABEL_REPLICA, value: "replica"}
            - {name: PGVIGIL_ROUTING, value: label}
            - {name: PGVIGIL_POSTGRES_PORT, value: "5432"}
            - {name: PGVIGIL_CERTIFICATES, value: "auto"}
            - {name: PGVIGIL_CLUSTER_DOMAIN, value: cluster.local}
            - name: PGVIGIL_ETCD3_HOSTS
              value: db-0.db.default.svc.cluster.local:2379,db-1.db.default.svc.cluster.local:2379,db-witness.db.default.svc.cluster.local:2379
            - {name: PGVIGIL_ETCD3_PROTOCOL, value: auto}
            
            - {name: PGVIGIL_APP_DATABASE, value: "app"}
            - {name: PGVIGIL_APP_USER, value: "app"}
            - {name: PGVIGIL_READ_SERVICE, value: "true"}
            - {name: PGVIGIL_ROLES, value: "true"}
            - {name: PGVIGIL_WATCH_NODES, value: "false"}
            - {name: PGVIGIL_LOG_LEVEL, value: info}
          ports:
            - {name: rest, containerPort: 8008}
          livenessProbe:
            httpGet: {path: /healthz, port: rest}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: rest}
            periodSeconds: 2
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 64Mi
            requests:
              cpu: 50m
              memory: 16Mi
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            
      volumes:
        - name: tmp
          emptyDir: {sizeLimit: 16Mi}
        

---
# Source: pgvigil/templates/ready.yaml
# Helm's --wait, Flux and Argo CD cannot tell when a StatefulSet with OnDelete is up to date. They wait for this
# Deployment instead, whose pod starts once the cluster runs this revision and is healthy.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db-ready
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
spec:
  replicas: 1
  revisionHistoryLimit: 0
  # A restore can take hours; the caller has its own timeout.
  progressDeadlineSeconds: 86400
  # The pod of an earlier revision must not answer for a rollback.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
      app.kubernetes.io/component: ready
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pgvigil
        app.kubernetes.io/instance: db
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: "1.3.0"
        istio.io/dataplane-mode: "none"
        sidecar.istio.io/inject: "false"
        app.kubernetes.io/component: ready
      annotations: 
        linkerd.io/inject: disabled
    spec:
      # Also removes the pod from a lost node, where it would block Recreate.
      terminationGracePeriodSeconds: 0
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: 
        runAsNonRoot: true
        fsGroup: 999
        runAsGroup: 999
        runAsUser: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      
      volumes:
        - name: config
          configMap: {name: db-config}
        
        - name: tls
          secret: {secretName: db-client, defaultMode: 0440}
        
      initContainers:
        - name: rollout
          # Each attempt reads the certificates again.
          command: [/bin/sh, -c, 'until pgvigilctl rollout 00d93d4516b91d43 --wait --timeout 60; do sleep 1; done']
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 64Mi
            requests:
              cpu: 10m
              memory: 16Mi
          # It reads etcd, by the file of a data pod, and needs none of the passwords that such a pod has.
          env:
            - {name: PGVIGIL_NAME, value: db-0}
            - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "db-0.db.default.svc.cluster.local:8008"}
            - {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "db-0.db.default.svc.cluster.local:5432"}
            - {name: PGVIGIL_SUPERUSER_PASSWORD, value: unused}
            - {name: PGVIGIL_REPLICATION_PASSWORD, value: unused}
            - {name: PGVIGIL_REWIND_PASSWORD, value: unused}
            - {name: PGVIGIL_RESTAPI_PASSWORD, value: unused}
            
          volumeMounts:
            - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
            
      containers:
        - name: ready
          command: [sleep, infinity]
          readinessProbe:
            exec: {command: [bash, -c, ": </dev/tcp/db-primary/5432"]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 64Mi
            requests:
              cpu: 10m
              memory: 16Mi

---
# Source: pgvigil/templates/witness.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: db-witness
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
  annotations:
    pgvigil/revision: "00d93d4516b91d43"
spec:
  # replicas is left at its default of 1, because the controller replaces the witness by scaling to 0 and back.
  revisionHistoryLimit: 2
  # A new witness waits for the data pods, which Argo CD would soon show as Degraded.
  progressDeadlineSeconds: 86400
  strategy:
    type: RollingUpdate
    # A new template only adds a gated pod. The running witness stays until the controller removes it.
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
      app.kubernetes.io/component: witness
  template: 
    metadata:
      labels:
        app.kubernetes.io/name: pgvigil
        app.kubernetes.io/instance: db
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: "1.3.0"
        istio.io/dataplane-mode: "none"
        sidecar.istio.io/inject: "false"
        app.kubernetes.io/component: witness
        pgvigil/member: "true"
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: run,tmp,etcd
        kubectl.kubernetes.io/default-container: sidecar
        pgvigil/config: "c4aedc07d24d5e3f"
        linkerd.io/inject: disabled
    spec:
      hostname: db-witness
      subdomain: db
      automountServiceAccountToken: false
      enableServiceLinks: false
      # The controller lifts this once both voting data pods have nodes, so that the witness cannot take theirs.
      schedulingGates:
        - name: pgvigil/witness
      terminationGracePeriodSeconds: 120
      securityContext: 
        runAsNonRoot: true
        fsGroup: 999
        runAsGroup: 999
        runAsUser: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: 
                matchLabels: 
                  app.kubernetes.io/name: pgvigil
                  app.kubernetes.io/instance: db
                matchExpressions:
                  - {key: statefulset.kubernetes.io/pod-name, operator: In, values: [db-0, db-1]}
      
      tolerations:
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      initContainers:
        - name: prepare
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          command:
            - /bin/sh
            - -ec
            - |
              cp /usr/local/bin/pgvigil-guard /run/pgvigil/guard
              printf 'root:x:0:0:root:/root:/bin/sh\npostgres:x:%s:%s:PostgreSQL:/var/lib/postgresql:/bin/sh\n' "$(id -u)" "$(id -g)" >/run/pgvigil/passwd
              printf 'root:x:0:\npostgres:x:%s:\n' "$(id -g)" >/run/pgvigil/group
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
        - name: etcd
          image: pgvigil/etcd:1.3.0
          imagePullPolicy: Never
          restartPolicy: Always
          command: [/run/pgvigil/guard, --socket, /run/pgvigil/etcd.sock, --lock, /var/lib/etcd/lock, --no-deadline, --grace, "120"]
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: etcd-peers, containerPort: 2380}
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 96Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
            - {name: tmp, mountPath: /tmp, subPath: etcd}
            - {name: etcd, mountPath: /var/lib/etcd}
            - {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
      containers:
        - name: sidecar
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          command: [pgvigil-guard, --supervise, --grace, "120", --, pgvigil-sidecar, --witness, /etc/pgvigil/pgvigil.yml]
          env:
            - {name: PGVIGIL_NAME, value: db-witness}
            - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "db-witness.db.default.svc.cluster.local:8008"}
            - {name: PGVIGIL_RESTAPI_PASSWORD_FILE, value: /etc/pgvigil/passwords/restapi-password}
            - {name: PGVIGIL_RESTAPI_AUTHENTICATE_CONFIG, value: "true"}
          ports:
            - {name: rest, containerPort: 8008}
          livenessProbe:
            httpGet: {path: /liveness, port: rest, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
            terminationGracePeriodSeconds: 5
          readinessProbe:
            httpGet: {path: "/readiness?mode=sustained", port: rest, scheme: HTTP}
            periodSeconds: 1
            timeoutSeconds: 1
            failureThreshold: 2
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
            - {name: tmp, mountPath: /tmp, subPath: sidecar}
            - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: witness.yml, readOnly: true}
            - {name: etcd, mountPath: /var/lib/etcd}
            - {name: pgvigil-passwords, mountPath: /etc/pgvigil/passwords, readOnly: true}
            - {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        - name: etcd
          emptyDir: {sizeLimit: 2Gi}
        - name: pgvigil-passwords
          secret:
            secretName: db-credentials
            defaultMode: 0444
            items: [{key: restapi-password, path: restapi-password}]
        - name: config
          configMap: {name: db-config}
        
        - name: tls
          secret: {secretName: db-server, defaultMode: 0440}

---
# Source: pgvigil/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
  labels: 
    app.kubernetes.io/name: pgvigil
    app.kubernetes.io/instance: db
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/version: "1.3.0"
    helm.sh/chart: pgvigil-1.3.0
  annotations:
    pgvigil/revision: "00d93d4516b91d43"
    pgvigil/replicas: "2"
    pgvigil/storage: "{\"data\":{\"size\":\"10Gi\",\"storageClass\":\"\"},\"etcd\":{\"size\":\"1Gi\",\"storageClass\":\"\"}}"
spec:
  serviceName: db
  replicas: 2
  podManagementPolicy: Parallel
  # The controller rolls: standbys first, the primary after a switchover.
  updateStrategy: {type: OnDelete}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      app.kubernetes.io/name: pgvigil
      app.kubernetes.io/instance: db
      app.kubernetes.io/component: data
  template: 
    metadata:
      labels:
        app.kubernetes.io/name: pgvigil
        app.kubernetes.io/instance: db
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/version: "1.3.0"
        istio.io/dataplane-mode: "none"
        sidecar.istio.io/inject: "false"
        app.kubernetes.io/component: data
        pgvigil/member: "true"
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: run,tmp,socket,shm
        kubectl.kubernetes.io/default-container: postgres
        pgvigil/config: "c58096a97d7bd441"
        linkerd.io/inject: disabled
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 120
      securityContext: 
        runAsNonRoot: true
        fsGroup: 999
        runAsGroup: 999
        runAsUser: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: 
                matchLabels: 
                  app.kubernetes.io/name: pgvigil
                  app.kubernetes.io/instance: db
                matchExpressions:
                  - {key: app.kubernetes.io/component, operator: In, values: ["data"]}
      
      initContainers:
        - name: prepare
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          command:
            - /bin/sh
            - -ec
            - |
              cp /usr/local/bin/pgvigil-guard /run/pgvigil/guard
              find /usr/local/lib -name 'pgvigil_commit-*.so' -exec cp {} /run/pgvigil/ ';'
              printf 'root:x:0:0:root:/root:/bin/sh\npostgres:x:%s:%s:PostgreSQL:/var/lib/postgresql:/bin/sh\n' "$(id -u)" "$(id -g)" >/run/pgvigil/passwd
              printf 'root:x:0:\npostgres:x:%s:\n' "$(id -g)" >/run/pgvigil/group
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
        - name: etcd
          image: pgvigil/etcd:1.3.0
          imagePullPolicy: Never
          restartPolicy: Always
          command: [/run/pgvigil/guard, --socket, /run/pgvigil/etcd.sock, --lock, /var/lib/etcd/lock, --no-deadline, --grace, "120"]
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: etcd-peers, containerPort: 2380}
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 96Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
            - {name: tmp, mountPath: /tmp, subPath: etcd}
            - {name: etcd, mountPath: /var/lib/etcd}
            - {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
        - name: sidecar
          image: pgvigil/sidecar:1.3.0
          imagePullPolicy: Never
          restartPolicy: Always
          command: [pgvigil-guard, --supervise, --grace, "120", --, pgvigil-sidecar, /etc/pgvigil/pgvigil.yml]
          env:
            - name: PGVIGIL_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: PGVIGIL_RESTAPI_CONNECT_ADDRESS, value: "$(PGVIGIL_NAME).db.default.svc.cluster.local:8008"}
            - {name: PGVIGIL_POSTGRESQL_CONNECT_ADDRESS, value: "$(PGVIGIL_NAME).db.default.svc.cluster.local:5432"}
            - {name: PGVIGIL_SUPERUSER_PASSWORD_FILE, value: /etc/pgvigil/passwords/superuser-password}
            - {name: PGVIGIL_REPLICATION_PASSWORD_FILE, value: /etc/pgvigil/passwords/replication-password}
            - {name: PGVIGIL_REWIND_PASSWORD_FILE, value: /etc/pgvigil/passwords/rewind-password}
            - {name: PGVIGIL_RESTAPI_PASSWORD_FILE, value: /etc/pgvigil/passwords/restapi-password}
            - {name: PGVIGIL_RESTAPI_AUTHENTICATE_CONFIG, value: "true"}
            
          ports:
            - {name: rest, containerPort: 8008}
          livenessProbe:
            httpGet: {path: /liveness, port: rest, scheme: HTTP}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
            terminationGracePeriodSeconds: 5
          readinessProbe:
            httpGet: {path: "/readiness?mode=sustained", port: rest, scheme: HTTP}
            periodSeconds: 1
            timeoutSeconds: 1
            failureThreshold: 2
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            limits:
              memory: 128Mi
            requests:
              cpu: 50m
              memory: 32Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
            - {name: tmp, mountPath: /tmp, subPath: sidecar}
            - {name: socket, mountPath: /var/run/postgresql}
            - {name: config, mountPath: /etc/pgvigil/pgvigil.yml, subPath: data.yml, readOnly: true}
            - {name: pgvigil-roles, mountPath: /etc/pgvigil/roles, readOnly: true}
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: etcd, mountPath: /var/lib/etcd}
            - {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
            
            - {name: pgvigil-passwords, mountPath: /etc/pgvigil/passwords, readOnly: true}
      containers:
        - name: postgres
          image: docker.io/postgres:17.12-trixie
          imagePullPolicy: IfNotPresent
          command: [/run/pgvigil/guard, --socket, /run/pgvigil/postgres.sock, --lock, /var/lib/postgresql/data/pgvigil/lock, --grace, "120"]
          env:
            - {name: PGVIGIL_WORKLOAD_NICE, value: "10"}
          ports:
            - {name: postgres, containerPort: 5432}
          securityContext: 
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: 
            requests:
              cpu: 100m
              memory: 256Mi
          volumeMounts:
            - {name: run, mountPath: /run/pgvigil}
            - {name: tmp, mountPath: /tmp, subPath: postgres}
            - {name: shm, mountPath: /dev/shm}
            - {name: socket, mountPath: /var/run/postgresql}
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: config, mountPath: /etc/pgvigil, readOnly: true}
            - {name: app, mountPath: /etc/pgvigil/app, readOnly: true}
            - {name: run, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: run, mountPath: /etc/group, subPath: group, readOnly: true}
            
            - {name: tls, mountPath: /etc/pgvigil/tls, readOnly: true}
      volumes:
        - name: run
          emptyDir: {medium: Memory, sizeLimit: 16Mi}
        - name: tmp
          emptyDir: {sizeLimit: 1Gi}
        - name: socket
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        - name: shm
          emptyDir: {medium: Memory, sizeLimit: 256Mi}
        - name: pgvigil-passwords
          secret:
            secretName: db-credentials
            defaultMode: 0444
        - name: config
          configMap: {name: db-config}
        - name: pgvigil-roles
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: db-roles, optional: true}
              - secret: {name: db-source-named, optional: true}
        - name: app
          secret: {secretName: db-app, defaultMode: 0440}
        
        - name: tls
          secret: {secretName: db-server, defaultMode: 0440}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels: 
          app.kubernetes.io/name: pgvigil
          app.kubernetes.io/instance: db
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: etcd
        labels: 
          app.kubernetes.io/name: pgvigil
          app.kubernetes.io/instance: db
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi
