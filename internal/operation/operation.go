// Package operation declares what can be done to a replicated state. Each operation is declared
// once. From the declaration come its encoding and its dispatch in the log, its route and the
// route's part of openapi.json, its command, and a random caller in the simulator.
package operation

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Argument is what an operation is asked for with: a pointer to a struct.
type Argument interface {
	// Record names the fields of the encoding, in their order. The log holds it for ever: what is new
	// takes another operation.
	Record(*codec.Record)
	// Fields are what callers may say, in the order in which they are told of it.
	Fields() []Field
}

// Operation is one thing that can be done to a state of type S, which answers with an R.
type Operation[S, R any] struct {
	Description
	Kind byte // begins its encoding for ever; writes and reads count apart, from 1

	defaults any // the argument with its default values
	point    func(any) Argument
	value    func(Argument) any
	ready    func(*S, Argument) bool // nil: it never waits
	do       func(*S, *statemachine.Context, Argument) R
}

// argument is a pointer to an In.
type argument[In any] interface {
	*In
	Argument
}

// Write declares an operation that changes the state. Fields that a caller omits have their
// values from defaults.
func Write[S, In, R any, P argument[In]](
	kind byte, do func(*S, *statemachine.Context, In) R, defaults In, d Description,
) *Operation[S, R] {
	o := &Operation[S, R]{
		Description: d, Kind: kind, defaults: defaults,
		point: func(v any) Argument { in := v.(In); return P(&in) },
		value: func(a Argument) any { return *a.(P) },
		do:    func(s *S, ctx *statemachine.Context, a Argument) R { return do(s, ctx, *a.(P)) },
	}
	o.Names = o.names
	return o
}

// names is the Description.Names of an operation.
func (o *Operation[S, R]) names(encoded []byte) []string {
	a, err := o.Decode(encoded)
	if err != nil {
		return []string{""} // the prefix of all names, so that no restricted caller passes
	}
	return Names(a)
}

// WriteWhen declares a write whose callers may wait until ready says that there is something for
// it.
func WriteWhen[S, In, R any, P argument[In]](
	kind byte, ready func(*S, In) bool, do func(*S, *statemachine.Context, In) R,
	defaults In, d Description,
) *Operation[S, R] {
	o := Write[S, In, R, P](kind, do, defaults, d)
	o.Waits = true
	o.ready = func(s *S, a Argument) bool { return ready(s, *a.(P)) }
	return o
}

// Read declares an operation that changes nothing. Several may share a kind and its argument, and
// differ in their defaults and reply fields.
func Read[S, In, R any, P argument[In]](
	kind byte, do func(*S, *statemachine.Context, In) R, defaults In, d Description,
) *Operation[S, R] {
	o := Write[S, In, R, P](kind, do, defaults, d)
	o.Read = true
	return o
}

// New returns the argument with its default values.
func (o *Operation[S, R]) New() Argument { return o.point(o.defaults) }

// Value returns the struct that an argument points to.
func (o *Operation[S, R]) Value(a Argument) any { return o.value(a) }

// Encode appends the encoding of the operation with an argument to dst: its kind, and the argument.
func (o *Operation[S, R]) Encode(dst []byte, a Argument) []byte {
	return codec.Encode(append(dst, o.Kind), a)
}

// Decode reads the argument of an encoding that was found to be of this operation (Set.Write,
// Set.Read). Its byte slices alias the encoding. It fails for nil, which is no operation.
func (o *Operation[S, R]) Decode(encoded []byte) (Argument, error) {
	if o == nil {
		return nil, codec.ErrMalformed
	}
	a := o.New()
	return a, codec.Decode(encoded[1:], a)
}

// Do carries the operation out.
func (o *Operation[S, R]) Do(s *S, ctx *statemachine.Context, a Argument) R {
	return o.do(s, ctx, a)
}

// MayWait says whether callers may wait for it.
func (o *Operation[S, R]) MayWait() bool { return o.ready != nil }

// MustWait says whether the operation would find nothing now. It changes nothing.
func (o *Operation[S, R]) MustWait(s *S, a Argument) bool { return o.MayWait() && !o.ready(s, a) }
