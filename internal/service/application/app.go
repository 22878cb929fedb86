package application

import (
	"io"
	"reflect"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// App holds the declarations of one release of an application. It is a drystone.App without its
// type parameter: every state argument is a pointer to the application's state type. The methods of
// drystone.App document the fields.
type App struct {
	Name, Help string
	Operations []*Operation // in the order of their declaration

	Since    int // the oldest supported version; 0 means 1
	Upgrades []Upgrade

	// These are nil unless the application sets them.
	Timer   func(state any, ctx Context) time.Duration
	Freeze  func(state any) io.WriterTo
	Restore func(state any, from io.Reader) error
	Hash    func(state any) uint64

	// CompareInterval is how often the nodes compare their states.
	CompareInterval time.Duration

	// Clock returns Context.Now, from the log's wall clock in ms since 1970 and the log time. unixMs
	// is 0 while the log has no wall clock. Only package drystonetest replaces Clock.
	Clock func(unixMs uint64, logTime time.Duration) time.Time
	// OnPanic receives the value of each panic that a Machine recovers from the application's code,
	// before any rollback, and while the stack still has the frames that panicked. It also receives
	// the findings of CheckRefusals. On a node it does nothing; in package drystonetest it panics.
	OnPanic func(value any)

	// RoundsFloats lets this release read a float64 of an earlier release into a float32. Only
	// drystonetest.Upgrade sets it, so that the test logs such a change of type instead of failing.
	RoundsFloats bool

	newState  func() any
	stateType *exact.Type // nil if package exact cannot save the state
	stateErr  error       // why stateType is nil
}

// Upgrade migrates the state to a version.
type Upgrade struct {
	Version int
	Change  func(state any, ctx Context) // nil if the new version needs no migration
}

// Operation is a declared operation without its type parameters. Inputs and results are passed as
// pointers to In and Out.
type Operation struct {
	Name, Help string
	Read       bool
	Frees      bool
	In, Out    reflect.Type

	Ready func(state, in any) bool // nil if calls never block
	Do    func(state any, ctx Context, in any) (out any, refused *operation.Refusal)
	// Refuse converts an error to a refusal for the caller. It is used when the result of a read
	// cannot be encoded as JSON; that error may wrap a drystone.Error.
	Refuse func(error) *operation.Refusal

	input          *exact.Type // encodes an In for the log
	shape          string      // the text of input.Shape()
	hasOwnEncoding bool        // see exact.Type.HasOwnEncoding

	dependsOnDialect bool // the JSON of a result may differ between cluster versions
}

// Context holds the exported fields of drystone.Context, which documents them.
type Context struct {
	Op      uint64
	LogTime time.Duration
	Now     time.Time
	Version int
}

// logClock is the default of App.Clock. It returns the zero time while the log has no wall clock.
func logClock(unixMs uint64, _ time.Duration) time.Time {
	if unixMs == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(unixMs)).UTC()
}

// New returns an application whose state has type S.
func New[S any](name string) *App {
	a := &App{Name: name, CompareInterval: defaultCompareInterval, Clock: logClock}
	a.OnPanic = func(any) {}
	a.newState = func() any { return new(S) }
	a.stateType, a.stateErr = exact.For[S]()
	return a
}

// NewOperation returns a new operation. The caller must set its Do field. NewOperation fails if a
// value of type In cannot be encoded for the log.
func NewOperation[In, Out any](name string, read bool) (*Operation, error) {
	return newOperation(name, read, reflect.TypeFor[In](), reflect.TypeFor[Out]())
}

func newOperation(name string, read bool, in, out reflect.Type) (*Operation, error) {
	input, err := exact.Of(in)
	if err != nil {
		return nil, err
	}
	return &Operation{
		Name: name, Read: read, In: in, Out: out,
		input: input, shape: input.Shape().String(), hasOwnEncoding: input.HasOwnEncoding(),
		dependsOnDialect: jsonvalue.DependsOnDialect(out),
	}, nil
}

// Version returns the highest version that this release declares.
func (a *App) Version() int { return max(1, a.Since) + len(a.Upgrades) }

// Operation returns the operation with the given name, or nil.
func (a *App) Operation(name string) *Operation {
	for _, o := range a.Operations {
		if o.Name == name {
			return o
		}
	}
	return nil
}

// Handle is embedded in drystone.App, and holds its internal App. Handle has no exported fields or
// methods, so it adds nothing to the public API.
type Handle struct{ app App }

func (h *Handle) unwrap() *App { return &h.app }

// Of returns the App inside a *drystone.App, which embeds a Handle.
func Of(public interface{ unwrap() *App }) *App { return public.unwrap() }
