package limits

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	capacityMiB = flag.Int("capacity.mib", 0,
		"run TestCapacity at the default quota, with so many MiB for each node")
	capacityNodes = flag.Int("capacity.nodes", 1, "nodes of TestCapacity, before one more joins")
)

// dataShape is a kind of object. In its commands, NAME and VALUE are placeholders.
type dataShape struct {
	name            string
	create, rewrite string
	valueBytes      int
	batch           int // objects in one pipeline
}

const eightFields = "HSET NAME a VALUE b VALUE c VALUE d VALUE e VALUE f VALUE g VALUE h VALUE"

// TestCapacity fills a cluster to its quota under a hard memory limit. Then it rewrites all data
// beside a slow backup, adds a member while the writes go on, and restarts all nodes. No node ends,
// and no write is refused. Without -capacity.mib, it lowers the quota first.
//
// It supports the advice of four times the data in docs/operate/sizing.md. On Linux, amd64, a node
// with 4 GiB held 1.4 to 2.0 GiB of live memory, depending on the shape of the data, and would have
// refused writes at 2.4 GiB. A node with 512 MiB came within 6 % of refusing writes.
//
//	TEST_NIGHTLY=1 go test ./test/e2e/limits -run TestCapacity -v -timeout 0 -capacity.mib 512
func TestCapacity(t *testing.T) {
	slow.Nightly(t)
	mib := *capacityMiB
	if mib == 0 {
		mib = 512
	}
	var o proc.Options
	o.Nodes, o.RESP, o.Binary = *capacityNodes, true, withMemory(t, proc.Binary(t), mib)
	for _, shape := range []dataShape{
		{"keys", "SET NAME VALUE", "SET NAME VALUE", 16, 1000},
		{"values", "SET NAME VALUE", "SET NAME VALUE", 1 << 20, 1},
		{"stacks", "RPUSH NAME VALUE", "LSET NAME 0 VALUE", 10, 1000},
		{"hashes", eightFields, eightFields, 10, 500},
	} {
		t.Run(shape.name, func(t *testing.T) {
			c := &capacityRun{limited: limited{proc.Start(t, o), t}, dataShape: shape}
			c.until200(rawRequest{"PUT", "/v1/kv/first", `{"value":""}`, ""})
			if c.quota = e2e.NodeStatus(t, c.Node(1)).Settings.MaxDataBytes; c.quota != uint64(mib)<<20/4 {
				t.Fatalf("max_data_bytes is %d with %d MiB", c.quota, mib)
			}
			if *capacityMiB == 0 {
				c.quota = 8 << 20
				c.until200(rawRequest{"PUT", "/v1/settings", `{"max_data_bytes":8388608}`, ""})
			}
			c.phase("fill", c.fillToQuota)
			c.phase("rewrite", c.rewriteBesideBackup)
			c.Add("--join", "--cluster", c.Node(1).Peer)
			c.phase("join", c.joinUnderLoad)
			c.phase("restart", c.restartAndCompare)
		})
	}
}

// TestThreadStacksLeaveRoom checks that thread stacks take little of ulimit -d, also with cgo, and
// that the node keeps its ulimit -s.
func TestThreadStacksLeaveRoom(t *testing.T) {
	t.Parallel()
	var o proc.Options
	o.Nodes, o.Binary = 1, withMemory(t, proc.Binary(t), 512)
	n := proc.Start(t, o).Node(1)
	n.WaitStatus("the heap's limit", func(s api.Status) bool { return s.MaxHeapBytes > 0 })
	if got := e2e.NodeStatus(t, n).MaxHeapBytes >> 20; got < 248 {
		t.Errorf("the heap is full at %d of 512 MiB", got)
	}
	stackLimit := func(pid int) string {
		limits, _ := os.ReadFile(fmt.Sprintf("/proc/%d/limits", pid))
		return regexp.MustCompile(`Max stack size +\w+`).FindString(string(limits))
	}
	if got, want := stackLimit(n.Pid()), stackLimit(os.Getpid()); got != want || got == "" {
		t.Errorf("the node has %q, want %q", got, want)
	}
}

