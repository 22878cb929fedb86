package metrics

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Sample is the state of a node at one scrape.
type Sample struct {
	Status        api.Status
	DiskFreeBytes int64 // negative if it is unknown
	Connections   int

	// These counters start at 0 when the node starts.
	LeaderChanges, Repairs, PlainRequests uint64
	AuthFailures                          map[string]map[string]uint64 // by protocol and reason
	// Undelivered counts the popped items that reached no Redis client, by whether they were returned
	// or dropped.
	Undelivered map[string]uint64
	// LimitRefusals counts the refused Redis commands, by the limit that they exceeded.
	LimitRefusals map[string]uint64

	// WaitingReturns is the number of popped items that reached no client, and that the node has yet
	// to put back.
	WaitingReturns uint64

	BacksUp    bool      // the node backs up continuously
	LastBackup time.Time // zero before the first success

	CertificateExpiry map[string]time.Time // by use: http, peer or ca
	ClientCAExpiry    time.Time            // zero without --client-ca
}

// sampler collects the metrics that are read at each scrape.
type sampler func() Sample

// Describe sends no descriptions, because the set of metrics varies between scrapes. Prometheus
// then treats the collector as unchecked.
func (sampler) Describe(chan<- *prometheus.Desc) {}

func (sample sampler) Collect(metrics chan<- prometheus.Metric) {
	s, out := sample(), output(metrics)
	out.consensus(&s.Status)
	out.capacity(&s)
	if s.Status.Queues.Known {
		out.queues(&s.Status.Queues)
	}
	out.warnings(s.Status.Warnings)
	out.counter("leader_changes_total",
		"Newly elected leaders that this node has seen, including the first.", s.LeaderChanges)
	out.counter("repairs_total", "Self-repairs of this node's data directory.", s.Repairs)
	out.counter("plain_requests_total", "Requests that only --allow-plain let in.", s.PlainRequests)
	for protocol, byReason := range s.AuthFailures {
		for reason, count := range byReason {
			out.counter("auth_failures_total",
				"Callers rejected for their token or TLS at the http, redis or peer port.",
				count, "protocol", protocol, "reason", reason)
		}
	}
	for outcome, count := range s.Undelivered {
		out.counter("undelivered_items_total",
			"Popped items that reached no Redis client: returned, or dropped if their key was gone.",
			count, "outcome", outcome)
	}
	if s.Undelivered != nil {
		out.gauge("undelivered_items_waiting", "Undelivered items that this node has yet to put back.",
			float64(s.WaitingReturns))
	}
	for limit, count := range s.LimitRefusals {
		out.counter("limit_refusals_total", "Redis commands refused at a limit that Redis does not have.",
			count, "limit", limit)
	}
	if s.BacksUp {
		out.gauge("backup_last_success_timestamp_seconds",
			"When the backup folder was last up to date; 0 before the first success.",
			unixSeconds(s.LastBackup))
	}
	for use, expiry := range s.CertificateExpiry {
		out.gauge("certificate_expiry_timestamp_seconds",
			"The earliest expiry in the http or peer certificate chain, or the expiry of the peer ca.",
			unixSeconds(expiry), "use", use)
	}
	if !s.ClientCAExpiry.IsZero() {
		out.gauge("client_ca_expiry_timestamp_seconds",
			"When the next CA in --client-ca expires, or when the last one expired.",
			unixSeconds(s.ClientCAExpiry))
	}
}

// output sends constant metrics to a registry.
type output chan<- prometheus.Metric

