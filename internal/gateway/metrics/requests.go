package metrics

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// maxRequestSeries bounds the label combinations of requests_total. Operations and outcomes are
// fixed, but a service chooses its own error codes. Past the bound, a new code counts as otherCode.
const (
	maxRequestSeries = 1000
	otherCode        = "other"
)

type requestLabels struct{ operation, outcome, code string }

// requestSeries counts the requests that have the same labels. Every request updates a series, so
// an update is kept to two atomic additions. Collect derives both requests_total and
// request_duration_seconds from these counters.
type requestSeries struct {
	labels    requestLabels
	sumMicros atomic.Uint64
	counts    [len(latencyBuckets) + 1]atomic.Uint64 // per latency bucket; not cumulative
}

// requests is the collector of the metrics that every request updates.
type requests struct {
	adding sync.Mutex
	series atomic.Pointer[map[requestLabels]*requestSeries] // copied on write, so reads take no lock
	// latest is the most recently used series. It saves the map lookup for consecutive requests with
	// the same labels.
	latest atomic.Pointer[requestSeries]
}

var (
	requestsTotal = prometheus.NewDesc(prefix+"requests_total",
		"Requests that this node has answered. A successful read has an empty outcome.",
		[]string{"operation", "outcome", "code"}, nil)
	requestDuration = prometheus.NewDesc(prefix+"request_duration_seconds",
		"Time from the arrival of a request to its reply, including a blocking wait.",
		[]string{"operation"}, nil)
)

func newRequests() *requests {
	r := &requests{}
	r.series.Store(&map[requestLabels]*requestSeries{})
	return r
}

// ObserveRequest records count answered requests, each of which took the duration d. outcome and
// code have the same values as in a request event (events.Request).
func (m *Metrics) ObserveRequest(operation, outcome, code string, d time.Duration, count int) {
	labels := requestLabels{operation, outcome, code}
	s := m.requests.latest.Load()
	if s == nil || s.labels != labels {
		labels.code = strings.ToValidUTF8(code, "?")
		s = m.requests.lookUp(labels)
		m.requests.latest.Store(s)
	}
	bucket, _ := slices.BinarySearch(latencyBuckets[:], d.Seconds())
	s.counts[bucket].Add(uint64(count))
	s.sumMicros.Add(uint64(count) * uint64(d.Round(time.Microsecond).Microseconds()))
}

// DeclareRequest creates the series for an operation's successful requests in advance, with the
// value 0. Otherwise Prometheus's rate() would miss the first requests.
func (m *Metrics) DeclareRequest(operation, outcome string) {
	m.requests.lookUp(requestLabels{operation: operation, outcome: outcome})
}

func (r *requests) lookUp(l requestLabels) *requestSeries {
	known := *r.series.Load()
	if s := known[l]; s != nil {
		return s
	}
	if len(known) >= maxRequestSeries && l.code != "" && l.code != otherCode {
		return r.lookUp(requestLabels{l.operation, l.outcome, otherCode})
	}
	r.adding.Lock()
	defer r.adding.Unlock()
	if known = *r.series.Load(); known[l] == nil {
		more := maps.Clone(known)
		more[l] = &requestSeries{labels: l}
		r.series.Store(&more)
		return more[l]
	}
	return known[l]
}

// Describe implements prometheus.Collector.
func (*requests) Describe(out chan<- *prometheus.Desc) {
	out <- requestsTotal
	out <- requestDuration
}

// Collect implements prometheus.Collector.
func (r *requests) Collect(out chan<- prometheus.Metric) {
	type histogram struct {
		count      uint64
		seconds    float64
		cumulative map[float64]uint64
	}
	byOperation := map[string]*histogram{}
	for l, s := range *r.series.Load() {
		h := byOperation[l.operation]
		if h == nil {
			h = &histogram{cumulative: map[float64]uint64{}}
			byOperation[l.operation] = h
		}
		total := uint64(0)
		for i := range s.counts {
			if total += s.counts[i].Load(); i < len(latencyBuckets) {
				h.cumulative[latencyBuckets[i]] += total
			}
		}
		h.count, h.seconds = h.count+total, h.seconds+float64(s.sumMicros.Load())/1e6
		out <- prometheus.MustNewConstMetric(requestsTotal, prometheus.CounterValue, float64(total),
			l.operation, l.outcome, l.code)
	}
	for operation, h := range byOperation {
		out <- prometheus.MustNewConstHistogram(requestDuration, h.count, h.seconds, h.cumulative,
			operation)
	}
}
