package metrics

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

// Queue is the state of one queue at a scrape.
type Queue struct {
	Name     string
	Database uint64

	Waiting, Reserved, Delayed, Dead uint64
	RedisOnly                        bool // of the counts, it has only Waiting

	OldestMs uint64
	HasAge   bool
}

var (
	queueItems = prometheus.NewDesc(prefix+"queue_items",
		"Items of a queue that --queue-metrics selects.", []string{"queue", "db", "state"}, nil)
	queueOldest = prometheus.NewDesc(prefix+"queue_oldest_seconds",
		"The longer wait of the items at the two ends of a queue; 0 if none waits.",
		[]string{"queue", "db"}, nil)
)

// queueCollector holds the queues of the scrape in progress.
type queueCollector struct{ queues []Queue }

func (*queueCollector) Describe(chan<- *prometheus.Desc) {}

func (c *queueCollector) Collect(out chan<- prometheus.Metric) {
	gauge := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	for _, q := range c.queues {
		name, db := q.Name, strconv.FormatUint(q.Database, 10)
		if needsQuotes(name) {
			name = strconv.Quote(name)
		}
		gauge(queueItems, float64(q.Waiting), name, db, "waiting")
		if !q.RedisOnly {
			gauge(queueItems, float64(q.Reserved), name, db, "reserved")
			gauge(queueItems, float64(q.Delayed), name, db, "delayed")
			gauge(queueItems, float64(q.Dead), name, db, "dead")
		}
		if q.HasAge {
			gauge(queueOldest, float64(q.OldestMs)/1000, name, db)
		}
	}
}

// needsQuotes reports whether a name cannot be a label as it is: it is not UTF-8, has a control
// character that the text format does not escape, or looks like the label of such a name.
func needsQuotes(name string) bool {
	isUnsafe := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	if !utf8.ValidString(name) || strings.ContainsFunc(name, isUnsafe) {
		return true
	}
	inner, err := strconv.Unquote(name)
	return err == nil && needsQuotes(inner)
}
