package exact

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"
)

// builder makes the Type of a Go type, and of all that is in it.
type builder struct {
	made map[reflect.Type]*Type
}

// build makes the Type of t. path says where it is, for errors.
func (b *builder) build(t reflect.Type, path string) (*Type, error) {
	if have := known.types[t]; have != nil {
		return have, nil
	}
	if have := b.made[t]; have != nil {
		return have, nil // or will be: t is inside of itself
	}
	kind, err := kindOf(t, path, 0)
	if err != nil {
		return nil, err
	}
	made := &Type{of: t, kind: kind}
	b.made[t] = made
	make := b.scalar
	switch {
	case isPart(t):
		make = b.part
	case t == timeType:
		make = b.time
	case t == locationType:
		make = b.location
	case marshals(t) && wrapsTime(t):
		make = b.wrappedTime
	case marshals(t):
		make = b.marshaler
	case t.Kind() == reflect.Struct:
		make = b.object
	case t.Kind() == reflect.Pointer:
		make = b.pointer
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8 && !marshals(t.Elem()):
		make = b.bytes
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		make = b.list
	case t.Kind() == reflect.Map:
		make = b.table
	}
	return made, make(made, path)
}

// Part is a type that writes itself down, as Map does. Its methods are those of a pointer.
type Part interface {
	ExactKind(path string) (string, error) // its own kind, without that of its values
	ExactKey() reflect.Type
	ExactValue() reflect.Type
	ExactZero() bool
	Encode(*Encoder)
	Decode(*Decoder)
	// Copied is called on a copy made by assignment, and makes it one that neither side can change.
	Copied()
	// Rebuild replaces its content by a copy, and calls change with the address of each value.
	Rebuild(change func(unsafe.Pointer))
	Differ(met *Pairs, other any) (path string, yes bool)
}

func (b *builder) part(t *Type, path string) error {
	at := func(p unsafe.Pointer) Part { return reflect.NewAt(t.of, p).Interface().(Part) }
	value, err := b.build(reflect.New(t.of).Interface().(Part).ExactValue(), path+"[]")
	if err != nil {
		return err
	}
	t.key, err = keyOf(reflect.New(t.of).Interface().(Part).ExactKey(), path)
	if err != nil {
		return err
	}
	t.parts = []*Type{value}
	t.zero = func(p unsafe.Pointer) bool { return at(p).ExactZero() }
	t.encode = func(e *Encoder, p unsafe.Pointer) { at(p).Encode(e) }
	t.decode = func(d *Decoder, p unsafe.Pointer) { at(p).Decode(d) }
	t.copied = func(c *copier, p unsafe.Pointer) {
		if c.affects[value] && value.copied != nil {
			at(p).Rebuild(func(v unsafe.Pointer) { value.copied(c, v) })
		} else {
			at(p).Copied()
		}
	}
	t.differ = func(met *Pairs, p, q unsafe.Pointer) (string, bool) { return at(p).Differ(met, at(q)) }
	return nil
}

type (
	appender    = encoding.BinaryAppender
	unmarshaler = encoding.BinaryUnmarshaler
)

// marshals says whether a type has an encoding of its own, as time.Time does. Such values are taken
// for ones that are never changed in place.
func marshals(t reflect.Type) bool { return encodes(t) && !embeds(t) }

func encodes(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[appender]()) && p.Implements(reflect.TypeFor[unmarshaler]())
}

// embeds says whether a struct has its encoding from an embedded field, as struct{time.Time; N int}
// has. That would leave out all other fields.
func embeds(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for i := range t.NumField() {
		f := t.Field(i)
		of := f.Type
		if of.Kind() == reflect.Pointer {
			of = of.Elem()
		}
		if f.Anonymous && encodes(of) && (t.NumField() > 1 || !marshals(of)) {
			return true
		}
	}
	return false
}

