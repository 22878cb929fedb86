package exact

import (
	"errors"
	"fmt"
	"io"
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
}

// named is a field that was named. Each struct names its own fields.
type named struct {
	text string
	of   *Type // nil: nothing had it yet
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

func (d *Decoder) malformed() { d.Fail(codec.ErrMalformed) }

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
		at := unsafe.Add(p, f.offset)
		f.decode(d, at)
		// A type with its own encoding may read a value back as zero. A snapshot must open anyway.
		if f.at <= last || !d.stream && d.Err() == nil && f.zero(at) {
			d.malformed()
		}
		last = f.at
	}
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
		name.of, name.field = t, t.field(name.text)
		if name.field == nil && d.Err() == nil {
			d.Fail(t.lacks(name.text))
		}
	}
	if name.of != t {
		d.malformed()
		return nil
	}
	return name.field
}

func (t *Type) field(text string) *field {
	for _, f := range t.fields {
		if f.text == text {
			return f
		}
	}
	return nil
}

// ErrLacks says that data has a field that a type does not have, or has as another kind.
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

// reference reads what Encoder.reference wrote, and returns it. It calls first where a value
// follows, which must add the reference to d.met before it reads the value.
func (d *Decoder) reference(of *Type, table bool, first func() unsafe.Pointer) unsafe.Pointer {
	switch n := d.Uvarint(); {
	case n == 0:
	case n == 1:
		return first()
	case n-2 < uint64(len(d.met)) && d.met[n-2].Type == of && d.met[n-2].table == table:
		return d.met[n-2].at
	default:
		d.malformed()
	}
	return nil
}
