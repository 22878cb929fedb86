package drystone

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// history is one log, and the nodes that apply it, each as fast as it does.
type history struct {
	*testing.T
	*rand.Rand
	log   []entry
	nodes []*replayer
}

// entry is an entry with one command.
type entry struct {
	at      statemachine.Context
	command []byte
}

// replayer is a node that may restart at any time, with a snapshot and what the log has after it.
type replayer struct {
	*machine[table]
	id      uint64
	app     *App[table]
	saved   []byte
	at, had int // entries that are applied, and that the snapshot has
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
	n.machine, n.at = n.app.machine(), n.had
	if n.saved != nil {
		if err := n.Restore(bytes.NewReader(n.saved)); err != nil {
			h.Fatal(err)
		}
	}
	for _, e := range h.log[n.at:] {
		n.Foresee(e.command)
	}
	h.write(n.app.program(n.id).command())
}

// step has a node apply the next entry, and tell the log what has panicked.
func (h *history) step(n *replayer) {
	if n.at == len(h.log) {
		return
	}
	e := h.log[n.at]
	if due := n.Due(); due > 0 && due <= e.at.LogTime {
		before := e.at
		before.Op -= 2 // Expire has the number behind it
		n.Expire(&before)
	}
	n.Apply(&e.at, e.command)
	n.at++
	for _, t := range n.reports.take() {
		if p := (panicked{t, n.id}); !n.Panics.has(p) {
			h.write(p.command())
		}
	}
}

func (h *history) finish() {
	for range 100 { // what they tell makes the log longer
		for _, n := range h.nodes {
			for n.at < len(h.log) {
				h.step(n)
			}
		}
	}
	first := h.nodes[0]
	for _, n := range h.nodes[1:] {
		if path, differ := n.app.state.Differ(first.state, n.state); differ ||
			n.Hash() != first.Hash() || n.Op != first.Op || n.Due() != first.Due() {
			h.Fatalf("node %d has another state than node 1, at %s", n.id, path)
		}
	}
}

// Operations, timers and upgrades panic, and nodes restart, save their states, and get a release
// that mends what has panicked. All have the same state at the end.
func TestHistoriesWithPanics(t *testing.T) {
	release := func(mended bool) *App[table] {
		app := New[table]("table")
		half := func(t *table, ctx *Context, fails bool) {
			t.put(ctx, pair{"half", "done"})
			if fails {
				panic("half of it is done")
			}
			delete(t.Rows, "half")
		}
		Write(app, "append", func(t *table, ctx *Context, p pair) (string, error) {
			half(t, ctx, p.Key == "bad" && !mended)
			return t.put(ctx, pair{p.Key, t.Rows[p.Key] + p.Value})
		})
		app.Timer(func(t *table, ctx *Context) time.Duration {
			half(t, ctx, ctx.Op%7 == 0)
			t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
			return time.Duration(len(t.Rows["ticks"])%3) * time.Second
		})
		app.Upgrade(2, func(t *table, ctx *Context) { half(t, ctx, !mended) })
		if mended {
			app.Upgrade(3, nil)
		}
		return app
	}
	old, now := release(false), release(true)
	for seed := range uint64(50) {
		h := &history{T: t, Rand: rand.New(rand.NewPCG(seed, 0))}
		for id := range uint64(3) {
			n := &replayer{id: id + 1, app: old}
			h.nodes = append(h.nodes, n)
			h.start(n)
		}
		keys := []string{"a", "b", "bad"}
		for _, app := range []*App[table]{old, now} {
			for range 80 {
				switch n := h.nodes[h.IntN(3)]; h.IntN(12) {
				case 0, 1, 2:
					h.write(old.operation("append").encode(&pair{keys[h.IntN(len(keys))], "v"}))
				case 3:
					n.app = app
					h.start(n)
				case 4:
					var saved bytes.Buffer
					if _, err := n.Snapshot().WriteTo(&saved); err != nil {
						t.Fatal(err)
					}
					n.saved, n.had = saved.Bytes(), n.at
				default:
					h.step(n)
				}
			}
			h.finish()
			keys = keys[:2] // while releases are mixed, nobody calls what panics in one of them
		}
	}
}
