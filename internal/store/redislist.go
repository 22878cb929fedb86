package store

import (
	"iter"
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// A Redis list is a stack whose head is the top. Indexes count from there.

// walk yields the items of a stack from an end, after skipping offset of them.
func (k *stack) walk(end End, offset uint64) iter.Seq[string] {
	return func(yield func(string) bool) {
		switch {
		case offset >= k.size():
		case end == Top:
			k.fromTop(offset)(yield)
		default:
			for i := offset; i < k.size() && yield(k.fromBottom(i)); i++ {
			}
		}
	}
}

// fromBottom returns the item above so many others.
func (k *stack) fromBottom(height uint64) (item string) {
	if k.returns.Len() == 0 {
		return k.items.At(int(height))
	}
	for item = range k.fromTop(k.size() - 1 - height) {
		break
	}
	return item
}

// span returns the offset and the number of the items from one index to another, both included.
// Negative indexes count from the bottom.
func (k *stack) span(start, stop int64) (offset, count uint64) {
	size := int64(k.size())
	if start < 0 {
		start = max(start+size, 0)
	}
	if stop < 0 {
		stop += size
	}
	if stop = min(stop, size-1); start > stop {
		return 0, 0
	}
	return uint64(start), uint64(stop - start + 1)
}

// open returns a list to be pushed to. k is what Store.list has returned for its name.
func (s *Store) open(name string, k *stack) *stack {
	if k != nil && (k.size() > 0 || k.expires == 0) {
		return k
	}
	created := k == nil
	if created {
		k = s.create(name)
	}
	k = s.change(k)
	k.transient = k.transient || created
	s.setExpiry(k, 0) // to Redis, an empty list has gone with its TTL
	s.changed(k)
	return k
}

// shrunk is Store.changed for a list that may have lost its last item.
func (s *Store) shrunk(k *stack) {
	if k.size() == 0 {
		s.setExpiry(k, 0)
	}
	if s.changed(k); k.size() == 0 && k.transient && !s.hasLeases(k) {
		s.drop(k)
	}
}

func (s *Store) pushList(ctx *statemachine.Context, c Push) Reply {
	k, code := s.listToChange(c.Stack)
	switch {
	case code == BadRequest, !validEnd(c.End), len(c.Values) == 0:
		return Reply{Code: BadRequest}
	case tooLarge(ctx, c.Values...):
		return Reply{Code: TooLarge}
	case code == WrongType, code != OK && c.MustExist:
		return Reply{Code: code}
	}
	created := k == nil
	k = s.pushAll(s.open(c.Stack, k), c.Values, c.End)
	s.offer(k, len(c.Values))
	return Reply{Created: created, Size: k.size()}
}

func (s *Store) canPopList(c Pop) bool {
	_, code := s.listToChange(c.Stack)
	return code != NoSuchStack
}

// popList takes fewer items than it may if the reply has no room for them, except in a pipeline.
func (s *Store) popList(_ *statemachine.Context, c Pop) Reply {
	k, code := s.listToChange(c.Stack)
	switch {
	case !validEnd(c.End):
		return Reply{Code: BadRequest}
	case code == NoSuchStack && k != nil && c.Count > 0:
		return Reply{} // as over HTTP
	case code != OK:
		return Reply{Code: code}
	case c.Count == 0:
		return Reply{Size: k.size()}
	}
	wanted, count := min(c.Count, k.size()), uint64(0)
	for item := range k.walk(c.End, 0) {
		if !s.mayReturn(len(item)) {
			break
		}
		if count++; count == wanted {
			break
		}
	}
	if count == 0 || count < wanted && (s.redis.pipelined || s.overdrawn(0)) {
		return Reply{Code: ResultsTooLarge}
	}
	k = s.change(k)
	s.popped.reset()
	for range count {
		item, _ := s.take(k.name, k, c.End)
		s.popped.add(item)
	}
	s.shrunk(k)
	s.effect.took = true
	return Reply{Size: k.size(), Values: s.popped.values}
}

// PopAny is a Pop from the first of several stacks that has an item. Reply.Next is its name.
type PopAny struct {
	noFields
	Stacks [][]byte
	End    End
	Count  uint64 // at least 1
}

// Record is its encoding.
func (c *PopAny) Record(r *codec.Record) {
	r.Values(&c.Stacks)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.Count)
}

// Names returns the names that it touches.
func (c *PopAny) Names() []string { return namesOf(c.Stacks) }

// firstList returns the first name that is not absent, and false if all are.
func (s *Store) firstList(names [][]byte) (string, bool) {
	for _, name := range names {
		if _, code := s.list(string(name)); code != NoSuchStack {
			return string(name), true
		}
	}
	return "", false
}

func (s *Store) canPopAny(c PopAny) bool {
	_, found := s.firstList(c.Stacks)
	return found || !validNames(c.Stacks)
}

func (s *Store) popAny(ctx *statemachine.Context, c PopAny) Reply {
	name, found := s.firstList(c.Stacks)
	switch {
	case !validNames(c.Stacks) || c.Count == 0:
		return Reply{Code: BadRequest}
	case !found:
		return Reply{Code: NoSuchStack}
	}
	r := s.popList(ctx, Pop{Stack: name, Count: c.Count, End: c.End})
	if r.Code == OK {
		r.Next = name
	}
	return r
}

