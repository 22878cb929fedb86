package host

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// alone is a host that is a cluster by itself, with a disk and an applier that take no time unless
// a test holds them up.
type alone struct {
	t       *testing.T
	host    *Host
	state   *statemachine.State
	now     uint64
	events  Events
	last    replica.Ticket
	answers map[replica.Ticket]api.Result
	reads   map[replica.Ticket]api.ReadResult

	diskHangs, applierHangs bool
	written                 uint64
	entries                 []raft.Entry
	queries                 []replica.Query
	queried                 int // how many queries the applier has answered
}

func newAlone(t *testing.T) *alone { return newAloneWith(t, &shelf{}) }

func newAloneWith(t *testing.T, m statemachine.Machine) *alone {
	a := &alone{
		t: t, answers: map[replica.Ticket]api.Result{}, reads: map[replica.Ticket]api.ReadResult{},
		state: statemachine.New(m, statemachine.Options{Node: 1, Boot: 1}),
	}
	engine := replica.Native.New(raft.Config{
		ID: 1, HeartbeatTicks: 1, ElectionTicks: 5, DiskTicks: 100, MaxAppendBytes: 1 << 20,
		MaxInflight: 8, InflightBytes: 1 << 20, MaxApplyBytes: 1 << 20,
	}, raft.Restored{Snapshot: raft.SnapshotMeta{Members: raft.Members{Voters: []raft.NodeID{1}}}})
	r := replica.New(replica.Config{
		ID: 1, Boot: 1, MaxInflightBytes: 1 << 20, MaxEntryBytes: 1 << 20, RetryMs: 50, TickMs: 10,
		Settings: api.DefaultSettings(),
	}, engine, a.state.Point(), 0)
	a.host = New(r, plainConfig(raft.Members{Voters: []raft.NodeID{1}}))
	for a.host.replica.Status().Role != raft.Leader || a.state.Point().Op == 0 {
		a.tick()
	}
	return a
}

// guarded returns the Membership of a member, for tests that are about something else.
func guarded(node uint64, incarnation string) membership.Guarded {
	id := storage.Identity{Node: node, Incarnation: incarnation}
	id = id.Form([]storage.PeerIdentity{{Node: node, Incarnation: incarnation}})
	m := membership.New(storage.Startup{Identity: id}, membership.Config{})
	return func(f func(*membership.Membership)) { f(m) }
}

func who(c string) string { return strings.Repeat(c, 32) }

// plainConfig returns the Config of node 1.
func plainConfig(of raft.Members) Config {
	return Config{Applied: raft.EncodeMembers(nil, of), Membership: guarded(1, who("a"))}
}

// tick lets 10 ms pass.
func (a *alone) tick() {
	a.now += 10
	a.events.Ticked = true
	a.run()
}

// run handles what happened, and all that comes of it.
func (a *alone) run() {
	for again := true; again; {
		a.host.Handle(a.now, &a.events)
		a.events.Empty()
		for {
			fx, more := a.host.Ready(a.now)
			if !more {
				break
			}
			a.written = max(a.written, fx.Append.Seq)
			a.entries = append(a.entries, fx.Apply...)
			a.queries = append(a.queries, fx.Queries...)
			for _, x := range fx.Answers {
				if was, twice := a.answers[x.Ticket]; twice {
					a.t.Errorf("request %d is answered %+v, and was %+v", x.Ticket, x.Result, was)
				}
				a.answers[x.Ticket] = x.Result
			}
			for _, x := range fx.ReadAnswers {
				if was, twice := a.reads[x.Ticket]; twice {
					a.t.Errorf("read %d is answered %+v, and was %+v", x.Ticket, x.Result, was)
				}
				a.reads[x.Ticket] = x.Result
			}
		}
		again = a.persist() || a.apply()
	}
}

func (a *alone) persist() bool {
	if a.diskHangs || a.written == 0 {
		return false
	}
	a.events.Persisted, a.written = a.written, 0
	return true
}

