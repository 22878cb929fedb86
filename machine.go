package drystone

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/application"
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// machine is an application as the log executes it: one copy of the state.
type machine[S any] struct {
	app   *App[S]
	state *S
	due   time.Duration // of log time; 0: nothing is due
	replicated

	saved    uint64 // Hash in the snapshot that this state is from; 0: it has changed since
	sum      *sum   // of the state where the nodes compare; nil: there is none, see comparison.Hash
	past     past
	foreseen map[panicked]bool // what the log of this node says about entries to come
	wrong    error             // this node has done what the others could not do; nil: it has not
	reports  *reports          // of what has panicked here
	log      *slog.Logger      // nil: nothing is logged
}

// replicated is what all nodes have beside the state.
type replicated struct {
	Op      uint64 // the last one: see Context.Op
	Results uint64 // a hash of all writes and their results
	Members programs
	Panics  panics

	Compared comparison
	Exact    bool // the cluster has reached exactSince
}

// exactSince is the cluster version from which snapshots have the extended format, nodes compare
// their states by exact.Frozen.Hash, and the result of a write must be UTF-8.
const exactSince = 4

func (a *App[S]) machine() *machine[S] {
	return &machine[S]{app: a, state: new(S), reports: newReports()}
}

// A command or a query begins with one of these.
const (
	callsOperation = 1 + iota // its name and its encoded input follow
	tellsProgram              // an encoded program follows
	asksPrograms              // a command follows
	tellsPanic                // see panicMark
	tellsHash                 // an encoded hashTold follows
	asksComparison
	asksNewer     // the names of an operation and of a field follow
	beginsRelease // see programs.begin; as a query: is that needless?
	holdsUpgrades // a bool follows
)

// A reply begins with one of these. JSON follows.
const (
	hasResult = iota
	hasRefusal
)

// encode makes the command or query of an operation.
func (o *operation[S]) encode(in any) []byte {
	return o.input.Append(codec.AppendString([]byte{callsOperation}, o.name), in)
}

// words says which operation a command is, for those who watch; "": it is none.
func (a *App[S]) words(command []byte) string {
	d := codec.NewDecoder(command)
	if d.Byte() != callsOperation {
		return ""
	}
	return d.String()
}

// decode finds the operation of a command or query, and its input.
func (m *machine[S]) decode(encoded []byte) (o *operation[S], in any, err error) {
	d := codec.NewDecoder(encoded)
	if d.Byte() != callsOperation {
		return nil, nil, codec.ErrMalformed
	}
	name := d.String()
	rest := d.Take(uint64(d.Len()))
	if d.Err() != nil {
		return nil, nil, d.Err()
	}
	if o = m.app.operation(name); o == nil {
		return nil, nil, fmt.Errorf("this program has no operation %s", name)
	}
	in = o.input.New()
	if err := o.input.Decode(rest, in); err != nil {
		return o, in, fmt.Errorf("%s: %w", name, err)
	}
	return o, in, nil
}

// Apply does a write, and then what is due.
func (m *machine[S]) Apply(ctx *statemachine.Context, command []byte) []byte {
	reply, ok := m.try(ctx, aCommand, command)
	if !ok {
		reply = refuse(errPanicked(m.nameOf(command)))
	}
	if m.wrong == nil {
		m.wrong = m.tooOld()
	}
	if m.wrong != nil {
		panic(m.wrong)
	}
	if _, told := readPanicked(command); told {
		return reply // a timer that always panics must not do so again because nodes tell of it
	}
	m.meet(ctx)
	m.tick(ctx)
	m.tellStatus()
	return reply
}

// version is that of the state.
func (m *machine[S]) version() int { return max(1, m.app.since, m.Members.Version) }

// tellStatus tells the node what it shows of the state.
func (m *machine[S]) tellStatus() {
	m.reports.version.Store(int64(m.version()))
	m.reports.begun.Store(m.Members.Common > 0)
	m.reports.held.Store(m.Members.Held)
	if lacks := m.Members.Lacks; lacks != m.reports.lacks.Load() {
		m.reports.lacks.Store(lacks)
	}
}

// task is something that is done to the state.
type task int

const (
	aCommand task = iota // from the log
	aCount               // of the members, and of what all their programs know
	anUpgrade
	theTimer
	itPanicked
)

