package faults

import (
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	chaosRuns  = flag.Int("chaos.runs", 1, "runs of each TestChaos")
	chaosKills = flag.Int("chaos.kills", 4, "SIGKILLs of the leader in one run of TestChaos, at least")
)

// TestChaosKillLeader: eight clients push keyed values through random nodes while the leader is
// killed again and again. Every value is there exactly once, and all nodes agree.
func TestChaosKillLeader(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{5, 3, 1} {
		t.Run(fmt.Sprintf("nodes=%d", nodes), func(t *testing.T) {
			for run := range *chaosRuns {
				chaos(t, nodes, run)
			}
		})
	}
}

func chaos(t *testing.T, nodes, run int) {
	c := proc.Start(t, proc.Options{Nodes: nodes, Dir: t.TempDir()})
	const clients = 8
	each := 1000
	if *chaosKills < 15 {
		each = 60 * *chaosKills
	}
	var mu sync.Mutex
	kills := 0
	l := &e2e.Load{
		Stack: "chaos", URLs: c.URLs(), PushesPerClient: each, Clients: clients,
		// The clients wait for the kills, so that all of them happen during the load.
		Gate: func(done int) bool {
			mu.Lock()
			defer mu.Unlock()
			return done*(*chaosKills+1) < each*(kills+1) || kills >= *chaosKills
		},
	}
	began := time.Now()
	l.Start(t)
	finished := make(chan struct{})
	go func() { l.Running.Wait(); close(finished) }()
	for going := true; going; {
		before := l.Acks.Load()
		leader := c.WaitLeader()
		leader.Kill()
		mu.Lock()
		kills++
		mu.Unlock()
		if nodes > 2 {
			// The others go on without the killed node for a while.
			going = waitAcks(l, before+20, finished)
		}
		leader.Start()
		if nodes <= 2 {
			leader.WaitReady()
		}
		going = going && waitAcks(l, before+40, finished)
		// It must be back before the next kill, or the cluster could lose its majority.
		if going && nodes > 1 {
			leader.WaitReady()
		}
	}
	<-finished
	if kills < *chaosKills {
		t.Errorf("the run saw %d kills of the leader, wanted %d", kills, *chaosKills)
	}
	c.WaitReady()
	e2e.WaitEqual(t, c.URLs())
	l.Verify(t, c.URLs()[run%nodes])
	t.Logf("nodes=%d run=%d kills=%d acknowledged=%d tries=%d in %v", nodes, run, kills,
		l.Acks.Load(), l.Attempts.Load(), time.Since(began).Round(time.Millisecond))
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// waitAcks waits for n acknowledgements. It returns false if the load ends first.
func waitAcks(l *e2e.Load, n int64, finished chan struct{}) bool {
	pace := time.NewTicker(time.Millisecond)
	defer pace.Stop()
	limit := time.Now().Add(2 * time.Second)
	for l.Acks.Load() < n && time.Now().Before(limit) {
		select {
		case <-finished:
			return false
		case <-pace.C:
		}
	}
	select {
	case <-finished:
		return false
	default:
		return true
	}
}
