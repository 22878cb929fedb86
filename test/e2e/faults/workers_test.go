package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	workersItems = flag.Int("workers.items", 100, "items that TestWorkers pushes")
	workersKills = flag.Int("workers.kills", 12, "SIGKILLs of workers in TestWorkers")
)

// TestWorkers: worker processes reserve items, work, and acknowledge them. They are killed at
// random, and so is the leader. Some items kill every worker that has them. In the end each item
// was acknowledged once, or is a dead one, and none is lost.
func TestWorkers(t *testing.T) {
	t.Parallel()
	cluster := proc.Start(t, proc.Options{Nodes: 3})
	c := e2e.NewClient(t, time.Minute, cluster.URLs()...)
	ctx := t.Context()
	const fatal = 3
	for i := range *workersItems {
		value := fmt.Sprintf("item-%d", i)
		if i < fatal {
			value = fmt.Sprintf("fatal-%d", i)
		}
		if _, err := e2e.PushValue(c, "jobs", value, client.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	journal, err := os.Create(filepath.Join(t.TempDir(), "journal"))
	if err != nil {
		t.Fatal(err)
	}
	defer journal.Close()
	crew := workers{
		journal: journal, endpoints: strings.Join(cluster.URLs(), ","), starter: process.NewStarter(),
	}
	defer crew.end(t)
	for range 4 {
		crew.hire(t)
	}
	for kill := range *workersKills {
		if kill%5 == 2 {
			leader := cluster.WaitLeader()
			leader.Kill()
			leader.Start()
		}
		time.Sleep(rand.N(300 * time.Millisecond))
		crew.kill(t, rand.IntN(len(crew.all)))
	}
	for limit := time.Now().Add(proc.Timeout); ; time.Sleep(100 * time.Millisecond) {
		crew.replace(t)
		s, _, err := c.GetStack(ctx, "jobs", client.ReadOptions{})
		if err != nil || time.Now().After(limit) {
			t.Fatalf("the queue does not come to an end: %+v, %v", s, err)
		}
		if s.Size+s.Reserved == 0 {
			break
		}
	}
	crew.end(t)

	ends := map[string]int{} // of each item, which must have one
	for _, value := range e2e.Items(t, cluster.URLs()[0], "jobs.dead") {
		ends[value]++
	}
	dead := len(ends)
	lines, err := os.ReadFile(journal.Name())
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(lines)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		fate, err := c.Settle(ctx, key)
		if err != nil {
			t.Fatal(err)
		}
		if fate.Outcome == client.OutcomeApplied && !strings.Contains(string(fate.Result), "lease_lost") {
			ends[value]++
		}
	}
	for value, n := range ends {
		if n != 1 {
			t.Errorf("%s came to %d ends", value, n)
		}
	}
	if len(ends) != *workersItems || dead < fatal || dead > *workersItems/2 {
		t.Errorf("%d of %d items came to an end, %d of them died", len(ends), *workersItems, dead)
	}
	t.Logf("%d workers; %d items were done, and %d died", crew.hired, len(ends)-dead, dead)
}

// workers are processes that work.
type workers struct {
	journal   *os.File
	endpoints string
	starter   process.Starter
	all       []*process.Process
	hired     int
}

// The environment of a worker.
const (
	workerName      = "E2E_WORKER"
	workerEndpoints = "E2E_WORKER_ENDPOINTS"
)

func (w *workers) hire(t *testing.T) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	w.hired++
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), fmt.Sprintf("%s=w%d", workerName, w.hired),
		workerEndpoints+"="+w.endpoints)
	cmd.Stdout, cmd.Stderr = w.journal, os.Stderr
	p, err := w.starter.Start(cmd, nil)
	if err != nil {
		t.Fatal(err)
	}
	w.all = append(w.all, p)
}

func (w *workers) kill(t *testing.T, i int) {
	t.Helper()
	if err := w.all[i].Kill(); err != nil {
		t.Fatal(err)
	}
	w.replace(t)
}

// replace hires a worker for each that has ended.
func (w *workers) replace(t *testing.T) {
	t.Helper()
	for i := len(w.all) - 1; i >= 0; i-- {
		if !w.all[i].Running() {
			w.all = append(w.all[:i], w.all[i+1:]...)
			w.hire(t)
		}
	}
}

func (w *workers) end(t *testing.T) {
	for _, p := range w.all {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	}
	w.all = nil
}

// work is what a worker does until it is killed. Before it acknowledges an item, it notes under
// which key.
func work(name string) error {
	c, err := client.New(client.Options{
		Endpoints: strings.Split(os.Getenv(workerEndpoints), ","), Timeout: time.Minute,
	})
	if err != nil {
		return err
	}
	defer c.Close()
	ctx := context.Background()
	o := client.ReserveOptions{Lease: 2 * time.Second, MaxDeliveries: 4, Wait: time.Minute}
	for n := 0; ; n++ {
		item, err := c.Reserve(ctx, "jobs", o)
		if err != nil || item.Empty {
			return err
		}
		value := string(item.Value)
		if strings.HasPrefix(value, "fatal") {
			return nil
		}
		time.Sleep(rand.N(100 * time.Millisecond))
		key := fmt.Sprintf("%s-%d", name, n)
		fmt.Println(key, value)
		_, err = c.Ack(ctx, "jobs", item.Lease, client.WriteOptions{Key: key})
		if err != nil && !errors.Is(err, client.ErrLeaseLost) {
			return err
		}
	}
}
