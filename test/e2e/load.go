package e2e

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// Load is a set of clients that push unique values to one stack. Each push has its own idempotency
// key, and is retried at random nodes until one acknowledges it.
type Load struct {
	Stack           string
	URLs            []string // the URLs of the nodes to use; see SetURLs
	mu              sync.Mutex
	PushesPerClient int
	Clients         int
	Gate            func(done int) bool // reports whether a client may continue after done pushes

	Acked    [][]string // the acknowledged values of each client, in order
	Acks     atomic.Int64
	Attempts atomic.Int64
	Stopping atomic.Bool
	Running  sync.WaitGroup
}

// SetURLs changes the nodes that the clients use.
func (l *Load) SetURLs(urls ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.URLs = urls
}

func (l *Load) url() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.URLs[rand.IntN(len(l.URLs))]
}

// Start starts the clients.
func (l *Load) Start(t *testing.T) {
	l.Acked = make([][]string, l.Clients)
	for c := range l.Clients {
		l.Running.Go(func() { l.client(t, c) })
	}
}

func (l *Load) client(t *testing.T, c int) {
	pace := time.NewTicker(time.Millisecond)
	defer pace.Stop()
	for i := 0; i < l.PushesPerClient && !l.Stopping.Load(); i++ {
		for l.Gate != nil && !l.Gate(i) && !l.Stopping.Load() {
			<-pace.C
		}
		value := fmt.Sprintf("c%d-%d", c, i)
		deadline := time.Now().Add(time.Minute)
		for !l.Stopping.Load() {
			l.Attempts.Add(1)
			status, body, _ := Post(l.url()+"/v1/stacks/"+l.Stack+"/push",
				"k-"+l.Stack+"-"+value, value)
			if status == http.StatusOK {
				l.Acked[c] = append(l.Acked[c], value)
				l.Acks.Add(1)
				break
			}
			if status != 0 && status < 500 && status != http.StatusTooManyRequests {
				t.Errorf("push %s: status %d: %s", value, status, body)
				return
			}
			if time.Now().After(deadline) {
				t.Errorf("push %s: no acknowledgement within a minute; last: %d %s", value, status, body)
				return
			}
			<-pace.C
		}
	}
}

// Verify reads the stack, and checks that it has every acknowledged value, no value twice, and no
// more values than the clients could push. Unless the load was stopped, all pushes must have been
// acknowledged.
func (l *Load) Verify(t *testing.T, url string) {
	t.Helper()
	count := map[string]int{}
	for _, v := range Items(t, url, l.Stack) {
		count[v]++
	}
	acked := 0
	for _, values := range l.Acked {
		for _, v := range values {
			acked++
			if count[v] != 1 {
				t.Errorf("%s was acknowledged and is there %d times", v, count[v])
			}
		}
	}
	for v, n := range count {
		if n != 1 {
			t.Errorf("%s is there %d times", v, n)
		}
	}
	if !l.Stopping.Load() && acked != l.Clients*l.PushesPerClient {
		t.Errorf("%d of %d pushes were acknowledged", acked, l.Clients*l.PushesPerClient)
	}
	if len(count) > l.Clients*l.PushesPerClient || len(count) < acked {
		t.Errorf("the stack holds %d values, %d were acknowledged", len(count), acked)
	}
}

// Churn pushes and pops until the nodes no longer have the entries that an absent node needs, and
// have taken at least so many snapshots. The state stays small, since every value is popped again.
func Churn(t *testing.T, leader *proc.Node, last uint64, snapshots int) {
	t.Helper()
	var wait sync.WaitGroup
	defer wait.Wait()
	stop := make(chan struct{})
	defer close(stop)
	for c := range 4 {
		wait.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				call, body := "push", strings.Repeat("x", 100)
				if i%2 == 1 {
					call, body = "pop", ""
				}
				url := fmt.Sprintf("%s/v1/stacks/churn-%d/%s", leader.URL(), c, call)
				if status, body, _ := Post(url, "", body); status != http.StatusOK {
					t.Errorf("%s: %d %s", url, status, body)
					return
				}
			}
		})
	}
	taken, at := 0, uint64(0)
	leader.WaitStatus("a log that has forgotten", func(s api.Status) bool {
		if s.SnapshotIndex != at {
			at = s.SnapshotIndex
			taken++
		}
		return taken >= snapshots && s.FirstIndex > last+1
	})
}
