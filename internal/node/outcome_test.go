package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// What callers are told is true, whatever ends under them: applied is once, not applied is never,
// unknown is at most once.
func TestOutcomesAreTrue(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.Start(1, 2, 3)
		c.Leader()
		var mu sync.Mutex // over c.Nodes
		pick := func(random *rand.Rand) *Node {
			mu.Lock()
			defer mu.Unlock()
			return c.Nodes[1+random.Uint64N(3)]
		}
		told := make([]map[string]api.Outcome, 8)
		stop := make(chan struct{})
		var clients sync.WaitGroup
		for i := range told {
			told[i] = map[string]api.Outcome{}
			clients.Go(func() {
				random := rand.New(rand.NewPCG(1, uint64(i)))
				for k := 0; ; k++ {
					select {
					case <-stop:
						return
					default:
					}
					n := pick(random)
					if n == nil {
						time.Sleep(time.Millisecond) // a loop that never waits would stop virtual time
						continue
					}
					command := fmt.Sprintf("c%d-%d", i, k)
					timeout := time.Duration(1+random.Int64N(100)) * time.Millisecond
					ctx, cancel := context.WithTimeout(context.Background(), timeout)
					r, id := n.Do(ctx, request(command))
					cancel()
					told[i][command] = r.Outcome
					if r.Outcome == api.NotApplied {
						time.Sleep(time.Millisecond) // a refusal may take no time either
					}
					if r.Outcome == api.Unknown && id == "" {
						t.Errorf("%s is unknown, and has no name", command)
					}
				}
			})
		}
		for range 5 {
			leader := c.Leader()
			mu.Lock()
			n := c.Nodes[leader]
			delete(c.Nodes, leader)
			mu.Unlock()
			n.Close(ended())
			c.Leader()
			mu.Lock()
			c.Start(leader)
			mu.Unlock()
		}
		close(stop)
		clients.Wait()
		do(t, c.Nodes[c.Leader()], "last")
		times := map[string]int{}
		for command := range strings.FieldsSeq(tapeOf(t, c.Nodes[c.Leader()])) {
			times[command]++
		}
		counts := map[api.Outcome]int{}
		for i := range told {
			for command, outcome := range told[i] {
				counts[outcome]++
				n := times[command]
				if n > 1 || outcome == api.Applied && n != 1 || outcome == api.NotApplied && n != 0 {
					t.Errorf("%s was answered %d, and is there %d times", command, outcome, n)
				}
			}
		}
		if counts[api.Applied] == 0 {
			t.Error("nothing was applied")
		}
		t.Logf("applied %d, not applied %d, unknown %d", counts[api.Applied], counts[api.NotApplied],
			counts[api.Unknown])
	})
}
