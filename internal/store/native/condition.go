package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Condition is what a transaction expects of one thing.
type Condition struct {
	Of     keyspace.Type
	Name   string
	Is     Test
	Number uint64 // of HasRevision and HasSize
	Value  []byte // of HasValue
}

// Test is a question about a thing.
type Test uint8

// The tests there are. A stack that is missing has the size 0.
const (
	IsMissing Test = iota
	Exists
	HasRevision // a key
	HasValue    // a key or a decision
	HasSize     // a stack
)

// Record is its encoding.
func (c *Condition) Record(r *codec.Record) {
	r.Byte((*byte)(&c.Of))
	r.String(&c.Name)
	r.Byte((*byte)(&c.Is))
	r.Uvarint(&c.Number)
	r.Bytes(&c.Value)
}

// Valid says whether the condition is about a thing, and asks for what that can have.
func (c *Condition) Valid() bool {
	return keyspace.ValidName(c.Name) && c.Of >= keyspace.Stack && c.Of <= keyspace.Decision &&
		(c.Is <= Exists || c.Is == HasRevision && c.Of == keyspace.Key ||
			c.Is == HasValue && c.Of != keyspace.Stack || c.Is == HasSize && c.Of == keyspace.Stack)
}

func holds(x *Execution, c Condition) bool {
	o := x.Find(c.Name)
	found := o.Type == c.Of
	switch c.Is {
	case IsMissing:
		return !found
	case HasRevision:
		return found && o.Revision == c.Number
	case HasValue:
		return found && string(o.Value) == string(c.Value)
	case HasSize:
		return found && o.Size == c.Number || !found && c.Number == 0
	}
	return found
}