func (b *builder) marshaler(t *Type, _ string) error {
	at := func(p unsafe.Pointer) any { return reflect.NewAt(t.of, p).Interface() }
	append := func(dst []byte, p unsafe.Pointer) []byte {
		all, err := at(p).(appender).AppendBinary(dst)
		if err != nil {
			panic(fmt.Sprintf("%s.AppendBinary failed: %v", t.of, err))
		}
		return all
	}
	// A value that is read back as zero, such as an empty list that becomes nil, counts as zero.
	// Otherwise the restored state would have other bytes than the original.
	zeroBytes := sync.OnceValues(func() (own string, readAsZero bool) {
		defer func() { _ = recover() }() // the type may not accept its zero value
		v := reflect.New(t.of)
		all := append(nil, v.UnsafePointer())
		return string(all), v.Interface().(unmarshaler).UnmarshalBinary(all) == nil && v.Elem().IsZero()
	})
	t.zero = func(p unsafe.Pointer) bool { return reflect.NewAt(t.of, p).Elem().IsZero() }
	t.vanishes = func(p unsafe.Pointer) bool {
		own, readAsZero := zeroBytes()
		return t.zero(p) || readAsZero && string(append(nil, p)) == own
	}
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		own := append(nil, p)
		e.text(string(own))
		if !e.readsBack || e.err != nil {
			return
		}
		if err := t.unmarshal(own, t.make()); err != nil {
			e.reject(fmt.Errorf("a value could not be restored from what its AppendBinary wrote: %w", err))
		}
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		stored := d.Bytes()
		if d.Err() != nil {
			return
		}
		if err := t.unmarshal(slices.Clone(stored), p); err != nil {
			d.reject(err)
		} else if !d.stream && t.zero(p) {
			if own, _ := zeroBytes(); string(stored) != own {
				d.losses++
			}
		}
	}
	t.differ = func(_ *Pairs, p, q unsafe.Pointer) (string, bool) {
		a, b := append(nil, p), append(nil, q)
		return "", string(a) != string(b)
	}
	return nil
}

// unmarshal calls the UnmarshalBinary method of the value at p. It returns a panic as an error.
func (t *Type) unmarshal(own []byte, p unsafe.Pointer) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("%s.UnmarshalBinary panicked: %v", t.of, value)
		}
	}()
	if err := reflect.NewAt(t.of, p).Interface().(unmarshaler).UnmarshalBinary(own); err != nil {
		return fmt.Errorf("%s.UnmarshalBinary failed: %w", t.of, err)
	}
	return nil
}

func (b *builder) object(t *Type, path string) error {
	// A struct around nothing but a Part stands for that: people do not know its field.
	wraps := t.of.NumField() == 1 && isPart(t.of.Field(0).Type)
	place := func(name string) string {
		if wraps {
			return ""
		}
		return "." + name
	}
	for i := range t.of.NumField() {
		f := t.of.Field(i)
		if f.Name == "_" {
			continue
		}
		of, err := b.build(f.Type, path+place(f.Name))
		if err != nil {
			return err
		}
		t.fields = append(t.fields, &field{Type: of, name: f.Name, offset: f.Offset, isHidden: wraps})
	}
	slices.SortFunc(t.fields, func(x, y *field) int { return strings.Compare(x.name, y.name) })
	for at, f := range t.fields {
		f.at, f.text = at, f.name+" "+f.kind
	}
	t.zero = func(p unsafe.Pointer) bool {
		filled := func(f *field) bool { return !f.zero(unsafe.Add(p, f.offset)) }
		return !slices.ContainsFunc(t.fields, filled)
	}
	t.vanishes = func(p unsafe.Pointer) bool {
		filled := func(f *field) bool { return !f.omitted(unsafe.Add(p, f.offset)) }
		return !slices.ContainsFunc(t.fields, filled)
	}
	t.encode = func(e *Encoder, p unsafe.Pointer) { e.descend(func() { e.object(t, p) }) }
	t.decode = func(d *Decoder, p unsafe.Pointer) { d.descend(func() { d.object(t, p) }) }
	t.differ = func(met *Pairs, p, q unsafe.Pointer) (path string, yes bool) {
		met.descend(func() {
			for _, f := range t.fields {
				if path, yes = f.differ(met, unsafe.Add(p, f.offset), unsafe.Add(q, f.offset)); yes {
					path = place(f.name) + path
					return
				}
			}
		})
		return path, yes
	}
	t.copied = func(c *copier, p unsafe.Pointer) {
		c.descend(func() {
			for _, f := range t.fields {
				if f.copied != nil {
					f.copied(c, unsafe.Add(p, f.offset))
				}
			}
		})
	}
	return nil
}
