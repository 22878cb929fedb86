# promtool test rules deploy/alerts_test.yml
#
# For each alert, the first test has an hour of samples on which it fires, and the second has similar
# samples on which it must not. alerts_clusters_test.yml has the scenes with several clusters.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="a",job="drystone"}', values: 0x60}
    alert_rule_test:
      - alertname: DrystoneNodeDown
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "a does not answer scrapes"
              runbook_url: docs/reference/monitoring.md#drystonenodedown
  - interval: 1m
    input_series:
      - {series: 'up{instance="a",job="drystone"}', values: 1x58 0 0}
    alert_rule_test:
      - {alertname: DrystoneNodeDown, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_has_leader{instance="a",job="drystone"}', values: 0x60}
    alert_rule_test:
      - alertname: DrystoneNoLeader
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: drystone}
            exp_annotations:
              summary: "a has no leader, and rejects writes"
              runbook_url: docs/reference/monitoring.md#drystonenoleader
  - interval: 1m
    input_series:
      - {series: 'drystone_has_leader{instance="a",job="drystone"}', values: 1x59 0}
    alert_rule_test:
      - {alertname: DrystoneNoLeader, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_voters_reachable{instance="a",job="drystone"}', values: 2x60}
      - {series: 'drystone_voters{instance="a",job="drystone"}', values: 3x60}
      - {series: 'drystone_is_leader{instance="a",job="drystone"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneVoterUnreachable
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "The leader a reaches only 2 voters"
              runbook_url: docs/reference/monitoring.md#drystonevoterunreachable
  - interval: 1m
    input_series:
      - {series: 'drystone_voters_reachable{instance="a",job="drystone"}', values: 3x60}
      - {series: 'drystone_voters{instance="a",job="drystone"}', values: 3x60}
      - {series: 'drystone_is_leader{instance="a",job="drystone"}', values: 1x60}
    alert_rule_test:
      - {alertname: DrystoneVoterUnreachable, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_leader_changes_total{instance="a",job="drystone"}', values: 0+1x60}
    alert_rule_test:
      - alertname: DrystoneFrequentElections
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "a has seen more than 5 elections in 15 minutes"
              runbook_url: docs/reference/monitoring.md#drystonefrequentelections
  - interval: 1m
    input_series:
      - {series: 'drystone_leader_changes_total{instance="a",job="drystone"}', values: 1x49 4x10}
    alert_rule_test:
      - {alertname: DrystoneFrequentElections, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_peer_lag_entries{instance="a",job="drystone",peer="2"}', values: 5000x60}
    alert_rule_test:
      - alertname: DrystoneFollowerLagging
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone, peer: "2"}
            exp_annotations:
              summary: "Node 2 stays more than 1000 log entries behind"
              runbook_url: docs/reference/monitoring.md#drystonefollowerlagging
  - interval: 1m
    input_series:
      - {series: 'drystone_peer_lag_entries{instance="a",job="drystone",peer="2"}', values: 3x58 5000 5000}
    alert_rule_test:
      - {alertname: DrystoneFollowerLagging, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_requests_total{instance="a",job="drystone",operation="push",outcome="unknown",code="outcome_unknown"}', values: 0+5x60}
      - {series: 'drystone_requests_total{instance="a",job="drystone",operation="push",outcome="applied"}', values: 0+100x60}
    alert_rule_test:
      - alertname: DrystoneUnknownOutcomes
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "More than 1% of the requests to a end with an unknown outcome"
              runbook_url: docs/reference/monitoring.md#drystoneunknownoutcomes
  - interval: 1m
    input_series:
      - {series: 'drystone_requests_total{instance="a",job="drystone",operation="push",outcome="unknown",code="outcome_unknown"}', values: 0+5x60}
      - {series: 'drystone_requests_total{instance="a",job="drystone",operation="push",outcome="applied"}', values: 0+1000x60}
    alert_rule_test:
      - {alertname: DrystoneUnknownOutcomes, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="quarantined"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneQuarantined
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: drystone, state: quarantined}
            exp_annotations:
              summary: "a is excluded from its cluster"
              runbook_url: docs/reference/monitoring.md#drystonequarantined
  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="ok"}', values: 1x60}
      - {series: 'drystone_health{instance="a",job="drystone",state="quarantined"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneQuarantined, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_warning{instance="a",job="drystone",kind="states_differ"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneStatesDiffer
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: drystone, kind: states_differ}
            exp_annotations:
              summary: "a may have lost writes: the states of the service differ"
              runbook_url: docs/reference/monitoring.md#drystonestatesdiffer
      - {alertname: DrystoneWarning, eval_time: 1h, exp_alerts: []}
  - interval: 1m
    input_series:
      - {series: 'drystone_warning{instance="a",job="drystone",kind="states_differ"}', values: 0x60}
      - {series: 'drystone_warning{instance="a",job="drystone",kind="loop_mistake"}', values: 1x60}
    alert_rule_test:
      - {alertname: DrystoneStatesDiffer, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_repairs_total{instance="a",job="drystone"}', values: 1x60}
      - {series: 'process_start_time_seconds{instance="a",job="drystone"}', values: 0x60}
    alert_rule_test:
      - alertname: DrystoneRepaired
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "a has repaired a damaged data directory"
              runbook_url: docs/reference/monitoring.md#drystonerepaired
  - interval: 1m
    input_series:
      - {series: 'drystone_repairs_total{instance="a",job="drystone"}', values: 0x60}
      - {series: 'process_start_time_seconds{instance="a",job="drystone"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneRepaired, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_data_bytes{instance="a",job="drystone"}', values: 90x60}
      - {series: 'drystone_max_data_bytes{instance="a",job="drystone"}', values: 100x60}
    alert_rule_test:
      - alertname: DrystoneDataNearQuota
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "The data on a takes more than 80% of max_data_bytes"
              runbook_url: docs/reference/monitoring.md#drystonedatanearquota
  - interval: 1m
    input_series:
      - {series: 'drystone_data_bytes{instance="a",job="drystone"}', values: 90x60}
      - {series: 'drystone_max_data_bytes{instance="a",job="drystone"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneDataNearQuota, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="memory_full"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneMemoryFull
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: drystone, state: memory_full}
            exp_annotations:
              summary: "a rejects writes that add data"
              runbook_url: docs/reference/monitoring.md#drystonememoryfull
  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="memory_full"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneMemoryFull, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_requests_bytes{instance="a",job="drystone"}', values: 90x60}
      - {series: 'drystone_max_requests_bytes{instance="a",job="drystone"}', values: 100x60}
    alert_rule_test:
      - alertname: DrystoneDeduplicationTableFilling
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "The deduplication table on a is more than 80% full"
              runbook_url: docs/reference/monitoring.md#drystonededuplicationtablefilling
  - interval: 1m
    input_series:
      - {series: 'drystone_requests_bytes{instance="a",job="drystone"}', values: 50x60}
      - {series: 'drystone_max_requests_bytes{instance="a",job="drystone"}', values: 100x60}
    alert_rule_test:
      - {alertname: DrystoneDeduplicationTableFilling, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_disk_free_bytes{instance="a",job="drystone"}', values: 1000000000x60}
      - {series: 'drystone_data_bytes{instance="a",job="drystone"}', values: 400000000x60}
    alert_rule_test:
      - alertname: DrystoneDiskLow
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "a has little free disk space for its next snapshots"
              runbook_url: docs/reference/monitoring.md#drystonedisklow
  - interval: 1m
    input_series:
      - {series: 'drystone_disk_free_bytes{instance="a",job="drystone"}', values: 1000000000x60}
      - {series: 'drystone_data_bytes{instance="a",job="drystone"}', values: 1000x60}
    alert_rule_test:
      - {alertname: DrystoneDiskLow, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="disk_full"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneDiskFull
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: drystone, state: disk_full}
            exp_annotations:
              summary: "The disk of a is full"
              runbook_url: docs/reference/monitoring.md#drystonediskfull
  - interval: 1m
    input_series:
      - {series: 'drystone_health{instance="a",job="drystone",state="disk_full"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneDiskFull, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_wal_fsync_duration_seconds_bucket{instance="a",job="drystone",le="0.25"}', values: 0+90x60}
      - {series: 'drystone_wal_fsync_duration_seconds_bucket{instance="a",job="drystone",le="1"}', values: 0+100x60}
      - {series: 'drystone_wal_fsync_duration_seconds_bucket{instance="a",job="drystone",le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - alertname: DrystoneDiskSlow
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "Log writes on a are slow or stalled"
              runbook_url: docs/reference/monitoring.md#drystonediskslow
  - interval: 1m
    input_series:
      - {series: 'drystone_wal_fsync_duration_seconds_bucket{instance="a",job="drystone",le="0.25"}', values: 0+100x60}
      - {series: 'drystone_wal_fsync_duration_seconds_bucket{instance="a",job="drystone",le="+Inf"}', values: 0+100x60}
    alert_rule_test:
      - {alertname: DrystoneDiskSlow, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_backup_last_success_timestamp_seconds{instance="a",job="drystone"}', values: 60x60}
    alert_rule_test:
      - alertname: DrystoneBackupStale
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "The backup folder of a is more than 10 minutes behind"
              runbook_url: docs/reference/monitoring.md#drystonebackupstale
  - interval: 1m
    input_series:
      - {series: 'drystone_backup_last_success_timestamp_seconds{instance="a",job="drystone"}', values: 0+60x60}
    alert_rule_test:
      - {alertname: DrystoneBackupStale, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_certificate_expiry_timestamp_seconds{instance="a",job="drystone",use="ca"}', values: 2592000x60}
      - {series: 'drystone_certificate_expiry_timestamp_seconds{instance="a",job="drystone",use="peer"}', values: 2592000x60}
    alert_rule_test:
      - alertname: DrystoneCertificateExpiring
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone, use: ca}
            exp_annotations:
              summary: "The ca certificate of a expires soon"
              runbook_url: docs/reference/monitoring.md#drystonecertificateexpiring
  - interval: 1m
    input_series:
      - {series: 'drystone_certificate_expiry_timestamp_seconds{instance="a",job="drystone",use="http"}', values: 5184000x60}
    alert_rule_test:
      - {alertname: DrystoneCertificateExpiring, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_plain_requests_total{instance="a",job="drystone"}', values: 0+1x60}
    alert_rule_test:
      - alertname: DrystonePlainRequests
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone}
            exp_annotations:
              summary: "a still serves requests without TLS or a token"
              runbook_url: docs/reference/monitoring.md#drystoneplainrequests
  - interval: 1m
    input_series:
      - {series: 'drystone_plain_requests_total{instance="a",job="drystone"}', values: 7x60}
    alert_rule_test:
      - {alertname: DrystonePlainRequests, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_warning{instance="a",job="drystone",kind="tokens_file_invalid"}', values: 1x60}
    alert_rule_test:
      - alertname: DrystoneWarning
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone, kind: tokens_file_invalid}
            exp_annotations:
              summary: "a has the warning tokens_file_invalid"
              runbook_url: docs/reference/monitoring.md#drystonewarning
  - interval: 1m
    input_series:
      - {series: 'drystone_warning{instance="a",job="drystone",kind="tokens_file_invalid"}', values: 1x59 0}
    alert_rule_test:
      - {alertname: DrystoneWarning, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_limit_refusals_total{instance="a",job="drystone",limit="max-script-steps"}', values: 0+1x60}
      - {series: 'drystone_limit_refusals_total{instance="a",job="drystone",limit="name"}', values: 0x54 9x5}
    alert_rule_test:
      - alertname: DrystoneLimitRefusals
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone, limit: max-script-steps}
            exp_annotations:
              summary: "a keeps refusing Redis commands at the limit max-script-steps"
              runbook_url: docs/reference/monitoring.md#drystonelimitrefusals
  - interval: 1m
    input_series:
      - {series: 'drystone_limit_refusals_total{instance="a",job="drystone",limit="name"}', values: 0x44 9x15}
    alert_rule_test:
      - {alertname: DrystoneLimitRefusals, eval_time: 56m, exp_alerts: []}
      - {alertname: DrystoneLimitRefusals, eval_time: 1h, exp_alerts: []}

  - interval: 1m
    input_series:
      - {series: 'drystone_queue_oldest_seconds{instance="a",job="drystone",db="0",queue="mails"}', values: 0+60x60}
      - {series: 'drystone_queue_oldest_seconds{instance="b",job="drystone",db="0",queue="mails"}', values: 0+60x60}
      - {series: 'drystone_queue_oldest_seconds{instance="a",job="drystone",db="1",queue="celery"}', values: 3x60}
      - {series: 'drystone_queue_oldest_seconds{instance="c",job="drystone",db="1",queue="celery"}', values: 0+60x60}
      - {series: 'drystone_has_leader{instance="c",job="drystone"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 12m, exp_alerts: []}
      - alertname: DrystoneQueueOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: mails}
            exp_annotations:
              summary: "An item of mails in database 0 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=mails&db=0"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  - name: the link to a consumer group encodes its names
    interval: 1m
    input_series:
      - {series: 'drystone_queue_oldest_seconds{db="2",queue="a/b #1",group="c&d"}', values: 900x9}
    alert_rule_test:
      - alertname: DrystoneQueueOld
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, db: "2", queue: "a/b #1", group: "c&d"}
            exp_annotations:
              summary: "An item of a/b #1 in database 2 has waited for over 10 minutes"
              dashboard_url: "/#queues?name=a%2Fb+%231&db=2&group=c%26d"
              runbook_url: docs/reference/monitoring.md#drystonequeueold

  # Node b restarts, then a job of mails dies, and then a job of a queue without metrics.
  - interval: 1m
    input_series:
      - {series: 'drystone_queue_items{instance="a",job="drystone",db="0",queue="mails",state="dead"}', values: 2x14 3x45}
      - {series: 'drystone_items_dead{instance="a",job="drystone"}', values: 2x14 3x34 4x10}
      - {series: 'drystone_items_dead{instance="b",job="drystone"}', values: 2 0 2x12 3x34 4x10}
    alert_rule_test:
      - {alertname: DrystoneDeadLettersRising, eval_time: 10m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: mails}
            exp_annotations:
              summary: "mails has new dead letters"
              dashboard_url: "/#queues?name=mails&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
      - {alertname: DrystoneDeadLettersRising, eval_time: 40m, exp_alerts: []}
      - alertname: DrystoneDeadLettersRising
        eval_time: 55m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone}
            exp_annotations:
              summary: "A queue has new dead letters"
              dashboard_url: "/#queues"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising

  - name: a new queue has dead letters from its first sample on
    interval: 1m
    input_series:
      - {series: 'drystone_queue_items{instance="a",job="drystone",queue="new",db="0",state="dead"}', values: _x20 3x30}
    alert_rule_test:
      - alertname: DrystoneDeadLettersRising
        eval_time: 23m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, queue: new}
            exp_annotations:
              summary: "new has new dead letters"
              dashboard_url: "/#queues?name=new&tab=dead"
              runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
      - {alertname: DrystoneDeadLettersRising, eval_time: 40m, exp_alerts: []}

  - name: a group is held back briefly, and then from minute 20 to 40, with gaps
    interval: 1m
    input_series:
      - {series: 'drystone_groups_held_back{instance="a",job="drystone"}', values: 0 1x2 0x15 1x4 0 0 1x12 0x20}
      - {series: 'drystone_groups_held_back{instance="b",job="drystone"}', values: 1x60}
      - {series: 'drystone_has_leader{instance="b",job="drystone"}', values: 0x60}
    alert_rule_test:
      - {alertname: DrystoneGroupHeldBack, eval_time: 12m, exp_alerts: []}
      - alertname: DrystoneGroupHeldBack
        eval_time: 32m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone}
            exp_annotations:
              summary: "An ordered group waits for a job that keeps failing"
              dashboard_url: "/#queues"
              runbook_url: docs/reference/monitoring.md#drystonegroupheldback
      - {alertname: DrystoneGroupHeldBack, eval_time: 47m, exp_alerts: []}

  - name: from minute 20 to 40, most jobs of a busy queue fail, and all jobs of a new queue
    interval: 1m
    input_series:
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="mails",result="done"}', values: 0+1000x19 20000+9x19 20180+1000x20}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="mails",result="failed"}', values: 0x19 0+11x19 220x20}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="new",result="done"}', values: _x20 0x40}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="new",result="failed"}', values: _x20 1+1x19 20x20}
    alert_rule_test:
      - {alertname: DrystoneJobsFailing, eval_time: 20m, exp_alerts: []}
      - alertname: DrystoneJobsFailing
        eval_time: 34m
        exp_alerts:
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: mails}
            exp_annotations:
              summary: "Most jobs of mails fail"
              dashboard_url: "/#queues?name=mails&tab=delayed"
              runbook_url: docs/reference/monitoring.md#drystonejobsfailing
          - exp_labels: {severity: warning, job: drystone, db: "0", queue: new}
            exp_annotations:
              summary: "Most jobs of new fail"
              dashboard_url: "/#queues?name=new&tab=delayed"
              runbook_url: docs/reference/monitoring.md#drystonejobsfailing
      - {alertname: DrystoneJobsFailing, eval_time: 55m, exp_alerts: []}

  - name: failures are old or a minority, while node b replays its log and a stack is recreated
    interval: 1m
    input_series:
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="mails",result="done"}', values: 100+6x40}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="mails",result="failed"}', values: 9000+4x40}
      - {series: 'drystone_queue_jobs_total{instance="b",job="drystone",db="0",queue="mails",result="done"}', values: 100+6x19 50 226+6x19}
      - {series: 'drystone_queue_jobs_total{instance="b",job="drystone",db="0",queue="mails",result="failed"}', values: 9000+4x19 8000 9084+4x19}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="idle",result="done"}', values: 0x40}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="idle",result="failed"}', values: 70x40}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="recreated",result="done"}', values: 500x19 0+5x20}
      - {series: 'drystone_queue_jobs_total{instance="a",job="drystone",db="0",queue="recreated",result="failed"}', values: 9x19 0x20}
    alert_rule_test:
      - {alertname: DrystoneJobsFailing, eval_time: 15m, exp_alerts: []}
      - {alertname: DrystoneJobsFailing, eval_time: 25m, exp_alerts: []}
      - {alertname: DrystoneJobsFailing, eval_time: 35m, exp_alerts: []}

  - name: a total outage pages once, and ends with the first node that returns
    interval: 1m
    input_series:
      - {series: 'up{job="drystone",instance="a"}', values: 1x9 0x9 1x9}
      - {series: 'drystone_has_leader{job="drystone",instance="a"}', values: 1 1 stale}
      - {series: 'up{job="drystone",instance="b"}', values: 1x9 0x19}
      - {series: 'drystone_has_leader{job="drystone",instance="b"}', values: 1 1 stale}
      - {series: 'up{job="drystone",instance="c"}', values: 1x9 0x19}
      - {series: 'drystone_has_leader{job="drystone",instance="c"}', values: 1 1 stale}
    alert_rule_test:
      - {alertname: DrystoneClusterDown, eval_time: 11m, exp_alerts: []}
      - alertname: DrystoneClusterDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, job: drystone}
            exp_annotations:
              summary: "No node of drystone answers scrapes"
              runbook_url: docs/reference/monitoring.md#drystoneclusterdown
      - {alertname: DrystoneClusterDown, eval_time: 20m, exp_alerts: []}

  - name: a rolling restart does not page, nor does the restart of a single node
    interval: 1m
    input_series:
      - {series: 'up{job="drystone",instance="a"}', values: 1 0x4 1x14}
      - {series: 'up{job="drystone",instance="b"}', values: 1x5 0x4 1x8}
      - {series: 'up{job="drystone",instance="c"}', values: 1x10 stale _x4 1x3}
      - {series: 'up{job="drystone-single",instance="d"}', values: 1x3 0 0 1x13}
    alert_rule_test:
      - {alertname: DrystoneClusterDown, eval_time: 5m, exp_alerts: []}
      - {alertname: DrystoneClusterDown, eval_time: 10m, exp_alerts: []}
      - {alertname: DrystoneClusterDown, eval_time: 15m, exp_alerts: []}

  - name: a quarantined node pages only as quarantined
    interval: 1m
    input_series:
      - {series: 'drystone_has_leader{instance="a",job="drystone"}', values: 0x60}
      - {series: 'drystone_health{instance="a",job="drystone",state="quarantined"}', values: 1x60}
    alert_rule_test:
      - {alertname: DrystoneNoLeader, eval_time: 1h, exp_alerts: []}

  - name: a certificate has expired
    interval: 1m
    input_series:
      - series: 'drystone_certificate_expiry_timestamp_seconds{instance="a",job="drystone",use="peer"}'
        values: 1800x60
    alert_rule_test:
      - alertname: DrystoneCertificateExpiring
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, job: drystone, use: peer}
            exp_annotations:
              summary: "The peer certificate of a has expired"
              runbook_url: docs/reference/monitoring.md#drystonecertificateexpiring

  - name: a new Prometheus pages for the chart's job, and not for its workers
    interval: 1m
    input_series:
      - {series: 'up{instance="a",job="shop-drystone-peers"}', values: 0x10}
      - {series: 'up{instance="b",job="drystone-workers"}', values: 0x10}
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="DrystoneClusterDown",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{job="shop-drystone-peers"}', value: 1}]

  - name: a stuck follower still has a queue that the leader has deleted
    interval: 1m
    input_series:
      - {series: 'drystone_is_leader{instance="a",job="drystone"}', values: 1x20}
      - {series: 'drystone_applied_index{instance="a",job="drystone"}', values: 30+10x20}
      - {series: 'drystone_is_leader{instance="b",job="drystone"}', values: 0x20}
      - {series: 'drystone_applied_index{instance="b",job="drystone"}', values: 30x20}
      - {series: 'drystone_commit_index{instance="b",job="drystone"}', values: 30x20}
      - series: 'drystone_queue_oldest_seconds{instance="b",job="drystone",db="0",queue="bills"}'
        values: 700+60x20
    alert_rule_test:
      - {alertname: DrystoneQueueOld, eval_time: 20m, exp_alerts: []}
