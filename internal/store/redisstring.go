package store

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// GetString asks for the value of a key or a decision.
type GetString struct {
	Key string
}

// Record is its encoding.
func (c *GetString) Record(r *codec.Record) { r.String(&c.Key) }

// Fields returns its name.
func (c *GetString) Fields() []operation.Field { return onlyName(&c.Key) }

func (s *Store) getString(_ *statemachine.Context, q GetString) Reply {
	switch o := s.lookUp(q.Key); {
	case o.Type == Stack:
		return Reply{Code: WrongType}
	case o.Type == 0:
		return Reply{Code: NoSuchKey}
	case !s.mayReturn(len(o.value)):
		return Reply{Code: ResultsTooLarge}
	default:
		return Reply{Values: [][]byte{o.value}}
	}
}

func (s *Store) putString(ctx *statemachine.Context, c PutKey) Reply {
	set := SetKey{Key: c.Key, Value: c.Value, Match: c.Match}
	if c.TTL > 0 {
		set.Expiry = Expiry{After, int64(min(c.TTL, longestTTL))}
	}
	return s.setString(ctx, set)
}

// SetKey is a PutKey with the other options of SET. It replaces a stack too. If the name does not
// meet Match, the code is RevisionMismatch.
type SetKey struct {
	Key    string
	Value  []byte
	Match  operation.Match // Anything, Missing or Present
	Expiry Expiry
	Get    bool // Reply.Values has the old value, if there was one
}

// Record is its encoding.
func (c *SetKey) Record(r *codec.Record) {
	r.String(&c.Key)
	r.Bytes(&c.Value)
	c.Match.Record(r)
	c.Expiry.Record(r)
	r.Bool(&c.Get)
}

// Fields returns its name.
func (c *SetKey) Fields() []operation.Field { return onlyName(&c.Key) }

func (s *Store) setString(ctx *statemachine.Context, c SetKey) Reply {
	o := s.lookUp(c.Key)
	met, ifAbsent := c.Match.Met(o.Type != 0, o.revision), c.Match.Code == operation.Missing.Code
	switch {
	case !validName(c.Key):
		return Reply{Code: BadRequest}
	case tooLarge(ctx, c.Value):
		return Reply{Code: TooLarge}
	case o.Type == Decision && !ifAbsent, o.Type == Stack && c.Get,
		o.Type == 0 && met && (ifAbsent || c.Get) && s.hasLeases(o.stack):
		return Reply{Code: WrongType}
	}
	var r Reply
	if c.Get && o.isString() {
		if !s.mayReturn(len(o.value)) {
			return Reply{Code: ResultsTooLarge}
		}
		r.Values = [][]byte{bytes.Clone(o.value)}
	}
	if !met {
		r.Code = RevisionMismatch
		return r
	}
	if expires, past := c.Expiry.deadline(ctx, o.expires); !past {
		s.replace(ctx, &o, c.Value, expires)
	} else if o.Type != 0 {
		s.delete(&o)
	}
	r.Created, r.Revision = o.Type == 0, ctx.Op
	return r
}

// SetKeys sets all of several keys, or none. With IfAbsent, the code is RevisionMismatch if one of
// the names exists.
type SetKeys struct {
	noFields
	Keys, Values [][]byte // equally many
	IfAbsent     bool
}

// Record is its encoding.
func (c *SetKeys) Record(r *codec.Record) {
	r.Values(&c.Keys)
	r.Values(&c.Values)
	r.Bool(&c.IfAbsent)
}

// Names returns the names that it touches.
func (c *SetKeys) Names() []string { return namesOf(c.Keys) }

func (s *Store) setStrings(ctx *statemachine.Context, c SetKeys) Reply {
	switch {
	case len(c.Keys) != len(c.Values) || !validNames(c.Keys):
		return Reply{Code: BadRequest}
	case tooLarge(ctx, c.Values...):
		return Reply{Code: TooLarge}
	}
	names := c.Names()
	for _, name := range names {
		switch o := s.lookUp(name); {
		case c.IfAbsent && o.Type != 0:
			return Reply{Code: RevisionMismatch}
		case o.Type == Decision, c.IfAbsent && s.hasLeases(o.stack):
			return Reply{Code: WrongType}
		}
	}
	for i, name := range names {
		o := s.lookUp(name)
		s.replace(ctx, &o, c.Values[i], 0)
	}
	return Reply{}
}

// TakeKey returns the value of a key, and sets its deadline. A past one deletes the key.
type TakeKey struct {
	Key    string
	Expiry Expiry
}

// Record is its encoding.
func (c *TakeKey) Record(r *codec.Record) {
	r.String(&c.Key)
	c.Expiry.Record(r)
}

// Fields returns its name.
func (c *TakeKey) Fields() []operation.Field { return onlyName(&c.Key) }

