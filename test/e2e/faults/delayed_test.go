package faults

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	delayedJobs  = flag.Int("delayed.jobs", 5000, "jobs that fall due during TestDelayedJobs")
	delayedOver  = flag.Duration("delayed.over", 5*time.Second, "the longest of their delays")
	delayedKills = flag.Int("delayed.kills", 2, "leaders that TestDelayedJobs kills")
)

// jobReply has the fields that these tests read from the replies about a queue.
type jobReply struct {
	Size, Delayed int

	Values    []string
	Items     []jobItem
	Cancelled bool
}

// jobItem is a reserved or a delayed item.
type jobItem struct {
	ID, Lease  uint64
	Value      string
	Deliveries int
	DueInMs    int64 `json:"due_in_ms"`
}

// callFor retries a request until it is answered, and decodes the reply. With a body it is a POST
// that has an idempotency key.
func callFor[T any](t *testing.T, url, format string, args ...any) (reply T) {
	t.Helper()
	method, key := "GET", ""
	if format != "" {
		method, key = "POST", rand.Text()
	}
	status, body, _ := e2e.CallJSON(t, method, url, key, fmt.Sprintf(format, args...))
	if err := json.Unmarshal([]byte(body), &reply); err != nil || status/100 != 2 {
		t.Fatalf("%s %s: %d %.300s (%v)", method, url, status, body, err)
	}
	return reply
}

// listDelayed returns all delayed items of the stack at a URL.
func listDelayed(t *testing.T, stack string) (all []jobItem) {
	t.Helper()
	for after := ""; ; {
		page := callFor[struct {
			Delayed []jobItem
			Next    string
		}](t, stack+"/delayed?limit=400&after="+url.QueryEscape(after), "")
		if all, after = append(all, page.Delayed...), page.Next; after == "" {
			return all
		}
	}
}

// jobSchedule has the earliest time of each job that has been pushed and not yet delivered.
type jobSchedule struct {
	t      *testing.T
	due    map[string]time.Time
	pushed int
}

func (s *jobSchedule) push(stack string, count int, delay time.Duration) (values []string) {
	due := time.Now().Add(delay.Truncate(time.Millisecond))
	for range count {
		s.pushed++
		value := fmt.Sprint("job-", s.pushed)
		values, s.due[value] = append(values, value), due
	}
	list, _ := json.Marshal(values) // strings have an encoding
	callFor[any](s.t, stack+"/push", `{"values":%s,"delay_ms":%d}`, list, delay.Milliseconds())
	return values
}

// receive pops jobs until at most left are outstanding. A job that is early or doubled fails the
// test at once, and a lost one by a timeout.
func (s *jobSchedule) receive(stack string, left int) {
	const rounding = time.Millisecond // of log time
	poll.Eventually(s.t, fmt.Sprintf("all but %d jobs are delivered", left), func() bool {
		reply := callFor[jobReply](s.t, stack+"/pop", `{"end":"bottom","count":1000,"wait_ms":500}`)
		received := time.Now()
		for _, value := range reply.Values {
			if due, outstanding := s.due[value]; !outstanding {
				s.t.Fatalf("%s is delivered twice", value)
			} else if early := due.Sub(received); early > rounding {
				s.t.Fatalf("%s is delivered %v early", value, early)
			}
			delete(s.due, value)
		}
		return len(s.due) <= left
	})
}

// TestDelayedJobs lets jobs fall due across killed leaders, a restart of all nodes and a restore.
// None is early, lost or doubled. Further jobs are due in a day, and must outlast all of that.
func TestDelayedJobs(t *testing.T) {
	t.Parallel()
	const pushes, path = 100, "/v1/stacks/jobs"
	c := e2e.StartUpgraded(t, proc.Options{})
	s := &jobSchedule{t: t, due: map[string]time.Time{}}
	stack := c.Node(1).URL() + path
	tomorrow := s.push(stack, 1000, 24*time.Hour)
	for i := range pushes {
		rank := 1 + i*37%pushes // they fall due in another order than they are pushed
		s.push(stack, *delayedJobs/pushes, *delayedOver*time.Duration(rank)/pushes)
	}
	report := func(fault string) {
		t.Logf("%d of %d jobs are delayed after %s", callFor[jobReply](t, stack, "").Delayed, s.pushed,
			fault)
	}
	phases := *delayedKills + 2
	for phase := 1; phase < phases && !t.Failed(); phase++ {
		var consumer sync.WaitGroup
		consumer.Go(func() { s.receive(stack, len(tomorrow)+*delayedJobs*(phases-phase)/phases) })
		if phase <= *delayedKills {
			leader := c.WaitLeader()
			leader.Kill()
			c.WaitLeader()
			leader.Restart()
			report("a killed leader")
		} else {
			e2e.KillAll(c)
			e2e.StartAll(c)
			report("the restart of all nodes")
		}
		consumer.Wait()
	}
	if t.Failed() {
		return
	}

	file := filepath.Join(t.TempDir(), "backup")
	s.push(stack, 100, *delayedOver/4) // on a busy machine, all others may be due by now
	e2e.WantExit(t, 0, "backup", file, "--endpoints", c.WaitLeader().HTTP)
	e2e.KillAll(c)
	e2e.WithRestored(t, proc.Options{}, []string{file}, func(url string) {
		stack = url + path
		report("the restore")
		s.receive(stack, len(tomorrow))
		var left []string
		for _, item := range listDelayed(t, stack) {
			left = append(left, item.Value)
		}
		if size := callFor[jobReply](t, stack, "").Size; size > 0 || !slices.Equal(left, tomorrow) {
			t.Errorf("%d jobs are waiting and %d delayed, want only tomorrow's %d, in their order", size,
				len(left), len(tomorrow))
		}
	})
}

// TestDelayedAcrossOutage stops all nodes for some seconds. The outage counts for jobs that were
// pushed with a time, and not for those that were pushed with a delay.
func TestDelayedAcrossOutage(t *testing.T) {
	t.Parallel()
	const outage, accuracy = 4 * time.Second, time.Second
	c := e2e.StartUpgraded(t, proc.Options{})
	stack, began := e2e.Route(c.Node(1), "stacks", "jobs"), time.Now()
	later := began.Add(time.Hour)
	callFor[any](t, stack+"/push", `{"values":["delay"],"delay_ms":%d}`, time.Hour.Milliseconds())
	for value, at := range map[string]time.Time{"during": began.Add(outage), "later": later} {
		callFor[any](t, stack+"/push", `{"values":[%q],"at":%q}`, value, at.Format(time.RFC3339Nano))
	}
	e2e.KillAll(c)
	time.Sleep(outage)
	e2e.StartAll(c)

	callFor[any](t, e2e.Route(c.Node(1), "stacks", "other")+"/push", `{"values":["writes work"]}`)
	got := callFor[jobReply](t, stack+"/pop", `{"count":3,"wait_ms":%d}`, accuracy.Milliseconds())
	if !slices.Equal(got.Values, []string{"during"}) {
		t.Fatalf("after the outage, %q are delivered", got.Values)
	}
	longest := time.Until(later) + accuracy
	left := listDelayed(t, stack)
	shortest := time.Until(later) - accuracy
	if len(left) != 2 || left[0].Value != "later" ||
		left[0].DueInMs < shortest.Milliseconds() || left[0].DueInMs > longest.Milliseconds() ||
		left[1].DueInMs < (shortest+outage).Milliseconds() {
		t.Errorf("%+v are delayed; want later in %v to %v, and delay at least %v after that", left,
			shortest, longest, outage)
	}
}
