package limits

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/httpproxy"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	clientFor = flag.Duration("client.for", 3*time.Second,
		"how long TestClientSpeed writes; from 10m on it judges the memory of the nodes")
	clientStall = flag.Duration("client.stall", time.Second, "how long TestClientStall is silent")
)

// webLines returns the URLs of proxies in front of all nodes, which lose or repeat requests and
// answers.
func webLines(t *testing.T, c *proc.Cluster, f httpproxy.Faults) (urls []string) {
	t.Helper()
	for _, n := range c.Nodes {
		web, err := httpproxy.Listen(n.HTTP, f)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(web.Close)
		urls = append(urls, "http://"+web.Address())
	}
	return urls
}

// TestClientReplies: the Go client writes while a third of the answers is lost and requests come
// twice. Each value is popped once.
func TestClientReplies(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	lossy := e2e.NewClient(t, 30*time.Second,
		webLines(t, c, httpproxy.Faults{Lose: 0.1, Repeat: 0.1, LoseReply: 0.2, CutReply: 0.1})...)
	const writers, each = 16, 8
	var all sync.WaitGroup
	var mu sync.Mutex
	popped := map[string]int{}
	for i := range writers {
		all.Go(func() {
			for k := range each {
				if _, err := e2e.PushValue(lossy, "s", fmt.Sprint(i, "-", k),
					client.WriteOptions{}); err != nil {
					t.Errorf("push: %v", err)
				}
				got, err := lossy.Pop(context.Background(), "s", client.PopOptions{})
				if err != nil || len(got.Values) != 1 {
					t.Errorf("pop: %d values, %v", len(got.Values), err)
					continue
				}
				mu.Lock()
				popped[string(got.Values[0])]++
				mu.Unlock()
			}
		})
	}
	all.Wait()
	for value, times := range popped {
		if times != 1 {
			t.Errorf("%s was popped %d times", value, times)
		}
	}
	if left := e2e.Items(t, c.URLs()[0], "s"); len(popped) != writers*each || len(left) > 0 {
		t.Errorf("%d of %d values were popped, %d are left", len(popped), writers*each, len(left))
	}
}

// deafToWrites loses the answer to each write, whose caller then gives up.
type deafToWrites struct{ http.RoundTripper }

// giveUp is the key of a context's own cancel function.
type giveUp struct{}

func (d deafToWrites) RoundTrip(r *http.Request) (*http.Response, error) {
	reply, err := d.RoundTripper.RoundTrip(r)
	if err == nil && r.Method != http.MethodGet {
		reply.Body.Close()
		r.Context().Value(giveUp{}).(context.CancelFunc)()
		return nil, io.ErrUnexpectedEOF
	}
	return reply, err
}

