package node

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func fateOf(t testing.TB, n *Node, id api.RequestID, c api.Consistency) api.Fate {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r := n.Query(ctx, api.EncodeRequestID(nil, id),
		api.ReadOptions{Kind: api.RequestQuery, Consistency: c})
	f, err := api.DecodeFate(r.Reply)
	if r.Code != "" || err != nil {
		t.Fatalf("the fate of %v is %+v, %v", id, r, err)
	}
	return f
}

// A request that waits at the node asked is not absent, and what it becomes is told by its id.
func TestARequestThatWaitsIsPending(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		c.Start(1, 2)
		n := c.Nodes[c.Leader()]
		do(t, n, "first")
		c.Stop(3 - n.config.ID)
		result, id := make(chan api.Result, 1), make(chan string, 1)
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		go func() {
			r, named := n.Do(ctx, api.Request{Identity: api.Identity{Key: "k"}, Command: []byte("x")})
			result <- r
			id <- named
		}()
		poll.Eventually(t, "it is pending", func() bool {
			return fateOf(t, n, api.RequestID{Key: "k"}, api.Stale).State == api.FatePending
		})
		if f := fateOf(t, n, api.RequestID{Key: "l"}, api.Stale); f.State != api.FateAbsent {
			t.Fatalf("another is %v", f.State)
		}
		c.Start(3 - n.config.ID)
		if r := <-result; r.Outcome != api.Applied {
			t.Fatalf("it came to %+v", r)
		}
		for _, id := range []api.RequestID{{Key: "k"}, api.ParseRequestID("", <-id)} {
			if f := fateOf(t, n, id, api.Linearizable); f.State != api.FateApplied ||
				string(f.Result.Reply) != "2" {
				t.Fatalf("%v is %v, %+v", id, f.State, f.Result)
			}
		}
	})
}

// Sessions and fences reach the log through a node, and a restart from a snapshot.
func TestWhatIsSettledSurvivesARestart(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		mem := simdisk.NewMem(1)
		small := func(c *Config) { c.SnapshotCount = 1 }
		n := alone(t, mem, small)
		leads(t, n)
		ask := func(r api.Request) api.Result {
			t.Helper()
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			result, _ := n.Do(ctx, r)
			return result
		}
		info, err := statemachine.DecodeSessionInfo(ask(api.Request{Kind: api.OpenSession}).Reply)
		if err != nil {
			t.Fatal(err)
		}
		in := api.Request{Identity: api.Identity{Session: info.Session, Seq: 7}, Command: []byte("x")}
		fenced := api.RequestID{Node: 1, Boot: 99 * lives, Serial: 1}
		first := ask(in)
		fence := ask(api.Request{Kind: api.FenceRequest, Command: api.EncodeRequestID(nil, fenced)})
		poll.Eventually(t, "a snapshot that holds it", func() bool {
			do(t, n, "more")
			return n.status().SnapshotIndex >= fence.Index
		})
		for range 2 {
			again := ask(in)
			if again.Outcome != api.Applied || !again.Replayed ||
				string(again.Reply) != string(first.Reply) {
				t.Fatalf("%+v, and again %+v", first, again)
			}
			if f := fateOf(t, n, fenced, api.Linearizable); f.State != api.FateFenced {
				t.Fatalf("it is %v", f.State)
			}
			if s := n.status(); s.Sessions != 1 || s.Requests != 2 {
				t.Fatalf("%d sessions, %d requests", s.Sessions, s.Requests)
			}
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			n.Close(ctx)
			cancel()
			n = alone(t, mem, small)
			leads(t, n)
		}
	})
}

// When the node stops, a write that the loop has taken may be in the log.
func TestCloseLeavesOutcomeUnknown(t *testing.T) {
	p := pending{now: func() uint64 { return 0 }}
	write := &Attempt{done: make(bell, 1)}
	read := &Attempt{Read: new(ReadPart), TimeoutMs: 60_000, deadline: 60_000, done: make(bell, 1)}
	p.add(write, new(host.Events))
	p.add(read, new(host.Events))
	p.close()
	if r := write.Result; r.Outcome != api.Unknown {
		t.Errorf("the write has the result %+v", r)
	}
	if r := read.Read.Result; r.Code != api.CodeDraining {
		t.Errorf("the read has the result %+v", r)
	}
}

// Calls that stay open, as blocked ones do, keep their places while others come and go.
func TestTicketsAscendAndAreFound(t *testing.T) {
	var table ticketTable
	var open []*Attempt
	var ended []replica.Ticket
	last, random := replica.Ticket(0), rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		if i := random.IntN(len(open) + 300); i < len(open) {
			table.remove(open[i])
			ended, open = append(ended, open[i].ticket), slices.Delete(open, i, i+1)
			continue
		}
		s := new(Attempt)
		if table.add(s); s.ticket <= last {
			t.Fatalf("ticket %d follows %d", s.ticket, last)
		}
		last, open = s.ticket, append(open, s)
	}
	for _, s := range open {
		if table.find(s.ticket) != s {
			t.Fatalf("the open ticket %d is not found", s.ticket)
		}
	}
	for _, ticket := range ended {
		if table.find(ticket) != nil {
			t.Fatalf("the ended ticket %d is found", ticket)
		}
	}
	if n := len(slices.Collect(table.all())); n != len(open) {
		t.Errorf("%d attempts are listed, and %d are open", n, len(open))
	}
}
