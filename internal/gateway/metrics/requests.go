package metrics

import (
	"maps"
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

type requestSeries struct {
	total    prometheus.Counter
	duration prometheus.Observer
}

// requests has the metrics that every request updates.
type requests struct {
	total    *prometheus.CounterVec
	duration *prometheus.HistogramVec

	adding sync.Mutex
	series atomic.Pointer[map[requestLabels]requestSeries] // copied on write, so reads take no lock
}

func newRequests() *requests {
	r := &requests{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: prefix + "requests_total",
			Help: "Requests that this node has answered. A successful read has an empty outcome.",
		}, []string{"operation", "outcome", "code"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: prefix + "request_duration_seconds", Buckets: latencyBuckets,
			Help: "Time from the arrival of a request to its reply, including a blocking wait.",
		}, []string{"operation"}),
	}
	r.series.Store(&map[requestLabels]requestSeries{})
	return r
}

// ObserveRequest records an answered request. outcome and code are those of a request event.
func (m *Metrics) ObserveRequest(operation, outcome, code string, d time.Duration) {
	s := m.requests.lookUp(requestLabels{operation, outcome, code})
	s.total.Inc()
	s.duration.Observe(d.Seconds())
}

// DeclareRequest creates the series of an operation's successful requests with the value 0, so that
// rate() also counts the first ones.
func (m *Metrics) DeclareRequest(operation, outcome string) {
	m.requests.lookUp(requestLabels{operation: operation, outcome: outcome})
}

func (r *requests) lookUp(l requestLabels) requestSeries {
	known := *r.series.Load()
	if s, ok := known[l]; ok {
		return s
	}
	if len(known) >= maxRequestSeries && l.code != "" && l.code != otherCode {
		return r.lookUp(requestLabels{l.operation, l.outcome, otherCode})
	}
	r.adding.Lock()
	defer r.adding.Unlock()
	s := requestSeries{
		total:    r.total.WithLabelValues(l.operation, l.outcome, strings.ToValidUTF8(l.code, "?")),
		duration: r.duration.WithLabelValues(l.operation),
	}
	known = maps.Clone(*r.series.Load())
	known[l] = s
	r.series.Store(&known)
	return s
}
