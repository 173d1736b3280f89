# promtool test rules: a healthy cluster raises no alert; each alert of deploy/prometheus comes from what it is
# about, with the names that our GET /metrics has, and not at once.
rule_files:
  - ../../deploy/prometheus/pgvigil.rules.yml
evaluation_interval: 5s
tests:
  - name: a healthy cluster of two data nodes and a witness, through a switchover
    interval: 5s
    input_series:
      - series: 'up{job="pgvigil", instance="n1:8008"}'
        values: '1x120'
      - series: 'patroni_primary{scope="demo", name="n1"}'
        values: '1x60 0x60'
      - series: 'patroni_primary{scope="demo", name="n2"}'
        values: '0x60 1x60'
      - series: 'patroni_primary{scope="demo", name="w"}'
        values: '0x120'
      - series: 'patroni_replica{scope="demo", name="n1"}'
        values: '0x60 1x60'
      - series: 'patroni_replica{scope="demo", name="n2"}'
        values: '1x60 0x60'
      - series: 'patroni_postgres_streaming{scope="demo", name="n1"}'
        values: '0x62 1x58'
      - series: 'patroni_postgres_streaming{scope="demo", name="n2"}'
        values: '1x60 0x60'
      - series: 'patroni_postgres_running{scope="demo", name="n1"}'
        values: '1x120'
      - series: 'patroni_xlog_location{scope="demo", name="n1"}'
        values: '100000000x60 0x60'
      - series: 'patroni_xlog_location{scope="demo", name="n2"}'
        values: '0x60 100000000x60'
      - series: 'patroni_xlog_replayed_location{scope="demo", name="n1"}'
        values: '0x60 99999000x60'
      - series: 'patroni_xlog_replayed_location{scope="demo", name="n2"}'
        values: '99999000x60 0x60'
      - series: 'pgvigil_one_copy{scope="demo", name="n1"}'
        values: '0x120'
      - series: 'pgvigil_one_copy{scope="demo", name="n2"}'
        values: '0x60 1 1 0x58'
      - series: 'pgvigil_sync_waiters{scope="demo", name="n1"}'
        values: '16x120'
      - series: 'pgvigil_sync_wait_seconds{scope="demo", name="n1"}'
        values: '0.3x120'
      - series: 'pgvigil_store_reachable{scope="demo", name="n1"}'
        values: '1x120'
      - series: 'pgvigil_etcd_trouble{scope="demo", name="n1"}'
        values: '0x120'
      - series: 'pgvigil_etcd_voter{scope="demo", name="n1"}'
        values: '1x120'
      - series: 'pgvigil_alarm{scope="demo", name="n1"}'
        values: '0x120'
      - series: 'patroni_pending_restart{scope="demo", name="n1"}'
        values: '0x120'
      - series: 'patroni_is_paused{scope="demo", name="n1"}'
        values: '0x120'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m

  - name: the primary is lost and nobody takes over
    interval: 5s
    input_series:
      - series: 'up{job="patroni", instance="n1:8008"}'
        values: '1x6 0x60'
      - series: 'patroni_primary{scope="demo", name="n1"}'
        values: '1x6 stale'
      - series: 'patroni_primary{scope="demo", name="n2"}'
        values: '0x66'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40s
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PgvigilNoLeader"}', value: 1}
          - {labels: '{alertname="PgvigilMemberDown"}', value: 1}

  - name: two clusters of one scope
    interval: 5s
    input_series:
      - series: 'patroni_primary{scope="demo", name="n1"}'
        values: '1x60'
      - series: 'patroni_primary{scope="demo", name="n2"}'
        values: '0 1x60'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20s
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="PgvigilTwoLeaders"}', value: 1}

  - name: the standby is lost, in synchronous and in strict mode
    interval: 5s
    input_series:
      - series: 'pgvigil_one_copy{scope="demo", name="n1"}'
        values: '0x6 1x60'
      - series: 'pgvigil_sync_wait_seconds{scope="demo", name="n1"}'
        values: '0 4 9 0x60'
      - series: 'pgvigil_one_copy{scope="strict", name="s1"}'
        values: '0x60'
      - series: 'pgvigil_sync_wait_seconds{scope="strict", name="s1"}'
        values: '0x6 4+5x60'
    promql_expr_test:
      - expr: count by (alertname, scope) (ALERTS{alertstate="firing"})
        eval_time: 1m
      - expr: count by (alertname, scope) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="PgvigilOneCopy", scope="demo"}', value: 1}
          - {labels: '{alertname="PgvigilWritesWait", scope="strict"}', value: 1}

  - name: a standby that neither streams nor keeps up
    interval: 5s
    input_series:
      - series: 'patroni_replica{scope="demo", name="n2"}'
        values: '1x60'
      - series: 'patroni_postgres_streaming{scope="demo", name="n2"}'
        values: '0x60'
      - series: 'patroni_xlog_location{scope="demo", name="n1"}'
        values: '200000000x60'
      - series: 'patroni_xlog_location{scope="demo", name="n2"}'
        values: '0x60'
      - series: 'patroni_xlog_replayed_location{scope="demo", name="n2"}'
        values: '100000000x60'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PgvigilNotStreaming", name="n2"}', value: 1}
          - {labels: '{alertname="PgvigilReplicationLag", name="n2"}', value: 1}

  - name: a replay that stays long, and one after a burst
    interval: 30s
    input_series:
      - series: 'pgvigil_promotion_replay_seconds{scope="demo", name="cold"}'
        values: '12x10'
      - series: 'pgvigil_promotion_replay_seconds{scope="demo", name="burst"}'
        values: '0 0 0 0 40 20 8 0'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="PgvigilSlowFailover", name="cold"}', value: 1}

  - name: standby clusters that stream, read an archive, or receive nothing
    interval: 1m
    input_series:
      - series: 'patroni_primary{scope="a", name="a1"}'
        values: '0x10'
      - series: 'patroni_standby_leader{scope="a", name="a1"}'
        values: '1x10'
      - series: 'patroni_postgres_streaming{scope="a", name="a1"}'
        values: '1x10'
      - series: 'patroni_postgres_in_archive_recovery{scope="a", name="a1"}'
        values: '0x10'
      - series: 'patroni_primary{scope="b", name="b1"}'
        values: '0x10'
      - series: 'patroni_standby_leader{scope="b", name="b1"}'
        values: '1x10'
      - series: 'patroni_postgres_streaming{scope="b", name="b1"}'
        values: '0x10'
      - series: 'patroni_postgres_in_archive_recovery{scope="b", name="b1"}'
        values: '1x10'
      - series: 'patroni_primary{scope="c", name="c1"}'
        values: '0x10'
      - series: 'patroni_standby_leader{scope="c", name="c1"}'
        values: '1x10'
      - series: 'patroni_postgres_streaming{scope="c", name="c1"}'
        values: '0x10'
      - series: 'patroni_postgres_in_archive_recovery{scope="c", name="c1"}'
        values: '0x10'
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="PgvigilNotStreaming", name="c1"}', value: 1}

  - name: what a node says of itself
    interval: 1m
    input_series:
      - series: 'patroni_postgres_running{scope="demo", name="n1"}'
        values: '0x90'
      - series: 'pgvigil_store_reachable{scope="demo", name="n1"}'
        values: '0x90'
      - series: 'pgvigil_etcd_trouble{scope="demo", name="n1"}'
        values: '1x90'
      - series: 'patroni_primary{scope="demo", name="n2"}'
        values: '1x90'
      - series: 'pgvigil_etcd_voter{scope="demo", name="n1"}'
        values: '0x90'
      - series: 'pgvigil_alarm{scope="demo", name="n1"}'
        values: '1x90'
      - series: 'patroni_pending_restart{scope="demo", name="n1"}'
        values: '1x90'
      - series: 'patroni_is_paused{scope="demo", name="n1"}'
        values: '1x90'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="PgvigilPostgresDown"}', value: 1}
          - {labels: '{alertname="PgvigilStoreUnreachable"}', value: 1}
          - {labels: '{alertname="PgvigilStoreTrouble"}', value: 1}
          - {labels: '{alertname="PgvigilEtcdVoterMissing"}', value: 1}
          - {labels: '{alertname="PgvigilAlarm"}', value: 1}
      - expr: count(ALERTS{alertstate="firing", alertname=~"PgvigilPendingRestart|PgvigilPaused"})
        eval_time: 70m
        exp_samples:
          - {labels: '{}', value: 2}

  - name: poolers
    interval: 1m
    input_series:
      - series: 'pgvigil_pooler_ready{scope="demo", name="p1"}'
        values: '0x10'
      - series: 'pgvigil_pooler_registered{scope="demo", name="p1"}'
        values: '0x10'
      - series: 'pgvigil_pooler_registered{scope="demo", name="p2"}'
        values: '0x10'
      - series: 'pgvigil_pooler_config_rejected{scope="demo", name="p3"}'
        values: '1x10'
      - series: 'pgvigil_pooler_longest_wait_seconds{scope="demo", name="p3"}'
        values: '8x10'
      - series: 'pgvigil_pooler_login_failing{scope="demo", name="p4"}'
        values: '1x10'
      - series: 'pgvigil_pooler_login_failing{scope="demo", name="in-a-failover"}'
        values: '0 0 0 0 0 1 1 0'
      - series: 'pgvigil_pooler_registered{scope="demo", name="in-a-failover"}'
        values: '1 1 1 1 1 0 0 1'
      - series: 'pgvigil_pooler_longest_wait_seconds{scope="demo", name="in-a-failover"}'
        values: '0 0 0 0 0 0 9 0'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname=~"PgvigilPooler.*"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="PgvigilPoolerNotReady"}', value: 3}
          - {labels: '{alertname="PgvigilPoolerLoginFailing"}', value: 1}
          - {labels: '{alertname="PgvigilPoolerClientsWaiting"}', value: 1}
