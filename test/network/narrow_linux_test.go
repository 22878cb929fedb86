package network

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestNarrowLinks: the largest requests, and a follower that catches up on 200 MB, cost no
// election. At 100 Mbit/s they also cost no lock and no read.
func TestNarrowLinks(t *testing.T) {
	slow.Nightly(t)
	for _, rate := range []string{"100mbit", "20mbit"} {
		t.Run(rate, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, proc.Binary(t), rate)
			leader, followers := c.awaitLeader()
			term := leader.status().Term
			check := func(name string, caughtUp []*machine, work func()) {
				seen := c.observe(caughtUp, work)
				t.Logf("%-28s %v", name, seen)
				if now := leader.status().Term; now != term {
					t.Fatalf("%s: the term has risen from %d to %d", name, term, now)
				}
				if rate == "100mbit" && (seen.isLockLost || seen.failedReads > 0) {
					t.Errorf("%s: the lock was lost, or reads have failed", name)
				}
			}
			for place, m := range map[string]*machine{"the leader": leader, "a follower": followers[0]} {
				check("8 MiB value at "+place, c.machines, func() { m.pushLargestValue() })
				check("24 MiB LPUSH at "+place, c.machines, func() { m.pushLargestList() })
			}

			away := followers[1]
			away.kill()
			c.setRate("500mbit")
			leader.fill(200e6)
			c.setRate(rate)
			check("catch-up on 200 MB", []*machine{leader, followers[0]}, func() {
				away.start()
				for goal := leader.status().Commit; away.status().Applied < goal; {
					time.Sleep(100 * time.Millisecond)
				}
			})
		})
	}
}

func (c *cluster) setRate(rate string) {
	for _, m := range c.machines {
		m.setRate(rate)
	}
}

func (m *machine) pushLargestValue() {
	url := "http://" + m.at(httpPort) + "/v1/stacks/large/push"
	request, _ := http.NewRequest("POST", url, strings.NewReader(strings.Repeat("x", 8<<20)))
	request.Header.Set("Drystone-Timeout", "1m")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		m.t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		m.t.Errorf("the push of the largest value: %s", response.Status)
	}
}

func (m *machine) pushLargestList() {
	value := strings.Repeat("x", 8<<20-1024)
	m.redis("LPUSH", "list", value, value, value)
}

func (m *machine) redis(command ...string) {
	conn, err := respclient.Dial(m.at(respPort), 5*time.Minute)
	if err != nil {
		m.t.Fatal(err)
	}
	defer conn.Close()
	reply, err := conn.Do(command...)
	if err != nil || reply.Kind == '-' {
		m.t.Errorf("%s: %v, %v", command[0], reply, err)
	}
}

// fill stores so many bytes.
func (m *machine) fill(bytes int) {
	value := strings.Repeat("x", 1e6)
	for i := range bytes / len(value) {
		m.redis("SET", fmt.Sprint("fill", i), value)
	}
}

// observation is what small clients have seen during some work.
type observation struct {
	took, longestPause time.Duration // the pause is that of small writes
	reads, failedReads int64
	isLockLost         bool
}

func (o observation) String() string {
	return fmt.Sprintf("took %5.1f s; longest pause of writes %5.1f s; %d of %d reads failed; "+
		"lock lost: %v", o.took.Seconds(), o.longestPause.Seconds(), o.failedReads, o.reads, o.isLockLost)
}

var lastLock atomic.Int32

// observe runs work beside a lock holder, a writer, and a reader at each of some machines.
func (c *cluster) observe(machines []*machine, work func()) (seen observation) {
	anyNode := newClient(c.t, machines...)
	name := fmt.Sprint("lock", lastLock.Add(1))
	lock, err := anyNode.Lock(c.t.Context(), name, client.LockOptions{})
	if err != nil {
		c.t.Fatal(err)
	}
	defer lock.Unlock()
	ctx, stop := context.WithCancel(c.t.Context())
	defer stop()
	var clients sync.WaitGroup
	var reads, failedReads atomic.Int64
	for _, m := range machines {
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				reads.Add(1)
				if !m.isAnswered("GET", "/v1/stacks", "", 10*time.Second) {
					failedReads.Add(1)
				}
			}
		})
	}
	clients.Go(func() {
		for last := time.Now(); ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			isWritten := machines[0].isAnswered("POST", "/v1/stacks/small/push", "job", time.Minute)
			seen.longestPause = max(seen.longestPause, time.Since(last))
			if isWritten {
				last = time.Now()
			}
		}
	})
	began := time.Now()
	work()
	took := time.Since(began)
	time.Sleep(2 * time.Second) // the second follower may still be receiving
	stop()
	clients.Wait()
	seen.took = took
	seen.reads = reads.Load()
	seen.failedReads = failedReads.Load()
	seen.isLockLost = lock.Context().Err() != nil
	return seen
}

// isAnswered reports whether one request, without any retry, succeeds within the timeout.
func (m *machine) isAnswered(method, path, body string, timeout time.Duration) bool {
	request, _ := http.NewRequest(method, "http://"+m.at(httpPort)+path, strings.NewReader(body))
	request.Header.Set("Drystone-Timeout", timeout.String())
	response, err := (&http.Client{Timeout: 2 * timeout}).Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return response.StatusCode < 300
}
