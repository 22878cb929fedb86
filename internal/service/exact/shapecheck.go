package exact

import (
	"reflect"
	"strings"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Fits reports whether the type that other describes can decode b, which t.Append has written. It
// assumes that the UnmarshalBinary methods of both types accept the same bytes.
func (t *Type) Fits(b []byte, other Shape) bool {
	from := codec.NewDecoder(b)
	if from.String() != other[0].Kind {
		return false
	}
	c := &checker{
		Decoder: Decoder{source: &from}, shape: other,
		own: map[string]*Type{}, scratch: map[string]primitive{},
	}
	for _, in := range t.within() {
		if strings.HasPrefix(in.kind, kindOwn) {
			c.own[in.kind] = in
		}
	}
	for range from.Count(1) {
		name, kind, _ := strings.Cut(from.String(), " ")
		c.fields = append(c.fields, storedField{name, kind})
	}
	c.value(0)
	return c.End() == nil
}

// checker reads data as the Decoder of a type would, but from that type's Shape, and keeps no
// values. Its methods that read a value report whether the value is zero.
type checker struct {
	Decoder
	shape   Shape
	fields  []storedField
	targets []int            // the Shape index of each pointer target so far; see Decoder.met
	own     map[string]*Type // by kind, the writer's types that have their own binary encoding
	scratch map[string]primitive
}

type storedField struct{ name, kind string }

// primitive is a scratch variable into which the checker decodes the values of one primitive type.
type primitive struct {
	*Type
	at unsafe.Pointer
}

// refuse ends the check with a negative result.
func (c *checker) refuse() { c.Fail(ErrLacks) }

func (c *checker) value(index int) (isZero bool) {
	switch part := &c.shape[index]; part.class() {
	case kindBool:
		return c.primitive("bool")
	case kindText:
		return len(c.Bytes()) == 0
	case kindBytes:
		if c.Byte() == 0 {
			return true
		}
		c.Bytes()
		return false
	case kindOwn:
		own := c.own[part.Kind]
		if own == nil {
			c.refuse()
			return false
		}
		at := own.make()
		own.decode(&c.Decoder, at)
		return own.zero(at)
	case kindList:
		return c.list(part)
	case kindTable:
		length, there := c.length()
		if there {
			c.rows(part, length)
		}
		return !there
	case kindMap:
		length := c.Uvarint()
		c.rows(part, length)
		return length == 0
	case kindPointer:
		return c.pointer(part)
	case kindObject:
		c.descend(func() { isZero = c.object(part) })
		return isZero
	default:
		return c.primitive(part.Number)
	}
}

func (c *checker) primitive(name string) (isZero bool) {
	p, ok := c.scratch[name]
	if !ok {
		p.Type, _ = Of(primitives[name]) // it cannot fail for these types
		p.at = p.make()
		c.scratch[name] = p
	}
	p.decode(&c.Decoder, p.at)
	return p.zero(p.at)
}

func (c *checker) object(part *shapePart) (isZero bool) {
	isZero = true
	for n := c.Uvarint(); n > 0; n = c.Uvarint() {
		if n > uint64(len(c.fields)) {
			c.refuse()
			break
		}
		stored := c.fields[n-1]
		index, ok := part.Fields[stored.name]
		if !ok || c.shape[index].Kind != stored.kind || c.value(index) {
			c.refuse() // a stored field must not be zero: see Decoder.refuseZero
		}
		isZero = false
	}
	return isZero
}

func (c *checker) list(part *shapePart) (isZero bool) {
	length, there := c.length()
	isArray := part.Length != nil
	if isArray && (!there || length != uint64(*part.Length)) {
		c.refuse()
	}
	if !there {
		return true
	}
	isZero = isArray
	for i := uint64(0); i < length && c.Err() == nil; i++ {
		if !c.value(part.Value) {
			isZero = false
		}
	}
	return isZero
}

func (c *checker) rows(part *shapePart, length uint64) {
	for i := uint64(0); i < length && c.Err() == nil; i++ {
		c.checkKey(part.Key, c.String())
		c.value(part.Value)
	}
}

// checkKey fails the check if a map key contains a number that does not fit its type in the Shape.
// names lists the primitive types of the key's parts.
func (c *checker) checkKey(names []string, text string) {
	if len(names) == 1 && names[0] == "string" {
		return
	}
	for _, name := range names {
		k, worst := key{Type: primitives[name]}, fits
		rest, ok := k.take(text, reflect.New(k.Type).Elem(), &worst)
		if !ok || worst != fits {
			c.refuse()
			return
		}
		text = rest
	}
}

// pointer reads a pointer by the rules of Decoder.reference, and reports whether it is nil.
func (c *checker) pointer(part *shapePart) (isZero bool) {
	n := c.Uvarint()
	switch {
	case n == 0:
		return true
	case n == 1:
		index := len(c.targets)
		c.targets = append(c.targets, part.Value)
		if c.value(part.Value) {
			c.markEmpty(index)
		}
	case n-2 >= uint64(len(c.targets)), c.targets[n-2] != part.Value && !c.empty[int(n-2)]:
		c.refuse()
	}
	return false
}
