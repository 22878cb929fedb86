package application

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// history is one log and the nodes that apply it, each at its own pace.
type history struct {
	*testing.T
	*rand.Rand
	log   []entry
	nodes []*replayer
}

// entry is a log entry with one command.
type entry struct {
	at      statemachine.Context
	command []byte
}

// replayer is a node that may restart at any time from its snapshot and the rest of the log.
type replayer struct {
	*Machine
	id                   uint64
	app                  *App
	saved                []byte
	applied, snapshotted int // numbers of entries
}

func (h *history) write(command []byte) {
	last := statemachine.Context{Members: []uint64{1, 2, 3}}
	if len(h.log) > 0 {
		last = h.log[len(h.log)-1].at
	}
	last.Index, last.Op, last.LogTime = last.Index+1, last.Op+2, last.LogTime+uint64(h.IntN(500))
	h.log = append(h.log, entry{last, command})
}

func (h *history) start(n *replayer) {
	n.Machine, n.applied = n.app.NewMachine(), n.snapshotted
	if n.saved != nil {
		if err := n.Restore(bytes.NewReader(n.saved)); err != nil {
			h.Fatal(err)
		}
	}
	for _, e := range h.log[n.applied:] {
		n.Foresee(e.command)
	}
	h.write(n.app.Announcement(n.id))
}

// step applies the next entry on a node, and appends the node's panic reports to the log.
func (h *history) step(n *replayer) {
	if n.applied == len(h.log) {
		return
	}
	e := h.log[n.applied]
	if due := n.Due(); due > 0 && due <= e.at.LogTime {
		before := e.at
		before.Op -= 2 // Expire takes the next op number
		before.Op += n.Expire(&before).ExtraOps
	}
	n.Apply(&e.at, e.command)
	n.applied++
	for _, t := range n.instance.panics.take() {
		if p := (panicReport{t, n.id}); !n.Panics.has(p) {
			h.write(p.command())
		}
	}
}

func (h *history) finish() {
	for range 100 { // their reports make the log longer
		for _, n := range h.nodes {
			for n.applied < len(h.log) {
				h.step(n)
			}
		}
	}
	first := h.nodes[0]
	for _, n := range h.nodes[1:] {
		if path, differ := first.Differ(n.Machine); differ ||
			n.Hash() != first.Hash() || n.Op != first.Op || n.Due() != first.Due() {
			h.Fatalf("node %d differs from node 1 at %s", n.id, path)
		}
	}
}

// Operations, timers and upgrades panic, while nodes restart, take snapshots and get a release that
// fixes the panics. All nodes end with the same state.
func TestPanicsInRandomHistories(t *testing.T) {
	slow.Long(t)
	newRelease := func(fixed bool) *App {
		app := New[table]("table")
		half := func(t *table, ctx Context, fails bool) {
			t.put(ctx, pair{"half", "done"})
			if fails {
				panic("half of it is done")
			}
			delete(t.Rows, "half")
		}
		write(app, "append", func(t *table, ctx Context, p pair) (string, error) {
			half(t, ctx, p.Key == "bad" && !fixed)
			return t.put(ctx, pair{p.Key, t.Rows[p.Key] + p.Value})
		})
		setTimer(app, func(t *table, ctx Context) time.Duration {
			half(t, ctx, ctx.Op%7 == 0)
			t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
			return time.Duration(len(t.Rows["ticks"])%3) * time.Second
		})
		addUpgrade(app, func(t *table, ctx Context) { half(t, ctx, !fixed) })
		if fixed {
			addVersion(app)
		}
		return app
	}
	old, next := newRelease(false), newRelease(true)
	for seed := range uint64(50) {
		h := &history{T: t, Rand: rand.New(rand.NewPCG(seed, 0))}
		for id := range uint64(3) {
			n := &replayer{id: id + 1, app: old}
			h.nodes = append(h.nodes, n)
			h.start(n)
		}
		keys := []string{"a", "b", "bad"}
		for _, app := range []*App{old, next} {
			for range 80 {
				switch n := h.nodes[h.IntN(3)]; h.IntN(12) {
				case 0, 1, 2:
					h.write(old.Operation("append").Encode(&pair{keys[h.IntN(len(keys))], "v"}))
				case 3:
					n.app = app
					h.start(n)
				case 4:
					var saved bytes.Buffer
					if _, err := n.Snapshot().WriteTo(&saved); err != nil {
						t.Fatal(err)
					}
					n.saved, n.snapshotted = saved.Bytes(), n.applied
				default:
					h.step(n)
				}
			}
			h.finish()
			keys = keys[:2] // no call may panic in only one of two mixed releases
		}
	}
}

