package framework

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

var linearTime = flag.Duration("linear.time", 3*time.Second, "how long faults are injected")

// asked is one operation on a table: a put, or a get of its key.
type asked struct {
	put
	get bool
}

// rowModel is one row of a table, for porcupine, the linearizability checker.
var rowModel = porcupine.Model{
	Init: func() any { return row{} },
	Step: func(state, input, output any) (bool, any) {
		now, in := state.(row), input.(asked)
		want := written{now, false}
		if !in.get && in.Version == now.Version {
			want = written{row{in.Value, now.Version + 1}, true}
		}
		return output == nil || output == want, want.row
	},
	Partition: func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
		at := map[string]int{}
		for _, o := range all {
			key := o.Input.(asked).Key
			i, known := at[key]
			if !known {
				i = len(parts)
				at[key], parts = i, append(parts, nil)
			}
			parts[i] = append(parts[i], o)
		}
		return parts
	},
	DescribeOperation: func(input, output any) string {
		return fmt.Sprintf("%+v → %+v", input, output)
	},
}

// history records the clients' calls, with their times and results.
type history struct {
	began time.Time
	mu    sync.Mutex
	all   []porcupine.Operation
}

// use asks nodes in turn, until ctx ends.
func (h *history) use(ctx context.Context, c *tables, id int) {
	seen := map[string]int{} // versions by key
	for i := 0; ctx.Err() == nil; i++ {
		in := asked{put: put{Key: fmt.Sprint(rand.N(3))}, get: rand.N(3) == 0}
		in.Value, in.Version = fmt.Sprintf("%d.%d", id, i), seen[in.Key]
		at, call := c.at(rand.N(len(c.Members))), time.Since(h.began)
		once, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		var out written
		var err error
		if in.get {
			out.row, err = at.get(once, in.Key)
		} else {
			out, err = at.put(once, in.put)
		}
		cancel()
		o := porcupine.Operation{
			ClientId: id, Input: in, Call: int64(call), Output: out, Return: int64(time.Since(h.began)),
		}
		switch {
		case err == nil:
			seen[in.Key] = out.Version
		case in.get, errors.Is(err, client.ErrNotApplied):
			continue
		default: // it may take effect at any later time
			o.Output, o.Return = nil, math.MaxInt64
		}
		h.mu.Lock()
		if err != nil {
			o.ClientId = 1000 + len(h.all)
		}
		h.all = append(h.all, o)
		h.mu.Unlock()
	}
}

func (h *history) answered() (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.all {
		if o.Output != nil {
			n++
		}
	}
	return n
}

// The history of all calls is linearizable, whichever nodes and links fail.
func TestLinearizableUnderFaults(t *testing.T) {
	localcluster.InBubble(t, checkLinearizableUnderFaults)
}

func checkLinearizableUnderFaults(t *testing.T) {
	c := throughProxies.newTables(t, 5, "--heartbeat=20ms", "--election=100ms",
		"--snapshot-bytes=16KiB", "--segment-bytes=64KiB", "--trailing-bytes=4KiB")
	h := &history{began: time.Now()}
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var clients sync.WaitGroup
	for id := range 8 {
		clients.Go(func() { h.use(ctx, c, id) })
	}
	next := time.NewTicker(500 * time.Millisecond)
	defer next.Stop()
	unreliable := proxy.Faults{Loss: 0.1, Duplicate: 0.1, Delay: time.Millisecond}
	end := h.began.Add(*linearTime)
	for round := 0; time.Now().Before(end) || h.answered() < 100; round++ {
		if time.Since(end) > 30*time.Second {
			t.Fatal("hardly anything is answered")
		}
		c.heal()
		c.impose(unreliable, c.all(), c.all())
		some := rand.Perm(len(c.Members))[:1+rand.N(3)]
		if round%2 == 0 {
			c.cutOff(some...)
		} else {
			c.stop(some...)
			c.start(some...)
		}
		<-next.C
	}
	c.heal()
	leave()
	clients.Wait()
	c.agree()
	t.Logf("%d operations, %d of them were answered", len(h.all), h.answered())
	result := porcupine.CheckOperationsTimeout(rowModel, h.all, 20*time.Second)
	if result != porcupine.Ok {
		t.Errorf("the history is %s", result)
	}
}
