package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Pop takes up to Count items from an end, in the order taken.
type Pop struct {
	Stack string
	Count uint64 // at least 1
	End   End
}

func (Pop) command() {}

// Record is its encoding.
func (c *Pop) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.Count)
}

// Fields are what callers say.
func (c *Pop) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&c.Stack),
		// An entry that takes without end would hold up every replica.
		{Name: "count", Value: &c.Count, Least: 1, Most: MaxListed,
			About: "The maximum number of values to pop. A number above 10000 counts as 10000."},
		fieldWait(),
		fieldEnd(&c.End),
	}
}

func (c *Pop) valid() bool { return validName(c.Stack) && validEnd(c.End) && c.Count > 0 }

// canPop says whether a pop need not wait: there is an item, or it is refused anyway.
func (s *Store) canPop(c Pop) bool { return !c.valid() || s.hasItem(c.Stack) }

// hasItem says whether there is an item, or something that is no stack.
func (s *Store) hasItem(stack string) bool {
	k, found := s.stacks.Get(stack)
	return found && k.size() > 0 || !found && s.taken(stack)
}

func (s *Store) pop(_ *statemachine.Context, c Pop) Reply {
	if !c.valid() {
		return Reply{Code: BadRequest}
	}
	k, found := s.stacks.Get(c.Stack)
	if !found {
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	}
	count := min(c.Count, k.size())
	if count == 0 {
		return Reply{}
	}
	k = s.change(c.Stack, k)
	values := make([][]byte, 0, min(count, MaxListed))
	for uint64(len(values)) < count && s.fits(k.end(c.End), len(values)) {
		item, _ := s.take(c.Stack, k, c.End)
		values = append(values, []byte(item))
	}
	s.changed(k)
	return Reply{Size: k.size(), Values: values}
}
