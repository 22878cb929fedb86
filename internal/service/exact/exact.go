// Package exact writes down plain Go values and reads them back as they were: with unexported
// fields, with bytes that are no text, and with the difference between an empty slice and none.
// Equal values have equal encodings, on every machine.
//
// A value names its fields, so it outlives changes of its type. A field that is new is zero in old
// data. Data with a field that the type does not have, or has as another kind, is refused. It is
// never read without that field: the next writer would drop it for good. Nor is a number rounded,
// or an array padded. A Shape describes a type to another release, so that a writer can find out
// beforehand what that release would refuse.
//
// # Format
//
// In the notation of package codec, a value has its kind (bytes), a list with the name and kind of
// each field in it (bytes), the data. A struct has the number (v) and the data of each field that
// is not zero, and then 0. The state has no list: it names each field at its first occurrence.
//
// The state of a service has an extended encoding from cluster version 4 on: `+` precedes its kind.
// A Go map is written like a pointer (v: 0 for nil, 1 and the content, or the number of an earlier
// one), and number 2 is the state itself. A struct that only embeds a time is written as a time.
// `=` precedes the name of a fixed zone.
package exact

import (
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Type is how the values of a Go type are written. Its methods take pointers to such values.
type Type struct {
	of     reflect.Type
	kind   string // as it stands in the data beside the name of a field; see kinds.go
	parts  []*Type
	fields []*field // of a struct, by name
	key    *key     // of a Go map or a Part

	zero   func(unsafe.Pointer) bool
	encode func(*Encoder, unsafe.Pointer)
	decode func(*Decoder, unsafe.Pointer)
	// rows writes the content of a Go map, which it gets itself and not by its address.
	rows func(*Encoder, unsafe.Pointer)
	// vanishes reports whether a value is zero once it is read back; nil: only zero values are.
	vanishes func(unsafe.Pointer) bool
	// copied replaces what a copy made by assignment shares with its original; nil: they share
	// nothing that can change.
	copied func(*copier, unsafe.Pointer)
	// differ returns where two values differ, as a path behind them; false: nowhere.
	differ func(met *Pairs, a, b unsafe.Pointer) (path string, yes bool)
}

// field is a field of a struct.
type field struct {
	*Type
	name   string
	text   string // name and kind, as data has them
	offset uintptr
	at     int // in fields

	isHidden bool // it is the one field of a struct around a Part, which messages leave out
}

var known = struct {
	sync.Mutex
	types map[reflect.Type]*Type
}{types: map[reflect.Type]*Type{}}

// For returns how values of type T are written. It fails, and names the field, if some cannot be:
// functions, channels and interfaces.
func For[T any]() (*Type, error) { return Of(reflect.TypeFor[T]()) }

// Of is For of any type.
func Of(t reflect.Type) (*Type, error) {
	known.Lock()
	defer known.Unlock()
	b := builder{made: map[reflect.Type]*Type{}}
	made, err := b.build(t, t.String())
	if err != nil {
		return nil, err
	}
	for of, t := range b.made {
		known.types[of] = t
	}
	return made, nil
}

// Append appends the encoding of the value at p to dst. It begins with its kind and the names of
// the fields in it, see Names.
func (t *Type) Append(dst []byte, p any) []byte {
	var e, head Encoder
	t.encode(&e, pointerOf(p))
	head.buffer = dst
	head.text(t.kind)
	head.uint(uint64(len(e.named)))
	for _, f := range e.named {
		head.text(f.text)
	}
	return append(head.buffer, e.buffer...)
}

// Names returns what an encoding that Append made needs to be read: its kind, and the names and
// kinds of the fields in it.
func Names(b []byte) (kind string, fields []string, err error) {
	d := codec.NewDecoder(b)
	kind = d.String()
	for range d.Count(1) {
		fields = append(fields, d.String())
	}
	return kind, fields, d.Err()
}

// Decode reads what Append wrote into the value at p, which must be zero. Nothing aliases b.
//
// The error is codec.ErrMalformed only if the type that wrote b cannot read it either.
func (t *Type) Decode(b []byte, p any) error { return t.decodeBytes(b, p, false) }

// DecodeRounding is like Decode, but rounds a number that is too precise for a float32.
func (t *Type) DecodeRounding(b []byte, p any) error { return t.decodeBytes(b, p, true) }

func (t *Type) decodeBytes(b []byte, p any, rounds bool) error {
	from := codec.NewDecoder(b)
	d := &Decoder{source: &from, rounds: rounds}
	t.expect(d)
	for range from.Count(1) {
		d.named = append(d.named, named{text: from.String()})
	}
	t.decode(d, pointerOf(p))
	if n := len(d.named); n > 0 && d.named[n-1].of == nil {
		d.malformed() // nothing in it has that name
	}
	return d.finish()
}

// Write writes the encoding of the value at p.
func (t *Type) Write(to io.Writer, p any) (int64, error) {
	return t.write(&Encoder{to: to}, pointerOf(p))
}

func (t *Type) write(e *Encoder, p unsafe.Pointer) (int64, error) {
	if e.extended {
		e.text(extended + t.kind)
		e.met = map[met]uint64{{p, t, false}: 2}
	} else {
		e.text(t.kind)
	}
	t.encode(e, p)
	e.flush()
	return e.written, e.fault.explain(e.err)
}

// Read reads what Write wrote into the value at p, which must be zero, and from to its end.
func (t *Type) Read(from io.Reader, p any) error { return t.read(from, p, false) }

// ReadRounding is like Read, but rounds a number that is too precise for a float32.
func (t *Type) ReadRounding(from io.Reader, p any) error { return t.read(from, p, true) }

func (t *Type) read(from io.Reader, p any, rounds bool) error {
	d := newStreamDecoder(from)
	d.rounds = rounds
	t.expect(d)
	if d.extended {
		d.met = []met{{pointerOf(p), t, false}}
	}
	t.decode(d, pointerOf(p))
	return d.finish()
}

// expect reads the kind of the data, which must be that of the type.
func (t *Type) expect(d *Decoder) {
	kind := d.String()
	if d.stream {
		kind, d.extended = strings.CutPrefix(kind, extended)
	}
	if d.Err() == nil && kind != t.kind {
		d.mismatch("the stored data is %s, but %s is %s", words(kind), t.of, words(t.kind))
	}
}

// Kind is what data of the type begins with.
func (t *Type) Kind() string { return t.kind }

// Copy returns a pointer to a copy of the value at p. What is in a Map is shared between the two,
// and copied when either changes, so the time does not grow with it. Everything else is copied now.
func (t *Type) Copy(p any) any { return t.copyWith(&copier{}, pointerOf(p)).Interface() }

// Differ returns where the values at a and b differ, as in ".Jobs[3].Due"; false: they are equal.
func (t *Type) Differ(a, b any) (path string, yes bool) {
	return t.differ(&Pairs{}, pointerOf(a), pointerOf(b))
}

// Fields are the names and kinds of all fields that a value may have, at any depth, in order.
func (t *Type) Fields() []string {
	var all []string
	for _, in := range t.within() {
		for _, f := range in.fields {
			all = append(all, f.text)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// HasOwnEncoding reports whether a value may contain one that has its own encoding. Only then can
// Decode refuse what Append has written from the same type.
func (t *Type) HasOwnEncoding() bool {
	return slices.ContainsFunc(t.within(), func(in *Type) bool {
		return strings.HasPrefix(in.kind, kindOwn)
	})
}

// HasChangeableEncoding is like HasOwnEncoding, but ignores time.Time, whose encoding a release of
// the program cannot change.
func (t *Type) HasChangeableEncoding() bool {
	return slices.ContainsFunc(t.within(), func(in *Type) bool {
		return strings.HasPrefix(in.kind, kindOwn) && in.kind != kindOwn+"(time.Time)"
	})
}

// within returns t and all types that its values may contain or refer to.
func (t *Type) within() []*Type {
	all := []*Type{t}
	add := func(in *Type) {
		if !slices.Contains(all, in) {
			all = append(all, in)
		}
	}
	for i := 0; i < len(all); i++ {
		for _, f := range all[i].fields {
			add(f.Type)
		}
		for _, part := range all[i].parts {
			add(part)
		}
	}
	return all
}

// omitted reports whether a field with the value at p is left out of the encoding.
func (t *Type) omitted(p unsafe.Pointer) bool {
	if t.vanishes != nil {
		return t.vanishes(p)
	}
	return t.zero(p)
}

func pointerOf(p any) unsafe.Pointer { return reflect.ValueOf(p).UnsafePointer() }

var inUse sync.Map // *Type by reflect.Type, without the lock of known

// mustType is For a type that was found fit when the program started.
func mustType[T any]() *Type {
	t := reflect.TypeFor[T]()
	if made, ok := inUse.Load(t); ok {
		return made.(*Type)
	}
	made, err := Of(t)
	if err != nil {
		panic(err)
	}
	inUse.Store(t, made)
	return made
}

// New returns a pointer to a zero value.
func (t *Type) New() any { return reflect.New(t.of).Interface() }
