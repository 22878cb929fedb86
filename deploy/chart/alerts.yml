# Generated from deploy/alerts.yml, like deploy/kubernetes.yaml.
# Prometheus alert rules for drystone, and for services on its framework.
#
# Each runbook_url is relative to drystone's documentation; prefix it with where you keep that.
# Each dashboard_url is relative to a node; prefix it with your dashboard's address.
# DrystoneNodeDown assumes that the name of the scrape job contains "drystone".
#
# The labels job, namespace and cluster together identify a cluster; the last two may be absent.
# Keep the rules in one group and in this order, because alerts read the series recorded above them.
groups:
  - name: drystone
    rules:
      - alert: DrystoneNodeDown
        expr: up{job=~".*drystone.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          runbook_url: docs/operate/monitoring.md#drystonenodedown

      # A job with another name than the manual's or the chart's, such as drystone-workers, counts
      # only if it has had a node.
      - record: drystone:nodes_up
        expr: >-
          sum by (job, namespace, cluster) (
            up{job=~"(.*/)?drystone|.*drystone.*-peers"}
            or up{job=~".*drystone.*"}
            and on (job, namespace, cluster) last_over_time(drystone_has_leader[7d])
            or up and on (job, namespace, cluster, instance) drystone_has_leader
          )

      # A pod without an address is not a target, so a whole cluster can vanish from `up`.
      # Such a cluster counts as down for a week.
      - alert: DrystoneClusterDown
        expr: max_over_time(drystone:nodes_up[7d]) unless drystone:nodes_up > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            No node of {{ or $labels.cluster $labels.job }}
            {{- with $labels.namespace }} in {{ . }}{{ end }} answers scrapes
          runbook_url: docs/operate/monitoring.md#drystoneclusterdown

      # A quarantined node has no leader even in a healthy cluster, and has an alert of its own.
      - alert: DrystoneNoLeader
        expr: >-
          drystone_has_leader == 0
          unless ignoring (state) drystone_health{state="quarantined"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader, and rejects writes"
          runbook_url: docs/operate/monitoring.md#drystonenoleader

      - alert: DrystoneVoterUnreachable
        expr: drystone_voters_reachable < drystone_voters and drystone_is_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} reaches only {{ $value }} voters"
          runbook_url: docs/operate/monitoring.md#drystonevoterunreachable

      - alert: DrystoneFrequentElections
        expr: increase(drystone_leader_changes_total[15m]) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen more than 5 elections in 15 minutes"
          runbook_url: docs/operate/monitoring.md#drystonefrequentelections

      - alert: DrystoneFollowerLagging
        expr: min_over_time(drystone_peer_lag_entries[5m]) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} stays more than 1000 log entries behind"
          runbook_url: docs/operate/monitoring.md#drystonefollowerlagging

      - alert: DrystoneUnknownOutcomes
        expr: >-
          sum without (operation, outcome, code) (rate(drystone_requests_total{outcome="unknown"}[5m]))
          > 0.01 * sum without (operation, outcome, code) (rate(drystone_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the requests to {{ $labels.instance }} end with an unknown outcome"
          runbook_url: docs/operate/monitoring.md#drystoneunknownoutcomes

      - alert: DrystoneQuarantined
        expr: drystone_health{state="quarantined"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is excluded from its cluster"
          runbook_url: docs/operate/monitoring.md#drystonequarantined

      - alert: DrystoneStatesDiffer
        expr: drystone_warning{kind="states_differ"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may have lost writes: the states of the service differ"
          runbook_url: docs/operate/monitoring.md#drystonestatesdiffer

      - alert: DrystoneRepaired
        expr: >-
          increase(drystone_repairs_total[6h]) > 0
          or drystone_repairs_total > 0 and time() - process_start_time_seconds < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired a damaged data directory"
          runbook_url: docs/operate/monitoring.md#drystonerepaired

      - alert: DrystoneDataNearQuota
        expr: drystone_data_bytes / (drystone_max_data_bytes > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The data on {{ $labels.instance }} takes more than 80% of max_data_bytes"
          runbook_url: docs/operate/monitoring.md#drystonedatanearquota

      - alert: DrystoneMemoryFull
        expr: drystone_health{state="memory_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes that add data"
          runbook_url: docs/operate/monitoring.md#drystonememoryfull

      - alert: DrystoneDeduplicationTableFilling
        expr: drystone_requests_bytes / drystone_max_requests_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The deduplication table on {{ $labels.instance }} is more than 80% full"
          runbook_url: docs/operate/monitoring.md#drystonededuplicationtablefilling

      - alert: DrystoneDiskLow
        expr: drystone_disk_free_bytes < 2 * drystone_data_bytes + 512 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little free disk space for its next snapshots"
          runbook_url: docs/operate/monitoring.md#drystonedisklow

      - alert: DrystoneDiskFull
        expr: drystone_health{state="disk_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          runbook_url: docs/operate/monitoring.md#drystonediskfull

      - alert: DrystoneDiskSlow
        expr: >-
          histogram_quantile(0.99, rate(drystone_wal_fsync_duration_seconds_bucket[5m])) > 0.25
          or ignoring (state) drystone_health{state="disk_stalled"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Log writes on {{ $labels.instance }} are slow or stalled"
          runbook_url: docs/operate/monitoring.md#drystonediskslow

      - alert: DrystoneBackupStale
        expr: time() - drystone_backup_last_success_timestamp_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup folder of {{ $labels.instance }} is more than 10 minutes behind"
          runbook_url: docs/operate/monitoring.md#drystonebackupstale

      - alert: DrystoneCertificateExpiring
        expr: >-
          drystone_certificate_expiry_timestamp_seconds{use!="ca"} - time() < 7 * 86400
          or drystone_certificate_expiry_timestamp_seconds{use="ca"} - time() < 90 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            The {{ $labels.use }} certificate of {{ $labels.instance }}
            {{ if lt $value 0.0 }}has expired{{ else }}expires soon{{ end }}
          runbook_url: docs/operate/monitoring.md#drystonecertificateexpiring

      - alert: DrystonePlainRequests
        expr: rate(drystone_plain_requests_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still serves requests without TLS or a token"
          runbook_url: docs/operate/monitoring.md#drystoneplainrequests

      - alert: DrystoneLimitRefusals
        expr: increase(drystone_limit_refusals_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing Redis commands at the limit {{ $labels.limit }}"
          runbook_url: docs/operate/monitoring.md#drystonelimitrefusals

      # The nodes whose queues may be outdated: those that are cut off, cannot apply entries, still
      # replay their log, or apply nothing while their leader does. Log indexes are never compared
      # between nodes, which might belong to different clusters with the same labels. Each queue has
      # the leader's value if there is one.
      - record: drystone:outdated
        expr: >-
          group by (job, namespace, cluster, instance) (
            drystone_has_leader == 0
            or drystone_health{state=~"bootstrapping|disk_full|disk_stalled|quarantined|needs_upgrade"} == 1
            or drystone_applied_index < last_over_time(drystone_commit_index[1h] offset 1m)
            or changes(drystone_applied_index[2m]) == 0 and drystone_is_leader == 0
            and on (job, namespace, cluster) (
              changes(drystone_applied_index[2m]) > 0 and drystone_is_leader == 1
            )
          )
      - record: drystone:queue_oldest_seconds
        expr: >-
          max by (job, namespace, cluster, db, queue, group) (
            drystone_queue_oldest_seconds
            and on (job, namespace, cluster, instance) drystone_is_leader == 1
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
          or max by (job, namespace, cluster, db, queue, group) (
            drystone_queue_oldest_seconds
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
      - record: drystone:queue_jobs
        expr: >-
          max by (job, namespace, cluster, db, queue, result) (
            drystone_queue_jobs_total
            and on (job, namespace, cluster, instance) drystone_is_leader == 1
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
          or max by (job, namespace, cluster, db, queue, result) (
            drystone_queue_jobs_total
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
      - record: drystone:queue_dead
        expr: >-
          max by (job, namespace, cluster, queue) (
            drystone_queue_items{state="dead"}
            and on (job, namespace, cluster, instance) drystone_is_leader == 1
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
          or max by (job, namespace, cluster, queue) (
            drystone_queue_items{state="dead"}
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
      # Prefers the leader's count without --queue-metrics too.
      - record: drystone:items_dead
        expr: >-
          max by (job, namespace, cluster) (
            drystone_items_dead and drystone_is_leader == 1
            unless on (job, namespace, cluster, instance) drystone:outdated
          )
          or max by (job, namespace, cluster) (
            drystone_items_dead unless on (job, namespace, cluster, instance) drystone:outdated
          )

      # Needs serve --queue-metrics. The alert of a paused queue has the label paused="true".
      - alert: DrystoneQueueOld
        expr: >-
          label_replace(
            drystone:queue_oldest_seconds > 600
            and on (job, namespace, cluster, db, queue) (
              drystone_queue_paused == 1
              unless on (job, namespace, cluster, instance) drystone:outdated
            ),
            "paused", "true", "", ""
          )
          or ignoring (paused) drystone:queue_oldest_seconds > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            An item of {{ $labels.queue }} in database {{ $labels.db }} has waited for over 10 minutes
            {{- if $labels.paused }}, and the queue is paused{{ end }}
          runbook_url: docs/operate/monitoring.md#drystonequeueold
          dashboard_url: >-
            /#queues?name={{ $labels.queue | urlquery }}&db={{ $labels.db }}
            {{- with $labels.group }}&group={{ . | urlquery }}{{ end }}

      # Needs serve --queue-metrics. A new leader may briefly report lower counts, which increase()
      # would take for a reset. So this subtracts the lowest count of the window.
      - alert: DrystoneJobsFailing
        expr: >-
          sum without (result) (
            drystone:queue_jobs{result="failed"}
            - min_over_time(drystone:queue_jobs{result="failed"}[10m])
          )
          > sum without (result) (
            drystone:queue_jobs{result="done"}
            - min_over_time(drystone:queue_jobs{result="done"}[10m])
          )
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Most jobs of {{ $labels.queue }} fail"
          runbook_url: docs/operate/monitoring.md#drystonejobsfailing
          dashboard_url: "/#queues?name={{ $labels.queue | urlquery }}&tab=delayed"

      # Names the queue if --queue-metrics covers it, and otherwise goes by the cluster's total.
      # A new queue may have dead letters in its first sample. So may an old queue after an outage,
      # or when these rules are first loaded, but then the cluster's total has not risen, or has no
      # more samples than the queue.
      # After a gap in the scrapes of up to a day, it compares with the last count before the gap.
      - alert: DrystoneDeadLettersRising
        expr: >-
          drystone:queue_dead > min_over_time(drystone:queue_dead[15m])
          or drystone:queue_dead > last_over_time(drystone:queue_dead[1d] offset 15m)
          or (
            drystone:queue_dead > 0
            unless on (job, namespace, cluster, queue)
            last_over_time(drystone_queue_items{state="dead"}[1h] offset 15m)
            unless on (job, namespace, cluster)
            drystone:items_dead == min_over_time(drystone:items_dead[15m])
            unless count_over_time(drystone:queue_dead[15m]) >= on (job, namespace, cluster)
            group_left count_over_time(drystone:items_dead[15m])
          )
          or on (job, namespace, cluster)
          drystone:items_dead > min_over_time(drystone:items_dead[15m])
          or on (job, namespace, cluster)
          drystone:items_dead > last_over_time(drystone:items_dead[1d] offset 15m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ or $labels.queue "A queue" }} has new dead letters'
          runbook_url: docs/operate/monitoring.md#drystonedeadlettersrising
          dashboard_url: >-
            /#queues{{ with $labels.queue }}?name={{ . | urlquery }}&tab=dead{{ end }}

      - alert: DrystoneWarning
        expr: drystone_warning{kind!="states_differ"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the warning {{ $labels.kind }}"
          runbook_url: docs/operate/monitoring.md#drystonewarning
