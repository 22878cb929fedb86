package store

import "github.com/drystone-store/drystone/internal/codec"

// Condition is what a transaction expects of one thing.
type Condition struct {
	Of     Type
	Name   string
	Is     Test
	Number uint64 // of HasRevision and HasSize
	Value  []byte // of HasValue
}

// Type is what a name can stand for.
type Type uint8

// The types there are. Snapshots have them, too.
const (
	Stack Type = 1 + iota
	Key
	Decision
)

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
	return validName(c.Name) && c.Of >= Stack && c.Of <= Decision &&
		(c.Is <= Exists || c.Is == HasRevision && c.Of == Key ||
			c.Is == HasValue && c.Of != Stack || c.Is == HasSize && c.Of == Stack)
}

func (s *Store) holds(c Condition) bool {
	var size, revision uint64
	var value []byte
	var found bool
	switch c.Of {
	case Stack:
		var k *stack
		if k, found = s.stack(c.Name); found {
			size = k.size()
		}
	case Key:
		var k key
		k, found = s.key(c.Name)
		revision, value = k.revision, k.value
	case Decision:
		r := s.decision(c.Name)
		if found = r.Code == OK; found {
			value = r.Values[0]
		}
	}
	switch c.Is {
	case IsMissing:
		return !found
	case HasRevision:
		return found && revision == c.Number
	case HasValue:
		return found && string(value) == string(c.Value)
	case HasSize:
		return size == c.Number
	}
	return found
}
