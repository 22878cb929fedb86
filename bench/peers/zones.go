package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
	"github.com/drystone-store/drystone/internal/proof/launch"
)

const zonesGroup = "zones"

var zoneRows = []row{
	newZoneRow("put/leader/lone", "put, a lone caller at the leader"),
	newZoneRow("put/leader/300", "put at the leader, 300 a second"),
	newZoneRow("put/leader/2000", "put at the leader, 2,000 a second"),
	newZoneRow("put/all/300", "put at all nodes, 300 a second"),
	newZoneRow("put/all/2000", "put at all nodes, 2,000 a second"),
	newZoneRow("get/leader/lone", "get, a lone caller at the leader"),
	newZoneRow("get/leader/2000", "get at the leader, 2,000 a second"),
	newZoneRow("get/all/2000", "get at all nodes, 2,000 a second"),
	newZoneJobRow(20),
	newZoneJobRow(500),
	newZoneDrainRow("drain/10/0ms"),
	newZoneDrainRow("drain/10/5ms"),
}

// newZoneJobRow returns the row for jobs that arrive at a rate. A low rate is measured for longer,
// so that each round has enough jobs for a median.
func newZoneJobRow(perSecond int) row {
	workload := fmt.Sprint("job/leader/", perSecond)
	title := fmt.Sprintf("from a push until a worker has the job, %d a second", perSecond)
	r := newRow("zones/"+workload, title, p50, "drystone-work-zones "+workload, "nats-zones "+workload)
	r.long = perSecond < 100
	return r
}

// newZoneDrainRow returns the row for a backlog drain in simulated zones. The row has no baseline,
// because the usual peer, River, has a single database that cannot span zones.
func newZoneDrainRow(workload string) row {
	return newRow("zones/"+workload, describeBacklog(workload)+", in zones", throughput,
		"drystone-backlog-zones "+workload, "")
}

func newZoneRow(workload, title string) row {
	return newRow("zones/"+workload, title, p50, "drystone-zones "+workload, "etcd-zones "+workload)
}

// init makes the default transport dial with zones.Dial, because the Go client and the status
// requests use that transport's dialer. Passing a transport in the client's options would replace
// the client's own connection pool, which is part of what is measured.
func init() { http.DefaultTransport.(*http.Transport).DialContext = zones.Dial }

// inZones returns a contender that calls run with each node in a simulated zone of its own. Its
// workloads are those of the zoneRows that name it.
func inZones(name string, run func(context.Context, *trial) error) experiment {
	e := experiment{name: name, nodes: 3}
	for _, r := range zoneRows {
		if r.ours.system() == name || r.baselines != nil && r.baselines[0].system() == name {
			e.workloads = append(e.workloads, r.ours.workload())
		}
	}
	e.run = func(ctx context.Context, t *trial) error {
		// Each benchmark turn starts with no requests queued in the system, so short turns would
		// understate its latency.
		t.minTurn = 500 * time.Millisecond
		if err := t.moveToZones(); err != nil {
			return err
		}
		return run(ctx, t)
	}
	return e
}

// moveToZones gives each node a zone. The nodes must not have started.
func (c *cluster) moveToZones() (err error) {
	if c.region, err = zones.Open(len(c.nodes), c.zoneDelays); err != nil {
		return err
	}
	// Without NO_PROXY, etcd would try to reach its peers through the proxy in HTTP_PROXY.
	c.wrapper = []string{"env", "NO_PROXY=*"}
	for i, zone := range c.region.Zones {
		n := c.nodes[i]
		moved, err := launch.NewNode(zone.Starter, c.dir, n.ID)
		if err != nil {
			return err
		}
		n.Node = moved
		_, port, _ := net.SplitHostPort(n.Peer) // the address is valid
		n.Peer = net.JoinHostPort(zone.IP.String(), port)
		zone.Expose(n.HTTP)
		zone.Expose(n.control)
	}
	return nil
}

func (r row) isInZones() bool { return strings.HasPrefix(r.name, zonesGroup+"/") }

func (r row) isZoneDrain() bool { return r.isInZones() && isBacklog(r.ours.workload()) }

// checkZones leaves out the rows of the zones if this machine cannot simulate them. It returns an
// error if no row remains.
func (p *plan) checkZones(o *options) error {
	if !slices.ContainsFunc(p.rows, row.isInZones) {
		return nil
	}
	err := zones.Check()
	if err == nil {
		return nil
	}
	p.rows = slices.DeleteFunc(p.rows, row.isInZones)
	if len(p.rows) == 0 {
		return err
	}
	fmt.Fprintln(o.progress, "The group zones is left out, because", err)
	return nil
}

// zoneTable returns the table of latencies in the zones, with a line for each system in each row.
func zoneTable(all []comparison) table {
	t := table{{"", "system", "median", "drystone's ratio to it", "p99", "CPU", "syncs"}}
	var previous series
	for _, c := range all {
		if !c.isInZones() || c.isZoneDrain() {
			continue
		}
		if c.ours != previous {
			t = append(t, c.zoneCells(c.title, c.ours, ""))
		}
		previous = c.ours
		if c.baseline != "" {
			t = append(t, c.zoneCells("", c.baseline, c.ratio.String()))
		}
	}
	return t
}

// zoneCells returns a line of zoneTable. The p99 covers the requests of all rounds, and the other
// figures are means of the rounds.
func (c comparison) zoneCells(title string, s series, ratio string) []string {
	name := s.beside(c.ours)
	latencies := load.Histogram{}
	var syncs []float64
	for _, sample := range c.run.Samples[name] {
		latencies.Add(sample.Latencies)
		syncs = append(syncs, sample.Syncs)
	}
	format := func(m metric) string { return formatNumber(mean(c.run.values(name, m))) + m.unit }
	return []string{
		title, strings.Replace(s.system(), "-zones", "", 1), format(p50), ratio,
		formatNumber(latencies.Percentile(99)) + " ms", format(cpu), fmt.Sprintf("%.2f", mean(syncs)),
	}
}

// describeZones returns the sentences that explain a run's zoneTable.
func (r *results) describeZones() string {
	return wrap(fmt.Sprintf("The simulation adds %s ms each way between the nodes, and %s ms to each "+
		"sync. CPU time and syncs are the totals of the three nodes for one request.",
		formatNumber(r.Zones.Link.Seconds()*1000), formatNumber(r.Zones.Sync.Seconds()*1000)))
}
