# promtool test rules deploy/alerts_week_test.yml
#
# This scene has its own file, because evaluating a week minute by minute would be slow.
rule_files: [alerts.yml]
evaluation_interval: 1h
tests:
  - name: the page for vanished targets lasts for a week
    interval: 1h
    input_series:
      - {series: 'up{job="drystone",instance="a"}', values: 1 1 stale}
      - {series: 'drystone_has_leader{job="drystone",instance="a"}', values: 1 1 stale}
    alert_rule_test:
      - alertname: DrystoneClusterDown
        eval_time: 4h
        exp_alerts:
          - exp_labels: {severity: critical, job: drystone}
            exp_annotations:
              summary: "No node of drystone answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown
      - alertname: DrystoneClusterDown
        eval_time: 7d
        exp_alerts:
          - exp_labels: {severity: critical, job: drystone}
            exp_annotations:
              summary: "No node of drystone answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown
      - {alertname: DrystoneClusterDown, eval_time: 7d2h, exp_alerts: []}
