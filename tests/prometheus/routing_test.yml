# promtool test rules: the alerts about the controller and its routing.
rule_files:
  - ../../deploy/prometheus/pgvigil.rules.yml
evaluation_interval: 15s
tests:
  - name: a handover, a missing label, a wrong one, no etcd, and no controller
    interval: 15s
    input_series:
      - series: 'patroni_primary{scope="db", namespace="a", name="db-0"}'
        values: '1x120'
      - series: 'pgvigil_controller_active{scope="db", namespace="a", pod="c"}'
        values: '1x100 stale'
      - series: 'pgvigil_controller_primaries{scope="db", namespace="a", pod="c"}'
        values: '1 0 1x17 0x19 1x60 stale'
      - series: 'pgvigil_controller_misrouted{scope="db", namespace="a", pod="c"}'
        values: '0 1 0x37 1x19 0x40 stale'
      - series: 'pgvigil_controller_store_current{scope="db", namespace="a", pod="c"}'
        values: '1x59 0x19 1x20 stale'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30s
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="PgvigilRoutingMissing"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 14m
        exp_samples: [{labels: '{alertname="PgvigilRoutingWrong"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples: [{labels: '{alertname="PgvigilControllerDown"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 24m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 29m
        exp_samples: [{labels: '{alertname="PgvigilControllerDown"}', value: 1}]
      # After an uninstall, the members' series have ended too.
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="PgvigilControllerDown"})
        eval_time: 40m
  - name: a volume that cannot grow, briefly and then for long
    interval: 15s
    input_series:
      - series: 'pgvigil_controller_volumes_blocked{scope="db", namespace="a", pod="c"}'
        values: '0 1 1 0 1x10'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="PgvigilVolumeCannotGrow"})
        eval_time: 30s
      - expr: count by (alertname) (ALERTS{alertstate="firing", alertname="PgvigilVolumeCannotGrow"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="PgvigilVolumeCannotGrow"}', value: 1}]
  - name: a claim is deleted, and later the watch on the pods fails
    interval: 1m
    input_series:
      - {series: 'patroni_primary{scope="db", name="db-0"}', values: '1x10'}
      - {series: 'pgvigil_controller_active{scope="db"}', values: '1x10'}
      - {series: 'pgvigil_controller_store_current{scope="db"}', values: '1x10'}
      - {series: 'pgvigil_controller_pods_current{scope="db"}', values: '1x4 0x5'}
      - {series: 'pgvigil_controller_claims_deleted{scope="db"}', values: '0 2 0x8'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="PgvigilClaimDeleted"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="PgvigilControllerDown"}', value: 1}]
  - name: a rollback after a major upgrade
    interval: 1m
    input_series:
      - {series: 'pgvigil_controller_image_superseded{scope="db"}', values: '0 1'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30s
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="PgvigilImageSuperseded"}', value: 1}]
