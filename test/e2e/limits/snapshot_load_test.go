package limits

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	snapshotMB    = flag.Int("snapshot.mb", 20, "state that TestSnapshotUnderLoad ships, in MB")
	snapshotKills = flag.Int("snapshot.kills", 2, "SIGKILLs of the sender in TestSnapshotUnderLoad")
)

// snapshotEntries is the number of entries between two snapshots in TestSnapshotUnderLoad.
const snapshotEntries = 50

// TestSnapshotUnderLoad: a follower was away while the others took ten snapshots. It gets a
// snapshot while writes go on. There is no election, the nodes use no more memory than
// internal/node/memory/guard.go states, and in the end all are equal. Then the same, with the
// sender killed at random moments.
func TestSnapshotUnderLoad(t *testing.T) {
	state := *snapshotMB << 20
	f := &far{t: t, state: state, each: max(state/5000, 1<<10), c: proc.Start(t, proc.Options{
		Flags: []string{
			"--snapshot-entries", fmt.Sprint(snapshotEntries), "--snapshot-bytes", "64KiB",
			"--trailing-bytes", "64KiB",
		},
		// This is Go's default. Setting it turns off the ballast, which the bounds do not include.
		Env: []string{"GOGC=100"},
	})}
	f.away = f.c.Followers()[0]
	f.away.Kill()
	left := e2e.NodeStatus(t, f.c.WaitLeader())
	e2e.Fill(t, f.c.WaitLeader().URL(), "state", state, f.each)
	f.outdate(left)
	f.shipUnderLoad(left)
	f.killSenders()
}

// far is a cluster with a large state, and a follower that needs all of it.
type far struct {
	t     *testing.T
	c     *proc.Cluster
	away  *proc.Node
	state int // bytes
	each  int // of a value
}

// others returns all nodes but the one that is away.
func (f *far) others() (nodes []*proc.Node, urls []string) {
	for _, n := range f.c.Nodes {
		if n != f.away {
			nodes, urls = append(nodes, n), append(urls, n.URL())
		}
	}
	return nodes, urls
}

// outdate writes until each node that may become the sender has a snapshot of the whole state, no
// longer has the entries that the absent node needs next, and has taken ten snapshots' worth of
// entries.
func (f *far) outdate(left api.Status) {
	f.t.Helper()
	leader := f.c.WaitLeader()
	value := strings.Repeat("c", 256<<10)
	var wait sync.WaitGroup
	var done atomic.Bool
	for c := range 4 {
		wait.Go(func() {
			stack := fmt.Sprintf("%s/v1/stacks/churn-%d/", leader.URL(), c)
			for i := 0; !done.Load(); i++ {
				call, body := "push", value
				if i%2 == 1 {
					call, body = "pop", ""
				}
				status, text, _ := e2e.Retry(f.t, func() (int, string, http.Header) {
					return e2e.Post(stack+call, "", body)
				})
				if status != http.StatusOK {
					f.t.Errorf("%s: %d %s", call, status, text)
					return
				}
			}
		})
	}
	nodes, _ := f.others()
	f.until("snapshots that leave the node away behind", func() bool {
		for _, n := range nodes {
			s := e2e.NodeStatus(f.t, n)
			if e2e.SnapshotBytes(n) < int64(f.state) || s.FirstIndex <= left.LastIndex+1 ||
				s.LastIndex < left.LastIndex+10*snapshotEntries {
				return false
			}
		}
		return true
	})
	done.Store(true)
	wait.Wait()
}

func (f *far) until(what string, done func() bool) {
	f.t.Helper()
	poll.Eventually(f.t, what, done, poll.Every(5*time.Millisecond), poll.Within(5*time.Minute),
		poll.Report(func() any { return f.away.Log() }))
}

// back waits until the absent node has everything that is committed now.
func (f *far) back() {
	f.t.Helper()
	at := e2e.NodeStatus(f.t, f.c.WaitLeader()).Commit
	f.until("the node that was away", func() bool {
		s, ok := e2e.StatusOf(f.away.URL())
		return ok && s.Applied >= at
	})
}