type capacityRun struct {
	limited
	dataShape
	quota   uint64
	batches int // that exist
}

// phase runs a part of the test, and logs the peaks of each node.
func (c *capacityRun) phase(name string, run func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	began, heaps := time.Now(), make([]uint64, len(c.Nodes))
	var polls sync.WaitGroup
	for i, n := range c.Nodes {
		polls.Go(func() {
			for poll := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-poll {
				s, _ := n.Status(ctx)
				heaps[i] = max(heaps[i], s.HeapBytes)
			}
		})
	}
	run()
	cancel()
	polls.Wait()
	c.alive(name)
	for i, n := range c.Nodes {
		s := e2e.NodeStatus(c.t, n)
		c.t.Logf("%-7s %3.0f s, node %d, MiB: data %d, peak live heap %d (full at %d), "+
			"peak resident %d, mapped %d", name, time.Since(began).Seconds(), n.ID, s.DataBytes>>20,
			max(heaps[i], s.HeapBytes)>>20, s.MaxHeapBytes>>20, peakRSS(n), mappedMiB(n))
		resetPeakRSS(n)
	}
	if c.t.Failed() {
		c.t.FailNow()
	}
}

// mappedMiB returns how much of ulimit -d a node has used. It never falls.
func mappedMiB(n *proc.Node) int {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	_, rest, _ := strings.Cut(string(text), "VmData:")
	kB := 0
	fmt.Sscan(rest, &kB)
	return kB >> 10
}

// fillToQuota stops less than two batches short of the quota.
func (c *capacityRun) fillToQuota() {
	for more := 1; more > 0 && !c.t.Failed(); {
		first := c.batches
		c.write(c.t.Context(), c.create, "a", more, func(i int) int { return first*c.batch + i })
		c.batches += more
		used := e2e.NodeStatus(c.t, c.Node(1)).DataBytes
		more = int((c.quota - min(used, c.quota)) / (used / uint64(c.batches)) * 3 / 4)
	}
}

// rewriteAll writes each object once, in an order that soon changes every page of a frozen state.
func (c *capacityRun) rewriteAll(ctx context.Context, letter string) {
	const prime = 2654435761
	c.write(ctx, c.rewrite, letter, c.batches, func(i int) int {
		return int(int64(i) * prime % int64(c.batches*c.batch))
	})
}

// write sends batches of a command from four clients. object returns the number in the i-th name.
func (c *capacityRun) write(
	ctx context.Context, command, letter string, batches int, object func(i int) int,
) {
	const firstName = 100_000_000_000
	name := strconv.Itoa(firstName)
	command = strings.NewReplacer("NAME", name, "VALUE", strings.Repeat(letter, c.valueBytes)).
		Replace(command)
	before, after, _ := strings.Cut(string(respclient.Encode(strings.Fields(command))), name)
	var taken atomic.Int64
	var clients sync.WaitGroup
	defer clients.Wait()
	for range 4 {
		conn := e2e.DialRESP(c.t, c.Node(1))
		clients.Go(func() {
			defer func() { conn.Close() }()
			for sent := []byte(nil); ctx.Err() == nil && !c.t.Failed(); sent = sent[:0] {
				batch := int(taken.Add(1)) - 1
				if batch >= batches {
					return
				}
				for i := range c.batch {
					number := firstName + int64(object(batch*c.batch+i))
					sent = append(strconv.AppendInt(append(sent, before...), number, 10), after...)
				}
				err := sendPipeline(conn, sent, c.batch)
				// The small form shares its machine with other tests, so a write may time out.
				for try := 0; try < 20 && *capacityMiB == 0 && errors.Is(err, errBusy); try++ {
					conn.Close()
					conn = e2e.DialRESP(c.t, c.Node(1))
					err = sendPipeline(conn, sent, c.batch)
				}
				if err != nil {
					c.t.Errorf("batch %d of %d: %v", batch, batches, err)
				}
			}
		})
	}
}

