package exact

import (
	"io"
	"reflect"
	"unsafe"
)

// Frozen is a value as it was at one moment. It may be written while the original changes.
//
// Freezing copies what pointers point to, but does not visit the values of Maps, which go on
// pointing to the originals. The writer redirects those pointers to the copies, so a pointer that a
// Map shares with a field is still shared when it is read back.
type Frozen struct {
	of     *Type
	value  unsafe.Pointer
	copies map[met]unsafe.Pointer // by the original
}

// Freeze returns the value at p as it is now. It takes as long as Copy.
func (t *Type) Freeze(p any) *Frozen {
	var c copier
	return &Frozen{of: t, value: pointerOf(t.copyWith(&c, p)), copies: c.made}
}

func (t *Type) copyWith(c *copier, p any) any {
	to := reflect.New(t.of)
	to.Elem().Set(reflect.ValueOf(p).Elem())
	if t.copied != nil {
		t.copied(c, to.UnsafePointer())
	}
	return to.Interface()
}

// WriteTo writes the value for Type.Read.
func (f *Frozen) WriteTo(to io.Writer) (int64, error) {
	return f.of.write(&Encoder{to: to, copies: f.copies, zoneRules: true}, f.value)
}

// WriteContent writes bytes to be hashed. Unlike WriteTo, it leaves out the zone names that release
// 0.2 did not save, so a state restored from such a snapshot compares equal to the others.
func (f *Frozen) WriteContent(to io.Writer) (int64, error) {
	return f.of.write(&Encoder{to: to, copies: f.copies, content: true}, f.value)
}