func (out output) consensus(s *api.Status) {
	out.gauge("build_info", "The release and Raft engine of this node; always 1.", 1,
		"version", s.Version, "engine", s.Engine)
	for _, h := range api.Healths {
		out.gauge("health", "1 for the current health of this node, and 0 for the others.",
			oneIf(h == s.Health), "state", string(h))
	}
	out.gauge("has_leader", "1 if this node knows a leader.", oneIf(s.LeaderID != 0))
	out.gauge("is_leader", "1 if this node is the leader.", oneIf(s.Role == "leader"))
	out.gauge("term", "The current Raft term.", float64(s.Term))
	out.gauge("commit_index", "The highest log index known to be committed.", float64(s.Commit))
	out.gauge("applied_index", "The highest log index that this node has applied.", float64(s.Applied))
	var voters, reachable, available, nonVoters, nonVotersReachable float64
	for _, m := range s.Members {
		voters += oneIf(m.Voter)
		reachable += oneIf(m.Voter && m.Responding)
		available += oneIf(m.Voter && m.Availability == api.VoterAvailable)
		nonVoters += oneIf(m.NonVoter)
		nonVotersReachable += oneIf(m.NonVoter && m.Responding)
		if m.Lag != nil && m.ID != s.NodeID {
			out.gauge("peer_lag_entries", "Log entries that a peer lacks; only the leader reports it.",
				float64(*m.Lag), "peer", strconv.FormatUint(m.ID, 10))
		}
	}
	out.gauge("voters", "Voting members of the cluster.", voters)
	out.gauge("voters_reachable",
		"Voters that respond to this node, including itself; only the leader notices a hung follower.",
		reachable)
	if s.Role == "leader" {
		out.gauge("voters_available", "Voters that would help a write now: not silent, full, behind "+
			"or stopping. Only the leader reports it.", available)
	}
	out.gauge("non_voters", "Members that are read replicas.", nonVoters)
	out.gauge("non_voters_reachable", "Non-voters that respond to this node, including itself.",
		nonVotersReachable)
}

func (out output) capacity(s *Sample) {
	status := &s.Status
	out.gauge("data_bytes", "Size of the data, as counted against the quota.",
		float64(status.DataBytes))
	out.gauge("max_data_bytes", "The quota for the data; 0 if there is none.",
		float64(status.Settings.MaxDataBytes))
	out.gauge("requests_bytes", "Size of the deduplication table.", float64(status.RequestsBytes))
	out.gauge("max_requests_bytes", "The limit of the deduplication table.",
		float64(status.Settings.MaxRequestsBytes))
	out.gauge("connections", "Open client connections on the HTTP and Redis ports.",
		float64(s.Connections))
	if s.DiskFreeBytes >= 0 {
		out.gauge("disk_free_bytes", "Free space on the disk of the data directory; only on Linux.",
			float64(s.DiskFreeBytes))
	}
}

func (out output) queues(q *api.QueueStats) {
	out.gauge("items_waiting", "Items that wait in the stacks of all databases, without dead letters.",
		float64(q.Waiting))
	out.gauge("items_reserved", "Items that have a lease.", float64(q.Reserved))
	out.gauge("items_delayed", "Items that wait for a delay or a backoff to end.", float64(q.Delayed))
	out.gauge("items_dead", "Items in dead-letter stacks.", float64(q.Dead))
	out.gauge("groups_held_back", "Ordered groups whose delayed or running job has failed 10 times.",
		float64(q.HeldBack))
	count, buckets := uint64(0), map[float64]uint64{}
	for i, n := range q.Lateness.Buckets {
		if count += n; i < len(api.LatenessBounds) {
			buckets[float64(api.LatenessBounds[i])/1000] = count
		}
	}
	desc := prometheus.NewDesc(prefix+"delayed_lateness_seconds",
		"How late delayed items entered their stacks, including items replayed at startup.", nil, nil)
	out <- prometheus.MustNewConstHistogram(desc, count, float64(q.Lateness.SumMs)/1000, buckets)
}

func (out output) warnings(current []warning.Warning) {
	for _, d := range warning.Declarations() {
		raised := slices.ContainsFunc(current, func(w warning.Warning) bool { return w.Kind == d.Kind })
		out.gauge("warning", "1 while this node has a warning of this kind; its status has the message.",
			oneIf(raised), "kind", string(d.Kind))
	}
}

// gauge sends a gauge. labels alternate between names and values.
func (out output) gauge(name, help string, value float64, labels ...string) {
	out.send(name, help, prometheus.GaugeValue, value, labels)
}

func (out output) counter(name, help string, value uint64, labels ...string) {
	out.send(name, help, prometheus.CounterValue, float64(value), labels)
}

func (out output) send(
	name, help string, kind prometheus.ValueType, value float64, labels []string,
) {
	fixed := prometheus.Labels{}
	for i := 0; i < len(labels); i += 2 {
		fixed[labels[i]] = cmp.Or(labels[i+1], "unknown")
	}
	desc := prometheus.NewDesc(prefix+name, help, nil, fixed)
	metric, err := prometheus.NewConstMetric(desc, kind, value)
	if err != nil { // this happens if a service's version, a label value, is not UTF-8
		metric = prometheus.NewInvalidMetric(desc, err)
	}
	out <- metric
}

func oneIf(ok bool) float64 {
	if ok {
		return 1
	}
	return 0
}

func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
