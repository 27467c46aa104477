# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a healthy cluster raises nothing, also during a restart and a push
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1x60 0x3 1x120"}
      - {series: 'symkeep_push_ready{job="symkeep", instance="a"}', values: "1x60 _x3 1x120"}
      - {series: 'symkeep_push_ready{job="symkeep", instance="b"}', values: "1x61 0 1x120"}
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="b", route="store", result="hit"}', values: "0+600x190"}
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="b", route="store", result="miss"}', values: "0+6000x190"}
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="b", route="store", result="unanswered"}', values: "0x60 10x130"}
      - {series: 'symkeep_blobs_lost{job="symkeep", instance="b"}', values: "0x60 7x3 0x120"}
      - {series: 'symkeep_blobs_under{job="symkeep", instance="b"}', values: "0x60 900-10x90 0x40"}
      - {series: 'symkeep_disk_level{job="symkeep", instance="b", level="warn"}', values: "1x190"}
      - {series: 'symkeep_disk_level{job="symkeep", instance="b", level="no-ingest"}', values: "0x190"}
      - {series: 'symkeep_notices_pending{job="symkeep", instance="b"}', values: "0x60 5-1x5 0x120"}
      - {series: 'symkeep_tls_cert_expiry{job="symkeep", instance="b"}', values: "7776000x190"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 62m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 70m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 150m, exp_samples: []}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 180m, exp_samples: []}

  - name: a node is down
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1 0x20"}
      - {series: 'up{job="symkeep", instance="b"}', values: "1x20"}
      - {series: 'up{job="other", instance="c"}', values: "0x20"}
    alert_rule_test:
      - {alertname: SymkeepNodeDown, eval_time: 5m, exp_alerts: []}
      - alertname: SymkeepNodeDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: symkeep, instance: a, severity: warning}
            exp_annotations:
              summary: a is not responding.
              action: Restart it, and find out why it stopped. After 15 minutes, the other nodes start replacing its replicas.
              runbook: docs/operations.md#a-node-died

  - name: no node accepts pushes
    interval: 1m
    input_series:
      - {series: 'symkeep_push_ready{job="symkeep", instance="a"}', values: "0x20"}
      - {series: 'symkeep_push_ready{job="symkeep", instance="b"}', values: "1x5 0x15"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}', eval_time: 7m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}'
        eval_time: 8m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing", job="symkeep", severity="critical"}', value: 1}]

  - name: no node of one cluster answers Prometheus
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep-a", instance="a"}', values: "1x20"}
      - {series: 'symkeep_push_ready{job="symkeep-a", instance="a"}', values: "1x20"}
      - {series: 'up{job="symkeep-b", instance="b"}', values: "1x5 0x15"}
      - {series: 'symkeep_push_ready{job="symkeep-b", instance="b"}', values: "1x5 stale"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}', eval_time: 7m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}'
        eval_time: 8m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing", job="symkeep-b", severity="critical"}', value: 1}]

  - name: Prometheus knows no node
    interval: 1m
    input_series:
      - {series: 'up{job="other", instance="a"}', values: "1x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing"}'
        eval_time: 2m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepPushesImpossible", alertstate="firing", severity="critical"}', value: 1}]

  - name: one of 50 debugger requests gets no answer
    interval: 1m
    input_series:
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="a", route="store", result="hit"}', values: "0+490x20"}
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="a", route="store", result="unanswered"}', values: "0+6x20"}
      - {series: 'symkeep_http_lookups_total{job="symkeep", instance="a", route="store", result="unreached"}', values: "0+4x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepDebuggersUnanswered", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepDebuggersUnanswered", alertstate="firing"}'
        eval_time: 7m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepDebuggersUnanswered", alertstate="firing", job="symkeep", severity="critical"}', value: 1}]

  - name: a disk with the only copies is lost
    interval: 1m
    input_series:
      - {series: 'symkeep_blobs_lost{job="symkeep", instance="a"}', values: "0 7x30"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepFilesLost", alertstate="firing"}', eval_time: 15m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepFilesLost", alertstate="firing"}'
        eval_time: 16m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepFilesLost", alertstate="firing", job="symkeep", severity="critical"}', value: 1}]

  - name: repair makes no progress
    interval: 1m
    input_series:
      - {series: 'symkeep_blobs_under{job="symkeep", instance="a"}', values: "0 900x300"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepRepairStands", alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepRepairStands", alertstate="firing"}'
        eval_time: 121m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepRepairStands", alertstate="firing", job="symkeep", severity="warning"}', value: 1}]

  - name: a disk is nearly full
    interval: 1m
    input_series:
      - {series: 'symkeep_disk_level{job="symkeep", instance="a", level="no-ingest"}', values: "0 1x20"}
      - {series: 'symkeep_disk_level{job="symkeep", instance="a", level="warn"}', values: "1 0x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepDiskFull", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepDiskFull", alertstate="firing"}'
        eval_time: 6m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepDiskFull", alertstate="firing", instance="a", job="symkeep", level="no-ingest", severity="warning"}', value: 1}]

  - name: a disk damages copies
    interval: 1m
    input_series:
      - {series: 'symkeep_alarms{job="symkeep", instance="a", code="bit-rot"}', values: "_ 1x20"}
      - {series: 'symkeep_alarms{job="symkeep", instance="b", code="bit-rot"}', values: "_ 1x20"}
      - {series: 'symkeep_alarms{job="symkeep", instance="b", code="disk-full"}', values: "1x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepAlarm", alertstate="firing"}', eval_time: 1m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepAlarm", alertstate="firing"}'
        eval_time: 2m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepAlarm", alertstate="firing", code="bit-rot", job="symkeep", severity="warning"}', value: 1}]

  - name: the mail relay is down
    interval: 1m
    input_series:
      - {series: 'symkeep_notices_pending{job="symkeep", instance="a"}', values: "0 1+1x90"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepNotificationsWait", alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepNotificationsWait", alertstate="firing"}'
        eval_time: 61m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepNotificationsWait", alertstate="firing", job="symkeep", severity="warning"}', value: 1}]

  - name: a release lacks its symbols
    interval: 1m
    input_series:
      - {series: 'symkeep_builds_need_action{job="symkeep", instance="a"}', values: "0 2x90"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepBuildsNeedAction", alertstate="firing"}', eval_time: 60m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepBuildsNeedAction", alertstate="firing"}'
        eval_time: 61m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepBuildsNeedAction", alertstate="firing", job="symkeep", severity="warning"}', value: 1}]

  - name: a certificate expires in 14 days and 5 minutes
    interval: 1m
    input_series:
      - {series: 'symkeep_tls_cert_expiry{job="symkeep", instance="a"}', values: "1209900x20"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="SymkeepCertificateExpires", alertstate="firing"}', eval_time: 5m, exp_samples: []}
      - expr: 'ALERTS{alertname="SymkeepCertificateExpires", alertstate="firing"}'
        eval_time: 6m
        exp_samples: [{labels: 'ALERTS{alertname="SymkeepCertificateExpires", alertstate="firing", instance="a", job="symkeep", severity="warning"}', value: 1}]

  - name: targets have vanished, and there is no leader to raise an alarm
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1x20"}
      - {series: 'up{job="symkeep", instance="b"}', values: "1 1 stale"}
      - {series: 'symkeep_members{job="symkeep", instance="a"}', values: "3x20"}
    promql_expr_test:
      - expr: count(ALERTS{alertname="SymkeepNodeMissing", alertstate="firing"}) or vector(0)
        eval_time: 10m
        exp_samples: [{value: 1}]
      - expr: &nodes-down '(max(symkeep_members{job="symkeep"}) - sum(up{job="symkeep"})) > 0 or max(symkeep_alarms{job="symkeep", code="node-dead"}) or count(up{job="symkeep"} == 0) or (max(last_over_time(symkeep_members{job="symkeep"}[1d])) unless count(up{job="symkeep"})) or vector(0)' # from the dashboard
        eval_time: 10m
        exp_samples: [{value: 2}]

  - name: only its peers cannot reach a node
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1x20"}
      - {series: 'up{job="symkeep", instance="b"}', values: "1x20"}
      - {series: 'symkeep_members{job="symkeep", instance="a"}', values: "2x20"}
      - {series: 'symkeep_alarms{job="symkeep", instance="a", code="node-dead"}', values: "1x20"}
    promql_expr_test:
      - expr: count(ALERTS{alertname="SymkeepNodeMissing", alertstate="firing"}) or vector(0)
        eval_time: 10m
        exp_samples: [{value: 1}]
      - expr: *nodes-down
        eval_time: 10m
        exp_samples: [{value: 1}]

  - name: all targets have vanished
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1 1 stale"}
      - {series: 'symkeep_members{job="symkeep", instance="a"}', values: "3 3 stale"}
    promql_expr_test:
      - expr: count(ALERTS{alertname="SymkeepNodeMissing", alertstate="firing"}) or vector(0)
        eval_time: 10m
        exp_samples: [{value: 1}]
      - expr: *nodes-down
        eval_time: 10m
        exp_samples: [{value: 3}]

  - name: a node that is down is not also missing
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1x20"}
      - {series: 'up{job="symkeep", instance="b"}', values: "0x20"}
      - {series: 'symkeep_members{job="symkeep", instance="a"}', values: "2x20"}
      - {series: 'symkeep_alarms{job="symkeep", instance="a", code="node-dead"}', values: "1x20"}
    promql_expr_test:
      - expr: count(ALERTS{alertname="SymkeepNodeMissing", alertstate="firing"}) or vector(0)
        eval_time: 10m
        exp_samples: [{value: 0}]
      - expr: *nodes-down
        eval_time: 10m
        exp_samples: [{value: 1}]

  - name: a removed node is not missing
    interval: 1m
    input_series:
      - {series: 'up{job="symkeep", instance="a"}', values: "1x20"}
      - {series: 'up{job="symkeep", instance="b"}', values: "1 1 stale"}
      - {series: 'symkeep_members{job="symkeep", instance="a"}', values: "2 2 1x18"}
      - {series: 'symkeep_members{job="symkeep", instance="b"}', values: "2 2 stale"}
    promql_expr_test:
      - expr: count(ALERTS{alertname="SymkeepNodeMissing", alertstate="firing"}) or vector(0)
        eval_time: 10m
        exp_samples: [{value: 0}]
      - expr: *nodes-down
        eval_time: 10m
        exp_samples: [{value: 0}]