// run does something. Only a command has a reply.
func (m *machine[S]) run(ctx *statemachine.Context, what task, command []byte) (reply []byte) {
	m.Op++
	m.saved = 0
	m.Exact = m.Exact || ctx.Version >= exactSince
	switch what {
	case theTimer:
		m.due = m.timed(m.context(ctx))
		m.Results = statemachine.Mix(m.Results, uint64(m.due)) // a timer that differs shows here
	case aCount:
		m.Members.count(ctx.Members)
	case anUpgrade:
		m.upgrade(ctx)
	case itPanicked:
		p, _ := readPanicked(command)
		m.Panics.Here = newest(m.Panics.Here, p.thing)
		if p.Task == anUpgrade {
			m.Members.Failed = m.Members.Common
		}
	default:
		p, panicked := readPanicked(command)
		switch {
		case panicked:
			delete(m.foreseen, p) // its turn has come and gone
			m.wrong = m.Panics.tell(p, ctx.Members)
		case !ofCluster(command):
			m.Compared.Writes++
			reply = m.do(ctx, command)
		case command[0] == tellsHash:
			m.wrong = m.compare(ctx, command)
			return nil // it may come of one node alone, and is no result
		case command[0] == beginsRelease:
			reply = m.Members.begin()
		case command[0] == holdsUpgrades:
			reply = m.Members.hold(command[1:])
		default:
			reply = m.Members.tell(command[1:])
		}
		m.Results = statemachine.HashBytes(statemachine.HashBytes(m.Results, command), resultOf(reply))
	}
	return reply
}

// tick runs the application's timer, once all nodes have one: what it does must be the same on all.
// One that panics is tried again after a while.
func (m *machine[S]) tick(ctx *statemachine.Context) {
	if !m.Members.Timed {
		return
	}
	if _, ok := m.try(ctx, theTimer, nil); !ok {
		m.due = time.Duration(ctx.LogTime)*time.Millisecond + time.Minute
	}
}

// Query answers a read.
func (m *machine[S]) Query(ctx *statemachine.Context, query []byte) []byte {
	if len(query) > 0 && query[0] == tellsProgram {
		return codec.AppendBool(nil, m.Members.has(query[1:]))
	}
	if p, ok := readPanicked(query); ok {
		return codec.AppendBool(nil, m.Panics.has(p))
	}
	if len(query) > 0 && query[0] == asksComparison {
		c := m.compared()
		return comparedType.Append(nil, &c)
	}
	if len(query) > 0 && query[0] == asksPrograms {
		return m.known(ctx.Members, query[1:])
	}
	if len(query) > 0 && query[0] == asksNewer {
		return m.newer(ctx.Members, query[1:])
	}
	if len(query) > 0 && query[0] == beginsRelease {
		return codec.AppendBool(nil, m.Members.Common > 0 && slices.Equal(m.Members.Counted, ctx.Members))
	}
	if refused := m.tooEarly(query); refused != nil {
		return refused
	}
	if m.MustWait(query) { // the state has changed since its caller looked
		return refuse(&Error{Code: "not_ready"})
	}
	var reply []byte
	if !m.look(query, func() { reply = m.do(ctx, query) }) {
		reply = refuse(errPanicked(m.nameOf(query)))
	}
	return reply
}

func (m *machine[S]) do(ctx *statemachine.Context, encoded []byte) []byte {
	o, in, err := m.decode(encoded)
	if err != nil {
		return refuse(&Error{
			Status: 400, Code: "bad_command", Title: "The operation cannot be read", Detail: err.Error(),
		})
	}
	out, err := o.do(m.state, m.context(ctx), in)
	if e, ok := err.(*Error); ok && e == nil {
		err = nil // a variable of type *Error was returned, and has none
	}
	if err != nil {
		return encodeRefusal(err, true)
	}
	text, err := jsonvalue.Write(out)
	if err == nil && (o.read || ctx.Version >= exactSince) {
		err = jsonvalue.CheckStrings(text, out)
	}
	if err != nil {
		err = fmt.Errorf("the result of %s cannot be sent: %w", o.name, err)
		if !o.read {
			panic(err) // the state may have changed, and goes back
		}
		return refuse(err)
	}
	return append([]byte{hasResult}, text...)
}

func (m *machine[S]) context(ctx *statemachine.Context) *Context {
	c := &Context{
		Op: m.Op, LogTime: time.Duration(ctx.LogTime) * time.Millisecond,
		Version: m.version(),
	}
	if ctx.Now > 0 {
		c.Now = time.UnixMilli(int64(ctx.Now)).UTC()
	} else if m.app.reckless { // a simulated cluster may write before it has a calendar
		c.Now = application.Began.Add(c.LogTime)
	}
	return c
}

// refuse is the reply of an error of drystone's.
func refuse(err error) []byte { return encodeRefusal(err, false) }

// encodeRefusal is the reply of an error, which may be the application's own.
func encodeRefusal(err error, own bool) []byte {
	e := refusalOf(err)
	r := op.Refusal{
		Own: own, Status: e.Status, Code: e.Code, Title: e.Title, Detail: e.Detail, Next: e.Next,
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic("drystone: " + err.Error())
	}
	return append([]byte{hasRefusal}, text...)
}

