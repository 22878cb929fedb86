package limits

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	memoryFull    = flag.Bool("memory.full", false, "run TestQuota with the default max_data_bytes")
	memoryClients = flag.Int("memory.clients", 12, "producers of TestQuota")
)

// TestQuota runs producers that never stop against three nodes of 400 MiB each. They get no_space,
// no node ends, all nodes restart, pops go on, and writes resume. A node that was down while the
// data was replaced catches up. By default the quota is small; -memory.full leaves it at its share
// of the memory, and adds the remaining cases. With that flag, a service's writes stopped at about
// 20 MiB of values of 10 bytes, and at 57 to 73 MiB of values of 1 MiB.
func TestQuota(t *testing.T) {
	t.Parallel()
	service := filepath.Join(t.TempDir(), "hoard")
	if out, err := exec.Command("go", "build", "-o", service, "./testdata/hoard").
		CombinedOutput(); err != nil {
		t.Fatalf("build the service: %v: %s", err, out)
	}
	small := strings.Repeat(`"0123456789",`, 499) + `"0123456789"`
	large := `"` + strings.Repeat("x", 1<<20) + `"`
	for _, c := range []struct {
		name, binary, route, values string
		count                       int // of values that one pop removes
		always                      bool
	}{
		{"store/large", proc.Binary(t), "/v1/stacks/s/", large, 4, true},
		{"store/small", proc.Binary(t), "/v1/stacks/s/", small, 10_000, false},
		{"service/large", service, "/v1/", large, 4, false},
		{"service/small", service, "/v1/", small, 10_000, true},
	} {
		if !c.always && !*memoryFull {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			var o proc.Options
			o.Binary = withMemory(t, c.binary, 400)
			quota := uint64(100 << 20)
			if c.binary == service {
				quota /= 2
			}
			if !*memoryFull {
				quota, o.Flags = 3<<20, append(o.Flags, "--max-data-bytes=3MiB")
			}
			p := producers{
				limited: limited{proc.Start(t, o), t}, quota: quota,
				push: rawRequest{"POST", c.route + "push", `{"values":[` + c.values + "]}", ""},
				pop:  rawRequest{"POST", c.route + "pop", fmt.Sprintf(`{"count":%d}`, c.count), ""},
			}
			p.run()
		})
	}
}

// producers fill a cluster.
type producers struct {
	limited
	quota     uint64
	push, pop rawRequest
}

func (p producers) run() {
	t := p.t
	first := p.push
	first.key = "first"
	p.until200(first)
	if got := e2e.NodeStatus(t, p.Node(1)).Settings.MaxDataBytes; got != p.quota {
		t.Fatalf("max_data_bytes is %d, want %d", got, p.quota)
	}
	p.fillUp(p.Nodes)
	p.report("full")
	p.restartAll()
	p.fillUp(p.Nodes)
	p.until200(first) // a retry gets its stored reply

	// Node 3 keeps a full state, and needs a snapshot of another one.
	p.Node(3).Kill()
	p.Nodes = p.Nodes[:2]
	p.drain()
	p.until200(p.push)
	p.fillUp(p.Nodes)
	p.Nodes = p.Nodes[:3]
	p.Node(3).Start()
	p.WaitReady()
	p.fillUp(p.Nodes)
	p.report("caught up")
	p.drain()
	for _, n := range p.Nodes {
		n.WaitStatus("health ok", func(s api.Status) bool { return s.Health == api.HealthOK })
	}
	p.until200(p.push)
	p.alive("at the end")
}

