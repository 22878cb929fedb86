package exact

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Decoder gives the encoding of one value, front to back. After the first failure all that it gives
// is zero.
type Decoder struct {
	source
	depth
	named    []named
	stream   bool // fields are named where they come first
	met      []met
	extended bool                      // see Frozen.Legacy
	zones    map[string]*time.Location // by name

	rounds bool         // see Type.DecodeRounding
	empty  map[int]bool // the indexes in met of the pointers whose target was zero
	losses int          // how many values were read back as zero, although they were not zero
	fault  fault
}

// named is a field that was named. Each struct type of the writer names its own fields.
type named struct {
	text string
	of   *Type // the first struct that had it; nil: nothing had it yet
	*field
}

// source is a *codec.Decoder or a *codec.Reader.
type source interface {
	Byte() byte
	Uint64() uint64
	Uvarint() uint64
	Bytes() []byte
	String() string
	Err() error
	Fail(error)
	End() error
}

func newStreamDecoder(from io.Reader) *Decoder {
	return &Decoder{source: codec.NewReader(from), stream: true}
}

// malformed fails with an error that does not depend on the reader's types: the writer could not
// read these bytes either. A replay skips such a command, so data that another type could read must
// go to mismatch instead.
func (d *Decoder) malformed() { d.Fail(codec.ErrMalformed) }

// mismatch fails with an ErrLacks: the data is sound, but the reader's type cannot hold it.
func (d *Decoder) mismatch(format string, args ...any) {
	d.reject(lacking(fmt.Sprintf(format, args...)))
}

// reject fails with an error about one value. The error of finish then names the value's field.
func (d *Decoder) reject(err error) {
	if d.Err() == nil {
		d.Fail(err)
		d.fault.cause = err
	}
}

// finish reads the end of the data, and returns the first failure.
func (d *Decoder) finish() error { return d.fault.explain(d.End()) }

// object reads a struct. Its fields stand in order, and none of them is zero: there is one encoding
// of each value.
func (d *Decoder) object(t *Type, p unsafe.Pointer) {
	last := -1
	for d.Err() == nil {
		n := d.Uvarint()
		if n == 0 {
			return
		}
		f := d.field(t, n)
		if f == nil {
			return
		}
		at, losses := unsafe.Add(p, f.offset), d.losses
		f.decode(d, at)
		if f.at <= last {
			d.malformed()
		}
		// A type with its own encoding may read a value back as zero. A snapshot must open anyway.
		if !d.stream && d.Err() == nil && f.zero(at) {
			d.refuseZero(f, d.losses > losses)
		}
		d.fault.leave(f)
		last = f.at
	}
}

// refuseZero fails for a stored field that was read as zero. isLost reports whether a type with its
// own encoding has read a value in it back as zero, which the writer's release did too.
func (d *Decoder) refuseZero(f *field, isLost bool) {
	if strings.HasPrefix(f.kind, kindList) && f.of.Kind() == reflect.Array && !isLost {
		d.mismatch("the stored value is a slice, but %s is an array", f.of)
		return
	}
	d.malformed()
}

// field finds the field of a type that has the n-th name, from 1. It has failed if it returns nil.
func (d *Decoder) field(t *Type, n uint64) *field {
	if d.stream && n == uint64(len(d.named))+1 {
		d.named = append(d.named, named{text: d.String()})
	}
	if n > uint64(len(d.named)) {
		d.malformed()
		return nil
	}
	name := &d.named[n-1]
	if name.of == nil {
		if n > 1 && d.named[n-2].of == nil {
			d.malformed() // they are numbered as they come
		}
		name.of = t
		name.field = t.field(name.text)
	}
	f := name.field
	if name.of != t { // the writer had one struct type where the reader has several
		f = t.field(name.text)
	}
	if f == nil {
		d.reject(t.lacks(name.text))
	}
	return f
}

func (t *Type) field(text string) *field {
	for _, f := range t.fields {
		if f.text == text {
			return f
		}
	}
	return nil
}

// ErrLacks means that a type cannot hold the data, which was written from another type. For
// example, the data has a field that the type lacks, or a number that is too large for it.
var ErrLacks = errors.New("the stored data has a field that the type lacks")

// lacking is an ErrLacks in words.
type lacking string

func (l lacking) Error() string { return string(l) }

// Is says what it is.
func (l lacking) Is(target error) bool { return target == ErrLacks }

// lacks says why data with this field is not for this type.
func (t *Type) lacks(text string) error {
	name, kind, _ := strings.Cut(text, " ")
	for _, f := range t.fields {
		if f.name == name && isPart(f.of) {
			of := fmt.Sprintf("the field %s of %s", name, t.of)
			if t.of.NumField() == 1 {
				of = "a " + t.of.String() // people do not know its field
			}
			return lacking(of + " has a different key or value type in the stored data. These types " +
				"cannot change, and a key cannot gain fields: keep this Map as it was, add a second one " +
				"to the state, and fill it in an upgrade")
		}
		if f.name == name {
			return lacking(fmt.Sprintf("the field %s of %s is stored as %s, but is now %s", name, t.of,
				words(kind), words(f.kind)))
		}
	}
	return lacking(fmt.Sprintf("the stored data has a field %s (%s) that %s does not have",
		name, words(kind), t.of))
}

// markEmpty records that the target of the pointer d.met[index] is zero.
func (d *Decoder) markEmpty(index int) {
	if d.empty == nil {
		d.empty = map[int]bool{}
	}
	d.empty[index] = true
}

// reference reads what Encoder.reference wrote, and returns it. It calls first where a value
// follows, which must add the reference to d.met before it reads the value.
func (d *Decoder) reference(of *Type, table bool, first func() unsafe.Pointer) unsafe.Pointer {
	switch n := d.Uvarint(); {
	case n == 0:
	case n == 1:
		return first()
	case n-2 >= uint64(len(d.met)) || d.met[n-2].table != table || d.met[n-2].kind != of.kind:
		d.malformed()
	case d.met[n-2].Type == of:
		return d.met[n-2].at
	case d.empty[int(n-2)]:
		// Go gives all values without a size one address, so pointers to an empty struct are shared
		// by accident. A later release may give each of them its own type.
		return of.make()
	default:
		d.mismatch("the stored value is shared with another field, which now has the type %s, and "+
			"not %s", d.met[n-2].of, of.of)
	}
	return nil
}
