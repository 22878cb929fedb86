package drystone

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"runtime/debug"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// An operation that panics does so on every node. So a machine can go back to before it: from a
// copy of the state it repeats the calls since then, without the one that panicked.

// call is something that was done to the state. There may be very many.
type call struct {
	at      moment
	what    task
	command []byte
}

// moment is what matters of a statemachine.Context.
type moment struct {
	index, op, logTime, now, version uint64
	members                          []uint64
}

func momentOf(ctx *statemachine.Context) moment {
	return moment{ctx.Index, ctx.Op, ctx.LogTime, ctx.Now, ctx.Version, ctx.Members}
}

// past is how a machine came to its present state.
type past struct {
	head   *head         // nil: none was kept yet
	state  *exact.Frozen // nil: the application saves its state in a way of its own
	frozen io.WriterTo   // by that
	calls  []call        // after that
	bytes  int           // that they take

	copying, spent time.Duration // for the copy, and for the calls after it
}

// The state is copied again when there are many calls, but never for more than a small part of the
// time, unless they would take much memory.
const (
	pastCalls  = 256
	pastBytes  = 64 << 20
	callBytes  = int(unsafe.Sizeof(call{}))
	copyingMax = 20 // the calls take so many times as long as the copy
)

// try does something to the state. If that panics, nothing has happened, and it returns false.
func (m *machine[S]) try(ctx *statemachine.Context, what task, command []byte) (
	reply []byte, ok bool,
) {
	if m.app.reckless {
		return m.run(ctx, what, command), true
	}
	if m.past.head == nil {
		m.remember()
	}
	t := thing{ctx.Op, what, m.Members.Version}
	began := time.Now()
	c := call{at: momentOf(ctx), what: what, command: bytes.Clone(command)}
	if m.mustLeaveOut(t, ctx.Members) {
		m.leaveOut(c.at, t)
		return nil, false
	}
	defer func() {
		if p := recover(); p != nil {
			m.tellPanic(c, p)
			m.goBack()
			m.leaveOut(c.at, t)
			m.reports.add(t)
			reply, ok = nil, false
		}
	}()
	reply = m.run(ctx, what, command)
	m.past.calls = append(m.past.calls, c)
	m.past.bytes += callBytes + len(command)
	m.past.spent += time.Since(began)
	x := &m.past
	if x.bytes > pastBytes || len(x.calls) >= pastCalls && x.spent > copyingMax*x.copying {
		m.remember()
	}
	return reply, true
}

// remember keeps a copy of the state as it is.
func (m *machine[S]) remember() {
	began := time.Now()
	m.past = past{head: headType.Copy(&head{replicated: m.replicated, Due: m.due}).(*head)}
	if m.app.freeze != nil {
		m.past.frozen = m.app.freeze(m.state)
	} else {
		m.past.state = m.app.state.Freeze(m.state)
	}
	m.past.copying = time.Since(began)
}

// goBack brings the state back to before the call that panicked.
func (m *machine[S]) goBack() {
	p := m.past
	m.replicated, m.due = p.head.replicated, p.head.Due
	if p.state != nil {
		m.state = p.state.Thaw().(*S)
	} else {
		var saved bytes.Buffer
		_, err := p.frozen.WriteTo(&saved)
		m.state = new(S)
		if err = cmp.Or(err, m.app.restore(m.state, &saved)); err != nil {
			panic(fmt.Errorf("the state of %s before a panic cannot be restored: %w", m.app.name, err))
		}
	}
	for i := range p.calls {
		m.repeat(&p.calls[i])
	}
	m.remember()
}

func (m *machine[S]) repeat(c *call) {
	m.run(&statemachine.Context{
		Index: c.at.index, Op: c.at.op, LogTime: c.at.logTime, Now: c.at.now, Members: c.at.members,
		Version: c.at.version,
	}, c.what, c.command)
}

// look does something that changes nothing: a read, or to see whether a call must wait. If that
// panics, it returns false.
func (m *machine[S]) look(asked []byte, do func()) (ok bool) {
	if !m.app.reckless {
		defer func() {
			if p := recover(); p != nil {
				m.report(m.nameOf(asked)+" panicked as it looked at the state", p)
				ok = false
			}
		}()
	}
	do()
	return true
}

// tellPanic writes where it was into the log of this node.
func (m *machine[S]) tellPanic(c call, p any) {
	what := "the timer"
	switch c.what {
	case aCommand:
		what = m.nameOf(c.command)
	case anUpgrade:
		what = "the upgrade"
	}
	m.report(what+" panicked, on this node as on all others; the state is as before", p,
		"index", c.at.index, "op", c.at.op)
}

func (m *machine[S]) report(what string, panicked any, where ...any) {
	if m.log != nil {
		m.log.Error(what, append(where, "panic", fmt.Sprint(panicked), "stack", string(debug.Stack()))...)
	}
}

// nameOf says what a command calls.
func (m *machine[S]) nameOf(command []byte) string {
	if o, _, err := m.decode(command); err == nil {
		return "the operation " + o.name
	}
	return "an operation"
}

func errPanicked(name string) *Error {
	return &Error{
		Status: 500, Code: "panicked", Title: "The operation panicked",
		Detail: name + " panicked, and nothing was changed. The log of each node says where.",
	}
}
