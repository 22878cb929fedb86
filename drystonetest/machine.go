package drystonetest

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/stablejson"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Machine is one copy of an application's state, without a cluster, and with a fake clock that only
// the test advances. It implements [drystone.Caller], and is safe for concurrent use. Unlike on a
// node, a call that would block fails at once with [drystone.ErrNotReady], a panic reaches the
// test, and workers ([drystone.App.Go]) do not run. A write that changes the state and then
// returns an error panics, with the names of the operation and the field.
type Machine[S any] struct {
	mu   sync.Mutex
	app  *application.App
	now  *application.Machine
	at   statemachine.Context
	last statemachine.Context // of the last write or timer, which is what a read sees
}

// NewMachine returns a machine with the state of a new cluster: all upgrades have run, and the
// clock shows [Began].
func NewMachine[S any](app *drystone.App[S]) *Machine[S] {
	all := underTest(app)
	now := begun(all)
	now.CheckRefusals()
	return &Machine[S]{app: all, now: now, at: beginning(), last: beginning()}
}

// State returns the state itself, not a copy. Access it only between calls.
func (m *Machine[S]) State() *S { return m.now.State().(*S) }

// Now returns the Context.Now of the next write.
func (m *Machine[S]) Now() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.UnixMilli(int64(m.at.Now)).UTC()
}

// Advance moves the clock forward by d, rounded down to milliseconds; a negative d counts as 0. The
// timer runs at each of its deadlines on the way.
func (m *Machine[S]) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	moveTo := func(ms uint64) { m.at.Now, m.at.LogTime = m.at.Now+ms-m.at.LogTime, ms }
	end := m.at.LogTime + uint64(max(0, d.Milliseconds()))
	for due := m.now.Due(); due > 0 && due <= end; due = m.now.Due() {
		moveTo(due)
		m.last = m.at
		m.last.Op += m.now.Expire(&m.last).ExtraOps
	}
	moveTo(end)
}

// Outage simulates that all nodes are down for d: Context.Now advances, and Context.LogTime does
// not. Then the timer runs once, if it has a deadline.
func (m *Machine[S]) Outage(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.at.Now += uint64(max(0, d.Milliseconds())); m.now.Due() > 0 {
		m.last = m.at
		m.last.Op += m.now.Expire(&m.last).ExtraOps
	}
}

// Write calls the named write with the input in, and decodes its result into out unless out is nil.
// The error is a [*drystone.Error] if the operation refuses the call or would block, and a plain
// error if the operation does not exist or the input is invalid.
func (m *Machine[S]) Write(_ context.Context, operation string, in, out any) error {
	return m.call(operation, false, in, out)
}

// Read is like [Machine.Write], for an operation that does not change the state.
func (m *Machine[S]) Read(_ context.Context, operation string, in, out any) error {
	return m.call(operation, true, in, out)
}

// call sends the input and the result through JSON, as a node does.
func (m *Machine[S]) call(name string, read bool, in, out any) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.app.Operations, func(o *application.Operation) bool {
		return o.Name == name
	})
	if i < 0 {
		return fmt.Errorf("%s has no operation %s", m.app.Name, name)
	}
	o := m.app.Operations[i]
	if read && !o.Read {
		return fmt.Errorf("%s is a write, but was called as a read", name)
	}
	input := reflect.New(o.In).Interface()
	text, err := jsonvalue.Plain(in)
	if err == nil {
		err = jsonvalue.CheckStrings(stablejson.Current, text, in)
	}
	if err == nil {
		err = jsonvalue.Read(text, input)
	}
	if err != nil {
		return fmt.Errorf("invalid input for %s: %w", name, err)
	}
	encoded := o.Encode(input)
	if m.now.MustWait(encoded) {
		return &drystone.Error{
			Status: 409, Code: "not_ready", Title: "The operation " + name + " is not ready",
			Outcome: client.OutcomeNotApplied, RetrySafe: true,
		}
	}
	if !o.Read {
		m.last = m.at
	}
	reply := execute(m.now, m.last, o, encoded)
	if _, err := readResult(o, reply); err != nil || out == nil {
		return err
	}
	return json.Unmarshal(reply[1:], out)
}

// underTest returns a copy of an application's declarations in which panics reach the test, and
// Context.Now is never zero.
func underTest[S any](public *drystone.App[S]) *application.App {
	app := *application.Of(public)
	app.Clock = testClock
	app.OnPanic = repanic
	return &app
}

// testClock is the log's wall clock. A simulated cluster may lack one, and then counts from Began.
func testClock(unixMs uint64, logTime time.Duration) time.Time {
	if unixMs == 0 {
		return Began().Add(logTime)
	}
	return time.UnixMilli(int64(unixMs)).UTC()
}

// readResult returns a pointer to the result in a reply. If the operation refused the call, it
// returns the *drystone.Error that a caller would receive.
func readResult(o *application.Operation, reply []byte) (out any, err error) {
	result, refused := application.FormatResult(reply)
	if refused != nil {
		return nil, &drystone.Error{
			Status: refused.Status, Code: refused.Code, Title: refused.Title, Detail: refused.Detail,
			Next: refused.Next, Refused: refused.Own, Outcome: client.OutcomeNotApplied, RetrySafe: true,
		}
	}
	out = reflect.New(o.Out).Interface()
	return out, jsonvalue.ReadResult(result, out)
}
