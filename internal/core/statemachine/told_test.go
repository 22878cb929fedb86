package statemachine_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// witness knows nothing of how a State decides: only what was executed, and what was said of whom.
type witness struct {
	t        *rapid.T
	r        *replica
	executed map[api.RequestID]uint64 // the op
	boots    map[[2]uint64]bool       // heard of
	over     map[api.RequestID]ending
	gone     map[scopedSession]bool // reported as expired
}

// scopedSession is a session as one scope sees it. A live session is reported as expired to every
// scope but its owner's.
type scopedSession struct {
	scope   string
	session uint64
}

// ending is what was said of a request that can never apply, and when that was first said.
type ending struct {
	state   api.FateState
	logTime uint64
}

// holds says whether it still has to be true. A fence by a node's name ends once no deadline can
// reach so far; the histories here have requests without one, which nodes never send.
func (e ending) holds(id api.RequestID, logTime uint64) bool {
	return e.state != api.FateFenced || id.Session != 0 || logTime-e.logTime < minFenceMs
}

// minFenceMs is how long a fence by a node's name lasts at least, in log time.
const minFenceMs = 61_000

// took takes the results of a batch that was applied after the op before. A session of a later op
// may be opened in the same batch, behind a request that came too early for it.
func (w *witness) took(b api.Batch, results []api.Result, before uint64) {
	w.boots[[2]uint64{b.Node, b.Boot}] = true
	for i, result := range results {
		q := b.Requests[i]
		id := q.Identity
		names := []api.RequestID{{Node: b.Node, Boot: b.Boot, Serial: q.Serial}}
		if id.Session != 0 {
			names = append(names, api.RequestID{Scope: id.Scope, Session: id.Session, Seq: id.Seq})
			session := scopedSession{id.Scope, id.Session}
			if w.gone[session] && result.Outcome == api.Applied {
				w.t.Fatalf("session %d was gone, and answers %+v", id.Session, result)
			}
			if result.Code == api.CodeSessionExpired && id.Session <= before {
				w.gone[session] = true
			}
		}
		if result.Outcome != api.Applied || result.Replayed {
			continue
		}
		for _, name := range names {
			if op, twice := w.executed[name]; twice {
				w.t.Fatalf("%v is executed at op %d, and was at op %d", name, result.Op, op)
			}
			if said, found := w.over[name]; found && said.holds(name, w.r.Point().LogTime) {
				w.t.Fatalf("%v is executed, and was said to be %v", name, said.state)
			}
			w.executed[name] = result.Op
		}
	}
}

// ask compares the fate of a request with what happened to it.
func (w *witness) ask(id api.RequestID) {
	f, err := api.DecodeFate(w.r.Answer(api.RequestQuery, api.EncodeRequestID(nil, id)))
	if err != nil {
		w.t.Fatal(err)
	}
	op, executed := w.executed[id]
	switch f.State {
	case api.FateAbsent, api.FateFenced, api.FateRefused:
		if executed {
			w.t.Fatalf("%v is said to be %v, and was executed at op %d", id, f.State, op)
		}
	case api.FateApplied:
		if executed && f.Result.Op != op || !executed && id.Session != 0 {
			w.t.Fatalf("%v is said to be applied at op %d, and was executed: %v, at op %d", id,
				f.Result.Op, executed, op)
		}
	}
	final := f.State != api.FateAbsent && f.State != api.FateApplied
	if final && !executed {
		if said, found := w.over[id]; !found || said.state != f.State {
			w.over[id] = ending{f.State, w.r.Point().LogTime}
		}
	}
}

func (w *witness) askAll() {
	for session := uint64(1); session <= 4; session++ {
		for _, seq := range []uint64{1, 2, 3, 4, 5, 6, 1025, 1027, 1030} {
			w.ask(api.RequestID{Session: session, Seq: seq})
		}
	}
	for node := uint64(1); node <= 3; node++ {
		for boot := uint64(thisBoot); boot <= thisBoot+2; boot++ {
			for serial := uint64(1); serial <= 14; serial++ {
				w.ask(api.RequestID{Node: node, Boot: boot, Serial: serial})
			}
		}
	}
}

// TestWhatIsToldIsTrue: no name is executed twice, nor after it was said to be over; nothing that
// was executed is absent, refused or fenced.
func TestWhatIsToldIsTrue(t *testing.T) {
	slow.Long(t)
	rapid.Check(t, func(rt *rapid.T) {
		w := &witness{t: rt, r: newReplica(t), executed: map[api.RequestID]uint64{},
			boots: map[[2]uint64]bool{}, over: map[api.RequestID]ending{},
			gone: map[scopedSession]bool{}}
		for _, s := range drawHistory(rt) {
			// One batch an entry: its results are there behind it, and nothing else's.
			for _, b := range s.batches {
				_, known := w.r.Lookup(b.Node, b.Boot, b.Number)
				op := w.r.Point().Op
				w.r.apply(s.stamp, b)
				if results, found := w.r.Lookup(b.Node, b.Boot, b.Number); found && !known {
					w.took(b, results, op)
				}
				w.askAll()
			}
			if rapid.IntRange(0, 5).Draw(rt, "restart") == 0 {
				w.r = w.r.restored()
			}
		}
	})
}
