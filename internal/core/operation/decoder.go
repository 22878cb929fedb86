package operation

import "github.com/drystone-store/drystone/internal/base/codec"

// Decoder decodes the arguments of one command or query after another, in memory that it reuses.
// The zero value is ready. It is not safe for concurrent use.
type Decoder[S, R any] struct {
	scratch   codec.Scratch
	arguments []Argument       // by Operation.slot; each is allocated at its first use
	current   *Operation[S, R] // the operation of the last Decode; nil after Release
}

// Decode is like Operation.Decode, but the argument is valid only until Release, which the caller
// must call before the next Decode. The argument's strings stay valid, but share their memory with
// other decoded strings: see codec.Strings.
func (d *Decoder[S, R]) Decode(o *Operation[S, R], encoded []byte) (Argument, error) {
	if o == nil {
		return nil, codec.ErrMalformed
	}
	slot := o.slot()
	for len(d.arguments) <= slot {
		d.arguments = append(d.arguments, nil)
	}
	if d.arguments[slot] == nil {
		d.arguments[slot] = o.New()
	}
	d.current = o
	return d.arguments[slot], d.scratch.Decode(argumentOf(encoded), d.arguments[slot])
}

// Release resets the last argument, so that it does not keep the encoded bytes in memory.
func (d *Decoder[S, R]) Release() {
	if o := d.current; o != nil {
		o.reset(d.arguments[o.slot()])
		d.current = nil
		d.scratch.Release()
	}
}

// slot returns the operation's index in Decoder.arguments. Each kind has two indexes, because a
// read and a write may have the same kind number.
func (o *Operation[S, R]) slot() int {
	if o.Read {
		return 2*int(o.Kind) + 1
	}
	return 2 * int(o.Kind)
}