// probeLists is the Probe of the writes that wait for items. It describes each name.
func probeLists(names []string) (query []byte, ready func(reply []byte) bool) {
	var q ReadExec
	for _, name := range names {
		kind := []byte{byte(kindDescribe) | statemachine.DialectBit}
		q.Steps = append(q.Steps, codec.Encode(kind, &Describe{name}))
	}
	query = codec.Encode([]byte{byte(kindReadExec) | statemachine.DialectBit}, &q)
	return query, func(encoded []byte) bool {
		reply, err := DecodeReply(encoded)
		for _, step := range reply.Values {
			if r, _ := DecodeReply(step); r.Size > 0 && r.Object.Type == Stack {
				return true
			}
		}
		return err != nil || reply.Code != OK
	}
}

// Move pops an item from one stack, pushes it to the same or another, and returns it.
type Move struct {
	noFields
	From, To       string
	FromEnd, ToEnd End
}

// Record is its encoding.
func (c *Move) Record(r *codec.Record) {
	r.String(&c.From)
	r.String(&c.To)
	r.Byte((*byte)(&c.FromEnd))
	r.Byte((*byte)(&c.ToEnd))
}

// Names returns the names that it touches.
func (c *Move) Names() []string { return []string{c.From, c.To} }

func (s *Store) canMove(c Move) bool { return !validName(c.To) || s.canPopList(Pop{Stack: c.From}) }

func (s *Store) move(_ *statemachine.Context, c Move) Reply {
	from, code := s.listToChange(c.From)
	_, target := s.listToChange(c.To)
	switch {
	case target == BadRequest, !validEnd(c.FromEnd), !validEnd(c.ToEnd):
		return Reply{Code: BadRequest}
	case code != OK:
		return Reply{Code: code}
	case target == WrongType:
		s.offer(from, 1) // this request may have been woken for the item that it leaves
		return Reply{Code: WrongType}
	case !s.mayReturn(len(from.end(c.FromEnd))):
		return Reply{Code: ResultsTooLarge}
	}
	from = s.change(from)
	item, _ := s.take(c.From, from, c.FromEnd)
	to := from
	if c.From != c.To {
		s.shrunk(from)
		to, _ = s.list(c.To)
		to = s.change(s.open(c.To, to))
	}
	to.add(item, c.ToEnd)
	s.changed(to)
	s.offer(to, 1)
	s.effect.took = true
	return Reply{Size: to.size(), Values: [][]byte{[]byte(item)}}
}

// Range asks for the items from one index to another, both included.
type Range struct {
	Stack       string
	Start, Stop int64
}

// Record is its encoding.
func (c *Range) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Varint(&c.Start)
	r.Varint(&c.Stop)
}

// Fields returns its name.
func (c *Range) Fields() []operation.Field { return onlyName(&c.Stack) }

func (s *Store) itemRange(_ *statemachine.Context, q Range) (r Reply) {
	k, code := s.list(q.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	offset, count := k.span(q.Start, q.Stop)
	for item := range k.walk(Top, offset) {
		if count == 0 {
			break
		}
		if count--; !s.emit(&r, item) {
			return Reply{Code: ResultsTooLarge}
		}
	}
	return r
}

// Find asks for the indexes of the items that equal a value. Reply.Values has them in decimal.
type Find struct {
	Stack    string
	Value    []byte
	End      End    // where the search begins
	Skip     uint64 // matches to pass over
	Count    uint64 // matches to return at most; 0: all
	MaxItems uint64 // items to compare at most; 0: all
}

// Record is its encoding.
func (c *Find) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Bytes(&c.Value)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.Skip)
	r.Uvarint(&c.Count)
	r.Uvarint(&c.MaxItems)
}

// Fields returns its name.
func (c *Find) Fields() []operation.Field { return onlyName(&c.Stack) }

func (s *Store) find(_ *statemachine.Context, q Find) (r Reply) {
	k, code := s.list(q.Stack)
	if code != OK {
		return Reply{Code: code}
	}
	compared, matches := uint64(0), uint64(0)
	for item := range k.walk(q.End, 0) {
		index := compared
		if compared++; q.End != Top {
			index = k.size() - compared
		}
		equal, affordable := s.compare(item, q.Value)
		if !affordable {
			return Reply{Code: TooCostly}
		}
		if equal {
			if matches++; matches > q.Skip && !s.emit(&r, strconv.FormatUint(index, 10)) {
				return Reply{Code: ResultsTooLarge}
			}
		}
		if compared == q.MaxItems || q.Count > 0 && matches == q.Skip+q.Count {
			break
		}
	}
	return r
}

// compare reports whether an item equals a value, and whether the command may go on.
func (s *Store) compare(item string, value []byte) (equal, affordable bool) {
	if len(item) != len(value) {
		return false, s.spend(touchCost)
	}
	return item == string(value), s.spend(touchCost + len(item))
}
