# Alerts of a pgvigil cluster. Every member, the witness too, serves GET /metrics on its REST port; give the
# scrape job the label that your `up` series have. What to do: docs/operations.md, "Prometheus".
groups:
  - name: pgvigil
    rules:
      - alert: PgvigilNoLeader
        expr: max by (scope) (patroni_primary) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.scope }} has no leader"
          description: "No member is primary; /patroni of each data node says why it does not take over."
      - alert: PgvigilTwoLeaders
        expr: sum by (scope) (patroni_primary) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.scope }}: more than one member calls itself primary"
          description: "Longer than a scrape can mix old and new answers: look at GET /cluster at once."
      - alert: PgvigilOneCopy
        expr: max by (scope, name) (pgvigil_one_copy) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.scope }} acknowledges commits with one copy"
          description: "No synchronous standby: losing {{ $labels.name }} now loses commits."
      - alert: PgvigilWritesWait
        expr: max by (scope, name) (pgvigil_sync_waiters) > 0 and on (scope) max by (scope) (pgvigil_one_copy) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Commits of cluster {{ $labels.scope }} wait for a synchronous standby"
          description: "{{ $value }} backends wait on {{ $labels.name }}."
      - alert: PgvigilMemberDown
        expr: up{job=~".*pgvigil.*|.*patroni.*"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.instance }} does not answer"
          description: "Its REST API cannot be reached: node, container or sidecar is gone."
      - alert: PgvigilPostgresDown
        expr: patroni_postgres_running == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "PostgreSQL of {{ $labels.name }} ({{ $labels.scope }}) does not run"
          description: "pgvigil.reason and pgvigil.alarm in its GET /patroni say why."
      - alert: PgvigilReplicationLag
        expr: >-
          (max by (scope) (patroni_xlog_location) - on (scope) group_right ()
          (patroni_xlog_replayed_location and on (scope, name) patroni_replica == 1)) > 67108864
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Standby {{ $labels.name }} ({{ $labels.scope }}) lags by {{ $value | humanize1024 }}B"
          description: "What it has replayed is over 64 MB behind the primary."
      - alert: PgvigilNotStreaming
        expr: patroni_replica == 1 and on (scope, name) patroni_postgres_streaming == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Standby {{ $labels.name }} ({{ $labels.scope }}) does not stream"
          description: "Its Postgres' own log says why."
      - alert: PgvigilStoreUnreachable
        expr: pgvigil_store_reachable == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "etcd does not answer {{ $labels.name }} ({{ $labels.scope }})"
          description: "Fewer than two of three etcd members answer it, or its network is cut."
      - alert: PgvigilStoreTrouble
        expr: pgvigil_etcd_trouble == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "etcd of {{ $labels.name }} ({{ $labels.scope }}) needs a person"
          description: "NOSPACE (failover impossible), elections too often, or a lost quorum: see pgvigil.etcd in GET /patroni."
      - alert: PgvigilEtcdVoterMissing
        expr: pgvigil_etcd_voter == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The etcd member of {{ $labels.name }} ({{ $labels.scope }}) has no vote"
          description: "Another loss would stop the cluster."
      - alert: PgvigilAlarm
        expr: pgvigil_alarm == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) needs a person"
          description: "pgvigil.alarm in its GET /patroni says why."
      - alert: PgvigilStartFailed
        expr: pgvigil_alarm_active{code="start-failed"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "PostgreSQL fails to start on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The alarm in pgvigilctl list has the FATAL message."
      - alert: PgvigilConfigRejected
        expr: pgvigil_alarm_active{code=~"config-rejected|hba-rejected"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A configuration change was rejected on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The previous configuration is in use. Correct or revert the change; pgvigilctl list has the error."
      - alert: PgvigilProbeFailing
        expr: pgvigil_alarm_active{code="probe-failing"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The sidecar cannot query PostgreSQL on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The member may be unable to take over; pgvigilctl list has the error."
      - alert: PgvigilBootstrapFailed
        expr: pgvigil_alarm_active{code="bootstrap-failed"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The bootstrap script fails on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Standbys cannot join until post_bootstrap or postgresql.initSQL is corrected."
      - alert: PgvigilReinitRequired
        expr: pgvigil_alarm_active{code="reinit-required"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The data directory must be cloned again on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The member cannot follow the primary. Run the command shown by pgvigilctl list."
      - alert: PgvigilSyncStalled
        expr: pgvigil_alarm_active{code="sync-stalled"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Synchronous replication is stalled on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Check the standby for paused replay, recovery conflicts and a full disk."
      - alert: PgvigilDiskLow
        expr: pgvigil_alarm_active{code="disk-low"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A volume is almost full on {{ $labels.name }} ({{ $labels.scope }})"
          description: "PostgreSQL stops when it cannot write WAL. Enlarge the volume, and check slots and archiving."
      - alert: PgvigilSlotRetention
        expr: pgvigil_alarm_active{code="slot-retention"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A replication slot retains too much WAL on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Restart its consumer or drop it; pgvigil_slot_retained_bytes identifies the slot."
      - alert: PgvigilArchiveFailing
        expr: pgvigil_alarm_active{code="archive-failing"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "WAL archiving is failing or behind on {{ $labels.name }} ({{ $labels.scope }})"
          description: "WAL accumulates until archive_command succeeds; see the server log."
      - alert: PgvigilArchiveGap
        expr: pgvigil_alarm_active{code="archive-gap"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "WAL is missing from the archive on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Point-in-time recovery cannot cross the gap. Take a new base backup."
      - alert: PgvigilDataSetAside
        expr: pgvigil_old_data_directories > 0
        for: 5m
        labels:
          severity: info
        annotations:
          summary: "An old data directory is using space on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Delete <data_dir>.old-* once you no longer need it."
      - alert: PgvigilPendingRestart
        expr: patroni_pending_restart == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) waits for a restart"
          description: "A changed parameter takes effect with pgvigilctl restart, standbys first."
      - alert: PgvigilPaused
        expr: max by (scope) (patroni_is_paused) == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "Cluster {{ $labels.scope }} is paused"
          description: "Nobody is promoted until it is resumed."