func (s *Store) takeString(ctx *statemachine.Context, c TakeKey) Reply {
	o, code := s.stringToChange(c.Key)
	switch {
	case o.Type == 0 && code != BadRequest:
		return Reply{Code: NoSuchKey}
	case code != OK:
		return Reply{Code: code}
	case !s.mayReturn(len(o.value)):
		return Reply{Code: ResultsTooLarge}
	}
	r := Reply{Values: [][]byte{bytes.Clone(o.value)}}
	if expires, past := c.Expiry.deadline(ctx, o.expires); past || expires != o.expires {
		if code := s.setDeadline(ctx, &o, expires, past); code != OK {
			return Reply{Code: code}
		}
	}
	return r
}

// Append appends to the value of a key, or creates it. Reply.Size is its new length.
type Append struct {
	Key   string
	Value []byte
}

// Record is its encoding.
func (c *Append) Record(r *codec.Record) {
	r.String(&c.Key)
	r.Bytes(&c.Value)
}

// Fields returns its name.
func (c *Append) Fields() []operation.Field { return onlyName(&c.Key) }

func (s *Store) appendString(ctx *statemachine.Context, c Append) Reply {
	o, code := s.stringToChange(c.Key)
	length := uint64(len(o.value) + len(c.Value))
	switch {
	case code != OK:
		return Reply{Code: code}
	case length > ctx.Settings.MaxValueBytes:
		return Reply{Code: TooLarge}
	case !s.mayCopy(o.inlineBytes()):
		return Reply{Code: TooCostly}
	case o.long.bytes == nil:
		s.replace(ctx, &o, slices.Concat(o.value, c.Value), o.expires)
	default:
		long := o.long.append(c.Value)
		s.cost += len(c.Value)
		s.replaceBy(ctx, &o, key{expires: o.expires, value: long.bytes, long: long})
	}
	return Reply{Size: length}
}

// ParseInteger reads an integer as Redis does: without a plus sign, leading zeros or spaces.
func ParseInteger(text []byte) (n int64, ok bool) {
	const maxDigits = 20
	if len(text) > maxDigits {
		return 0, false
	}
	n, err := strconv.ParseInt(string(text), 10, 64)
	var canonical [maxDigits]byte
	return n, err == nil && bytes.Equal(strconv.AppendInt(canonical[:0], n, 10), text)
}

func (s *Store) incrString(ctx *statemachine.Context, c IncrKey) Reply {
	o, code := s.stringToChange(c.Key)
	n, isInteger := ParseInteger(o.value)
	sum := n + c.By
	switch {
	case code != OK:
		return Reply{Code: code}
	case o.Type == Key && !isInteger:
		return Reply{Code: NotANumber}
	case c.By > 0 && sum < n, c.By < 0 && sum > n:
		return Reply{Code: Overflow}
	}
	value := strconv.AppendInt(nil, sum, 10)
	s.replace(ctx, &o, value, o.expires)
	return Reply{Revision: ctx.Op, Values: [][]byte{value}}
}

// IncrFloat adds a decimal number to a key, and returns the sum. A missing key counts as 0.
type IncrFloat struct {
	Key string
	By  []byte
}

// Record is its encoding.
func (c *IncrFloat) Record(r *codec.Record) {
	r.String(&c.Key)
	r.Bytes(&c.By)
}

// Fields returns its name.
func (c *IncrFloat) Fields() []operation.Field { return onlyName(&c.Key) }

func (s *Store) incrFloat(ctx *statemachine.Context, c IncrFloat) Reply {
	o, code := s.stringToChange(c.Key)
	if code != OK {
		return Reply{Code: code}
	}
	if o.Type == 0 {
		o.value = []byte("0")
	}
	sum, cost, code := AddFloats(o.value, c.By)
	switch affordable := s.spend(cost); {
	case code != OK:
		return Reply{Code: code}
	case tooLarge(ctx, sum):
		return Reply{Code: TooLarge}
	case !affordable:
		return Reply{Code: TooCostly}
	case !s.mayReturn(len(sum)):
		return Reply{Code: ResultsTooLarge}
	}
	s.replace(ctx, &o, sum, o.expires)
	return Reply{Values: [][]byte{sum}}
}

func (s *Store) decideString(ctx *statemachine.Context, c Decide) Reply {
	o := s.lookUp(c.Name)
	decided := c.Value
	if o.Type == Decision {
		decided = o.value
	}
	switch {
	case tooLarge(ctx, c.Value):
	case !s.mayReturn(len(decided)):
		return Reply{Code: ResultsTooLarge}
	case o.Type == 0 && !s.hasLeases(o.stack):
		s.delete(&o)
	}
	return s.decide(ctx, c)
}

func (s *Store) getDecided(_ *statemachine.Context, q GetDecision) Reply {
	switch o := s.lookUp(q.Name); {
	case o.Type == 0:
		return Reply{Code: Undecided}
	case o.Type == Decision && !s.mayReturn(len(o.value)):
		return Reply{Code: ResultsTooLarge}
	}
	return s.decision(q.Name)
}
