// Package store is the built-in machine: one typed keyspace of stacks, keys and decisions. Names
// and values are any bytes within the limits; both ends of a stack push and pop in O(1).
//
// From cluster version 4 on, the cost of an entry is bounded. A command has a limit on its results,
// summed over a transaction, and is rolled back if it exceeds it (cost.go). Each entry expires a
// bounded number of keys and leases, in the order of their deadlines (expire.go). Reads and writes
// compare deadlines with log time themselves, so an expired key is invisible before it is removed.
// The item of an expired lease returns in logarithmic time, into an ordered map beside its stack's
// deque (returns.go).
//
// The store has two sets of operations on the same data: Operations for HTTP, and Redis for the
// Redis protocol (redis.go).
package store

import (
	"fmt"
	"io"
	"slices"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Store is the machine: an ordered keyspace. It implements statemachine.Machine,
// statemachine.Hasher, statemachine.Versioned, statemachine.Waiter and statemachine.Timed.
type Store struct {
	stacks          stackTable
	keys, decisions table
	leases          table                          // the items that are reserved
	returned        table                          // how often those were given out that returned
	reserved        persistent.Map[string, uint64] // how many leases a stack has, if it has any
	due             persistent.Packed              // when which row ends, in this order
	long            persistent.Map[string, longValue]
	history         history
	deletions       deletions
	bytes           uint64
	overhead        uint64 // the part of bytes that is not payload, without that of slots
	lowWater        uint64 // the least bytes since they reached the quota; 0 below it
	hash            uint64 // sum over all names
	returns         int    // how many items of all stacks are in slots
	filled          int    // how many stacks have items
	tracked         bool   // the ops of changes have been recorded; see watched.go
	epoch           uint64 // counts forks: a stack of an earlier epoch is shared with one

	room            int    // for more values in the reply; below 0 when the first ones took more
	cost, allowance int    // of the command; see statemachine.Context
	row, reply      []byte // memory of the last ones, used again
	now, op         uint64 // log time and op of the command
	version         uint64 // of the cluster
	ttls            int    // how many TTLs the command has set
	requeued        int    // how many bytes it has requeued
	effect          effect
	popped          poppedValues
	operations      *operation.Set[Store, Reply]
	decoder         *operation.Decoder[Store, Reply] // clone a name from it before you store it
	redis           redisState
}

// New returns an empty store.
func New() *Store {
	return &Store{
		stacks: stackTable{index: map[string]*stack{}}, decoder: &operation.Decoder[Store, Reply]{},
		keys: table{seed: keySeed}, decisions: table{seed: decisionSeed},
		leases: table{seed: leaseSeed}, returned: table{seed: returnedSeed}, operations: Operations,
		redis: newRedisState(),
	}
}

// Hash returns the hash of the whole content, in constant time.
func (s *Store) Hash() uint64 { return s.hash + hashOfLowWater(s.lowWater) }

// Bytes is what the content counts in memory, the same on every replica: for each stack its name
// and 256 bytes, for each item its value and 32 bytes, for each other row its name, its content and
// 16 bytes, and for one that ends by itself its name and 25 bytes once more.
func (s *Store) Bytes() uint64 { return s.bytes }

// replyKept is how much memory a reply or a row may leave behind for the next one.
const replyKept = 64 << 10

// Apply executes an encoded Command and returns an encoded Reply, valid until the next call.
// What can't be decoded or is out of bounds is answered BadRequest, and changes nothing.
func (s *Store) Apply(ctx *statemachine.Context, cmd []byte) []byte {
	o := WriteOf(cmd)
	a := s.begin(ctx, o, cmd)
	var reply []byte
	if judged := s.judges(ctx, a); judged || ctx.Allowance > 0 && !s.isCheap(a) {
		before := s.checkpoint()
		reply = s.answer(ctx, o, a)
		ctx.OverQuota = judged && !ctx.Overdrawn() && !s.admits(&before, ctx.Settings.MaxDataBytes)
		if ctx.Overdrawn() || ctx.OverQuota {
			s.rollBack(before)
		}
	} else {
		reply = s.answer(ctx, o, a)
	}
	s.stacks.commit()
	s.sendOffers(ctx)
	s.keepUp(ctx)
	s.history.publish()
	return reply
}

// Query answers an encoded Query with an encoded Reply, valid until the next call.
func (s *Store) Query(ctx *statemachine.Context, q []byte) []byte {
	o := ReadOf(q)
	return s.answer(ctx, o, s.begin(ctx, o, q))
}

// begin prepares for a command or query, and returns its argument, or nil if it is malformed.
func (s *Store) begin(ctx *statemachine.Context, o *Operation, encoded []byte) operation.Argument {
	s.room, s.cost, s.allowance = MaxReplyBytes, 0, ctx.Allowance
	s.now, s.op, s.version, s.ttls, s.requeued = ctx.LogTime, ctx.Op, ctx.Version, 0, 0
	s.effect = effect{}
	if o != nil && o.Dialect {
		s.beginRedis(ctx, o)
	}
	a, err := s.decoderOf(o).Decode(o, encoded)
	if err != nil {
		return nil
	}
	return a
}

// answer executes what begin has returned, sets ctx.Cost, and returns the encoded reply.
func (s *Store) answer(ctx *statemachine.Context, o *Operation, a operation.Argument) []byte {
	defer s.decoderOf(o).Release()
	defer s.popped.reset()
	defer s.redis.replies.reset()
	r := Reply{Code: BadRequest}
	if a != nil {
		r = o.Do(s, ctx, a)
		s.cost += r.cost()
		if !o.Read {
			r.Kind = KindOf(o)
		} else if o.Dialect && exceedsLimits(r.Code) && !s.overdrawn(0) {
			ctx.View = s.view(ctx)
		}
	}
	ctx.Cost = s.cost
	if s.overdrawn(0) {
		return nil // it is refused
	}
	reply := EncodeReply(s.reply[:0], r)
	if cap(reply) <= replyKept {
		s.reply = reply
	}
	return reply
}

// fits takes the bytes of a value that follows some others from the room in the reply. It says
// false if the value must wait for the next one. The first always fits.
func (s *Store) fits(bytes, others int) bool {
	if others > 0 && (bytes > s.room || s.overdrawn(MaxReplyBytes-s.room)) {
		return false
	}
	s.room -= bytes
	return true
}

// MustWait says whether a command would take an item and finds none: there is none in its stack, or
// no such stack. Who pushes to a stack offers its name.
func (s *Store) MustWait(cmd []byte) bool {
	o := WriteOf(cmd)
	a, err := s.decoderOf(o).Decode(o, cmd)
	defer s.decoderOf(o).Release()
	return err == nil && o.MustWait(s, a)
}

// Understands reports whether this version has the command, and all that a transaction does; one
// that no version has is answered BadRequest.
func (s *Store) Understands(cmd []byte) bool {
	if len(cmd) == 0 || Kind(cmd[0]) != KindTxn {
		return setOf(cmd).Knows(cmd)
	}
	c, err := DecodeCommand(cmd)
	if err != nil {
		return true
	}
	txn := c.(Txn)
	unknown := func(step Step) bool { return Operations.Named(step.Do) == nil }
	return !slices.ContainsFunc(txn.Then, unknown) && !slices.ContainsFunc(txn.Else, unknown)
}

// EncodeCommand appends the encoding of c to dst. Equal commands have equal encodings.
func EncodeCommand(dst []byte, c Command) []byte { return Operations.Encode(dst, c) }

// DecodeCommand decodes what EncodeCommand made. Values alias the input.
func DecodeCommand(encoded []byte) (Command, error) {
	o := Operations.Write(encoded)
	a, err := o.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("decode command: %w", err)
	}
	return o.Value(a).(Command), nil
}

// EncodeQuery appends the encoding of q to dst.
func EncodeQuery(dst []byte, q Query) []byte { return Operations.Encode(dst, q) }

// DecodeQuery decodes what EncodeQuery made.
func DecodeQuery(encoded []byte) (Query, error) {
	o := Operations.Read(encoded)
	a, err := o.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("decode query: %w", err)
	}
	return o.Value(a).(Query), nil
}

// Snapshot freezes the store in constant time.
func (s *Store) Snapshot() io.WriterTo {
	now := frozen(s.fork())
	return &now
}

// Discard empties the store ahead of a Restore. It keeps the observer.
func (s *Store) Discard() {
	observer := s.history.observer
	*s = *New()
	s.Observe(observer)
}

// Compared is a marker method: the nodes of the store compare their state hashes.
func (s *Store) Compared() {}

// Bilingual is a marker method: a write can be retried over HTTP or the Redis protocol.
func (s *Store) Bilingual() {}
