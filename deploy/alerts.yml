# Prometheus alert rules for drystone, and for services on its framework.
#
# Each runbook_url is relative to drystone's documentation; prefix it with where you keep that.
# The comments that begin with #> are an alert's runbook, in Markdown. After a change, run
# `go test ./internal/gateway/metrics -update`, which copies them to the page at the runbook_url.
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
          runbook_url: docs/reference/monitoring.md#drystonenodedown
        #> Prometheus cannot scrape a node. If `status` shows the node as healthy, check
        #> Prometheus's token and CA file. Otherwise read the end of the node's log to see why it
        #> exited, and start it again. If its machine is gone,
        #> [replace the node](docs/operate/lost-nodes.md#a-dead-machine).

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
          runbook_url: docs/reference/monitoring.md#drystoneclusterdown
        #> Prometheus reaches no node of a cluster. Treat each node as in
        #> [DrystoneNodeDown](docs/reference/monitoring.md#drystonenodedown). In Kubernetes, look
        #> for pending pods. Unless the job is named `drystone`, or comes from the chart, the alert
        #> needs a successful scrape within the last seven days.
        #>
        #> The alert also fires if all targets of a cluster vanish from Prometheus, and then lasts
        #> for seven days. Before you retire a cluster or change its labels, silence the alert for
        #> eight days, with the labels that the cluster has:
        #>
        #> ```
        #> $ amtool silence add alertname=DrystoneClusterDown job=drystone namespace=staging \
        #>     --duration 8d --comment "retired"
        #> ```
        #>
        #> Then remove the cluster's targets from Prometheus, and stop its nodes. If a new cluster
        #> gets the same labels within those days, end the silence.

      # A quarantined node has no leader even in a healthy cluster, and has an alert of its own.
      - alert: DrystoneNoLeader
        expr: >-
          drystone_has_leader == 0
          unless ignoring (state) drystone_health{state="quarantined"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader, and rejects writes"
          runbook_url: docs/reference/monitoring.md#drystonenoleader
        #> A node cannot reach a majority, so it rejects writes and linearizable reads. Start any
        #> stopped nodes, and then follow
        #> [There is no leader](docs/operate/troubleshooting.md#there-is-no-leader).

      - alert: DrystoneVoterUnreachable
        expr: drystone_voters_reachable < drystone_voters and drystone_is_leader == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} reaches only {{ $value }} voters"
          runbook_url: docs/reference/monitoring.md#drystonevoterunreachable
        #> The leader cannot reach a voter. The cluster still works, but tolerates fewer failures.
        #> Restart the voter, or [replace it](docs/operate/lost-nodes.md#a-dead-machine). Do not
        #> stop another node until `drystone status --check` passes.

      - alert: DrystoneFrequentElections
        expr: increase(drystone_leader_changes_total[15m]) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has seen more than 5 elections in 15 minutes"
          runbook_url: docs/reference/monitoring.md#drystonefrequentelections
        #> The leader keeps changing, and each election briefly pauses writes. The usual causes are
        #> a [slow disk](docs/reference/monitoring.md#drystonediskslow), a CPU limit, or packet
        #> loss.
        #>
        #> If the round trip between nodes exceeds about 30 ms, raise the timeouts on every node.
        #> Set `--election` to ten times the round trip, and `--heartbeat` to a sixth of
        #> `--election`.

      - alert: DrystoneFollowerLagging
        expr: min_over_time(drystone_peer_lag_entries[5m]) > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} stays more than 1000 log entries behind"
          runbook_url: docs/reference/monitoring.md#drystonefollowerlagging
        #> A follower is down, or its disk or network cannot keep up with the writes. A new or
        #> repaired node also lags until it has copied the data. You need not act as long as the lag
        #> is falling.

      - alert: DrystoneUnknownOutcomes
        expr: >-
          sum without (operation, outcome, code) (rate(drystone_requests_total{outcome="unknown"}[5m]))
          > 0.01 * sum without (operation, outcome, code) (rate(drystone_requests_total[5m]))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of the requests to {{ $labels.instance }} end with an unknown outcome"
          runbook_url: docs/reference/monitoring.md#drystoneunknownoutcomes
        #> Writes time out, and their clients do not learn whether they were applied. Look for
        #> elections, a slow disk, or clients with very short timeouts. A retry with the same
        #> idempotency key [is safe](docs/guides/once.md).

      - alert: DrystoneQuarantined
        expr: drystone_health{state="quarantined"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is excluded from its cluster"
          runbook_url: docs/reference/monitoring.md#drystonequarantined
        #> A node runs, but neither votes nor serves requests. Follow the `reason` in its status,
        #> and see
        #> [The node is quarantined](docs/operate/troubleshooting.md#the-node-is-quarantined). If
        #> you have removed the node from the cluster, stop it.

      - alert: DrystoneStatesDiffer
        expr: drystone_warning{kind="states_differ"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may have lost writes: the states of the service differ"
          runbook_url: docs/reference/monitoring.md#drystonestatesdiffer
        #> An operation of a service is not deterministic, or a release has changed it. **Do not
        #> restart a node that serves**, because the correct state may exist only in its memory. Follow
        #> [the guide](docs/guides/service-upgrades.md#comparison-of-states).

      - alert: DrystoneRepaired
        expr: >-
          increase(drystone_repairs_total[6h]) > 0
          or drystone_repairs_total > 0 and time() - process_start_time_seconds < 6 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired a damaged data directory"
          runbook_url: docs/reference/monitoring.md#drystonerepaired
        #> The node found a damaged file, and
        #> [repaired itself](docs/operate/lost-nodes.md#a-damaged-data-directory). Nothing is lost,
        #> but the disk may be failing: check the kernel log and the disk's SMART data. The alert
        #> also fires after a node has rewritten
        #> [deleted files](docs/operate/lost-nodes.md#deleted-files), which its log tells you. It
        #> ends after six hours.

      - alert: DrystoneDataNearQuota
        expr: drystone_data_bytes / (drystone_max_data_bytes > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The data on {{ $labels.instance }} takes more than 80% of max_data_bytes"
          runbook_url: docs/reference/monitoring.md#drystonedatanearquota
        #> The data takes more than 80 % of the quota. At 100 %, the cluster rejects writes that add
        #> data. [Find out what has grown](docs/operate/troubleshooting.md#the-quota-is-reached),
        #> and remove data or raise the quota.

      - alert: DrystoneMemoryFull
        expr: drystone_health{state="memory_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects writes that add data"
          runbook_url: docs/reference/monitoring.md#drystonememoryfull
        #> The data has reached [the quota](docs/operate/troubleshooting.md#the-quota-is-reached),
        #> or [a node's heap is full](docs/reference/limits.md#a-full-heap). Remove data, or restart
        #> the node with [more memory](docs/operate/sizing.md). Do not raise the quota without
        #> adding memory.

      - alert: DrystoneDeduplicationTableFilling
        expr: drystone_requests_bytes / drystone_max_requests_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The deduplication table on {{ $labels.instance }} is more than 80% full"
          runbook_url: docs/reference/monitoring.md#drystonededuplicationtablefilling
        #> The cluster stores the reply to each write that has an idempotency key, and these replies
        #> are piling up faster than they expire. Once
        #> [the table](docs/reference/semantics.md#table-size) is full, writes with new keys are
        #> rejected. First look for a worker that gives each `reserve` a new key:
        #> [it should use a slot](docs/reference/http.md#a-worker-over-http). Otherwise use
        #> `drystone settings set` to shorten `request-retention` or raise `max-requests-bytes`.
        #> Clients can also use [sessions](docs/reference/semantics.md#sessions) instead of
        #> idempotency keys.
        #>
        #> Only writes drop expired replies, so on an idle cluster the alert lasts until writes
        #> resume.

      - alert: DrystoneDiskLow
        expr: drystone_disk_free_bytes < 2 * drystone_data_bytes + 512 * 1024 * 1024
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has little free disk space for its next snapshots"
          runbook_url: docs/reference/monitoring.md#drystonedisklow
        #> A node may soon lack the disk space for its log and its next snapshot.
        #> [Free space](docs/operate/troubleshooting.md#a-disk-is-full) before it runs out.

      - alert: DrystoneDiskFull
        expr: drystone_health{state="disk_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          runbook_url: docs/reference/monitoring.md#drystonediskfull
        #> A node's disk is full, and the node refuses writes until you
        #> [free space](docs/operate/troubleshooting.md#a-disk-is-full). Do not delete any file at
        #> the top level of the data directory. The alert also fires for a node whose
        #> [files were deleted](docs/operate/lost-nodes.md#deleted-files), and you must not restart
        #> such a node.

      - alert: DrystoneDiskSlow
        expr: >-
          histogram_quantile(0.99, rate(drystone_wal_fsync_duration_seconds_bucket[5m])) > 0.25
          or ignoring (state) drystone_health{state="disk_stalled"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Log writes on {{ $labels.instance }} are slow or stalled"
          runbook_url: docs/reference/monitoring.md#drystonediskslow
        #> A node's disk is slow to sync. Every write waits for a sync on a majority of the nodes,
        #> and a leader steps down if a sync takes longer than `--disk-timeout`. Look for other
        #> programs that use the disk, or for a cloud volume that has used up its I/O allowance. If
        #> the node is the leader, run `drystone leader transfer` in the meantime.

      - alert: DrystoneBackupStale
        expr: time() - drystone_backup_last_success_timestamp_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup folder of {{ $labels.instance }} is more than 10 minutes behind"
          runbook_url: docs/reference/monitoring.md#drystonebackupstale
        #> The [continuous backup](docs/operate/backup.md#continuous-backup) is out of date. Its
        #> folder may be full, not writable or damaged, or its node may be cut off or lagging. The
        #> warning in the node's status gives the cause. Writes are not affected, and the backup
        #> continues by itself once you have fixed the cause.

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
          runbook_url: docs/reference/monitoring.md#drystonecertificateexpiring
        #> A certificate expires soon, and the label `use` shows which one. You can replace any
        #> certificate without a restart. If the label is `ca`,
        #> [rotate the CA](docs/operate/security.md#rotate-the-ca).
        #>
        #> If the label is `http` or `peer` and you use `--certs`, the node has failed to renew its
        #> certificate, and the warning in its status explains why. With your own PKI, replace the
        #> certificate and key files. Check the intermediate CAs in the chain too, because one of
        #> them may expire first. If your certificates are renewed less than seven days before they
        #> expire, lower the threshold.

      - alert: DrystonePlainRequests
        expr: rate(drystone_plain_requests_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still serves requests without TLS or a token"
          runbook_url: docs/reference/monitoring.md#drystoneplainrequests
        #> A client still connects without TLS or without a token.
        #> [Move that client](docs/operate/security.md#move-a-running-cluster-to-tls) before you remove
        #> `--allow-plain`.

      - alert: DrystoneLimitRefusals
        expr: increase(drystone_limit_refusals_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing Redis commands at the limit {{ $labels.limit }}"
          runbook_url: docs/reference/monitoring.md#drystonelimitrefusals
        #> A client has kept sending Redis commands that exceed a limit, so a queue may be stalled.
        #> Find the command in the node's log, and
        #> [apply the fix for its limit](docs/operate/troubleshooting.md#slow-and-refused-commands).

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
      - record: drystone:groups_held_back
        expr: >-
          max by (job, namespace, cluster) (
            drystone_groups_held_back
            unless on (job, namespace, cluster, instance) drystone:outdated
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
          runbook_url: docs/reference/monitoring.md#drystonequeueold
          dashboard_url: >-
            /#queues?name={{ $labels.queue | urlquery }}&db={{ $labels.db }}
            {{- with $labels.group }}&group={{ . | urlquery }}{{ end }}
        #> A job has waited too long in its queue: see
        #> [Jobs do not run](docs/operate/troubleshooting.md#jobs-do-not-run). Adjust the alert's
        #> threshold to fit your jobs, including any that a
        #> [limit](docs/guides/queue.md#limit-a-queue) holds back on purpose. The alert needs
        #> [`--queue-metrics`](docs/reference/monitoring.md#queues).
        #>
        #> If the queue is paused, the alert says so, and has the label `paused="true"`. Run
        #> `drystone resume STACK` when the pause is no longer needed. To get no notifications about
        #> paused queues, route that label to an empty receiver in Alertmanager.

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
          runbook_url: docs/reference/monitoring.md#drystonejobsfailing
          dashboard_url: "/#queues?name={{ $labels.queue | urlquery }}&tab=delayed"
        #> In the last ten minutes, more deliveries of a queue have failed than succeeded. Read the
        #> errors in `drystone delayed STACK --details` and `drystone dead STACK --newest`. To keep
        #> jobs from using up their deliveries while you fix the cause, run `drystone pause STACK`.
        #> The alert needs [`--queue-metrics`](docs/reference/monitoring.md#queues), and does not
        #> cover the jobs of Redis libraries.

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
          runbook_url: docs/reference/monitoring.md#drystonedeadlettersrising
          dashboard_url: >-
            /#queues{{ with $labels.queue }}?name={{ . | urlquery }}&tab=dead{{ end }}
        #> Jobs have failed for good, or have waited too long for their parts. `drystone queues`
        #> shows the affected stacks.
        #> [Read the jobs' errors, and requeue them](docs/guides/queue.md#dead-letters) once you
        #> have fixed the cause.

      # A job is not counted while it waits for a worker, so the window bridges those moments.
      - alert: DrystoneGroupHeldBack
        expr: max_over_time(drystone:groups_held_back[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "An ordered group waits for a job that keeps failing"
          runbook_url: docs/reference/monitoring.md#drystonegroupheldback
          dashboard_url: "/#queues"
        #> `drystone queues` shows the stacks with delayed jobs, and `drystone groups STACK` the job
        #> and its error. Fix the cause, or [skip the job](docs/guides/queue.md#groups).

      - alert: DrystoneWarning
        expr: drystone_warning{kind!="states_differ"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the warning {{ $labels.kind }}"
          runbook_url: docs/reference/monitoring.md#drystonewarning
        #> A node has raised a warning. Look up its `kind` in
        #> [the table of warnings](docs/reference/monitoring.md#warnings). Do not restart a node
        #> while `status --check` fails.
