package faults

import (
	"flag"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// The long runs, in this directory:
//
//	go test . -run LeaderDiskHangs -disk.held 60s -v
//	go test . -run SlowDisks -disk.slow 20s -v
var (
	diskHeld = flag.Duration("disk.held", 8*time.Second,
		"for how long TestLeaderDiskHangs holds the leader's fdatasync, at least")
	diskSlow = flag.Duration("disk.slow", 10*time.Second, "for how long TestSlowDisks writes")
)

// TestLeaderDiskHangs: the leader's fdatasync does not return, while clients write through the
// other nodes. Another leader serves within three times the disk and election timeouts. The old one
// reports what is wrong, answers each request by its deadline and claims nothing that it does not
// know, and becomes a follower when its disk works again.
//
// It runs alone, because it bounds a duration.
func TestLeaderDiskHangs(t *testing.T) {
	slow.Needs(t, "strace")
	const diskTimeout, election = 2 * time.Second, 500 * time.Millisecond
	c := proc.Start(t, proc.Options{Flags: []string{
		"--disk-timeout", diskTimeout.String(), "--election", election.String(),
	}})
	old, others := c.WaitLeader(), c.Followers()
	l := &e2e.Load{
		Stack: "hang", URLs: []string{others[0].URL(), others[1].URL()}, PushesPerClient: 1 << 30,
		Clients: 4,
	}
	l.Start(t)
	waitAcks(l, 100, nil)
	before := old.WaitStatus("its term", func(api.Status) bool { return true })

	began := time.Now()
	release := hold(t, old)
	next := others[0].WaitStatus("another leader", func(s api.Status) bool {
		return s.Term > before.Term && s.LeaderID != 0 && s.LeaderID != old.ID
	})
	pushed, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Post(others[0].URL()+"/v1/stacks/hang/push", "k-first", "first")
	})
	took := time.Since(began)
	if pushed != http.StatusOK {
		t.Fatalf("push: %d %s", pushed, body)
	}
	if limit := 3 * (diskTimeout + election); took > limit {
		t.Errorf("the first write under another leader after %v, more than %v", took, limit)
	}

	old.WaitStatus("a disk that hangs", func(s api.Status) bool {
		return s.Health == api.HealthDiskStalled && s.Role != "leader"
	})
	var all []asked
	for time.Since(began) < *diskHeld {
		all = append(all, askHanging(t, old, len(all)))
	}
	heldFor := time.Since(began)
	release()

	old.WaitStatus("to follow", func(s api.Status) bool {
		return s.Health == api.HealthOK && s.Role == "follower" && s.Term >= next.Term
	})
	acks := l.Acks.Load()
	l.SetURLs(c.URLs()...)
	waitAcks(l, acks+100, nil)
	l.Stopping.Store(true)
	l.Running.Wait()
	l.Acked = append(l.Acked, []string{"first"})
	e2e.WaitEqual(t, c.URLs())
	for _, n := range c.Nodes {
		l.Verify(t, n.URL())
	}
	checkTruth(t, old.URL(), all)
	t.Logf("fdatasync of the leader held for %v: another leader served after %v, of %v allowed; "+
		"%d acknowledged", heldFor.Round(time.Millisecond), took.Round(time.Millisecond),
		3*(diskTimeout+election), l.Acks.Load())
}

// asked is a push through a node whose disk hangs, and the outcome that the node reported.
type asked struct{ stack, outcome string }

// askHanging sends requests that need the disk to a node whose disk hangs. It must answer with an
// error, by the deadline.
func askHanging(t *testing.T, n *proc.Node, i int) asked {
	t.Helper()
	ask := func(method, path string) (int, string) {
		req, err := http.NewRequest(method, n.URL()+path, strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Drystone-Timeout", "300ms")
		code, body, _ := e2e.Send(req) // which gives up after 3 s
		return code, body
	}
	if code, body := ask(http.MethodGet, "/v1/stacks/hang/items?limit=1"); code < 500 {
		t.Errorf("a read: %d %s", code, body)
	}
	stack := fmt.Sprintf("held-%d", i)
	code, body := ask(http.MethodPost, "/v1/stacks/"+stack+"/push")
	for _, outcome := range []string{"unknown", "not_applied"} {
		if strings.Contains(body, `"outcome":"`+outcome+`"`) {
			return asked{stack, outcome}
		}
	}
	t.Errorf("a push: %d %s", code, body)
	return asked{stack, "none"}
}

// checkTruth checks that the outcomes that a node reported are true.
func checkTruth(t *testing.T, url string, all []asked) {
	t.Helper()
	said := map[string]int{}
	for _, a := range all {
		said[a.outcome]++
		switch n := len(e2e.Items(t, url, a.stack)); {
		case n > 1, n == 1 && a.outcome == "not_applied":
			t.Errorf("a push of which the outcome was %s took effect %d times", a.outcome, n)
		}
	}
	t.Logf("pushes through the node whose disk hung: %v", said)
}

// TestSlowDisks: every fdatasync takes an election timeout longer. There is no election, and writes
// go on.
func TestSlowDisks(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "strace")
	election := 800 * time.Millisecond
	if *e2e.Quiet {
		election = 300 * time.Millisecond // the default
	}
	for _, all := range []bool{true, false} {
		name := "leader"
		if all {
			name = "all"
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := proc.Start(t, proc.Options{Flags: []string{
				"--election", election.String(), "--disk-timeout", (7 * election).String(),
			}})
			leader := c.WaitLeader()
			before := leader.WaitStatus("its term", func(api.Status) bool { return true })
			for _, n := range c.Nodes {
				if all || n == leader {
					strace(t, n, election)
				}
			}
			l := &e2e.Load{Stack: "slow", URLs: c.URLs(), PushesPerClient: 1 << 30, Clients: 4}
			l.Start(t)
			time.Sleep(*diskSlow)
			poll.Eventually(t, "an acknowledged write", func() bool { return l.Acks.Load() > 0 })
			l.Stopping.Store(true)
			l.Running.Wait()
			for _, n := range c.Nodes {
				s := n.WaitStatus("its term", func(api.Status) bool { return true })
				if s.Term != before.Term || s.LeaderID != leader.ID {
					t.Errorf("node %d led in term %d; node %d says that node %d leads in term %d",
						leader.ID, before.Term, n.ID, s.LeaderID, s.Term)
				}
			}
			e2e.WaitEqual(t, c.URLs())
			l.Verify(t, leader.URL())
			t.Logf("%v an fdatasync on %s, for %v: term %d all along, %d acknowledged", election, name,
				*diskSlow, before.Term, l.Acks.Load())
		})
	}
}