var errBusy = errors.New("the cluster is busy")

// sendPipeline sends encoded commands, and returns the first error among their replies.
func sendPipeline(conn *respclient.Conn, encoded []byte, commands int) error {
	conn.SetDeadline(time.Now().Add(proc.Timeout))
	_, err := conn.Write(encoded)
	for ; err == nil && commands > 0; commands-- {
		var reply respclient.Reply
		if reply, err = conn.Receive(); isBusy(reply) {
			return fmt.Errorf("%w: %v", errBusy, reply)
		} else if reply.ErrorCode() != "" {
			return fmt.Errorf("refused: %v", reply)
		}
	}
	return err
}

// rewriteBesideBackup reads a backup at 1 MiB/s at most until all data is rewritten.
func (c *capacityRun) rewriteBesideBackup() {
	reply, err := http.Get(c.Node(1).URL() + "/v1/backup")
	if err != nil {
		c.t.Fatal(err)
	}
	defer reply.Body.Close()
	rewritten, verified := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := backup.Verify(slowBody{reply, time.Tick(time.Second / 16), rewritten}, "the backup")
		verified <- err
	}()
	c.rewriteAll(c.t.Context(), "b")
	close(rewritten)
	if err := <-verified; err != nil {
		c.t.Error(err)
	}
}

// slowBody reads up to 64 KiB at each tick, until hurry is closed.
type slowBody struct {
	of    *http.Response
	tick  <-chan time.Time
	hurry <-chan struct{}
}

func (s slowBody) Read(b []byte) (int, error) {
	select {
	case <-s.tick:
	case <-s.hurry:
	}
	return s.of.Body.Read(b[:min(len(b), 64<<10)])
}

// joinUnderLoad starts the last node, and rewrites the data again until that node is a voter.
func (c *capacityRun) joinUnderLoad() {
	ctx, cancel := context.WithCancel(c.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	n := c.Nodes[len(c.Nodes)-1]
	n.Start()
	load.Go(func() { c.rewriteAll(ctx, "c") })
	c.awaitVoter(n)
	cancel()
	load.Wait()
	c.awaitApplied()
}

// awaitVoter waits until a node votes, and has loaded the data.
func (c *capacityRun) awaitVoter(n *proc.Node) {
	c.await(n, func(s api.Status) bool {
		return (s.Role == "follower" || s.Role == "leader") && s.DataBytes > c.quota/2
	})
}

// awaitApplied waits until all nodes have applied their logs, and have equal states.
func (c *capacityRun) awaitApplied() {
	for _, n := range c.Nodes {
		c.awaitVoter(n)
		c.await(n, func(s api.Status) bool { return s.Applied == s.LastIndex })
	}
	c.WaitReady()
	e2e.WaitEqual(c.t, c.URLs())
}

// await is like WaitStatus, with enough time to load and replay a gigabyte of small keys.
func (c *capacityRun) await(n *proc.Node, done func(api.Status) bool) {
	poll.Eventually(c.t, fmt.Sprintf("node %d catches up", n.ID), func() bool {
		if s, err := n.Status(c.t.Context()); err == nil && done(s) {
			return true
		}
		c.alive("while a node catches up")
		if c.t.Failed() {
			c.t.FailNow()
		}
		return false
	}, poll.Every(100*time.Millisecond), poll.Within(10*proc.Timeout))
}

func (c *capacityRun) restartAndCompare() {
	before := e2e.NodeStatus(c.t, c.Node(1)).DataBytes
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.awaitApplied()
	if after := e2e.NodeStatus(c.t, c.Node(1)).DataBytes; after != before {
		c.t.Errorf("the data had %d bytes, and has %d after the restart", before, after)
	}
	c.write(c.t.Context(), c.rewrite, "d", 4, func(i int) int { return i })
}
