# Each alarm code raises its own alert after the alert's delay, and the alert ends when the alarm clears.
rule_files:
  - ../../deploy/prometheus/pgvigil.rules.yml
evaluation_interval: 30s
tests:
  - name: every alarm is active from minute 10 to minute 20
    interval: 1m
    input_series:
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="version-mismatch"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="start-failed"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="config-rejected"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="hba-rejected"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="data-damaged"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="postgres-stalled"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="config-invalid"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="setting-ignored"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="probe-failing"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="bootstrap-failed"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="reinit-required"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="replay-stalled"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="promotion-blocked"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="timeline-conflict"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="sync-stalled"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="sync-slow"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="primary-unreachable"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="disk-low"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="slot-retention"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="slot-undeclared"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="archive-failing"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="archive-gap"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_old_data_directories{scope="demo", name="n1"}', values: '0x9 1x9 0x5'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="operation-failed"}', values: '0x9 1x9 0x5'}
    promql_expr_test:
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 10m30s
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PgvigilVersionMismatch", code="version-mismatch", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilStartFailed", code="start-failed", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="config-rejected", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="hba-rejected", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilDataDamaged", code="data-damaged", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilPostgresStalled", code="postgres-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="config-invalid", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="setting-ignored", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilProbeFailing", code="probe-failing", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilBootstrapFailed", code="bootstrap-failed", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilReinitRequired", code="reinit-required", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilReplayStalled", code="replay-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilPromotionBlocked", code="promotion-blocked", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilTimelineConflict", code="timeline-conflict", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilSyncStalled", code="sync-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilSyncSlow", code="sync-slow", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilPrimaryUnreachable", code="primary-unreachable", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilDiskLow", code="disk-low", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilArchiveGap", code="archive-gap", severity="critical"}', value: 1}
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="PgvigilVersionMismatch", code="version-mismatch", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilStartFailed", code="start-failed", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="config-rejected", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="hba-rejected", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilDataDamaged", code="data-damaged", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilPostgresStalled", code="postgres-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="config-invalid", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilConfigRejected", code="setting-ignored", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilProbeFailing", code="probe-failing", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilBootstrapFailed", code="bootstrap-failed", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilReinitRequired", code="reinit-required", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilReplayStalled", code="replay-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilPromotionBlocked", code="promotion-blocked", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilTimelineConflict", code="timeline-conflict", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilSyncStalled", code="sync-stalled", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilSyncSlow", code="sync-slow", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilPrimaryUnreachable", code="primary-unreachable", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilDiskLow", code="disk-low", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilSlotRetention", code="slot-retention", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilSlotUndeclared", code="slot-undeclared", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilArchiveFailing", code="archive-failing", severity="warning"}', value: 1}
          - {labels: '{alertname="PgvigilArchiveGap", code="archive-gap", severity="critical"}', value: 1}
          - {labels: '{alertname="PgvigilDataSetAside", severity="info"}', value: 1}
      - expr: count by (alertname, code, severity) (ALERTS{alertstate="firing"})
        eval_time: 21m

  - name: a halt is reported although its alarm lasts for only a minute
    interval: 30s
    input_series:
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="postgres-halted"}', values: '0 0 1 0 0'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PgvigilPostgresHalted"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m

  - name: an alert for two alarm codes links to the runbook entry of the active one
    interval: 1m
    input_series:
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="hba-rejected"}', values: '1x5'}
    alert_rule_test:
      - alertname: PgvigilConfigRejected
        eval_time: 3m
        exp_alerts:
          - exp_labels: {scope: demo, name: n1, code: hba-rejected, severity: warning}
            exp_annotations:
              summary: A configuration change was rejected on n1 (demo)
              description: The previous configuration is in use. Correct or revert the change; pgvigilctl list has the error.
              runbook_url: docs/runbook.md#hba-rejected
