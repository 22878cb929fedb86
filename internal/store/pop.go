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
	k, found := s.stack(stack)
	return found && k.size() > 0 || !found && s.taken(stack)
}

func (s *Store) pop(_ *statemachine.Context, c Pop) Reply {
	if !c.valid() {
		return Reply{Code: BadRequest}
	}
	k, found := s.stack(c.Stack)
	if !found {
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	}
	count := min(c.Count, k.size())
	if count == 0 {
		return Reply{}
	}
	k = s.change(k)
	s.popped.reset()
	for n := 0; uint64(n) < count && s.fits(len(k.end(c.End)), n); n++ {
		item, _ := s.take(c.Stack, k, c.End)
		s.popped.add(item)
	}
	s.changed(k)
	s.effect.took = true
	return Reply{Size: k.size(), Values: s.popped.values}
}

// poppedValues holds Reply.Values of a pop until the reply is encoded, in memory that is reused.
type poppedValues struct {
	values [][]byte
	memory []byte // of the first values
}

// maxPoppedKept is how many values the next pop may find memory for.
const maxPoppedKept = 64

func (p *poppedValues) add(item string) {
	if start := len(p.memory); start+len(item) <= replyKept {
		p.memory = append(p.memory, item...)
		p.values = append(p.values, p.memory[start:])
	} else {
		p.values = append(p.values, []byte(item))
	}
}

func (p *poppedValues) reset() {
	clear(p.values)
	if p.values, p.memory = p.values[:0], p.memory[:0]; cap(p.values) > maxPoppedKept {
		p.values = nil
	}
}
