package drystone

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/stablejson"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Operation is a declared operation with input type In and result type Out. [Write], [Read],
// [WriteWhen] and [ReadWhen] return one.
//
// Inputs and results travel as JSON, so their strings must be valid UTF-8. Declaring an operation
// panics if In or Out has no JSON encoding, if In cannot be saved in the log, if its function is
// nil, or if its name is already taken or breaks the naming rules described at [New].
//
// Inputs and results are copies. An operation may keep its input in the state, and may return a
// part of the state, which is encoded before the next write.
//
// # Inputs and results
//
// A caller passes the fields of a struct as a JSON object, as flags on the command line, or, for a
// read, as URL parameters. A read whose input is not a struct takes the URL parameter "value". The
// argument - makes the command line read the whole input from standard input. If a field has the
// name of a global flag, such as key or timeout, put the global flag before the command's name.
//
//   - A field that the caller omits is zero, or nil if it is a pointer.
//   - A slice is comma-separated in a flag or URL parameter. In a result, a nil slice is [].
//   - A time.Duration is a string such as "1h30m" or "2d", and never a JSON number. In a flag, a
//     bare number means seconds.
//   - A time.Time is a string such as "2030-12-31T19:30+01:00", in UTC if it has no zone.
//   - A json.RawMessage is any JSON. In a flag or URL parameter, a word that is not valid JSON
//     becomes a string.
//   - A type may encode and decode itself with the methods that encoding/json calls, such as
//     MarshalJSONTo and UnmarshalJSONFrom. They must be deterministic. [Operation.Call] fails if a
//     type has a method for only one direction, and would therefore misread its value.
//
// The JSON of an input may have 6 times the setting max-value-bytes plus 64 KiB, about 6 MiB by
// default. Single fields have no limit of their own. If a result is not valid UTF-8 or has no JSON
// encoding, like NaN, a read fails, and a write is rolled back as if it had panicked.
type Operation[In, Out any] struct {
	declared *application.Operation

	inputCheck, resultCheck jsonvalue.RoundTripCheck
}

// None is the type of an absent input or result. Its value is nil.
type None *struct{}

// Caller sends calls of operations to a cluster. It is implemented by [*Node] for a node in this
// process, and by [*client.Client] and [*client.Session] for remote nodes. Both methods send in as
// JSON, and decode the result into out unless out is nil.
//
// [Operation.Call] is type-checked, and omits nil fields. A program that does not import the
// operations calls the client's Write and Read, which use encoding/json. It needs a
// [client.Duration] where the service has a time.Duration, and the tag omitzero on a
// json.RawMessage that should not be sent as null.
type Caller interface {
	Write(ctx context.Context, operation string, in, out any) error
	Read(ctx context.Context, operation string, in, out any) error
}

// Write declares an operation that changes the state.
//
// do runs on every node, so it must be deterministic: it may depend on the state, the [Context] and
// its input, but not on the clock, random numbers, the iteration order of a Go map or any I/O.
//
// If do returns an error, it must have left the state unchanged, and the caller receives the error:
// see [Error]. A node does not undo a change that precedes an error. The command dev and package
// drystonetest report that mistake. If do panics, its changes are rolled back, and the caller
// receives [ErrPanicked].
//
// The check for a change before an error copies the state. It skips writes if that takes over a
// tenth of the time, and skips a state of more than 4 MiB that has [App.Snapshot].
func Write[S, In, Out any](
	a *App[S], name string, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, false, nil, do)
}

// Read declares an operation that does not change the state. do runs only on the node that receives
// the call, and by default sees every write that was acknowledged before the call began.
//
// The node's writes wait while do runs. A read that takes more than half of the caller's timeout
// may run several times, and fail with the code "no_leader".
func Read[S, In, Out any](
	a *App[S], name string, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, true, nil, do)
}

// WriteWhen is like [Write], but a call blocks until ready returns true.
//
// A call waits until its context's deadline, or for the caller's timeout (10 seconds by default) if
// the context has none. It then fails with [ErrNotReady]. Each node serves its waiting calls in the
// order of their arrival. Every node calls ready again when it executes the operation, so ready
// must be deterministic, too. Over HTTP, the timeout is at most a minute.
//
// ready may run after each write, for each waiting call, so it must be fast. It sees no clock: keep
// items that are not due yet in a separate field, and let [App.Timer] move them. Return true for an
// invalid input, so that do refuses it at once.
//
// A call fails with [ErrUnknown] if it is canceled, if its node dies, or if the cluster is slow at
// the deadline. It may then have been applied, and may for example have taken a job. Timeouts of
// seconds, not milliseconds, make that rare.
func WriteWhen[S, In, Out any](
	a *App[S], name string, ready func(*S, In) bool, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, false, ready, do)
}

// ReadWhen is like [Read], but a call blocks until ready returns true, as with [WriteWhen].
func ReadWhen[S, In, Out any](
	a *App[S], name string, ready func(*S, In) bool, do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	return declare(a, name, true, ready, do)
}

// Name returns the name that the operation was declared with.
func (o *Operation[In, Out]) Name() string { return o.declared.Name }