// resultOf is what all nodes must come to. Releases may put a refusal into other words.
func resultOf(reply []byte) []byte {
	if len(reply) > 0 && reply[0] == hasRefusal {
		return []byte(readRefusal(reply).Code)
	}
	return reply
}

func readRefusal(reply []byte) *op.Refusal {
	r := &op.Refusal{}
	if len(reply) == 0 || json.Unmarshal(reply[1:], r) != nil {
		*r = op.Refusal{Status: 500, Code: "internal", Title: "The reply cannot be read"}
	}
	return r
}

// MustWait says whether there is nothing yet for a command or a query.
func (m *machine[S]) MustWait(encoded []byte) (wait bool) {
	o, in, err := m.decode(encoded)
	if err == nil && o.ready != nil && (!o.read || m.tooEarly(encoded) == nil) {
		m.look(encoded, func() { wait = !o.ready(m.state, in) })
	}
	return wait
}

// Understands says whether this program has the operation of a command, with all of its input.
func (m *machine[S]) Understands(command []byte) bool {
	if ofCluster(command) {
		return true
	}
	_, _, err := m.decode(command)
	return err == nil || errors.Is(err, codec.ErrMalformed)
}

// Lacks says what this program lacks of a command that it does not understand.
func (m *machine[S]) Lacks(command []byte) error {
	_, _, err := m.decode(command)
	return err
}

// Due is the log time, in ms, at which the application's timer has something to do; 0: it has not.
func (m *machine[S]) Due() uint64 { return uint64(m.due.Milliseconds()) }

// Expire runs the application's timer, as an operation of its own.
func (m *machine[S]) Expire(ctx *statemachine.Context) {
	ctx.NextOp()
	m.tick(ctx)
}

// Dated says that the timer may compare dates with Context.Now.
func (m *machine[S]) Dated() {}

// timed runs the timer, and returns the log time at which it is due next.
func (m *machine[S]) timed(ctx *Context) time.Duration {
	after := m.app.timer(m.state, ctx)
	if after <= 0 {
		return 0
	}
	// Log time counts milliseconds: earlier than asked for would be in vain.
	return (ctx.LogTime + after + time.Millisecond - 1).Truncate(time.Millisecond)
}

// Hash covers everything. A snapshot goes with the hash that it was saved with, by any release.
func (m *machine[S]) Hash() uint64 {
	switch {
	case m.saved != 0:
		return m.saved
	case m.app.hash == nil:
		return m.Results
	}
	return statemachine.Mix(m.Results, m.app.hash(m.state))
}

// Snapshot freezes the state.
func (m *machine[S]) Snapshot() io.WriterTo {
	h := head{replicated: m.replicated, Due: m.due, Hash: m.Hash()}
	f := &frozen{head: headType.Append(nil, &h)}
	if m.app.freeze != nil {
		f.state = m.app.freeze(m.state)
	} else {
		state := m.app.state.Freeze(m.state)
		state.Legacy = !m.Exact
		f.state = state
	}
	return f
}

// head goes before the state in a snapshot.
type head struct {
	replicated
	Due  time.Duration
	Hash uint64
}

var headType = must(exact.For[head]())

func must(t *exact.Type, err error) *exact.Type {
	if err != nil {
		panic("drystone: " + err.Error())
	}
	return t
}

type frozen struct {
	head  []byte
	state io.WriterTo
}

// WriteTo writes the snapshot.
func (f *frozen) WriteTo(to io.Writer) (int64, error) {
	before, err := to.Write(codec.AppendBytes(nil, f.head))
	if err != nil {
		return int64(before), err
	}
	n, err := f.state.WriteTo(to)
	return int64(before) + n, err
}

// Restore replaces the state by that of a snapshot.
func (m *machine[S]) Restore(from io.Reader) error {
	text, err := codec.ReadBytes(from)
	if err != nil {
		return err
	}
	state, h := new(S), head{}
	if err := headType.Decode(text, &h); err != nil {
		return unread(err)
	}
	if err := m.app.follows(&h.Members); err != nil {
		return err
	}
	if m.app.restore != nil {
		if err = m.app.restore(state, from); err == nil {
			_, err = io.Copy(io.Discard, from) // the end of the stream checks it
		}
	} else {
		err = m.app.state.Read(from, state)
	}
	if err != nil {
		return fmt.Errorf("the state of %s: %w", m.app.name, unread(err))
	}
	m.state, m.replicated, m.due, m.past = state, h.replicated, h.Due, past{}
	m.saved, m.sum = h.Hash, nil
	m.logSplit(false)
	m.reports.counts.Add(1)
	m.tellStatus()
	return nil
}
