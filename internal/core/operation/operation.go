// Package operation declares the reads and writes of a replicated state machine. Each operation is
// declared once. The rest is derived from that declaration: its encoding in the log, its dispatch,
// its HTTP route and entry in openapi.json, its subcommand, and the simulator's random calls.
package operation

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Argument is the input of an operation. It is a pointer to a struct.
type Argument interface {
	// Record encodes or decodes the struct's fields in order. Old logs must stay readable, so the
	// encoding can never change, except by a codec.Record.Tail that waits for a cluster version.
	Record(*codec.Record)
	// Fields returns the inputs that callers may set, in the order in which they are documented.
	Fields() []Field
}

// Operation is a read or a write on a state of type S, with a reply of type R.
type Operation[S, R any] struct {
	Description
	// Kind is the first byte of the operation's encoding, and must never change. Writes and reads are
	// numbered separately, each from 1.
	Kind byte

	defaults any                     // the argument with its default values
	point    func(any) Argument      // copies an argument struct, and returns a pointer to the copy
	value    func(Argument) any      // returns the struct that an Argument points to
	reset    func(Argument)          // gives an argument the default values
	ready    func(*S, Argument) bool // nil if the operation never blocks
	do       func(*S, *statemachine.Context, Argument) R
	doInto   func(*S, *statemachine.Context, Argument, *R)
}

// argument constrains a type parameter to be *In and to implement Argument.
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
		reset: func(a Argument) { *a.(P) = defaults },
		do:    func(s *S, ctx *statemachine.Context, a Argument) R { return do(s, ctx, *a.(P)) },
	}
	o.doInto = func(s *S, ctx *statemachine.Context, a Argument, r *R) { *r = do(s, ctx, *a.(P)) }
	o.Names = o.names
	if _, ok := o.New().(narrower); ok {
		o.Narrow = o.narrow
	}
	return o
}

// narrower is an argument that lists names, and can be limited to those with a prefix.
type narrower interface{ Narrow(prefix string) }

// narrow implements Description.Narrow.
func (o *Operation[S, R]) narrow(encoded []byte, prefix string) []byte {
	a, err := o.Decode(encoded)
	if err != nil {
		return encoded
	}
	a.(narrower).Narrow(prefix)
	return o.Encode(AppendDatabase(nil, DatabaseOf(encoded)), a)
}

// NarrowLists limits the lists of an argument, if it has any, to a prefix.
func NarrowLists(a Argument, prefix string) {
	if n, ok := a.(narrower); ok {
		n.Narrow(prefix)
	}
}

// names returns the object names that an encoded command or query touches (Description.Names).
func (o *Operation[S, R]) names(encoded []byte) []string {
	a, err := o.Decode(encoded)
	if err != nil {
		return []string{""} // "" stands for all names, so a caller limited to a prefix is denied
	}
	return Names(a)
}

// WriteWhen declares a blocking write, such as a pop. Its callers may wait until the function ready
// returns true.
func WriteWhen[S, In, R any, P argument[In]](
	kind byte, ready func(*S, In) bool, do func(*S, *statemachine.Context, In) R,
	defaults In, d Description,
) *Operation[S, R] {
	o := Write[S, In, R, P](kind, do, defaults, d)
	o.Waits = true
	o.ready = func(s *S, a Argument) bool { return ready(s, *a.(P)) }
	return o
}

// Read declares an operation that does not change the state. Several reads may share one kind and
// argument type, and differ only in their defaults and reply fields.
func Read[S, In, R any, P argument[In]](
	kind byte, do func(*S, *statemachine.Context, In) R, defaults In, d Description,
) *Operation[S, R] {
	o := Write[S, In, R, P](kind, do, defaults, d)
	o.Read = true
	return o
}

// New returns a new argument that holds the default values.
func (o *Operation[S, R]) New() Argument { return o.point(o.defaults) }

// Reset gives an argument the default values.
func (o *Operation[S, R]) Reset(a Argument) { o.reset(a) }

// Argument returns an argument that points to a copy of a struct.
func (o *Operation[S, R]) Argument(value any) Argument { return o.point(value) }

// Value returns the struct that an argument points to.
func (o *Operation[S, R]) Value(a Argument) any { return o.value(a) }

// Encode appends the operation's kind byte and the encoded argument to dst.
func (o *Operation[S, R]) Encode(dst []byte, a Argument) []byte {
	return codec.Encode(append(dst, o.Kind), a)
}

// Decode returns the argument in an encoded command or query. Byte slices in the argument alias
// encoded. o must be the result of Set.Write or Set.Read for the same bytes. If o is nil, because
// the kind is unknown, Decode returns an error.
func (o *Operation[S, R]) Decode(encoded []byte) (Argument, error) {
	if o == nil {
		return nil, codec.ErrMalformed
	}
	a := o.New()
	return a, codec.Decode(argumentOf(encoded), a)
}

// Do executes the operation on the state s.
func (o *Operation[S, R]) Do(s *S, ctx *statemachine.Context, a Argument) R {
	return o.do(s, ctx, a)
}

// DoInto is like Do, but copies a large reply less often. r escapes to the heap.
func (o *Operation[S, R]) DoInto(s *S, ctx *statemachine.Context, a Argument, r *R) {
	o.doInto(s, ctx, a, r)
}

// DoValue is like Do, but takes the argument's struct.
func (o *Operation[S, R]) DoValue(s *S, ctx *statemachine.Context, argument any) R {
	return o.do(s, ctx, o.point(argument))
}

// MayWait reports whether the operation can block, which means that WriteWhen declared it.
func (o *Operation[S, R]) MayWait() bool { return o.ready != nil }

// MustWait reports whether the operation would block in the state s, because its ready function
// returns false. It does not change the state.
func (o *Operation[S, R]) MustWait(s *S, a Argument) bool { return o.MayWait() && !o.ready(s, a) }