func (a *alone) apply() bool {
	if a.applierHangs || len(a.entries)+len(a.queries) == 0 {
		return false
	}
	for _, e := range a.entries {
		d, err := a.state.Apply(uint64(e.Index), uint64(e.Term), statemachine.EntryKind(e.Kind), e.Data)
		if err != nil {
			a.t.Fatal(err)
		}
		done := []statemachine.EntryDone{d}
		a.events.Applied = append(a.events.Applied, Applied{Entries: done})
	}
	for _, q := range a.queries {
		r := (&Applier{State: a.state}).Answer(&q)
		a.queried++
		if _, yes := OwnRead(q.Ticket); yes {
			a.events.Calls = append(a.events.Calls, func() {
				a.host.TakeOwnRead(replica.ReadAnswer{Ticket: q.Ticket, Result: r})
			})
		} else {
			a.reads[q.Ticket] = r
		}
	}
	a.entries, a.queries = nil, nil
	return true
}

// submit hands in a request; with for how long it may wait, if it may.
func (a *alone) submit(r api.Request, wait *api.Wait) replica.Ticket {
	a.last++
	a.events.Writes = append(a.events.Writes,
		Write{Ticket: a.last, Request: r, Until: a.now + 1000, Wait: wait})
	a.run()
	return a.last
}

func (a *alone) put(thing string) replica.Ticket {
	return a.submit(api.Request{Command: []byte("put " + thing)}, nil)
}

// take takes a thing from the shelf, and waits for it if it must.
func (a *alone) take(key string, atMostMs uint64) replica.Ticket {
	return a.submit(api.Request{Identity: api.Identity{Key: key}, Command: []byte("take")},
		&api.Wait{Names: []string{"shelf"}, AtMostMs: atMostMs, TimeoutMs: 1000})
}

// fateOf asks what became of a request.
func (a *alone) fateOf(id api.RequestID) api.FateState {
	a.last++
	a.events.Reads = append(a.events.Reads, Read{
		Ticket: a.last, Query: api.EncodeRequestID(nil, id), Until: a.now + 1000,
		Options: api.ReadOptions{Kind: api.RequestQuery},
	})
	a.run()
	f, err := api.DecodeFate(a.reads[a.last].Reply)
	if err != nil {
		a.t.Errorf("the fate of %v: %+v, %v", id, a.reads[a.last], err)
	}
	return f.State
}

// wants checks the answer to a request: the reply, or the code of a refusal; "" is none yet.
func (a *alone) wants(t replica.Ticket, want string) {
	a.t.Helper()
	r, got := a.answers[t]
	if read, ok := a.reads[t]; ok {
		r, got = api.Result{Reply: read.Reply, Code: read.Code}, true
	}
	switch {
	case !got && want != "":
		a.t.Errorf("request %d has no answer, want %q", t, want)
	case got && string(r.Reply)+string(r.Code) != want:
		a.t.Errorf("request %d is answered %+v, want %q", t, r, want)
	}
}

// shelf is a machine of things that are put and taken: "put x", "take".
type shelf struct{ things []string }

func (s *shelf) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	if thing, put := strings.CutPrefix(string(command), "put "); put {
		s.things = append(s.things, thing)
		offers := []statemachine.Offer{{Name: "shelf", Count: 1}}
		return statemachine.Outcome{Reply: []byte("put"), Offers: offers}
	}
	if len(s.things) == 0 {
		return statemachine.Outcome{Reply: []byte("nothing")}
	}
	taken := s.things[0]
	s.things = s.things[1:]
	return statemachine.Outcome{Reply: []byte(taken)}
}

func (s *shelf) MustWait(command []byte) bool {
	return string(command) == "take" && len(s.things) == 0
}

func (s *shelf) Traits() statemachine.Traits {
	return statemachine.Traits{MustWait: s.MustWait}
}

func (s *shelf) Query(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{}
}

func (s *shelf) Snapshot() io.WriterTo { return bytes.NewReader(nil) }

func (s *shelf) Restore(io.Reader) error { return nil }