// fillUp pushes from many clients until a node reports memory_full, and they have been refused many
// times in a row.
func (p producers) fillUp(nodes []*proc.Node) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*proc.Timeout)
	var refused atomic.Int64
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for i := range *memoryClients {
		clients.Go(func() {
			for ctx.Err() == nil {
				switch status, body := p.send(nodes[i%len(nodes)], p.push); {
				case status == 200:
					refused.Store(0)
				case !strings.Contains(body, `"code":"no_space"`): // overload, or a new leader
				case status != 429 || !strings.Contains(body, "max_data_bytes") ||
					!strings.Contains(body, `"outcome":"not_applied"`):
					p.t.Errorf("a refused push: %d %s", status, body)
					cancel()
				default:
					refused.Add(1)
				}
			}
		})
	}
	for poll := time.Tick(20 * time.Millisecond); ; <-poll {
		if p.alive("while filling"); ctx.Err() != nil {
			p.t.Fatal("the producers were not refused as they should be")
		}
		s, _ := nodes[0].Status(ctx)
		if refused.Load() >= int64(5**memoryClients) && s.Health == api.HealthMemoryFull {
			break
		}
	}
	poll.Eventually(p.t, "/readyz of a full node", func() bool {
		status, body := p.send(nodes[0], rawRequest{method: "GET", path: "/readyz"})
		if status != 200 && !strings.Contains(body, `"code":"behind"`) { // while it copies its state
			p.t.Fatalf("/readyz of a full node: %d %s", status, body)
		}
		return status == 200
	})
}

// drain pops until the data takes less than a tenth of the quota.
func (p producers) drain() {
	for e2e.NodeStatus(p.t, p.Node(1)).DataBytes > p.quota/10 {
		p.until200(p.pop)
	}
}

func (p producers) restartAll() {
	for _, n := range p.Nodes {
		n.Kill()
	}
	for _, n := range p.Nodes {
		n.Start()
	}
	p.WaitReady()
	poll.Eventually(p.t, "equal sizes on all nodes", func() bool {
		bytes := e2e.NodeStatus(p.t, p.Node(1)).DataBytes
		return bytes > p.quota/10 && bytes == e2e.NodeStatus(p.t, p.Node(2)).DataBytes &&
			bytes == e2e.NodeStatus(p.t, p.Node(3)).DataBytes
	})
	p.report("restarted")
}

func (p producers) report(when string) {
	for _, n := range p.Nodes {
		s := e2e.NodeStatus(p.t, n)
		p.t.Logf("%-9s node %d: %5.1f MiB of data, %3d MiB resident at most, %s: %.60s", when, n.ID,
			float64(s.DataBytes)/(1<<20), peakRSS(n), s.Health, s.Reason)
	}
}

// TestDivergedStoreNodeEnds restarts one node with a binary that pushes each value twice.
func TestDivergedStoreNodeEnds(t *testing.T) {
	slow.Nightly(t) // it compiles half of the tree again
	t.Parallel()
	const file = "../../../internal/store/native/push.go"
	const push = "x.Push(stack, c.End, c.Values)"
	source, err := os.ReadFile(file)
	if err != nil || !strings.Contains(string(source), push) {
		t.Fatalf("%s does not contain %s: %v", file, push, err)
	}
	planted := filepath.Join(t.TempDir(), "push.go")
	changed := strings.Replace(string(source), push, push+";"+push, 1)
	if err := os.WriteFile(planted, []byte(changed), 0o600); err != nil {
		t.Fatal(err)
	}
	faulty := e2e.BuildWith(t, file, planted)
	c := limited{proc.Start(t, proc.Options{}), t}
	c.until200(rawRequest{"POST", "/v1/stacks/s/push", `{"values":["a"]}`, ""})
	n := c.Followers()[0]
	before := e2e.NodeStatus(t, n).Incarnation
	n.Kill()
	n.Upgrade(faulty)
	n.Start()
	if status := n.Exited(); status != 1 || !strings.Contains(n.Log(), "diverged from the majority") {
		t.Fatalf("the node ended with status %d:\n%s", status, n.Log())
	}
	t.Log(n.Log()[strings.LastIndex(n.Log(), "drystone: "):])
	n.Upgrade(proc.Binary(t))
	n.Start()
	c.WaitReady()
	if after := e2e.NodeStatus(t, n).Incarnation; after != before {
		t.Errorf("the node has not kept its directory: incarnation %s, then %s", before, after)
	}
	e2e.WaitEqual(t, c.URLs())
}