func (f *far) shipUnderLoad(left api.Status) {
	t := f.t
	nodes, urls := f.others()
	leader := f.c.WaitLeader()
	w := e2e.StartWriters("paced", 5*time.Millisecond, append(urls, urls...)...)
	w.Await(t, 1000)
	before, at := w.Lap(), e2e.NodeStatus(t, leader)
	peaks := map[*proc.Node]int{}
	for _, n := range nodes {
		peaks[n] = peakRSS(n)
		resetPeakRSS(n)
	}
	began := time.Now()
	f.away.Start()
	f.back()
	took := time.Since(began)
	meanwhile, after := w.Lap(), e2e.NodeStatus(t, f.c.WaitLeader())
	w.End()

	size := e2e.SnapshotBytes(f.away)
	t.Logf("shipped %d MB in %v, start and restore included, after %d entries = %d snapshots' worth",
		size>>20, took.Round(time.Millisecond), at.LastIndex-left.LastIndex,
		(at.LastIndex-left.LastIndex)/snapshotEntries)
	t.Logf("term %d before, %d after", at.Term, after.Term)
	t.Logf("writes before: %v", before)
	t.Logf("meanwhile:     %v", meanwhile)
	t.Logf("ratios: p50 %.1f, p99 %.1f, p99.9 %.1f",
		ratio(meanwhile.Quantile(500), before.Quantile(500)),
		ratio(meanwhile.Quantile(990), before.Quantile(990)),
		ratio(meanwhile.Quantile(999), before.Quantile(999)))
	if after.Term != at.Term {
		t.Errorf("an election fell into it: term %d, then %d", at.Term, after.Term)
	}
	if before.Failed+meanwhile.Failed > 0 {
		t.Errorf("%d writes failed", before.Failed+meanwhile.Failed)
	}
	if size < int64(f.state) {
		t.Errorf("a snapshot of %d bytes was received, the state is of %d", size, f.state)
	}
	for _, n := range nodes {
		f.within(n, fmt.Sprintf("%d MB before, meanwhile", peaks[n]), int(size))
	}
	f.within(f.away, "of the receiver", int(size)) // it had no state to speak of
	e2e.WaitEqual(t, f.c.URLs())
}

// within checks that a node uses no more memory than internal/node/memory/guard.go states: for
// the state, and for a log that may be as large before the next snapshot.
func (f *far) within(n *proc.Node, what string, state int) {
	f.t.Helper()
	peak, bound := peakRSS(n), 2*11*2*(state>>20)/10+96
	f.t.Logf("node %d: peak RSS %s %d MB, bound %d MB", n.ID, what, peak, bound)
	if peak > bound {
		f.t.Errorf("node %d holds %d MB, more than its bound of %d MB",
			n.ID, peak, bound)
	}
}

// killSenders kills the leader again and again at random moments while it sends a snapshot.
func (f *far) killSenders() {
	t := f.t
	began := time.Now()
	l := &e2e.Load{Stack: "killed", URLs: f.c.URLs(), PushesPerClient: 1 << 30, Clients: 4}
	l.Gate = func(done int) bool { return time.Duration(done)*20*time.Millisecond < time.Since(began) }
	l.Start(t)
	rounds, from := 0, []string{}
	for kills := 0; kills < *snapshotKills; rounds++ {
		f.away.Kill()
		f.outdate(e2e.NodeStatus(t, f.c.WaitLeader()))
		size, restored := e2e.SnapshotBytes(f.c.WaitLeader()), e2e.CountRestores(f.away)
		f.away.Start()
		for kills < *snapshotKills {
			// A random point of the bytes that are still missing.
			have := min(e2e.ReceivedSnapshotBytes(f.away), size-1)
			at := have + rand.Int64N(size-have)
			f.until("part of a snapshot", func() bool {
				arrived := e2e.ReceivedSnapshotBytes(f.away)
				return arrived > at || arrived < have || e2e.CountRestores(f.away) > restored
			})
			arrived := e2e.ReceivedSnapshotBytes(f.away)
			if e2e.CountRestores(f.away) > restored {
				break // it is complete
			}
			sender := f.c.WaitLeader()
			sender.Kill()
			kills++
			from = append(from, fmt.Sprintf("%d%%", 100*arrived/size))
			sender.Start()
		}
		f.back()
	}
	l.Stopping.Store(true)
	l.Running.Wait()
	e2e.WaitEqual(t, f.c.URLs())
	for _, url := range f.c.URLs() {
		l.Verify(t, url)
	}
	t.Logf("%d kills of the sender in %d rounds, with %s there, in %v; %d writes acknowledged",
		*snapshotKills, rounds, strings.Join(from, " "), time.Since(began).Round(time.Millisecond),
		l.Acks.Load())
}

// peakRSS returns the most memory that a node has used since resetPeakRSS, in MB; 0 if the system
// does not tell.
func peakRSS(n *proc.Node) (mb int) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(text)) {
		if _, err := fmt.Sscanf(line, "VmHWM: %d kB", &mb); err == nil {
			return mb >> 10
		}
	}
	return 0
}

func resetPeakRSS(n *proc.Node) {
	// If this fails, the peak is that since the start, for which the bound holds as well.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.Pid()), []byte("5"), 0)
}