// TestClientStall: a client sends many writes and gets no answers. It does nothing for a while, in
// which another client writes as fast as it can. Then it repeats all its writes. Each was done
// once.
func TestClientStall(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	deaf, err := client.New(client.Options{
		Endpoints: c.URLs(), Fixed: true, Timeout: 30 * time.Second,
		HTTP: &http.Client{Transport: deafToWrites{e2e.NewHTTPClient(t).Transport}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(deaf.Close)
	const open = 100
	names := make([]string, open)
	var all sync.WaitGroup
	for i := range open {
		all.Go(func() {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			_, err := deaf.Push(context.WithValue(ctx, giveUp{}, cancel), "s",
				[][]byte{[]byte(strconv.Itoa(i))}, client.PushOptions{})
			var e *client.Error
			if !errors.As(err, &e) || !errors.Is(err, client.ErrUnknown) {
				t.Errorf("write %d without an answer: %v", i, err)
				return
			}
			names[i] = e.RequestID
		})
	}
	all.Wait()
	well := e2e.NewClient(t, 30*time.Second, c.URLs()...)
	writes := writeFor(t, well, 8, *clientStall)
	t.Logf("%d other writes meanwhile", writes)
	for i, name := range names {
		if _, err := e2e.PushValue(well, "s", strconv.Itoa(i),
			client.WriteOptions{Key: name}); err != nil {
			t.Errorf("write %d, repeated as %s: %v", i, name, err)
		}
		if fate, err := well.Settle(context.Background(), name); err != nil ||
			fate.Outcome != client.OutcomeApplied {
			t.Errorf("write %d is %s, %v", i, fate.Outcome, err)
		}
	}
	times := map[string]int{}
	for _, value := range e2e.Items(t, c.URLs()[0], "s") {
		times[value]++
	}
	for i := range open {
		if n := times[strconv.Itoa(i)]; n != 1 {
			t.Errorf("write %d was done %d times", i, n)
		}
	}
}

// writeFor pushes and pops for a while, and returns how many writes were done. None may fail.
func writeFor(t *testing.T, c *client.Client, writers int, d time.Duration) int64 {
	t.Helper()
	var done atomic.Int64
	var all sync.WaitGroup
	end := time.Now().Add(d)
	for i := range writers {
		all.Go(func() {
			stack := fmt.Sprint("load-", i)
			for time.Now().Before(end) {
				_, err := e2e.PushValue(c, stack, "value", client.WriteOptions{})
				if err == nil {
					_, err = c.Pop(context.Background(), stack, client.PopOptions{})
				}
				if err != nil {
					t.Errorf("after %d writes: %v", done.Load(), err)
					return
				}
				done.Add(2)
			}
		})
	}
	all.Wait()
	return done.Load()
}

// TestClientSpeed: programs with default clients write as fast as they can, and the command line is
// used at the same time. No write is refused. The number of requests that nodes remember stays
// bounded. In a run of 30 minutes, the peak memory of the nodes in minutes 25 to 30 is within 10 %
// of that in minutes 12 to 17.
func TestClientSpeed(t *testing.T) {
	c := proc.Start(t, proc.Options{})
	began, over := time.Now(), make(chan struct{})
	var beside sync.WaitGroup
	beside.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-over:
				t.Logf("%d writes by the command line", i)
				return
			default:
			}
			args := []string{"push", "cli", "value"}
			if i%2 == 1 {
				args = []string{"pop", "cli"}
			}
			args = append(args, "--endpoints", strings.Join(c.URLs(), ","))
			if out, err := exec.Command(proc.Binary(t), args...).CombinedOutput(); err != nil {
				t.Errorf("%v: %v: %s", args, err, out)
			}
		}
	})
	peaks := make([][2]int, len(c.Nodes)) // of each node, in the two windows
	beside.Go(func() {
		look := time.NewTicker(100 * time.Millisecond)
		defer look.Stop()
		for {
			select {
			case <-over:
				return
			case <-look.C:
			}
			minute := int(30 * time.Since(began) / *clientFor)
			for i, n := range c.Nodes {
				switch {
				case minute >= 12 && minute < 17:
					peaks[i][0] = max(peaks[i][0], residentKiB(t, n))
				case minute >= 25 && minute < 30:
					peaks[i][1] = max(peaks[i][1], residentKiB(t, n))
				}
			}
		}
	})
	writes := writeFor(t, e2e.NewClient(t, 30*time.Second, c.URLs()...), 64, *clientFor)
	close(over)
	beside.Wait()
	t.Logf("%d writes, %.0f a second", writes, float64(writes)/clientFor.Seconds())
	for i, n := range c.Nodes {
		s, err := n.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("node %d: at most %d KiB, then %d KiB; %d stored replies", n.ID, peaks[i][0], peaks[i][1],
			s.Requests)
		// Each call of the command line is a client of its own, whose request is remembered.
		if s.Requests > 2000+uint64(clientFor.Seconds()*100) {
			t.Errorf("node %d remembers %d writes of %d", n.ID, s.Requests, writes)
		}
		if *clientFor >= 10*time.Minute && peaks[i][1]*10 > peaks[i][0]*11 {
			t.Errorf("the memory of node %d grows", n.ID)
		}
	}
}

// residentKiB returns how much memory a node uses; 0 if the system does not tell.
func residentKiB(t *testing.T, n *proc.Node) int {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	if err != nil {
		return 0 // not on this system
	}
	_, rest, _ := strings.Cut(string(text), "VmRSS:")
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Errorf("the memory of node %d: %v", n.ID, err)
	}
	return kib
}
