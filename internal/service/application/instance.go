package application

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Instance is an application on one node. Only the goroutine that applies the log may access the
// Machine, so the Machine copies to the Instance the values that request handlers and background
// tasks need. An Instance is safe for concurrent use.
type Instance struct {
	App *App

	version  atomic.Int64  // version of the state; 0 until the first command is applied
	mismatch atomic.Value  // message that names an operation some members lack; "" if none
	advice   atomic.Value  // see api.Application.Advice
	started  atomic.Bool   // the new cluster has chosen the initial version of its state
	held     atomic.Bool   // the setting hold-upgrades
	epoch    atomic.Uint64 // increases whenever the set of enabled operations may have changed

	// supportedIn caches which operations all members support for every input. It maps an
	// operation's name to the value of epoch when that was last confirmed.
	supportedIn sync.Map

	panics panicQueue // steps that panicked on this node, and are not reported yet

	replay            atomic.Pointer[replayVerdict] // see advanceVerdict
	comparisonChanged chan struct{}                 // see wakeComparisons
	schedule          comparisonSchedule            // belongs to Run, and then to CompareAtStop

	refusals *refusalCheck // nil unless CheckRefusals was called

	corrections resultCorrections
}

// NewInstance returns an instance for one node. It panics if the state's type cannot be saved in a
// snapshot.
func (a *App) NewInstance() *Instance {
	if a.stateErr != nil && a.Freeze == nil {
		panic("drystone: " + a.stateErr.Error())
	}
	i := &Instance{
		App: a, panics: panicQueue{added: make(chan struct{}, 1)},
		comparisonChanged: make(chan struct{}, 1),
		schedule:          comparisonSchedule{interval: a.CompareInterval},
	}
	i.replay.Store(new(replayVerdict))
	i.mismatch.Store("")
	i.advice.Store("")
	return i
}

// NewMachine returns the node's state machine, with a zero state. log may be nil.
func (i *Instance) NewMachine(log *slog.Logger) statemachine.Machine { return i.newMachine(log) }

// NewMachine returns a state machine that belongs to no node, for tests.
func (a *App) NewMachine() *Machine { return a.NewInstance().newMachine(nil) }

func (i *Instance) newMachine(log *slog.Logger) *Machine {
	return &Machine{app: i.App, instance: i, log: log, state: i.App.newState()}
}

// Status returns the application's part of the node's status.
func (i *Instance) Status() api.Application {
	verdict := i.verdict()
	return api.Application{
		State: int(i.version.Load()), Program: i.App.Version(), Lacks: i.mismatch.Load().(string),
		Held: i.held.Load(), Advice: i.advice.Load().(string),
		ReplayWarning: verdict.formatWarning(), IsCheckingReplay: verdict.state == replayUnchecked,
	}
}

// Operations describes the application's operations, in the order of their declaration.
func (i *Instance) Operations() (all []*operation.Description) {
	for _, o := range i.App.Operations {
		all = append(all, &operation.Description{
			Name: o.Name, Summary: o.Help, Read: o.Read, Waits: o.Ready != nil, Frees: o.Frees,
			Input: jsonvalue.InputSchema(o.In), Output: jsonvalue.Schema(o.Out),
			Names: func([]byte) []string { return []string{o.Name} },
			Admit: i.admitFunc(o), FormatResult: i.formatResultFunc(o), CorrectResult: i.corrections.find,

			ParseInput: func(json []byte) ([]byte, error) { return i.App.parseInput(o, json) },
		})
	}
	return all
}

// parseInput converts a JSON input to the operation's command or query.
//
// It refuses an input that this release can encode but not decode, as with a faulty UnmarshalBinary
// method. Such a command must not enter the log. It would either stop every node, or be refused now
// and then executed when a release with the fix replays the log.
func (a *App) parseInput(o *Operation, json []byte) ([]byte, error) {
	in := o.input.New()
	if err := jsonvalue.Read(json, in); err != nil {
		return nil, err
	}
	encoded := o.Encode(in)
	if o.hasOwnEncoding {
		if _, _, err := a.decode(encoded); err != nil {
			return nil, &inputError{refuseUndecodable(err)}
		}
	}
	return encoded, nil
}

// inputError is an error of parseInput that has its own refusal. The gateway sends that refusal
// instead of the usual error for an invalid input, bad_json.
type inputError struct{ refusal *operation.Refusal }

func (e *inputError) Error() string { return e.refusal.Detail }

// Refusal returns the error for the caller.
func (e *inputError) Refusal() *operation.Refusal { return e.refusal }

// publishStatus copies the state's version and the progress of a rolling upgrade to the Instance,
// where other goroutines can read them.
func (m *Machine) publishStatus() {
	m.instance.version.Store(int64(m.version()))
	m.instance.started.Store(m.Members.Common > 0)
	m.instance.held.Store(m.Members.Held)
	if mismatch := m.Members.Lacks; mismatch != m.instance.mismatch.Load() {
		m.instance.mismatch.Store(mismatch)
	}
}
