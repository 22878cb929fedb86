package seeds

import (
	"bufio"
	"fmt"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/proof/sim"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/raft"
)

// recorder writes what happens in a run as a recording, which a player opens like one of a live
// cluster.
type recorder struct {
	ear
	out    *events.Writer
	began  bool
	writes map[uint64]writes // by node
	stacks map[uint64]*events.StackTracker

	service bool // the commands are not those of the store
}

// writes hears of a write as soon as it is durable.
type writes interface{ Wrote(seq uint64) }

// record runs a simulation and writes its events.
func record(o sim.Options, out io.Writer) (sim.Report, error) {
	buffered := bufio.NewWriterSize(out, 1<<16)
	r := &recorder{out: events.NewWriter(buffered), writes: map[uint64]writes{}}
	r.stacks, r.service, o.Observer = map[uint64]*events.StackTracker{}, o.Service, r
	r.hears = r.hear
	r.listen(&o)
	watched := events.Watcher{
		Now: r.clock, Tell: r.tell, Text: store.Words, All: true,
		Stack:   func(node uint64) *events.Stack { return r.tracker(node).Stack() },
		Listens: func() (bool, bool) { return true, false },
	}.Watch(o.Engine)
	o.Engine.Name, o.Engine.New = watched.Name, func(c raft.Config, d raft.Restored) replica.Engine {
		e := watched.New(c, d)
		r.writes[uint64(c.ID)] = e.(writes)
		return e
	}
	report := sim.Run(o)
	r.tell(events.Event{At: r.now, Of: events.Fault{Text: report.String(), Healed: report.OK()}})
	return report, buffered.Flush()
}

func (r *recorder) tell(e events.Event) {
	if !r.began {
		r.began = true
		r.out.Begin("sim", 0, numbers(r.nodes))
	}
	r.out.Write(e.Append(nil))
}

func (r *recorder) tracker(node uint64) *events.StackTracker {
	if r.stacks[node] == nil {
		r.stacks[node] = &events.StackTracker{}
	}
	return r.stacks[node]
}

// Applied implements sim.Observer.
func (r *recorder) Applied(node uint64, s *statemachine.State) { r.tracker(node).Observe(s) }

var outcomeNames = map[api.Outcome]string{
	api.Applied: "applied", api.NotApplied: "not_applied", api.Unknown: "unknown",
}

// Answered implements sim.Observer.
func (r *recorder) Answered(node uint64, command []byte, result *api.Result, took time.Duration) {
	request := events.Request{
		Operation: "command", Outcome: outcomeNames[result.Outcome], Code: string(result.Code),
		Index: result.Index, Replayed: result.Replayed, Ms: 1000 * took.Seconds(),
	}
	if operation, names := store.DescribeWrite(command); operation != "" && !r.service {
		if request.Operation = operation; len(names) == 1 {
			request.Name = names[0]
		}
	}
	r.tell(events.Event{At: r.now, Node: node, Of: request})
}

// numbers are those of the first nodes.
func numbers(n int) []uint64 {
	ids := make([]uint64, n)
	for i := range ids {
		ids[i] = uint64(i + 1)
	}
	return ids
}

// hear tells of what goes wrong, and of nodes that can't tell it themselves.
func (r *recorder) hear(node uint64, line string) {
	var seq uint64
	if n, _ := fmt.Sscanf(line, "wrote #%d", &seq); n == 1 {
		r.writes[node].Wrote(seq)
		return
	}
	m, words, ok := r.mishapOf(line)
	if !ok {
		return
	}
	r.tell(events.Event{At: r.now, Node: node, Of: events.Fault{Text: words, Healed: m.mends}})
	if m.state != asItWas {
		r.tell(events.Event{At: r.now, Node: node, Of: events.Absence{
			Up: m.state == frozen, Paused: m.state == frozen, Reason: words,
		}})
	}
}
