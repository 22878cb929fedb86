package exact

import (
	"io"
	"reflect"
	"slices"
	"unsafe"
)

// Frozen is a value as it was at one moment. It may be written while the original changes.
//
// Freezing copies what pointers point to, and Go maps, but does not visit the values of Maps, which
// go on referring to the originals. Whatever reads a Frozen redirects those references to the
// copies, so what a Map shares with a field is still shared afterwards.
type Frozen struct {
	of     *Type
	value  unsafe.Pointer
	copies copies

	// Legacy selects the format that release 0.2 reads. It does not keep shared Go maps, pointers to
	// the value itself, the names of fixed zones, or the zone of a struct that embeds a time.
	Legacy bool
}

// extended precedes the kind of a stream that is not in the legacy format.
const extended = "+"

// copies are the copies of pointer targets and of Go maps, by their originals.
type copies map[met]unsafe.Pointer

// of returns the copy of a reference, or the reference itself if it has none.
func (c copies) of(ref met) met {
	if copied := c[ref]; copied != nil {
		ref.at = copied
	}
	return ref
}

// copier makes copies that share nothing with their originals that can change.
type copier struct {
	depth
	made  copies
	lists map[span]reflect.Value // copies of the slices that may contain themselves

	frozen  copies         // of the Frozen that is being thawed; nil otherwise
	affects map[*Type]bool // whether values of a type may refer to something in frozen
}

// Freeze returns the value at p as it is now. It takes as long as Copy.
func (t *Type) Freeze(p any) *Frozen {
	c := &copier{}
	value := t.copyWith(c, pointerOf(p)).UnsafePointer()
	return &Frozen{of: t, value: value, copies: c.made}
}

func (t *Type) copyWith(c *copier, p unsafe.Pointer) reflect.Value {
	to := reflect.New(t.of)
	to.Elem().Set(reflect.NewAt(t.of, p).Elem())
	c.made = copies{{p, t, false}: to.UnsafePointer()}
	c.lists = map[span]reflect.Value{}
	if t.copied != nil {
		t.copied(c, to.UnsafePointer())
	}
	return to
}

// Thaw returns a pointer to a copy of the value in which Maps and fields share what they shared in
// the original. Unlike Copy, it rebuilds each Map whose values may share something with a field.
func (f *Frozen) Thaw() any {
	c := &copier{frozen: f.copies, affects: map[*Type]bool{}}
	copied := map[met]bool{}
	for ref := range f.copies {
		ref.at = nil
		copied[ref] = true
	}
	refers := func(t *Type) bool {
		return copied[met{nil, t, true}] ||
			t.of.Kind() == reflect.Pointer && copied[met{nil, t.parts[0], false}]
	}
	for _, t := range f.of.within() {
		c.affects[t] = slices.ContainsFunc(t.within(), refers)
	}
	return f.of.copyWith(c, f.value).Interface()
}

// keeps reports whether a reference of type t stays as it is. While thawing, what only Maps refer
// to must not be split between a Map that is rebuilt and one that is not.
func (c *copier) keeps(t *Type) bool { return c.frozen != nil && !c.affects[t] }

// WriteTo writes the value for Type.Read. It fails if the value has a cycle that cannot be saved,
// or a part that its own UnmarshalBinary refuses.
func (f *Frozen) WriteTo(to io.Writer) (int64, error) {
	e := &Encoder{to: to, copies: f.copies, zoneRules: true, extended: !f.Legacy, readsBack: true}
	return f.of.write(e, f.value)
}

// WriteUnsorted writes as many bytes as WriteTo, which cannot be read back. It saves the time and
// the memory that it takes to sort Go maps.
func (f *Frozen) WriteUnsorted(to io.Writer) (int64, error) {
	e := &Encoder{to: to, copies: f.copies, zoneRules: true, extended: !f.Legacy, anyOrder: true}
	return f.of.write(e, f.value)
}