// Help sets the operation's summary for --help and openapi.json, such as "Adds to the count", and
// returns o. To document the fields of the input, tag them: `help:"number of jobs" example:"3"`.
func (o *Operation[In, Out]) Help(text string) *Operation[In, Out] {
	o.declared.Help = text
	return o
}

// Frees marks a write that removes data and adds none, such as a delete, and returns o. Call it
// before the node starts.
//
// When the saved state has reached the setting max_data_bytes, or a node's disk or heap is full,
// only writes with this mark are accepted; the others fail with the code "no_space". Without such a
// write, a full service cannot make room for itself. The mark is not checked: a marked write that
// adds data can exhaust the nodes' memory.
func (o *Operation[In, Out]) Frees() *Operation[In, Out] {
	o.declared.Frees = true
	return o
}

// Call calls the operation through a node or a client, and returns its result. A non-nil error is
// an [*Error].
func (o *Operation[In, Out]) Call(ctx context.Context, through Caller, in In) (out Out, err error) {
	call := through.Write
	if o.declared.Read {
		call = through.Read
	}
	input, err := jsonvalue.WriteInput(&in)
	if err == nil {
		err = o.inputCheck.Sent(&in)
	}
	if err != nil {
		return out, &Error{
			Status: 400, Code: "bad_request", Title: "The input cannot be sent", Next: "Fix the input.",
			Detail:  fmt.Sprintf("The input of %s cannot be encoded as JSON: %v.", o.Name(), err),
			Outcome: client.OutcomeNotApplied, RetrySafe: true,
		}
	}
	r := result[Out]{check: o.resultCheck}
	err = call(ctx, o.Name(), json.RawMessage(input), &r)
	return r.value, err
}

// result decodes an operation's result from a node's JSON, in which a time.Duration is a string.
type result[Out any] struct {
	value Out
	check jsonvalue.RoundTripCheck
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *result[Out]) UnmarshalJSON(data []byte) error {
	if err := jsonvalue.ReadResult(data, &r.value); err != nil {
		return err
	}
	if err := r.check.Received(&r.value); err != nil {
		r.value = *new(Out)
		return err
	}
	return nil
}

// declare checks an operation and adds it to a. ready is nil if its calls never block.
func declare[S, In, Out any](
	a *App[S], name string, read bool, ready func(*S, In) bool,
	do func(*S, *Context, In) (Out, error),
) *Operation[In, Out] {
	app := application.Of(a)
	mustBeValidName("operation", name)
	if app.Operation(name) != nil {
		panic("drystone: duplicate operation name " + name)
	}
	if do == nil {
		panic("drystone: the function of operation " + name + " is nil")
	}
	o, err := application.NewOperation[In, Out](name, read)
	if err != nil {
		panic(fmt.Sprintf("drystone: the input of operation %s: %v", name, err))
	}
	mustHaveJSON("the input of "+name, new(In))
	mustHaveJSON("the result of "+name, new(Out))
	jsonvalue.InputSchema(o.In) // panics if an example tag is invalid
	o.Refuse = newRefusal
	o.Do = func(s any, c application.Context, in any) (any, *operation.Refusal) {
		out, err := do(s.(*S), newContext(c), *in.(*In))
		return &out, newRefusal(err)
	}
	if ready != nil {
		o.Ready = func(s, in any) bool { return ready(s.(*S), *in.(*In)) }
	}
	app.Operations = append(app.Operations, o)
	return &Operation[In, Out]{
		declared:    o,
		inputCheck:  jsonvalue.NewRoundTripCheck(stablejson.Input, o.In),
		resultCheck: jsonvalue.NewRoundTripCheck(stablejson.Current, o.Out),
	}
}

// mustHaveJSON panics if the type that zero points to cannot be encoded as JSON and decoded again,
// or contains a struct none of whose fields JSON would encode. subject names the type's role in the
// message.
func mustHaveJSON(subject string, zero any) {
	var unsupported *json.UnsupportedTypeError
	func() {
		defer func() { _ = recover() }() // a MarshalJSON method may panic on the zero value
		_, err := stablejson.Current.Marshal(zero)
		errors.As(err, &unsupported)
	}()
	if unsupported != nil {
		panic(fmt.Sprintf("drystone: %s cannot be sent: JSON does not support the type %s", subject,
			unsupported.Type))
	}
	if f, found := jsonvalue.MisreadField(reflect.TypeOf(zero).Elem()); found {
		panic(fmt.Sprintf("drystone: %s cannot be sent: Go 1.26 ignores a part of the tag `%s` of the "+
			"field %s, but this release of Go does not. Remove the options that Go 1.26 lacks, and a "+
			"name with quotes or symbols", subject, f.Tag, f.Name))
	}
	if opaque := jsonvalue.Mute(reflect.TypeOf(zero).Elem()); opaque != nil {
		panic(fmt.Sprintf("drystone: %s cannot be sent: %s has no fields that JSON encodes. Export its "+
			"fields; in place of a drystone.Map, send a slice or a Go map", subject, opaque))
	}
}
