# promtool test rules: the alerts about backups. The tests' clock starts at 0.
rule_files:
  - ../../deploy/prometheus/pgvigil.rules.yml
evaluation_interval: 1m
tests:
  - name: a first backup that takes an hour, and a brief failure
    interval: 1m
    input_series:
      - series: 'pgvigil_backup_recoverable_from_timestamp_seconds{scope="demo", name="n1"}'
        values: '0x60 3600x400'
      - series: 'pgvigil_backup_overdue_seconds{scope="demo", name="n1"}'
        values: '0+60x60 0x400'
      - series: 'pgvigil_backup_verify_timestamp_seconds{scope="demo", name="n1"}'
        values: '0x460'
      - series: 'pgvigil_archive_lag_seconds{scope="demo", name="n1"}'
        values: '0 60 120 0x460'
      - series: 'pgvigil_alarm_active{scope="demo", name="n1", code="backup-failing"}'
        values: '0 1 1 1 0x460'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 59m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7h

  - name: backups fail from the start, through a failover
    interval: 1m
    input_series:
      - series: 'pgvigil_alarm_active{scope="demo", name="n1", code="backup-failing"}'
        values: '1x6 0x460'
      - series: 'pgvigil_alarm_active{scope="demo", name="n2", code="backup-failing"}'
        values: '0x6 1x460'
      - series: 'pgvigil_backup_recoverable_from_timestamp_seconds{scope="demo", name="n2"}'
        values: '0x460'
      - series: 'pgvigil_backup_overdue_seconds{scope="demo", name="n2"}'
        values: '0+60x460'
      - series: 'pgvigil_archive_lag_seconds{scope="demo", name="n2"}'
        values: '0+60x460'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="PgvigilBackupFailing"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7h
        exp_samples:
          - {labels: '{alertname="PgvigilBackupFailing"}', value: 1}
          - {labels: '{alertname="PgvigilArchiveLag"}', value: 1}
          - {labels: '{alertname="PgvigilBackupOverdue"}', value: 1}
          - {labels: '{alertname="PgvigilNoBackup"}', value: 1}

  - name: the last verification failed, 33 days ago
    interval: 1m
    input_series:
      - series: 'pgvigil_alarm_active{scope="demo", name="n1", code="backup-verify-failed"}'
        values: '1x10'
      - series: 'pgvigil_backup_verify_timestamp_seconds{scope="demo", name="n1"}'
        values: '-2851200x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PgvigilBackupVerifyFailed"}', value: 1}
          - {labels: '{alertname="PgvigilBackupVerifyStale"}', value: 1}
