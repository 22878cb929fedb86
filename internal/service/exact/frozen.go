package exact

import (
	"io"
	"reflect"
	"slices"
	"unsafe"
)

// Frozen is a value as it was at one moment. It can be encoded while the original changes.
//
// Freezing copies Go maps and the targets of pointers. It does not visit the values in a Map (a
// drystone.Map), so pointers and Go maps within those values still refer to the originals. The
// methods that read a Frozen redirect such references to the copies. So if a Map's value and a
// field outside the Map share data, they still share it afterwards.
type Frozen struct {
	of     *Type
	value  unsafe.Pointer
	copies copies

	// Legacy selects the format of cluster versions before 4, which a replay of their entries still
	// writes. It does not keep shared Go maps, pointers to the value itself, the names of fixed zones,
	// or the zone of a struct that embeds a time.
	Legacy bool
}

// extended is the prefix of a stream's kind that marks the current format, as opposed to the format
// of Frozen.Legacy.
const extended = "+"

// copies maps each original pointer target or Go map to its copy.
type copies map[met]unsafe.Pointer

// of returns the copy of a reference, or the reference itself if it has none.
func (c copies) of(ref met) met {
	if copied := c[ref]; copied != nil {
		ref.at = copied
	}
	return ref
}

// copier makes copies that share no mutable data with their originals.
type copier struct {
	depth
	made  copies
	lists map[span]reflect.Value // copies of the slices that may contain themselves

	frozen  copies         // while thawing, the Frozen's copies; nil otherwise
	affects map[*Type]bool // by type: its values may refer to data that Freeze has copied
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

// Thaw returns a pointer to a copy of the frozen value. Unlike Copy, it preserves the sharing of
// data between a Map's values and fields outside the Map. To do so, it rebuilds each Map whose
// values may refer to such data.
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

// keeps reports whether a pointer or Go map of type t is left as it is, instead of being copied.
// That happens only in Thaw, if type t cannot refer to any data that Freeze has copied.
//
// Such a reference is reached only through Maps, and Thaw rebuilds only some Maps. If it copied the
// target for a rebuilt Map, that Map would no longer share the target with the others.
func (c *copier) keeps(t *Type) bool { return c.frozen != nil && !c.affects[t] }

// WriteTo writes the value in the format that Type.Read reads. It fails if the value has a cycle
// that cannot be saved, or contains a type whose UnmarshalBinary refuses the type's own encoding.
func (f *Frozen) WriteTo(to io.Writer) (int64, error) {
	e := &Encoder{to: to, copies: f.copies, zoneRules: true, extended: !f.Legacy, readsBack: true}
	return f.of.write(e, f.value)
}

// WriteUnsorted writes as many bytes as WriteTo, but they cannot be read back, so it serves only to
// measure the size. It saves the time and the memory that it takes to sort Go maps.
func (f *Frozen) WriteUnsorted(to io.Writer) (int64, error) {
	e := &Encoder{to: to, copies: f.copies, zoneRules: true, extended: !f.Legacy, anyOrder: true}
	return f.of.write(e, f.value)
}
