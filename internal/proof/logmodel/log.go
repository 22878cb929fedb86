// Package logmodel is the reference model of package statemachine: Log defines which requests of a
// log are executed, and the status of each afterwards. It works with any machine.
package logmodel

import (
	"bytes"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Log is what a log says: each request is executed once, and in the log's order.
type Log struct {
	Moment           // after the last entry
	moments []Moment // after those before, by index

	machine Machine
	traits  statemachine.Traits // of the machine
	nodes   Past[stream, node]
	boots   Past[uint64, uint64] // the newest boot of each node
	retired []stream             // of older boots, which are forgotten after the retention
	came    map[api.RequestID]*arrival
	clients Past[uint64, client] // their sessions, by id
	open    []uint64             // the sessions that are open

	// What is stored, each under its own kind of name. Only the first three are promised to be.
	keys, slots, numbers table
	kept                 table // results whose callers were left without them, by their nodes' names
	fences               table // of requests by their nodes' names

	marks Past[stream, mark]

	lastCalendar uint64 // as of the entry before
	ClockMayLag  bool   // the caller sets it for each entry, like Calendar
	steps        int64  // of the scripts of the last entry
	provisional  bool   // see statemachine.Outcome; of the last command
}

// Machine executes commands. A statemachine.Machine with Traits.MustWait is one.
type Machine interface {
	Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome
	Traits() statemachine.Traits
}

// Moment is how far a log has come.
type Moment struct {
	Index, Op   uint64
	LogTime     uint64 // ms
	Version     uint64 // of the cluster
	Calendar    uint64 // what calendars showed at log time 0, in ms since 1970; 0: not known
	Lineage     uint64 // of a restored cluster
	Settings    api.Settings
	SettingsSet bool
}

// due says whether something that was stored at a log time has outlived the retention.
func (m *Moment) due(storedAt uint64) bool {
	return m.LogTime-storedAt >= m.Settings.RequestRetentionMs
}

// stream is one boot of a node, whose batches are numbered.
type stream struct{ node, boot uint64 }

func (s stream) name(serial uint64) api.RequestID {
	return api.RequestID{Node: s.node, Boot: s.boot, Serial: serial}
}

// node is what the log knows of a stream.
type node struct {
	last       uint64 // batch; 0: none
	serial     uint64 // the highest of its requests
	acked      uint64 // the node knows the results of requests up to this serial
	retiredAt  uint64
	gone       bool
	ackedBatch uint64  // the node knows the results of batches up to this number
	owners     []owner // the recent changes of scope among its requests
}

// arrival is a request in the log, by the name that its node gave it.
type arrival struct {
	index  uint64
	number uint64 // of the batch
	result api.Result
	scope  string // that owns its name

	original *api.Request // without its guard; nil unless it has a reply, and its name is its key
}

func (a *arrival) row() *row { return &row{request: a.original, fate: fateOf(&a.result)} }

// Done is what became of a batch.
type Done struct {
	Node, Boot uint64
	statemachine.BatchDone
	Dropped []api.RequestID // requests of earlier batches whose results are gone, and were never kept
}

// Same says whether a replica says the same of a batch of its own.
func (d *Done) Same(other *statemachine.BatchDone) bool {
	same := func(a, b api.Result) bool { return SameResult(&a, &b) }
	return d.Number == other.Number && d.Status == other.Status &&
		slices.EqualFunc(d.Results, other.Results, same)
}

// SameResult compares two results.
func SameResult(a, b *api.Result) bool {
	return a.Outcome == b.Outcome && a.Code == b.Code && bytes.Equal(a.Reply, b.Reply) &&
		a.Index == b.Index && a.Op == b.Op && a.Replayed == b.Replayed && a.Serial == b.Serial
}

// NewLog returns an empty log of commands for a machine in its initial state.
func NewLog(m Machine) *Log {
	l := &Log{
		machine: m, nodes: Past[stream, node]{}, boots: Past[uint64, uint64]{},
		came: map[api.RequestID]*arrival{}, clients: Past[uint64, client]{},
		marks: Past[stream, mark]{},
	}
	l.traits = m.Traits()
	l.Settings = api.DefaultSettings()
	for _, t := range []*table{&l.keys, &l.slots, &l.numbers, &l.kept, &l.fences} {
		t.past = Past[api.RequestID, *row]{}
	}
	return l
}

// moment returns how far the log had come with an entry.
func (l *Log) moment(index uint64) *Moment {
	if index < l.Index {
		return &l.moments[index]
	}
	return &l.Moment
}

// Apply applies the next entry, with its decoded batches. One that is no command has none.
func (l *Log) Apply(stamp, raise uint64, batches []api.Batch) []Done {
	l.next(stamp, raise)
	return l.finish(batches)
}

// next begins the next entry.
func (l *Log) next(stamp, raise uint64) {
	l.moments = append(l.moments, l.Moment)
	l.moments[l.Index].Calendar = l.lastCalendar // the caller has set that of the next entry
	l.Index, l.steps = l.Index+1, 0
	from := l.Version
	l.LogTime, l.Version = max(l.LogTime, stamp), max(l.Version, raise)
	if l.traits.UsesScriptLimits && from < api.HigherStepsSince && l.Version >= api.HigherStepsSince {
		isChosen := from < api.ScriptsSince && l.Settings.MaxScriptSteps != 0 // for a new cluster
		if !isChosen && l.Settings.WithScriptLimits().MaxScriptSteps == 20_000_000 {
			l.Settings.MaxScriptSteps = 200_000_000
		}
	}
	if l.Version > from && l.traits.Raised != nil {
		l.traits.Raised(l.Context(), from)
	}
}

// finish does what is due, and then applies the entry's batches.
func (l *Log) finish(batches []api.Batch) (all []Done) {
	l.expire()
	corrected := l.Calendar != l.lastCalendar
	l.lastCalendar = l.Calendar
	if due := l.Due(); due > 0 && (due <= l.LogTime || l.traits.Expiry.UsesWallClock && corrected) {
		l.Op += l.traits.Expiry.Expire(l.Context()).ExtraOps
	}
	for i := range batches {
		all = append(all, l.batch(&batches[i]))
	}
	for l.kept.bytes+min(l.Bytes(), l.Settings.MaxRequestsBytes) > l.Settings.MaxRequestsBytes {
		l.evictKept() // what is promised to be stored needs the room
	}
	return all
}

// Due returns the log time at which something is due next in the machine; 0: nothing is.
func (l *Log) Due() uint64 {
	if l.traits.Expiry.Due == nil || l.Version < api.ExpirySince {
		return 0
	}
	return l.traits.Expiry.Due()
}

// Context is where a command runs now, or a query.
func (l *Log) Context() *statemachine.Context { return l.ContextAt(l.Index) }

// ContextAt is where a query ran after an entry.
func (l *Log) ContextAt(index uint64) *statemachine.Context {
	m := l.moment(index)
	ctx := &statemachine.Context{
		Index: m.Index, Op: m.Op, LogTime: m.LogTime, Settings: m.Settings, Version: m.Version,
	}
	if m.Calendar > 0 {
		ctx.Now = m.Calendar + m.LogTime
	}
	ctx.ClockMayLag = l.ClockMayLag && index == l.Index
	return ctx
}

// expire drops what has outlived its time.
func (l *Log) expire() {
	for _, t := range []*table{&l.keys, &l.slots, &l.kept} {
		for l.evict(t) {
		}
	}
	l.expireMarks()
	for len(l.retired) > 0 && l.due(l.nodes.At(l.Index, l.retired[0]).retiredAt) {
		l.nodes.Set(l.Index, l.retired[0], node{gone: true})
		l.retired = l.retired[1:]
	}
	for i := len(l.open) - 1; i >= 0; i-- {
		id := l.open[i]
		if l.LogTime-l.clients.At(l.Index, id).usedAt >= l.Settings.SessionTTLMs {
			l.end(id)
		}
	}
}

// evict drops the oldest row of a table if its time is over.
func (l *Log) evict(t *table) bool {
	if len(t.rows) == 0 || !l.due(t.rows[0].storedAt) {
		return false
	}
	t.remove(l.Index, t.rows[0])
	return true
}

// status says how a batch meets what its node has sent before.
func (l *Log) status(b *api.Batch) statemachine.BatchStatus {
	n := l.nodes.At(l.Index, stream{b.Node, b.Boot})
	switch {
	case n.last == 0 && b.Boot < l.boots.At(l.Index, b.Node):
		return statemachine.BatchForgotten
	case b.Number <= n.last:
		return statemachine.BatchRepeated
	case b.Number > n.last+1:
		return statemachine.BatchGap
	}
	return statemachine.BatchApplied
}

func (l *Log) batch(b *api.Batch) Done {
	d := Done{Node: b.Node, Boot: b.Boot}
	d.Number, d.Status = b.Number, l.status(b)
	if d.Status != statemachine.BatchApplied {
		return d
	}
	of := stream{b.Node, b.Boot}
	n := l.nodes.At(l.Index, of)
	for i := range b.Requests {
		result, scope := l.request(b, &b.Requests[i]), l.scopeOf(&b.Requests[i])
		d.Results = append(d.Results, result)
		x := &arrival{index: l.Index, number: b.Number, result: result, scope: scope}
		if result.Outcome == api.Applied && l.isOriginal(&b.Requests[i]) {
			x.original = l.unguarded(&b.Requests[i])
		}
		l.came[of.name(result.Serial)] = x
		n.noteOwner(owner{result.Serial, b.Number, scope})
		n.serial = max(n.serial, result.Serial)
	}
	for _, serial := range b.Keep {
		x := l.came[of.name(serial)]
		if x != nil && x.number < b.Number && serial > n.acked {
			l.keep(x.scoped(of.name(serial)), x.row())
		}
	}
	if n.last == 0 {
		l.begin(of)
	}
	n.last = b.Number
	for serial := n.acked + 1; serial <= n.serial; serial++ {
		x := l.came[of.name(serial)]
		if x != nil && x.number > min(b.Ack, b.Number-1) {
			break
		}
		n.acked = serial
		if x != nil && l.kept.past[x.scoped(of.name(serial))] == nil {
			d.Dropped = append(d.Dropped, of.name(serial))
		}
	}
	n.forgetOwners(min(b.Ack, b.Number-1))
	l.nodes.Set(l.Index, of, n)
	return d
}

// begin takes a stream for its node's newest. The one before is forgotten after the retention.
func (l *Log) begin(of stream) {
	if newest := l.boots.At(l.Index, of.node); newest > 0 {
		older := stream{of.node, newest}
		n := l.nodes.At(l.Index, older)
		n.retiredAt = l.LogTime
		l.nodes.Set(l.Index, older, n)
		l.retired = append(l.retired, older)
	}
	l.boots.Set(l.Index, of.node, of.boot)
}
