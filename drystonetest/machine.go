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
	"github.com/drystone-store/drystone/internal/application"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Machine is one copy of an application's state, without a cluster, and with a clock that only the
// test moves. It is a drystone.Caller, and safe for several goroutines. A call that would wait ends
// at once with drystone.ErrNotReady, a panic reaches the test, and workers (App.Go) do not run.
type Machine[S any] struct {
	mu   sync.Mutex
	app  *application.App
	now  *application.Machine
	at   statemachine.Context
	last statemachine.Context // of the last write or timer, which is what a read sees
}

// NewMachine returns the state of a new cluster, with all upgrades done, at the time Began.
func NewMachine[S any](app *drystone.App[S]) *Machine[S] {
	all := underTest(app)
	return &Machine[S]{app: all, now: begun(all), at: beginning(), last: beginning()}
}

// State returns the state itself, to look at between calls.
func (m *Machine[S]) State() *S { return m.now.State().(*S) }

// Now returns the Context.Now of the next write.
func (m *Machine[S]) Now() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.UnixMilli(int64(m.at.Now)).UTC()
}

// Advance lets time pass, in whole milliseconds; none if d is below that. The timer runs each time
// that it is due meanwhile.
func (m *Machine[S]) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	moveTo := func(ms uint64) { m.at.Now, m.at.LogTime = m.at.Now+ms-m.at.LogTime, ms }
	end := m.at.LogTime + uint64(max(0, d.Milliseconds()))
	for due := m.now.Due(); due > 0 && due <= end; due = m.now.Due() {
		moveTo(due)
		m.last = m.at
		m.now.Expire(&m.last)
	}
	moveTo(end)
}

// Outage lets time pass in which no node runs: Context.Now goes on, and LogTime does not. Then the
// timer runs, if it waits for anything.
func (m *Machine[S]) Outage(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.at.Now += uint64(max(0, d.Milliseconds())); m.now.Due() > 0 {
		m.last = m.at
		m.now.Expire(&m.last)
	}
}

// Write calls an operation that changes the state, by its name. Its error is a *drystone.Error if
// the operation refuses or would wait.
func (m *Machine[S]) Write(_ context.Context, operation string, in, out any) error {
	return m.call(operation, false, in, out)
}

// Read calls an operation that changes nothing, as Write does.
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
		return fmt.Errorf("%s changes the state, and was called as a read", name)
	}
	input := reflect.New(o.In).Interface()
	text, err := jsonvalue.Plain(in)
	if err == nil {
		err = jsonvalue.CheckStrings(text, in)
	}
	if err == nil {
		err = jsonvalue.Read(text, input)
	}
	if err != nil {
		return fmt.Errorf("%s does not take this input: %w", name, err)
	}
	encoded := o.Encode(input)
	if m.now.MustWait(encoded) {
		return &drystone.Error{
			Status: 409, Code: "not_ready", Title: "There is nothing for " + name + " yet",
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

// underTest returns a copy of an application's declarations in which panics reach the test.
func underTest[S any](public *drystone.App[S]) *application.App {
	app := *application.Of(public)
	app.UnderTest = true
	return &app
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
