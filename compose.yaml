# A trial cluster on one machine: two members, a witness, a pooler and a direct route. See docs/install/compose.md.
name: pgvigil

x-container: &container
  image: localhost/pgvigil/node:compose
  pull_policy: never # n1 builds it
  stop_grace_period: 60s
  configs: [{source: cluster, target: /etc/pgvigil/pgvigil.yml}]

x-member: &member
  <<: *container
  shm_size: 256m
  depends_on: [witness] # so that the witness stops last
  configs:
    - {source: cluster, target: /etc/pgvigil/pgvigil.yml}
    - {source: roles, target: /etc/pgvigil/roles.yml}
  healthcheck: {test: "curl -fsS --noproxy '*' localhost:8008/readiness", interval: 2s, start_period: 5m}

x-postgresql: &postgresql
  PGVIGIL_POSTGRESQL_LISTEN: 0.0.0.0:5432
  PGVIGIL_POSTGRESQL_DATA_DIR: /var/lib/pgvigil/pg/data
  PGVIGIL_ROLES_FILE: /etc/pgvigil/roles.yml
  PGVIGIL_SUPERUSER_PASSWORD: trial-superuser
  PGVIGIL_REPLICATION_PASSWORD: trial-replication
  PGVIGIL_POOLER_PASSWORD: trial-pooler

services:
  n1:
    <<: *member
    build: {context: ., target: node}
    volumes: ["n1:/var/lib/pgvigil"]
    environment:
      <<: *postgresql
      PGVIGIL_NAME: n1
      PGVIGIL_RESTAPI_CONNECT_ADDRESS: n1:8008
      PGVIGIL_POSTGRESQL_CONNECT_ADDRESS: n1:5432
  n2:
    <<: *member
    volumes: ["n2:/var/lib/pgvigil"]
    environment:
      <<: *postgresql
      PGVIGIL_NAME: n2
      PGVIGIL_RESTAPI_CONNECT_ADDRESS: n2:8008
      PGVIGIL_POSTGRESQL_CONNECT_ADDRESS: n2:5432
  witness:
    <<: *container
    command: pgvigil-sidecar --witness /etc/pgvigil/pgvigil.yml
    volumes: ["witness:/var/lib/pgvigil"]
    ports: ["127.0.0.1:${STATUS_PORT:-8008}:8008"]
    environment:
      PGVIGIL_NAME: witness
      PGVIGIL_RESTAPI_CONNECT_ADDRESS: witness:8008
  pooler:
    <<: *container
    command: pgvigil-pooler /etc/pgvigil/pooler.yml
    depends_on: [n1, n2]
    ports: ["127.0.0.1:${DATABASE_PORT:-6432}:6432"]
    configs: [{source: pooler, target: /etc/pgvigil/pooler.yml}]
    healthcheck: {test: "curl -fsS --noproxy '*' localhost:8009/readiness", interval: 2s, start_period: 5m}
  primary:
    <<: *container
    entrypoint: haproxy -W -f /etc/pgvigil/haproxy.cfg
    depends_on: [n1, n2]
    ports: ["127.0.0.1:${DIRECT_PORT:-6433}:5432"]
    configs: [{source: haproxy, target: /etc/pgvigil/haproxy.cfg}]
    healthcheck: {test: "pg_isready -h 127.0.0.1 -U app", interval: 2s, start_period: 5m}

volumes: {n1: {}, n2: {}, witness: {}}

configs:
  cluster:
    content: |
      scope: trial
      restapi:
        listen: 0.0.0.0:8008
        authentication: {username: admin, password: trial-rest}
      pgvigil:
        tls: {mode: "off"}
        etcd:
          data_dir: /var/lib/pgvigil/etcd/data
          members:
          - {name: n1, peer_url: http://n1:2380, client_url: http://n1:2379, api_url: http://n1:8008}
          - {name: n2, peer_url: http://n2:2380, client_url: http://n2:2379, api_url: http://n2:8008}
          - {name: witness, peer_url: http://witness:2380, client_url: http://witness:2379, api_url: http://witness:8008}
  roles:
    content: |
      roles: [{name: app, password: trial-app}]
      databases: [{name: app, owner: app}]
  pooler:
    content: |
      scope: trial
      name: pooler
      mode: session
      members: [http://n1:8008, http://n2:8008]
      password: trial-pooler
      run_dir: /run/pgvigil/pooler
  haproxy:
    content: |
      global
        maxconn 200
      resolvers docker
        parse-resolv-conf
      defaults
        timeout connect 2s
        timeout check 5s
        timeout client 24d
        timeout server 24d
        retries 0
        default-server resolvers docker init-addr none resolve-prefer ipv4 resolve-opts allow-dup-ip
      # As in deploy/haproxy/haproxy.cfg, only a member that has been silent for 5 s loses its sessions.
      backend leader
        option httpchk GET /primary
        default-server check inter 250ms rise 1 fall 2
        server n1 n1:8008
        server n2 n2:8008
      backend alive
        timeout connect 100ms
        default-server check inter 500ms rise 1 fall 10
        server n1 n1:8008
        server n2 n2:8008
      listen primary
        bind :5432
        tcp-request connection reject unless { nbsrv(leader) eq 1 }
        default-server weight 0 on-marked-down shutdown-sessions
        use-server n1 if { srv_is_up(leader/n1) }
        use-server n2 if { srv_is_up(leader/n2) }
        server n1 n1:5432 track alive/n1
        server n2 n2:5432 track alive/n2
