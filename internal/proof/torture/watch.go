package torture

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

const (
	watchPause    = 200 * time.Millisecond
	watchPatience = 500 * time.Millisecond
)

// view is what a node reports about itself. It is empty unless ok.
type view struct {
	api.Status
	ok bool
}

// watch asks all nodes for their status. Its connections do not go through the proxies, so no fault
// of the network disturbs them.
type watch struct {
	cluster *cluster
	http    *http.Client

	mu       sync.Mutex
	leader   int             // node number; 0: none known
	term     uint64          // the highest seen
	led      map[uint64]bool // terms in which a node said that it was the leader
	diskFull map[int]bool    // nodes that reported a full disk since the last sawDiskFull
	returned map[[2]int]int  // undelivered items that were put back, by node and process
	voted    map[int]bool    // non-voters that were seen as voters
}

func newWatch(c *cluster) *watch {
	return &watch{
		cluster: c, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 4}},
		led: map[uint64]bool{}, diskFull: map[int]bool{}, returned: map[[2]int]int{},
		voted: map[int]bool{},
	}
}

// run asks all nodes again and again until ctx ends.
func (w *watch) run(ctx context.Context) {
	again := time.NewTicker(watchPause)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			w.look(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// look asks all nodes once.
func (w *watch) look(ctx context.Context) []view {
	views := make([]view, len(w.cluster.nodes))
	var all sync.WaitGroup
	for i, n := range w.cluster.nodes {
		all.Go(func() { views[i] = w.ask(ctx, n) })
	}
	all.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leader = 0
	leads := uint64(0)
	for i, v := range views {
		if !v.ok {
			continue
		}
		w.term = max(w.term, v.Term)
		if v.Role == "leader" && v.Term > leads {
			w.leader, leads = i+1, v.Term
		}
		if v.Role == "leader" {
			w.led[v.Term] = true
		}
		if i >= w.cluster.voters && v.votes() {
			w.voted[i+1] = true
		}
		if v.Health == api.HealthDiskFull {
			w.diskFull[i+1] = true
		}
	}
	return views
}

// votes reports whether a member of a cluster acts as a voter, or lists itself as one.
func (v *view) votes() bool {
	listed := slices.ContainsFunc(v.Members, func(m api.MemberStatus) bool {
		return m.ID == v.NodeID && m.Voter
	})
	hasLog := v.ClusterVersion > 0 // until then a node lists the nodes of its --cluster
	return hasLog && (listed || v.Role != "learner" && v.Role != "follower")
}

// votingNonVoters returns the non-voters that were seen as voters.
func (w *watch) votingNonVoters() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.voted))
}

func (w *watch) ask(ctx context.Context, n *node) (v view) {
	v.ok = json.Unmarshal(w.get(ctx, n, "/v1/status"), &v.Status) == nil
	return v
}

// get returns the body of a response, or nil if the request fails.
func (w *watch) get(ctx context.Context, n *node, path string) []byte {
	ctx, cancel := context.WithTimeout(ctx, watchPatience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+path, nil)
	if err != nil {
		return nil
	}
	reply, err := w.http.Do(r)
	if err != nil {
		return nil
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err != nil || reply.StatusCode != http.StatusOK {
		return nil
	}
	return body
}

// countReturns reads the nodes' metrics, and returns how many undelivered items they have put back.
// It misses those between a process's last reading and its end.
func (w *watch) countReturns(ctx context.Context) (sum int) {
	const metric = `drystone_undelivered_items_total{outcome="returned"}`
	for i, n := range w.cluster.nodes {
		process, count := n.process(), 0.0
		_, value, _ := strings.Cut(string(w.get(ctx, n, "/metrics")), metric)
		if _, err := fmt.Sscan(value, &count); err == nil && n.process() == process {
			w.mu.Lock()
			w.returned[[2]int{i, process}] = int(count)
			w.mu.Unlock()
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, count := range w.returned {
		sum += count
	}
	return sum
}

// leading returns the last known leader, the highest term, and how many terms had a leader.
func (w *watch) leading() (leader int, term uint64, led int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.leader, w.term, len(w.led)
}

// sawDiskFull reports whether a node has reported that its disk is full, and forgets the report.
func (w *watch) sawDiskFull(id int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	saw := w.diskFull[id]
	delete(w.diskFull, id)
	return saw
}
