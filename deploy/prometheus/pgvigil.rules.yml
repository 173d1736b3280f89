# Alerts for a pgvigil cluster. Every member, including the witness, serves GET /metrics on its REST port.
# The name of the scrape job must contain "pgvigil" or "patroni".
# A cluster is identified by its scope, and by the labels namespace and cluster if its targets have them.
# Each runbook_url is relative to the source tree; replace the part before the # with the URL of your copy.
groups:
  - name: pgvigil
    rules:
      - alert: PgvigilNoLeader
        expr: >-
          max by (cluster, namespace, scope) (patroni_primary or 0 * pgvigil_etcd_voter) == 0
          unless on (cluster, namespace, scope) patroni_standby_leader == 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.scope }} has no primary"
          description: "Writes fail. pgvigil.reason in GET /patroni of each data node shows why it does not take over."
          runbook_url: "docs/runbook.md#pgvigilnoleader"
      - alert: PgvigilTwoLeaders
        expr: sum by (cluster, namespace, scope) (max by (cluster, namespace, scope, name) (patroni_primary)) > 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "More than one member of cluster {{ $labels.scope }} reports being primary"
          description: "Two clusters may share a scope, or the data may be diverging. Run pgvigilctl list immediately."
          runbook_url: "docs/runbook.md#pgvigiltwoleaders"
      - alert: PgvigilRoutingMissing
        expr: max by (cluster, namespace, scope) (pgvigil_controller_primaries) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No pod of cluster {{ $labels.scope }} is labelled as primary"
          description: "Connections to its Service fail. Run pgvigilctl list, and read the controller's log."
          runbook_url: "docs/runbook.md#pgvigilroutingmissing"
      - alert: PgvigilRoutingWrong
        expr: max by (cluster, namespace, scope) (pgvigil_controller_misrouted) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The Service of cluster {{ $labels.scope }} does not lead to its primary alone"
          description: "Writes fail. The controller's log shows why it cannot update the labels or the EndpointSlice."
          runbook_url: "docs/runbook.md#pgvigilroutingwrong"
      - alert: PgvigilControllerDown
        expr: >-
          max by (cluster, namespace, scope) (last_over_time(pgvigil_controller_active[1d]))
          and on (cluster, namespace, scope) patroni_primary
          unless on (cluster, namespace, scope) (pgvigil_controller_active == 1 and pgvigil_controller_store_current == 1
          unless pgvigil_controller_pods_current == 0)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.scope }} has no active controller that can read etcd and its pods"
          description: "Its Service will not follow a failover. Check the controller's pods and their logs."
          runbook_url: "docs/runbook.md#pgvigilcontrollerdown"
      - alert: PgvigilVolumeCannotGrow
        expr: max by (cluster, namespace, scope) (pgvigil_controller_volumes_blocked) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A volume of cluster {{ $labels.scope }} should grow and cannot"
          description: "PostgreSQL stops when it is full. The Event VolumeCannotGrow gives the cause."
          runbook_url: "docs/runbook.md#pgvigilvolumecannotgrow"
      - alert: PgvigilClaimDeleted
        expr: max by (cluster, namespace, scope) (pgvigil_controller_claims_deleted) > 0
        labels:
          severity: critical
        annotations:
          summary: "A claim of cluster {{ $labels.scope }} was deleted while in use"
          description: "Its data is lost when the pod ends. Do not stop the release; run pgvigilctl doctor and follow its rolling restart."
          runbook_url: "docs/runbook.md#pgvigilclaimdeleted"
      - alert: PgvigilImageSuperseded
        expr: max by (cluster, namespace, scope) (pgvigil_controller_image_superseded) > 0
        labels:
          severity: critical
        annotations:
          summary: "The image of cluster {{ $labels.scope }} cannot read its upgraded data"
          description: "A recreated pod stays down. Restore the new postgres.image."
          runbook_url: "docs/runbook.md#pgvigilimagesuperseded"
      - alert: PgvigilOneCopy
        expr: >-
          max by (cluster, namespace, scope, name) (pgvigil_one_copy) == 1
          unless on (cluster, namespace, scope) pgvigil_etcd_configured_voters == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.scope }} has no synchronous standby"
          description: "New commits are lost if {{ $labels.name }} is lost. Run pgvigilctl list and restore a standby."
          runbook_url: "docs/runbook.md#pgvigilonecopy"
      - alert: PgvigilWritesWait
        expr: max by (cluster, namespace, scope, name) (pgvigil_sync_wait_seconds) > 5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Commits in cluster {{ $labels.scope }} are waiting for a synchronous standby"
          description: "A commit has waited for {{ $value | humanizeDuration }} on {{ $labels.name }}. Run pgvigilctl list and check the standby."
          runbook_url: "docs/runbook.md#pgvigilwriteswait"
      - alert: PgvigilMemberDown
        expr: up{job=~".*pgvigil.*|.*patroni.*"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.instance }} is unreachable"
          description: "Prometheus cannot scrape its REST API. Check the node, the container and the sidecar."
          runbook_url: "docs/runbook.md#pgvigilmemberdown"
      - alert: PgvigilMemberMissing
        expr: >-
          count by (cluster, namespace, scope) (max by (cluster, namespace, scope, name) (pgvigil_etcd_voter)) < 3
          unless on (cluster, namespace, scope) pgvigil_etcd_configured_voters == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Only {{ $value }} of the 3 etcd members of cluster {{ $labels.scope }} report"
          description: "A pod may be pending or missing. The loss of a second member stops writes."
          runbook_url: "docs/runbook.md#pgvigilmembermissing"
      - alert: PgvigilPostgresCrashed
        expr: increase(pgvigil_postgres_crashes_total[15m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A PostgreSQL process crashed or was killed on {{ $labels.name }} ({{ $labels.scope }})"
          description: "All sessions ended. See the server log; signal 9 usually means a lack of memory."
          runbook_url: "docs/runbook.md#pgvigilpostgrescrashed"
      - alert: PgvigilPostgresDown
        expr: patroni_postgres_running == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "PostgreSQL is not running on {{ $labels.name }} ({{ $labels.scope }})"
          description: "pgvigil.reason and pgvigil.alarm in its GET /patroni show the cause."
          runbook_url: "docs/runbook.md#pgvigilpostgresdown"
      - alert: PgvigilReplicationLag
        expr: >-
          (max by (cluster, namespace, scope) (patroni_xlog_location) - on (cluster, namespace, scope) group_right ()
          (patroni_xlog_replayed_location and on (cluster, namespace, scope, name) patroni_replica == 1)) > 67108864
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Standby {{ $labels.name }} ({{ $labels.scope }}) lags by {{ $value | humanize1024 }}B"
          description: "Replay is more than 64 MB behind the primary, which delays a failover. Check its disk, network and long queries."
          runbook_url: "docs/runbook.md#pgvigilreplicationlag"
      - alert: PgvigilSlowFailover
        expr: pgvigil_promotion_replay_seconds > 5
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "A failover to {{ $labels.name }} ({{ $labels.scope }}) would take about {{ $value | humanizeDuration }}"
          description: "The standby has to replay its WAL before a promotion. Lower the write load, or give it faster reads."
          runbook_url: "docs/runbook.md#pgvigilslowfailover"
      - alert: PgvigilNotStreaming
        expr: >-
          (patroni_replica == 1 or (patroni_standby_leader == 1 unless on (cluster, namespace, scope, name)
          patroni_postgres_in_archive_recovery == 1)) and on (cluster, namespace, scope, name) patroni_postgres_streaming == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Standby {{ $labels.name }} ({{ $labels.scope }}) is not streaming"
          description: "It is falling behind the primary. The standby's PostgreSQL log shows the cause."
          runbook_url: "docs/runbook.md#pgvigilnotstreaming"
      - alert: PgvigilStoreUnreachable
        expr: pgvigil_store_reachable == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) cannot reach etcd"
          description: "etcd has no quorum, or this member is disconnected from it. Check the etcd members and the network."
          runbook_url: "docs/runbook.md#pgvigilstoreunreachable"
      - alert: PgvigilStoreTrouble
        expr: pgvigil_etcd_trouble == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "etcd on {{ $labels.name }} ({{ $labels.scope }}) requires manual intervention"
          description: "Its space quota is exceeded, elections are too frequent, or the quorum is lost; failover may be impossible. See pgvigil.etcd in GET /patroni."
          runbook_url: "docs/runbook.md#pgvigilstoretrouble"
      - alert: PgvigilEtcdVoterMissing
        expr: pgvigil_etcd_voter == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The etcd member on {{ $labels.name }} ({{ $labels.scope }}) is not voting"
          description: "etcd may lose its quorum if another member fails. See pgvigil.etcd in GET /patroni."
          runbook_url: "docs/runbook.md#pgvigiletcdvotermissing"
      - alert: PgvigilAlarm
        expr: pgvigil_alarm == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) requires manual intervention"
          description: "pgvigil.alarm in its GET /patroni shows the cause."
          runbook_url: "docs/runbook.md#pgvigilalarm"
      - alert: PgvigilVersionMismatch
        expr: pgvigil_alarm_active{code="version-mismatch"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) lacks the cluster's version of PostgreSQL or etcd"
          description: "Restore the previous image or packages. Until then, restart no other member, and do not delete the primary's pod."
          runbook_url: "docs/runbook.md#version-mismatch"
      - alert: PgvigilStartFailed
        expr: pgvigil_alarm_active{code="start-failed"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "PostgreSQL fails to start on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The alarm in pgvigilctl list has the FATAL message."
          runbook_url: "docs/runbook.md#start-failed"
      - alert: PgvigilConfigRejected
        expr: pgvigil_alarm_active{code=~"config-rejected|hba-rejected|config-invalid|setting-ignored"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A configuration change was rejected on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The previous configuration is in use. Correct or revert the change; pgvigilctl list has the error."
          runbook_url: "docs/runbook.md#{{ $labels.code }}"
      - alert: PgvigilDataDamaged
        expr: pgvigil_alarm_active{code="data-damaged"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) reports missing or unreadable data files"
          description: "A damaged member is neither promoted nor copied; pgvigilctl list has the file."
          runbook_url: "docs/runbook.md#data-damaged"
      - alert: PgvigilPostgresHalted
        expr: pgvigil_alarm_active{code="postgres-halted"} == 1
        labels:
          severity: warning
        annotations:
          summary: "PostgreSQL was halted on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Its sidecar reached neither the synchronous standby nor etcd within short_lease, so clients had to wait."
          runbook_url: "docs/runbook.md#postgres-halted"
      - alert: PgvigilPostgresStalled
        expr: pgvigil_alarm_active{code="postgres-stalled"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "PostgreSQL makes no progress on {{ $labels.name }} ({{ $labels.scope }})"
          description: "A disk or a process hangs; pgvigilctl list has the cause."
          runbook_url: "docs/runbook.md#postgres-stalled"
      - alert: PgvigilProbeFailing
        expr: pgvigil_alarm_active{code="probe-failing"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The sidecar cannot query PostgreSQL on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The member may be unable to take over; pgvigilctl list has the error."
          runbook_url: "docs/runbook.md#probe-failing"
      - alert: PgvigilBootstrapFailed
        expr: pgvigil_alarm_active{code="bootstrap-failed"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The bootstrap script fails on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Standbys cannot join until post_bootstrap or postgresql.initSQL is corrected."
          runbook_url: "docs/runbook.md#bootstrap-failed"
      - alert: PgvigilReinitRequired
        expr: pgvigil_alarm_active{code="reinit-required"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The data directory must be cloned again on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The member cannot follow the primary. Run the command shown by pgvigilctl list."
          runbook_url: "docs/runbook.md#reinit-required"
      - alert: PgvigilReplayStalled
        expr: pgvigil_alarm_active{code="replay-stalled"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Replay makes no progress on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The standby is not ready. pgvigilctl list shows the cause and the command."
          runbook_url: "docs/runbook.md#replay-stalled"
      - alert: PgvigilPromotionBlocked
        expr: pgvigil_alarm_active{code="promotion-blocked"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The promotion of {{ $labels.name }} waits for WAL ({{ $labels.scope }})"
          description: "pgvigilctl list shows what it waits for, and the command that ends the wait."
          runbook_url: "docs/runbook.md#promotion-blocked"
      - alert: PgvigilTimelineConflict
        expr: pgvigil_alarm_active{code="timeline-conflict"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} and its archive disagree about the source's timeline ({{ $labels.scope }})"
          description: "The standby cluster may lack the source's commits. pgvigilctl list shows the commands."
          runbook_url: "docs/runbook.md#timeline-conflict"
      - alert: PgvigilSyncStalled
        expr: pgvigil_alarm_active{code="sync-stalled"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Synchronous replication is stalled on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Check the standby for paused replay, recovery conflicts and a full disk."
          runbook_url: "docs/runbook.md#sync-stalled"
      - alert: PgvigilSyncSlow
        expr: pgvigil_alarm_active{code="sync-slow"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A synchronous standby delays every commit on {{ $labels.name }} ({{ $labels.scope }})"
          description: "pgvigilctl list names the standby, and the command that replaces it."
          runbook_url: "docs/runbook.md#sync-slow"
      - alert: PgvigilPrimaryUnreachable
        expr: pgvigil_alarm_active{code="primary-unreachable"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The other members cannot connect to the primary {{ $labels.name }} ({{ $labels.scope }})"
          description: "There is no automatic failover. Check the firewall; pgvigilctl list shows the ways out."
          runbook_url: "docs/runbook.md#primary-unreachable"
      - alert: PgvigilDiskLow
        expr: pgvigil_alarm_active{code="disk-low"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "A volume is almost full on {{ $labels.name }} ({{ $labels.scope }})"
          description: "PostgreSQL stops when it cannot write WAL. Enlarge the volume, and check slots and archiving."
          runbook_url: "docs/runbook.md#disk-low"
      - alert: PgvigilEtcdDiskLow
        expr: >-
          pgvigil_disk_free_bytes{volume="etcd"} < 0.1 * pgvigil_disk_size_bytes
          or pgvigil_disk_free_inodes{volume="etcd"} < 0.1 * pgvigil_disk_inodes
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "etcd's volume is almost full on {{ $labels.name }} ({{ $labels.scope }})"
          description: "The etcd member stops when it is full. Enlarge the volume or free space."
          runbook_url: "docs/runbook.md#pgvigiletcddisklow"
      - alert: PgvigilPagesDamaged
        expr: pgvigil_alarm_active{code=~"checksum-failed|backup-damaged"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Pages with invalid checksums were found on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Another member or an earlier backup may have them intact. Do not reinitialize any member yet."
          runbook_url: "docs/runbook.md#{{ $labels.code }}"
      - alert: PgvigilSlotLost
        expr: pgvigil_slots_lost > 0 and patroni_primary == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A replication slot was invalidated on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Its consumer receives no more changes. Drop the slot and resynchronize the consumer."
          runbook_url: "docs/runbook.md#pgvigilslotlost"
      - alert: PgvigilSlotRetention
        expr: pgvigil_alarm_active{code="slot-retention"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A replication slot retains too much WAL on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Restart its consumer or drop it; pgvigil_slot_retained_bytes identifies the slot."
          runbook_url: "docs/runbook.md#slot-retention"
      - alert: PgvigilSlotUndeclared
        expr: pgvigil_alarm_active{code="slot-undeclared"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A failover slot on {{ $labels.name }} ({{ $labels.scope }}) is not declared"
          description: "The next switchover can lose it. pgvigilctl doctor names the slot, and the command that declares it."
          runbook_url: "docs/runbook.md#slot-undeclared"
      - alert: PgvigilArchiveFailing
        expr: pgvigil_alarm_active{code="archive-failing"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "WAL archiving is failing or behind on {{ $labels.name }} ({{ $labels.scope }})"
          description: "WAL accumulates until archive_command succeeds; see the server log."
          runbook_url: "docs/runbook.md#archive-failing"
      - alert: PgvigilArchiveGap
        expr: pgvigil_alarm_active{code="archive-gap"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "WAL is missing from the archive on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Point-in-time recovery cannot cross the gap. Take a new base backup."
          runbook_url: "docs/runbook.md#archive-gap"
      - alert: PgvigilArchiveLag
        expr: pgvigil_archive_lag_seconds > 900
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "WAL has waited for more than 15 minutes to be archived on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Recent commits cannot be restored from the archive."
          runbook_url: "docs/runbook.md#pgvigilarchivelag"
      - alert: PgvigilBackupFailing
        expr: max by (cluster, namespace, scope) (pgvigil_alarm_active{code="backup-failing"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Backups of cluster {{ $labels.scope }} are failing"
          description: "pgvigilctl list shows the cause."
          runbook_url: "docs/runbook.md#backup-failing"
      - alert: PgvigilBackupOverdue
        expr: max by (cluster, namespace, scope) (pgvigil_backup_overdue_seconds) > 6 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A backup of cluster {{ $labels.scope }} has been due for more than 6 hours"
          description: "Run pgvigilctl backup list."
          runbook_url: "docs/runbook.md#pgvigilbackupoverdue"
      - alert: PgvigilNoBackup
        expr: max by (cluster, namespace, scope) (pgvigil_backup_recoverable_from_timestamp_seconds) == 0
        for: 6h
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.scope }} has no backup from which it can be recovered"
          description: "Run pgvigilctl backup."
          runbook_url: "docs/runbook.md#pgvigilnobackup"
      - alert: PgvigilBackupVerifyFailed
        expr: max by (cluster, namespace, scope) (pgvigil_alarm_active{code="backup-verify-failed"}) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The test restore of a backup of cluster {{ $labels.scope }} failed"
          description: "Take a full backup and verify it."
          runbook_url: "docs/runbook.md#backup-verify-failed"
      - alert: PgvigilBackupVerifyStale
        expr: time() - max by (cluster, namespace, scope) (pgvigil_backup_verify_timestamp_seconds) > 32 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The backups of cluster {{ $labels.scope }} have not been verified for 32 days"
          description: "Check the verification job."
          runbook_url: "docs/runbook.md#pgvigilbackupverifystale"
      - alert: PgvigilDataSetAside
        expr: pgvigil_old_data_directories > 0
        for: 5m
        labels:
          severity: info
        annotations:
          summary: "An old data directory is using space on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Delete <data_dir>.old-* once you no longer need it."
          runbook_url: "docs/runbook.md#pgvigildatasetaside"
      - alert: PgvigilPendingRestart
        expr: patroni_pending_restart == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.name }} ({{ $labels.scope }}) has a pending restart"
          description: "A changed parameter is not in effect yet. Run pgvigilctl restart, standbys first."
          runbook_url: "docs/runbook.md#pgvigilpendingrestart"
      - alert: PgvigilPaused
        expr: max by (cluster, namespace, scope) (patroni_is_paused) == 1
        for: 1h
        labels:
          severity: info
        annotations:
          summary: "Cluster {{ $labels.scope }} is paused"
          description: "Automatic failover is disabled. Run pgvigilctl resume when the maintenance is finished."
          runbook_url: "docs/runbook.md#pgvigilpaused"
      - alert: PgvigilCertificateExpiring
        expr: pgvigil_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A certificate expires within a week on {{ $labels.name }} ({{ $labels.scope }})"
          description: "New connections fail once {{ $labels.file }} has expired. Renew it."
          runbook_url: "docs/runbook.md#pgvigilcertificateexpiring"
      - alert: PgvigilPoolerNotReady
        expr: pgvigil_pooler_ready == 0 or pgvigil_pooler_registered == 0 or pgvigil_pooler_config_rejected == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The pooler {{ $labels.name }} ({{ $labels.scope }}) needs attention"
          description: "It is not ready, is not registered with the primary, or has rejected its configuration."
          runbook_url: "docs/runbook.md#pgvigilpoolernotready"
      - alert: PgvigilPoolerLoginFailing
        expr: pgvigil_pooler_login_failing == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Clients cannot log in through the pooler {{ $labels.name }} ({{ $labels.scope }})"
          description: "Its test login fails. Its log and pgvigilctl doctor have the cause."
          runbook_url: "docs/runbook.md#pooler-failing"
      - alert: PgvigilPoolerDown
        expr: up{job="pooler", scope!=""} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The pooler {{ $labels.instance }} ({{ $labels.scope }}) is unreachable"
          description: "Prometheus cannot scrape it. Check its node and its log."
          runbook_url: "docs/runbook.md#pgvigilpoolerdown"
      - alert: PgvigilPoolerCrashed
        expr: pgvigil_pooler_pgbouncer_starts_total > 1 and increase(pgvigil_pooler_pgbouncer_starts_total[15m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "PgBouncer crashed or hung on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Its clients were disconnected. The pooler's log has the cause."
          runbook_url: "docs/runbook.md#pgvigilpoolercrashed"
      - alert: PgvigilPoolerClientsHigh
        expr: pgvigil_pooler_clients_active + pgvigil_pooler_clients_waiting > 0.9 * pgvigil_pooler_clients_max
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Client connections are running out on the pooler {{ $labels.name }} ({{ $labels.scope }})"
          description: "Over 90% of max_client_conn are in use. Raise it, or add poolers."
          runbook_url: "docs/runbook.md#pgvigilpoolerclientshigh"
      - alert: PgvigilPoolerClientsWaiting
        expr: pgvigil_pooler_longest_wait_seconds > 5
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "Clients of the pooler {{ $labels.name }} ({{ $labels.scope }}) wait for server connections"
          description: "Its pool is exhausted, or it cannot connect to the primary."
          runbook_url: "docs/runbook.md#pgvigilpoolerclientswaiting"
  # These need postgres_exporter, scraped with the labels scope and name.
  - name: pgvigil-postgres
    rules:
      - alert: PgvigilExporterFailing
        expr: >-
          pg_up{scope!=""} == 0 or up{job="postgres", scope!=""} == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "PostgreSQL is not monitored on {{ $labels.name }} ({{ $labels.scope }})"
          description: "postgres_exporter is down or cannot log in. Read its container's log."
          runbook_url: "docs/runbook.md#pgvigilexporterfailing"
      - alert: PgvigilConnectionsHigh
        expr: >-
          sum by (cluster, namespace, scope, name) (pg_stat_activity_count{scope!="", backend_type="client backend"})
          / max by (cluster, namespace, scope, name) (pg_settings_max_connections) > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Connections are running out on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Over 90% of max_connections are in use. Use the pooler, or raise it."
          runbook_url: "docs/runbook.md#pgvigilconnectionshigh"
      - alert: PgvigilRollbacksHigh
        expr: >-
          sum by (cluster, namespace, scope, name) (rate(pg_stat_database_xact_rollback{scope!=""}[5m]))
          > 1 + sum by (cluster, namespace, scope, name) (rate(pg_stat_database_xact_commit[5m]))
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Most transactions roll back on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Rollbacks outnumber commits. Look for errors in PostgreSQL's log."
          runbook_url: "docs/runbook.md#pgvigilrollbackshigh"
      - alert: PgvigilLockWaits
        expr: >-
          max by (cluster, namespace, scope, name) (pg_stat_activity_max_tx_duration{scope!="", wait_event_type="Lock"}) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Transactions wait for locks on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Sessions have been blocked for minutes. Find the blocker with pg_blocking_pids(), and end it."
          runbook_url: "docs/runbook.md#pgvigillockwaits"
      - alert: PgvigilLongTransaction
        expr: >-
          max by (cluster, namespace, scope, name) (pg_stat_activity_max_tx_duration{scope!="", backend_type="client backend"}) > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "A transaction is over an hour old on {{ $labels.name }} ({{ $labels.scope }})"
          description: "An hour-old transaction holds back VACUUM. Find it by xact_start in pg_stat_activity, and end it."
          runbook_url: "docs/runbook.md#pgvigillongtransaction"
      - alert: PgvigilDatabaseGrowing
        expr: >-
          24 * sum by (cluster, namespace, scope, name) (delta(pg_database_size_bytes{scope!=""}[1h]))
          > max by (cluster, namespace, scope, name) (pgvigil_disk_free_bytes{volume="data"})
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "The databases will fill the volume on {{ $labels.name }} ({{ $labels.scope }})"
          description: "At this rate the data volume fills within a day. Enlarge it, or stop the growth."
          runbook_url: "docs/runbook.md#pgvigildatabasegrowing"
      - alert: PgvigilWraparound
        expr: >-
          pg_database_wraparound_age_datfrozenxid_seconds{scope!=""} > 1e9
          or pg_database_wraparound_age_datminmxid_seconds{scope!=""} > 1e9
          or pgvigil_alarm_active{code="wraparound"} == 1
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "Wraparound is approaching on {{ $labels.name }} ({{ $labels.scope }})"
          description: "Half of the transaction or multixact IDs are used; writes stop when all are."
          runbook_url: "docs/runbook.md#wraparound"
      - alert: PgvigilCheckpointsFrequent
        expr: >-
          (increase(pg_stat_checkpointer_num_requested_total{scope!=""}[15m])
          or increase(pg_stat_bgwriter_checkpoints_req_total{scope!=""}[15m])) > 15
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Checkpoints are too frequent on {{ $labels.name }} ({{ $labels.scope }})"
          description: "More than one checkpoint a minute slows writes. Raise max_wal_size."
          runbook_url: "docs/runbook.md#pgvigilcheckpointsfrequent"
