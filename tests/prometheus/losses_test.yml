# promtool test rules: missing targets, crashes, damage and limits.
rule_files:
  - ../../deploy/prometheus/pgvigil.rules.yml
evaluation_interval: 1m
tests:
  - name: both data pods are pending, so they are not even targets
    interval: 1m
    input_series:
      - {series: 'pgvigil_etcd_voter{scope="demo", name="w"}', values: '1x15'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="PgvigilNoLeader"}', value: 1}
          - {labels: '{alertname="PgvigilMemberMissing"}', value: 1}

  - name: a single instance misses nobody
    interval: 1m
    input_series:
      - {series: 'patroni_primary{scope="demo", name="db-0"}', values: '1x15'}
      - {series: 'pgvigil_one_copy{scope="demo", name="db-0"}', values: '1x15'}
      - {series: 'pgvigil_etcd_voter{scope="demo", name="db-0"}', values: '1x15'}
      - {series: 'pgvigil_etcd_configured_voters{scope="demo", name="db-0"}', values: '1x15'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 12m
        exp_samples: []

  - name: two monitors scrape one primary
    interval: 1m
    input_series:
      - {series: 'patroni_primary{scope="demo", name="n1", job="a"}', values: '1x5'}
      - {series: 'patroni_primary{scope="demo", name="n1", job="b"}', values: '1x5'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m

  - name: one crash each, after an ordinary start
    interval: 1m
    input_series:
      - {series: 'pgvigil_postgres_crashes_total{scope="demo", name="n1"}', values: '0x5 1x20'}
      - {series: 'pgvigil_pooler_pgbouncer_starts_total{scope="demo", name="p1"}', values: '0 1x4 2x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="PgvigilPostgresCrashed"}', value: 1}
          - {labels: '{alertname="PgvigilPoolerCrashed"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m

  - name: damage and limits
    interval: 1m
    input_series:
      - {series: 'patroni_primary{scope="demo", name="n1"}', values: '1x30'}
      - {series: 'pgvigil_slots_lost{scope="demo", name="n1"}', values: '0x9 1x20'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="checksum-failed"}', values: '0x9 1x20'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="backup-damaged"}', values: '0x9 1x20'}
      - {series: 'pgvigil_alarm_active{scope="demo", name="n1", code="wraparound"}', values: '0x9 1x20'}
      - {series: 'pgvigil_disk_free_bytes{scope="demo", name="w", volume="etcd"}', values: '20x9 5x20'}
      - {series: 'pgvigil_disk_size_bytes{scope="demo", name="w", volume="etcd"}', values: '100x30'}
      - {series: 'pgvigil_disk_free_inodes{scope="demo", name="w", volume="etcd"}', values: '0x30'}
      - {series: 'pgvigil_disk_inodes{scope="demo", name="w", volume="etcd"}', values: '0x30'}
      - {series: 'pgvigil_disk_free_inodes{scope="demo", name="n1", volume="etcd"}', values: '20x9 5x20'}
      - {series: 'pgvigil_disk_inodes{scope="demo", name="n1", volume="etcd"}', values: '100x30'}
      - {series: 'up{scope="demo", job="pooler"}', values: '1x9 0x20'}
      - {series: 'pgvigil_pooler_clients_active{scope="demo", name="p1"}', values: '800x30'}
      - {series: 'pgvigil_pooler_clients_waiting{scope="demo", name="p1"}', values: '0x9 150x20'}
      - {series: 'pgvigil_pooler_clients_max{scope="demo", name="p1"}', values: '1000x30'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 27m
        exp_samples:
          - {labels: '{alertname="PgvigilSlotLost"}', value: 1}
          - {labels: '{alertname="PgvigilPagesDamaged"}', value: 2}
          - {labels: '{alertname="PgvigilWraparound"}', value: 1}
          - {labels: '{alertname="PgvigilEtcdDiskLow"}', value: 2}
          - {labels: '{alertname="PgvigilPoolerDown"}', value: 1}
          - {labels: '{alertname="PgvigilPoolerClientsHigh"}', value: 1}
