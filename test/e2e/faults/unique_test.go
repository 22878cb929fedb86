package faults

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// uniqueLedger records what becomes of unique jobs. The value of each job is its name.
type uniqueLedger struct {
	t          *testing.T
	mu         sync.Mutex
	added      map[string]int    // the pushes that were no duplicates
	ran        map[string]uint64 // the job IDs; a redelivery has the same one
	duplicates int
}

func (l *uniqueLedger) push(c *client.Client, name string, at time.Time) {
	o := client.UniqueOptions{At: at, Keep: time.Hour}
	r, err := c.PushUnique(l.t.Context(), "jobs", name, []byte(name), o)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil:
		l.t.Errorf("push %s: %v", name, err)
	case r.Duplicate:
		l.duplicates++
	default:
		l.added[name]++
	}
}

func (l *uniqueLedger) work(c *client.Client, o client.WorkOptions) {
	o.Concurrency = 8
	o.OnError = func(err error) { l.t.Log(err) }
	err := c.Work(l.t.Context(), []string{"jobs"}, func(_ context.Context, j *client.Job) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if id, ran := l.ran[j.Unique]; ran && id != j.ID || j.Unique != string(j.Value) {
			l.t.Errorf("%v has the name %q and the value %q; job %d had that name", j, j.Unique, j.Value, id)
		}
		l.ran[j.Unique] = j.ID
		return nil
	}, o)
	if err != nil {
		l.t.Error(err)
	}
}

// TestUniqueJobsUnderFaults lets three hosts push the same jobs, and a periodic one, while nodes
// are killed and the leader moves. Each job is enqueued once, also after an export and its import.
func TestUniqueJobsUnderFaults(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	const hosts, jobs, seconds = 3, 1000, 20
	cluster := e2e.StartUpgraded(t, proc.Options{})
	l := &uniqueLedger{t: t, added: map[string]int{}, ran: map[string]uint64{}}
	connect := func() *client.Client { return e2e.NewClient(t, 2*time.Minute, cluster.URLs()...) }
	began := time.Now()
	pushAll := func(c *client.Client) {
		for i := range jobs {
			now := began.Add(time.Duration(i) * seconds * time.Second / jobs)
			time.Sleep(time.Until(now))
			l.push(c, fmt.Sprint("receipt-", i), time.Time{})
			if i%(jobs/seconds) == 0 {
				at := now.Add(5 * time.Second)
				l.push(c, fmt.Sprint("tick-", at.Unix()), at)
			}
		}
	}
	var running sync.WaitGroup
	var finished atomic.Int32
	defer running.Wait()
	for range hosts {
		c := connect()
		running.Go(func() {
			pushAll(c)
			finished.Add(1)
		})
	}
	// The worker stops early, so that the export has done, waiting and delayed jobs.
	c := connect()
	working, stop := context.WithTimeout(t.Context(), seconds*time.Second*3/4)
	defer stop()
	running.Go(func() { l.work(c, client.WorkOptions{Drain: working.Done()}) })
	faults := 0
	for ; finished.Load() < hosts; faults++ {
		time.Sleep(time.Second)
		injectFaultInTurn(t, cluster, faults)
	}
	running.Wait()
	t.Logf("after %d faults: %d jobs added, %d duplicates, %d done", faults, len(l.added),
		l.duplicates, len(l.ran))

	var export bytes.Buffer
	if _, err := c.Export(t.Context(), &export, client.ExportOptions{}); err != nil {
		t.Fatal(err)
	}
	cluster = e2e.StartUpgraded(t, proc.Options{Nodes: 1})
	c = connect()
	if _, err := c.Import(t.Context(), &export, client.ImportOptions{}); err != nil {
		t.Fatal(err)
	}
	pushAll(c)
	l.work(c, client.WorkOptions{UntilEmpty: true})
	pushAll(c)
	for name, times := range l.added {
		j, err := c.GetJob(t.Context(), "jobs", name, client.ReadOptions{})
		if err != nil || times != 1 || j.State != client.JobDone {
			t.Errorf("%s was added %d times, and is %q (%v)", name, times, j.State, err)
		}
	}
	t.Logf("after the import: %d jobs added, %d duplicates, %d done", len(l.added), l.duplicates,
		len(l.ran))
	if len(l.added) != jobs+seconds || len(l.ran) != jobs+seconds {
		t.Errorf("want %d jobs", jobs+seconds)
	}
}

// injectFaultInTurn kills the leader, moves the leadership, or kills a follower.
func injectFaultInTurn(t *testing.T, c *proc.Cluster, turn int) {
	n := c.WaitLeader()
	switch turn % 3 {
	case 1:
		poll.Eventually(t, "the leadership moves", func() bool {
			_, status := e2e.RunCommand(t, "leader", "transfer", "--endpoints", n.HTTP)
			return status == 0
		})
		return
	case 2:
		n = c.Followers()[0]
	}
	n.Kill()
	c.WaitLeader()
	n.Restart()
}
