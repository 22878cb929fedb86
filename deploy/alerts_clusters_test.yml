# promtool test rules deploy/alerts_clusters_test.yml
#
# Scenes for the alerts that combine the nodes of a cluster: outages, nodes that are behind, and
# clusters that share a Prometheus.
rule_files: [alerts.yml]
tests:
  - name: only the clusters that are down page, whichever label tells them apart
    interval: 1m
    input_series:
      - {series: 'up{job="drystone",namespace="shop",instance="a",pod="drystone-0"}', values: 1x9 stale}
      - {series: 'drystone_has_leader{job="drystone",namespace="shop",instance="a",pod="drystone-0"}', values: 1 1 stale}
      - {series: 'up{job="drystone",namespace="shop",instance="b",pod="drystone-1"}', values: 1x9 stale}
      - {series: 'drystone_has_leader{job="drystone",namespace="shop",instance="b",pod="drystone-1"}', values: 1 1 stale}
      - {series: 'up{job="drystone",namespace="staging",instance="a",pod="drystone-0"}', values: 1x20}
      - {series: 'drystone_has_leader{job="drystone",namespace="staging",instance="a",pod="drystone-0"}', values: 1 1 stale}
      - {series: 'up{job="drystone",cluster="east",instance="c"}', values: 1x9 0x10}
      - {series: 'drystone_has_leader{job="drystone",cluster="east",instance="c"}', values: 1 1 stale}
      - {series: 'up{job="drystone",cluster="west",instance="d"}', values: 1x20}
      - {series: 'drystone_has_leader{job="drystone",cluster="west",instance="d"}', values: 1 1 stale}
      - {series: 'up{job="store",instance="e"}', values: 1x9 0x10}
      - {series: 'drystone_has_leader{job="store",instance="e"}', values: 1x9 stale}
      - {series: 'up{job="other",instance="f"}', values: 1x9 0x10}
    alert_rule_test:
      - {alertname: DrystoneClusterDown, eval_time: 9m, exp_alerts: []}
      - alertname: DrystoneClusterDown
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, job: drystone, namespace: shop}
            exp_annotations:
              summary: "No node of drystone in shop answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown
          - exp_labels: {severity: critical, job: drystone, cluster: east}
            exp_annotations:
              summary: "No node of east answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown
          - exp_labels: {severity: critical, job: store}
            exp_annotations:
              summary: "No node of store answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown

  - name: staging, with higher counts and no leader from minute 25 on, does not hide the namespace shop
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",namespace="staging",instance="a",db="0",queue="mails",state="dead"}', values: 30x40}
      - {series: 'drystone_items_dead{job="drystone",namespace="staging",instance="a"}', values: 30x40}
      - {series: 'drystone_queue_jobs_total{job="drystone",namespace="staging",instance="a",db="0",queue="mails",result="failed"}', values: 30x40}
      - {series: 'drystone_queue_jobs_total{job="drystone",namespace="staging",instance="a",db="0",queue="mails",result="done"}', values: 0+100x40}
      - {series: 'drystone_queue_paused{job="drystone",namespace="staging",instance="a",db="0",queue="mails"}', values: 1x40}
      - {series: 'drystone_has_leader{job="drystone",namespace="staging",instance="a"}', values: 1x24 0x15}
      - {series: 'drystone_queue_items{job="drystone",namespace="shop",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 10x20}
      - {series: 'drystone_items_dead{job="drystone",namespace="shop",instance="a"}', values: 0x19 10x20}
      - {series: 'drystone_queue_jobs_total{job="drystone",namespace="shop",instance="a",db="0",queue="mails",result="failed"}', values: 0x19 10x20}
      - {series: 'drystone_queue_jobs_total{job="drystone",namespace="shop",instance="a",db="0",queue="mails",result="done"}', values: 0x40}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",namespace="shop",instance="a",db="0",queue="mails"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, namespace: shop, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
      - alertname: DrystoneJobsFailing
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, namespace: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "Most jobs of mails fail"
              dashboard_url: "/#queues?name=mails&tab=delayed"
              runbook_url: docs/reference/monitoring.md#drystonejobsfailing
      - alertname: DrystoneQueueOld
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, namespace: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold
      - alertname: DrystoneQueueOld
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, namespace: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  - name: staging, with higher counts and no leader from minute 25 on, does not hide the cluster shop
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",cluster="staging",instance="a",db="0",queue="mails",state="dead"}', values: 30x40}
      - {series: 'drystone_items_dead{job="drystone",cluster="staging",instance="a"}', values: 30x40}
      - {series: 'drystone_queue_jobs_total{job="drystone",cluster="staging",instance="a",db="0",queue="mails",result="failed"}', values: 30x40}
      - {series: 'drystone_queue_jobs_total{job="drystone",cluster="staging",instance="a",db="0",queue="mails",result="done"}', values: 0+100x40}
      - {series: 'drystone_queue_paused{job="drystone",cluster="staging",instance="a",db="0",queue="mails"}', values: 1x40}
      - {series: 'drystone_has_leader{job="drystone",cluster="staging",instance="a"}', values: 1x24 0x15}
      - {series: 'drystone_queue_items{job="drystone",cluster="shop",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 10x20}
      - {series: 'drystone_items_dead{job="drystone",cluster="shop",instance="a"}', values: 0x19 10x20}
      - {series: 'drystone_queue_jobs_total{job="drystone",cluster="shop",instance="a",db="0",queue="mails",result="failed"}', values: 0x19 10x20}
      - {series: 'drystone_queue_jobs_total{job="drystone",cluster="shop",instance="a",db="0",queue="mails",result="done"}', values: 0x40}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",cluster="shop",instance="a",db="0",queue="mails"}', values: 0+60x40}
    alert_rule_test:
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, cluster: shop, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
      - alertname: DrystoneJobsFailing
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, cluster: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "Most jobs of mails fail"
              dashboard_url: "/#queues?name=mails&tab=delayed"
              runbook_url: docs/reference/monitoring.md#drystonejobsfailing
      - alertname: DrystoneQueueOld
        eval_time: 24m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, cluster: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold
      - alertname: DrystoneQueueOld
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, cluster: shop, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  - name: a cluster with the same labels and a higher log index does not silence another
    interval: 1m
    input_series:
      - {series: 'drystone_applied_index{job="drystone",instance="a"}', values: 10x20}
      - {series: 'drystone_commit_index{job="drystone",instance="a"}', values: 10x20}
      - {series: 'drystone_applied_index{job="drystone",instance="b"}', values: 9000x20}
      - {series: 'drystone_commit_index{job="drystone",instance="b"}', values: 9000x20}
      - {series: 'drystone_is_leader{job="drystone",instance="a"}', values: 1x20}
      - {series: 'drystone_is_leader{job="drystone",instance="b"}', values: 1x20}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="bills",state="waiting"}', values: 0x20}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 900x20}
    alert_rule_test:
      - alertname: DrystoneQueueOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  - name: node b has a full disk, and reports the queue as it was
    interval: 1m
    input_series:
      - {series: 'drystone_health{job="drystone",instance="b",state="disk_full"}', values: 1x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="b",db="0",queue="mails"}', values: 900+60x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 5x10}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="mails",state="dead"}', values: 20x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 0x19 5x10}
      - {series: 'drystone_items_dead{job="drystone",instance="b"}', values: 20x30}
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 25m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: node b has no leader, and reports the queue as it was
    interval: 1m
    input_series:
      - {series: 'drystone_has_leader{job="drystone",instance="b"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="b",db="0",queue="mails"}', values: 900+60x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 5x10}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="mails",state="dead"}', values: 20x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 0x19 5x10}
      - {series: 'drystone_items_dead{job="drystone",instance="b"}', values: 20x30}
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 25m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: node b applies slowly, and reports the queue as it was
    interval: 1m
    input_series:
      - {series: 'drystone_applied_index{job="drystone",instance="b"}', values: 0+1x30}
      - {series: 'drystone_commit_index{job="drystone",instance="b"}', values: 500+100x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="b",db="0",queue="mails"}', values: 900+60x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 5x10}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="mails",state="dead"}', values: 20x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 0x19 5x10}
      - {series: 'drystone_items_dead{job="drystone",instance="b"}', values: 20x30}
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 25m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: node b lags behind its leader, and reports the queue as it was
    interval: 1m
    input_series:
      - {series: 'drystone_is_leader{job="drystone",instance="a"}', values: 1x30}
      - {series: 'drystone_is_leader{job="drystone",instance="b"}', values: 0x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="waiting"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 0x30}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="b",db="0",queue="mails"}', values: 900+60x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 0x19 5x10}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="mails",state="dead"}', values: 20x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 0x19 5x10}
      - {series: 'drystone_items_dead{job="drystone",instance="b"}', values: 20x30}
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 25m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 19m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: only a follower runs with --queue-metrics
    interval: 1m
    input_series:
      - {series: 'drystone_is_leader{job="drystone",instance="a"}', values: 1x10}
      - {series: 'drystone_is_leader{job="drystone",instance="b"}', values: 0x10}
      - {series: 'drystone_queue_items{job="drystone",instance="b",db="0",queue="mails",state="waiting"}', values: 1x10}
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="b",db="0",queue="mails"}', values: 900x10}
    alert_rule_test:
      - alertname: DrystoneQueueOld
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  - name: without --queue-metrics, a follower's old total does not hide the leader's
    interval: 1m
    input_series:
      - {series: 'drystone_is_leader{job="drystone",instance="a"}', values: 1x30}
      - {series: 'drystone_is_leader{job="drystone",instance="b"}', values: 0x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 0x19 5x10}
      - {series: 'drystone_items_dead{job="drystone",instance="b"}', values: 20x30}
    alert_rule_test:
      - alertname: DrystoneDeadLettersRising
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone}
            exp_annotations:
              summary: "A queue has new dead letters"
              dashboard_url: "/#queues"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: old dead letters are not new to a new Prometheus, or after a short or a long outage
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 3x29 stale _x3 3x25 stale _x119 3x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 3x29 stale _x3 3x25 stale _x119 3x30}
    alert_rule_test:
      - {alertname: DrystoneDeadLettersRising, eval_time: 3m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 14m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 36m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 42m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 47m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 183m, exp_alerts: []}
      - {alertname: DrystoneDeadLettersRising, eval_time: 193m, exp_alerts: []}

  - name: jobs die during a gap of two hours, in a cluster with --queue-metrics and in one without
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: 1x19 stale _x119 3x30}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="bills",state="dead"}', values: 2x19 stale _x119 2x30}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 3x19 stale _x119 5x30}
      - {series: 'drystone_items_dead{job="other",instance="b"}', values: 0x19 stale _x119 3x30}
    alert_rule_test:
      - alertname: DrystoneDeadLettersRising
        eval_time: 145m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
          - exp_labels: {severity: warning, job: other}
            exp_annotations:
              summary: "A queue has new dead letters"
              dashboard_url: "/#queues"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
      - {alertname: DrystoneDeadLettersRising, eval_time: 160m, exp_alerts: []}

  - name: old dead letters are not new when their queue first gets metrics
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: _x20 3x10}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 3x30}
    alert_rule_test:
      - {alertname: DrystoneDeadLettersRising, eval_time: 23m, exp_alerts: []}

  - name: in the first minutes, only the queue with new dead letters is named
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="bills",state="dead"}', values: 3x10}
      - {series: 'drystone_queue_items{job="drystone",instance="a",db="0",queue="mails",state="dead"}', values: _x4 1x6}
      - {series: 'drystone_items_dead{job="drystone",instance="a"}', values: 3x3 4x6}
    alert_rule_test:
      - alertname: DrystoneDeadLettersRising
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: the alert names a pause, and gives a resumed queue five minutes
    interval: 1m
    input_series:
      - {series: 'drystone_queue_oldest_seconds{job="drystone",instance="a",db="0",queue="mails"}', values: 900x30}
      - {series: 'drystone_queue_paused{job="drystone",instance="a",db="0",queue="mails"}', values: 1x19 0x10}
    alert_rule_test:
      - alertname: DrystoneQueueOld
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, paused: "true", db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes, and the queue is paused"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold
      - {alertname: DrystoneQueueOld, eval_time: 23m, exp_alerts: []}
      - alertname: DrystoneQueueOld
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold
