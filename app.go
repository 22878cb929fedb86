package drystone

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/exact"
	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// App is a state of type S, and the operations on it. Each node of a cluster has a copy of the
// state, and does the same writes in the same order, so all copies are equal.
//
// Everything is declared before Main or Start. Whatever is wrong with a declaration panics there
// and then, for it is a mistake in the program. A name that a command or a route of every node has,
// such as status, panics in Main or Start.
type App[S any] struct {
	name       string
	help       string
	state      *exact.Type     // nil: it can only be saved in a way of its own,
	unfit      error           // for this reason
	operations []*operation[S] // in the order of their declaration
	timer      func(*S, *Context) time.Duration
	since      int // the first version that this release knows; 0: 1
	upgrades   []upgrade[S]
	freeze     func(*S) io.WriterTo
	restore    func(*S, io.Reader) error
	hash       func(*S) uint64
	workers    []func(context.Context, *Node) error
	reckless   bool          // what panics is not undone, for tests
	compares   time.Duration // how often nodes compare their states
}

type upgrade[S any] struct {
	version int
	change  func(*S, *Context)
}

// New returns an application without operations. name is that of its program: "counter" has the
// commands `counter dev` and `counter add 5`.
//
// S is any plain Go type: numbers, texts, slices, maps, pointers and structs of them, also with
// fields that are not exported. If a part of S cannot be saved, Main and Start panic, and name the
// field, unless there is a Snapshot. Put what grows large into Maps: a snapshot copies all other
// parts while writes wait.
func New[S any](name string) *App[S] {
	mustName("the application", name)
	state, err := exact.For[S]()
	return &App[S]{name: name, state: state, unfit: err, compares: compareEvery}
}

// Help sets what the program says of itself at the top of --help, and returns the application.
func (a *App[S]) Help(text string) *App[S] {
	a.help = text
	return a
}

// mustSave panics if nobody knows how to save the state.
func (a *App[S]) mustSave() {
	if a.unfit != nil && a.freeze == nil {
		panic("drystone: " + a.unfit.Error())
	}
}

var namePattern = regexp.MustCompile(`^[a-z][a-z0-9]*([-_][a-z0-9]+)*$`)

func mustName(what, name string) {
	if !namePattern.MatchString(name) {
		panic(fmt.Sprintf("drystone: %s is named %q; names are small letters and digits, with - or _ "+
			"between them", what, name))
	}
}

// Timer sets what happens as time passes: leases that end, values that expire. do does what is due
// by Context.LogTime, and returns how long it is until something is due next; 0: nothing will be.
// So it must also do what is due exactly now. It reads that from the state, so timers survive
// restarts. It runs when something is due, before any later write, and after each write. If a later
// release is the first with a timer, it begins once all members run that.
func (a *App[S]) Timer(do func(*S, *Context) time.Duration) { a.timer = do }

// Upgrade changes the state for a later release, once, when all members run a program that knows
// that version. Versions count from 2. From then on Context.Version is at least that, so operations
// can rely on the change. change may be nil: then only the version rises. A new cluster runs all
// upgrades before its first operation.
func (a *App[S]) Upgrade(version int, change func(*S, *Context)) {
	if last := a.version(); version != last+1 {
		panic(fmt.Sprintf("drystone: the next upgrade is to version %d, not %d", last+1, version))
	}
	a.upgrades = append(a.upgrades, upgrade[S]{version, change})
}

// Since says that this release knows nothing from before a version: it has neither the upgrades up
// to that one, nor what operations did before it. A new cluster begins with that version. A node
// with older data in its log or snapshot stops, and says what to do. Call it before Upgrade.
func (a *App[S]) Since(version int) {
	if a.since = version; version < 1 || len(a.upgrades) > 0 {
		panic("drystone: Since takes a version from 1 on, and comes before the upgrades")
	}
}

// version is the highest that this release knows.
func (a *App[S]) version() int { return max(1, a.since) + len(a.upgrades) }

// Snapshot replaces the way in which the state is saved. freeze returns the state as it is now, and
// should take no longer for a large one. It is written by another goroutine while writes go on.
// restore reads it to its end, into a new state.
func (a *App[S]) Snapshot(freeze func(*S) io.WriterTo, restore func(*S, io.Reader) error) {
	a.freeze, a.restore = freeze, restore
}

// Hash replaces the way in which nodes compare their states. It runs after each entry of the log,
// so it must be quick. Without it, and without Snapshot, they compare their whole states every half
// a minute, or more rarely if that takes long; with Snapshot alone, the results of all writes. A
// release with another hash, or the first one with any or with Snapshot, must have one more
// version: see Upgrade.
func (a *App[S]) Hash(of func(*S) uint64) { a.hash = of }

// Go runs a worker beside each node, for effects outside of the state: it takes work with
// operations, does it, and says so with others. The context ends when the node stops. An error ends
// the node.
func (a *App[S]) Go(worker func(context.Context, *Node) error) {
	a.workers = append(a.workers, worker)
}

// Operation is one that was declared. Call calls it with types.
type Operation[In, Out any] struct {
	name string
	read bool
	help *string // of its declaration
}

// Name returns the name that it was declared with.
func (o *Operation[In, Out]) Name() string { return o.name }

// Help sets what the command line and openapi.json say of the operation, such as "Adds to the
// count", and returns the operation. Fields of its input may have tags:
// `help:"how many jobs" example:"3"`.
func (o *Operation[In, Out]) Help(text string) *Operation[In, Out] {
	*o.help = text
	return o
}

// Caller is what operations are called through: a *Node in this process, or a *client.Client or
// *client.Session anywhere else.
type Caller interface {
	Write(ctx context.Context, operation string, in, out any) error
	Read(ctx context.Context, operation string, in, out any) error
}

// Call calls the operation. Its error is an *Error.
func (o *Operation[In, Out]) Call(ctx context.Context, through Caller, in In) (out Out, err error) {
	call := through.Write
	if o.read {
		call = through.Read
	}
	text, err := jsonvalue.WriteInput(&in)
	if err != nil {
		return out, &Error{
			Status: 400, Code: "bad_request", Title: "The input cannot be sent", Next: "Mend the input.",
			Detail:  fmt.Sprintf("The input of %s cannot be sent as JSON: %v.", o.name, err),
			Outcome: client.OutcomeNotApplied, RetrySafe: true,
		}
	}
	var answer answer[Out]
	err = call(ctx, o.name, json.RawMessage(text), &answer)
	return answer.value, err
}

// Write declares an operation that changes the state. It runs on every node, and must do the same
// on each: no clock, no random numbers, no order of a Go map, nothing from outside but ctx and in.
// An error is its answer, and then it must have changed nothing: an *Error with a status from 400
// on, in place of which others become 409, or any other error, whose code is "refused".
func Write[S, In, Out any](
	a *App[S], name string, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, false, nil, do)
}

// Read declares an operation that changes nothing. It runs on the node that was asked.
func Read[S, In, Out any](
	a *App[S], name string, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, true, nil, do)
}

// WriteWhen is Write for an operation whose callers wait until ready says that there is something
// for them: as long as their context allows, or for their timeout (10 seconds) if that has no
// deadline. Then they get ErrNotReady. First come, first served, on each node. The nodes ask ready
// when they execute the operation, too, so it must say the same on each.
func WriteWhen[S, In, Out any](
	a *App[S], name string, ready func(*S, In) bool, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, false, ready, do)
}

// ReadWhen is Read for an operation whose callers wait until ready says that there is something for
// them, as those of WriteWhen do.
func ReadWhen[S, In, Out any](
	a *App[S], name string, ready func(*S, In) bool, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, true, ready, do)
}

func declare[S, In, Out any](
	a *App[S], name string, read bool, ready func(*S, In) bool,
	do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	mustName("an operation", name)
	if a.operation(name) != nil {
		panic("drystone: two operations are named " + name)
	}
	if do == nil {
		panic("drystone: the operation " + name + " has no function")
	}
	input, err := exact.For[In]()
	if err != nil {
		panic(fmt.Sprintf("drystone: the input of %s: %v", name, err))
	}
	mustSend("the input of "+name, new(In))
	mustSend("the result of "+name, new(Out))
	jsonvalue.Schema(reflect.TypeFor[In]()) // it panics at a wrong example
	o := &operation[S]{
		name: name, read: read, input: input, in: reflect.TypeFor[In](), out: reflect.TypeFor[Out](),
	}
	o.do = func(s *S, ctx *Context, in any) (any, error) {
		out, err := do(s, ctx, *in.(*In))
		return &out, err
	}
	o.result = func(reply []byte) (any, error) {
		text, refused := answerOf(reply)
		if refused != nil {
			return nil, &Error{
				Status: refused.Status, Code: refused.Code, Title: refused.Title, Detail: refused.Detail,
				Next: refused.Next, Refused: refused.Own, Outcome: client.OutcomeNotApplied, RetrySafe: true,
			}
		}
		out := new(Out)
		return out, jsonvalue.ReadResult(text, out)
	}
	if ready != nil {
		o.ready = func(s *S, in any) bool { return ready(s, *in.(*In)) }
	}
	a.operations = append(a.operations, o)
	return &Operation[In, Out]{name: name, read: read, help: &o.help}
}

// mustSend panics if JSON has no form for a type.
func mustSend(what string, zero any) {
	var unfit *json.UnsupportedTypeError
	func() {
		defer func() { _ = recover() }() // a type that writes itself may not like to be zero
		_, err := json.Marshal(zero)
		errors.As(err, &unfit)
	}()
	if unfit != nil {
		panic(fmt.Sprintf("drystone: %s cannot be sent: JSON has no form for %s", what, unfit.Type))
	}
	if mute := jsonvalue.Mute(reflect.TypeOf(zero).Elem()); mute != nil {
		panic(fmt.Sprintf("drystone: %s cannot be sent: JSON has no field of %s. Names of fields begin "+
			"with capital letters, and a Map is sent as a slice or a Go map of what is wanted", what, mute))
	}
}

// operation is one of an application, without its types.
type operation[S any] struct {
	name    string
	read    bool
	help    string
	input   *exact.Type
	in, out reflect.Type
	ready   func(s *S, in any) bool // nil: its callers never wait
	do      func(s *S, ctx *Context, in any) (out any, err error)
	result  func(reply []byte) (out any, err error) // reads what do returned
}

func (a *App[S]) operation(name string) *operation[S] {
	for _, o := range a.operations {
		if o.name == name {
			return o
		}
	}
	return nil
}

// answer reads a result as nodes write it.
type answer[Out any] struct{ value Out }

// UnmarshalJSON reads it.
func (a *answer[Out]) UnmarshalJSON(text []byte) error {
	return jsonvalue.ReadResult(text, &a.value)
}

// refusalOf is the answer that an operation's error makes.
func refusalOf(err error) *Error {
	var e *Error
	if !errors.As(err, &e) {
		return &Error{Status: 409, Code: "refused", Title: "The application refused", Detail: err.Error()}
	}
	refused := *e
	if error(e) != err && e.Detail == "" { // it is within one that says more
		refused.Detail = strings.ReplaceAll(err.Error(), e.Error(), cmp.Or(e.Title, e.Code)) + "."
	}
	if refused.Status < 400 || refused.Status > 599 {
		refused.Status = 409
	}
	if refused.Code == "" {
		refused.Code = "refused"
	}
	if refused.Title == "" {
		refused.Title = "The application refused"
	}
	return &refused
}