// A panic in a read or in a ready function fails only that call.
func TestPanicInReadOrReady(t *testing.T) {
	app := newTable()
	first := func(t *table, keys []string) bool { return t.Rows[keys[0]] != "" }
	write(app, "take", func(t *table, _ Context, keys []string) (string, error) {
		return t.Rows[keys[0]], nil
	}).Ready = func(s, in any) bool { return first(s.(*table), *in.(*[]string)) }
	read(app, "first", func(t *table, _ Context, keys []string) (bool, error) {
		return first(t, keys), nil
	})
	m, ctx := app.NewMachine(), &statemachine.Context{Op: 1}
	take, query := app.Operation("take"), app.Operation("first")
	if !m.MustWait(take.Encode(&[]string{"k"})) || m.MustWait(take.Encode(&[]string{})) {
		t.Error("a call must block if ready returns false, and must not if ready panics")
	}
	for _, reply := range [][]byte{
		m.Query(ctx, query.Encode(&[]string{})).Reply, m.Apply(ctx, take.Encode(&[]string{})).Reply,
	} {
		if !strings.Contains(string(reply), `"panicked"`) {
			t.Errorf("%s", reply)
		}
	}
}

// A panic report does not run the timer. Otherwise a timer that always panics would cause reports
// without end.
func TestPanicReportSkipsTimer(t *testing.T) {
	app := newTable()
	setTimer(app, func(*table, Context) time.Duration { panic("the timer") })
	m, ctx := app.NewMachine(), &statemachine.Context{Op: 1, Members: []uint64{1}}
	m.Members.Timed = true
	m.Apply(ctx, app.Operation("put").Encode(&pair{"k", "v"}))
	reported := m.instance.panics.take()
	if len(reported) != 1 {
		t.Fatalf("a panic of the timer is reported as %v", reported)
	}
	command := panicReport{reported[0], 1}.command()
	m.Foresee(command)
	ctx.Op++
	m.Apply(ctx, command)
	if more := m.instance.panics.take(); len(more) > 0 {
		t.Errorf("the report caused more panics: %v", more)
	}
	if !m.Panics.has(panicReport{reported[0], 1}) || len(m.prescanned) > 0 {
		t.Errorf("recorded reports: %v; pre-scanned reports: %v", m.Panics.Told, m.prescanned)
	}
}

// A report may arrive after the history has dropped its panic. That must not stop a node.
func TestPanicReportArrivesLate(t *testing.T) {
	m := newTable().NewMachine()
	for op := range uint64(maxPanics) {
		m.skip(position{}, stepID{Op: op})
		m.skip(position{}, stepID{Op: op, Task: stepTimer})
	}
	for op := range uint64(maxPanics) {
		for _, task := range []stepKind{stepCommand, stepTimer} {
			reported := panicReport{stepID{Op: op, Task: task}, 1}
			if err := m.Panics.record(reported, []uint64{1}); err != nil {
				t.Fatalf("late report %v: %v", reported, err)
			}
		}
	}
	// The oldest step in the history may be the timer of an op whose command was dropped.
	m.skip(position{}, stepID{Op: maxPanics})
	reported := panicReport{stepID{Op: m.Panics.Here[0].Op, Task: stepCommand}, 1}
	if err := m.Panics.record(reported, []uint64{1}); err != nil {
		t.Errorf("late report %v: %v", reported, err)
	}
}
