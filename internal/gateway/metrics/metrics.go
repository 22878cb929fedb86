// Package metrics exports a node's Prometheus metrics. Counters and histograms of requests and disk
// writes are updated as things happen; gauges are read from the node's status at each scrape.
//
// Each node has its own registry, so one process can run several nodes.
package metrics

import (
	"bytes"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
)

const prefix = "drystone_"

// latencyBuckets are the histogram bounds for requests and log writes, in seconds. The last is the
// longest timeout of a request.
var latencyBuckets = [...]float64{
	.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60,
}

// Metrics holds the metrics of one node. It is safe for concurrent use.
type Metrics struct {
	requests  *requests
	fsyncs    prometheus.Histogram
	snapshots prometheus.Histogram

	scraping sync.Mutex           // one scrape at a time, so that many at once cannot take every core
	registry *prometheus.Registry // the node's own metrics
	process  *prometheus.Registry // the metrics of Go's runtime and the process
	current  queueCollector
}

// New returns the metrics of a node. sample is called at each scrape, and must not wait for the
// cluster.
func New(sample func() Sample) *Metrics {
	m := &Metrics{
		requests: newRequests(),
		fsyncs: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: prefix + "wal_fsync_duration_seconds", Buckets: latencyBuckets[:],
			Help: "Time to write and sync one group of log records.",
		}),
		snapshots: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: prefix + "snapshot_duration_seconds", Buckets: prometheus.ExponentialBuckets(.01, 2, 16),
			Help: "Time to save a snapshot of the state.",
		}),
		registry: prometheus.NewRegistry(), process: prometheus.NewRegistry(),
	}
	m.registry.MustRegister(m.requests, m.fsyncs, m.snapshots, sampler(sample), &m.current)
	m.process.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return m
}

// ObserveFsync records the duration of one write and sync of the log.
func (m *Metrics) ObserveFsync(d time.Duration) { m.fsyncs.Observe(d.Seconds()) }

// ObserveSnapshot records how long it took to save a snapshot.
func (m *Metrics) ObserveSnapshot(d time.Duration) { m.snapshots.Observe(d.Seconds()) }

// Text returns all metrics in the Prometheus text format, including the per-queue metrics of the
// given queues.
func (m *Metrics) Text(queues ...Queue) []byte {
	return m.gather(queues, m.registry, m.process)
}

// NodeText is like Text, without the metrics of Go's runtime and of the process.
func (m *Metrics) NodeText(queues ...Queue) []byte { return m.gather(queues, m.registry) }

func (m *Metrics) gather(queues []Queue, registries ...*prometheus.Registry) []byte {
	m.scraping.Lock()
	defer m.scraping.Unlock()
	m.current.queues = queues
	var text bytes.Buffer
	for _, registry := range registries {
		// Ignore the error. If a collector fails, as the process collector does when file descriptors run
		// out, Gather still returns the other metrics, which are needed most at such a time.
		families, _ := registry.Gather()
		for _, family := range families {
			_, _ = expfmt.MetricFamilyToText(&text, family) // writing to a buffer cannot fail
		}
	}
	return text.Bytes()
}
