package store

import (
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// RedisSince is the cluster version that added the operations of the Redis protocol.
const RedisSince = 4

// Redis declares the operations of the Redis protocol. They follow Redis's rules where those differ
// from HTTP's (docs/redis.md): for example, a stack without items is absent.
//
// Their first byte has statemachine.DialectBit. The first six are otherwise encoded like their
// counterparts in Operations, and have the same replies, so a retry may use either protocol.
//
// Each is atomic by itself: it checks everything, its limits too, before it changes anything.
var Redis = operation.NewSet(
	redisWrite(KindPush, "push", (*Store).pushList, 0),
	redisWait(KindPop, "pop", (*Store).canPopList, (*Store).popList),
	redisWrite(KindPutKey, "putKey", (*Store).putString, 0),
	redisWrite(KindDeleteKey, "deleteKey", (*Store).deleteOne, frees),
	redisWrite(KindIncrKey, "incrKey", (*Store).incrString, 0),
	redisWrite(KindDecide, "decide", (*Store).decideString, returnsValues),

	redisWrite(kindSetKey, "setKey", (*Store).setString, returnsValues),
	redisWrite(kindSetKeys, "setKeys", (*Store).setStrings, 0),
	redisWrite(kindTakeKey, "takeKey", (*Store).takeString, returnsValues|frees),
	redisWrite(kindAppend, "append", (*Store).appendString, 0),
	redisWrite(kindIncrFloat, "incrFloat", (*Store).incrFloat, 0),
	redisRead(kindGetString, "getKey", (*Store).getString),
	redisRead(kindDecided, "getDecision", (*Store).getDecided),

	redisWait(kindPopAny, "popAny", (*Store).canPopAny, (*Store).popAny),
	redisWait(kindMove, "move", (*Store).canMove, (*Store).move),
	redisWrite(kindTrim, "trim", (*Store).trim, frees),
	redisWrite(kindRemove, "remove", (*Store).removeItems, frees),
	redisWrite(kindSetItem, "setItem", (*Store).setItem, 0),
	redisWrite(kindInsert, "insert", (*Store).insertItem, 0),
	redisRead(kindRange, "items", (*Store).itemRange),
	redisRead(kindFind, "find", (*Store).find),

	redisWrite(kindDelete, "delete", (*Store).deleteNames, frees),
	redisWrite(kindExpire, "expire", (*Store).expire, frees),
	redisWrite(kindRename, "rename", (*Store).rename, 0),
	redisWrite(kindFlush, "flush", (*Store).flush, frees|adminOnly),
	redisRead(kindDescribe, "describe", (*Store).describe),
	redisRead(kindScan, "scan", (*Store).scan),
	redisRead(kindCount, "count", (*Store).countNames),
	redisRead(kindClock, "clock", (*Store).clock),

	redisWrite(KindExec, "exec", (*Store).exec, 0),
	redisRead(kindReadExec, "readExec", (*Store).readExec),
)

// trait is a bit that stands for a field of operation.Description.
type trait uint8

const (
	frees trait = 1 << iota
	returnsValues
	adminOnly
)

type redisArgument[In any] interface {
	*In
	operation.Argument
}

func redisDescription(name string, traits trait) operation.Description {
	d := operation.Description{
		Name: name, Dialect: true, MinVersion: RedisSince, Reply: []string{"size", "values", "index"},
		Frees: traits&frees != 0, ReturnsValues: traits&returnsValues != 0,
	}
	if traits&adminOnly != 0 {
		d.Role = operation.Admin
	}
	return d
}

func redisWrite[In any, P redisArgument[In]](
	kind Kind, name string, do func(*Store, *statemachine.Context, In) Reply, traits trait,
) *Operation {
	var zero In
	return operation.Write[Store, In, Reply, P](
		byte(kind)|statemachine.DialectBit, do, zero, redisDescription(name, traits))
}

func redisRead[In any, P redisArgument[In]](
	kind Kind, name string, do func(*Store, *statemachine.Context, In) Reply,
) *Operation {
	o := redisWrite[In, P](kind, name, do, 0)
	o.Read = true
	return o
}

// redisWait declares a write that takes items, and may block until there are some.
func redisWait[In any, P redisArgument[In]](
	kind Kind, name string,
	ready func(*Store, In) bool, do func(*Store, *statemachine.Context, In) Reply,
) *Operation {
	var zero In
	d := redisDescription(name, frees|returnsValues)
	d.Probe = probeLists
	return operation.WriteWhen[Store, In, Reply, P](
		byte(kind)|statemachine.DialectBit, ready, do, zero, d)
}

// These functions refer to all declarations, so the declarations cannot name them.
func init() {
	exec, move := Redis.Of(Exec{}), Redis.Of(Move{})
	exec.Reply = []string{"succeeded", "results", "index"}
	exec.WithoutGuard = withoutWatched
	move.Frees = false // it may create a list
	move.Awaited = func(command []byte) []string { return move.Names(command)[:1] }
}

func setOf(encoded []byte) *operation.Set[Store, Reply] {
	if len(encoded) > 0 && encoded[0]&statemachine.DialectBit != 0 {
		return Redis
	}
	return Operations
}

// WriteOf returns the operation of an encoded command of either protocol, or nil.
func WriteOf(command []byte) *Operation { return setOf(command).Write(command) }

// ReadOf returns the operation of an encoded query of either protocol, or nil.
func ReadOf(query []byte) *Operation { return setOf(query).Read(query) }

// KindOf returns the Reply.Kind of an operation, which is the same for both protocols.
func KindOf(o *Operation) Kind { return Kind(o.Kind &^ statemachine.DialectBit) }

// OfKind returns the operation that gives replies of a kind, or nil. It prefers that of HTTP.
func OfKind(kind Kind) *Operation {
	if o := Operations.Write([]byte{byte(kind)}); o != nil {
		return o
	}
	return stepOf(Redis, []byte{byte(kind) | statemachine.DialectBit})
}

// redisState is the memory that the operations of Redis use. None of it is replicated.
type redisState struct {
	operations    *operation.Set[Store, Reply]
	decoder, step *operation.Decoder[Store, Reply]
	replies       poppedValues // the encoded replies to the steps of an Exec
	offers        []statemachine.Offer

	limits
	pipelined bool              // the command is a step of a pipeline
	each      func([]byte) bool // in a View: receives the elements of a reply
	stopped   func() bool       // in a View: reports whether the reader has left
}

func newRedisState() redisState {
	return redisState{
		operations: Redis,
		decoder:    &operation.Decoder[Store, Reply]{}, step: &operation.Decoder[Store, Reply]{},
	}
}

func (s *Store) decoderOf(o *Operation) *operation.Decoder[Store, Reply] {
	if o != nil && o.Dialect {
		return s.redis.decoder
	}
	return s.decoder
}

// offer notes that a stack has got items. Blocked requests are woken only if it still has some when
// the whole command is done.
func (s *Store) offer(k *stack, count int) {
	offers := &s.redis.offers
	if n := len(*offers); n > 0 && (*offers)[n-1].Name == k.name {
		(*offers)[n-1].Count += count
		return
	}
	*offers = append(*offers, statemachine.Offer{Name: k.name, Count: count})
}

func (s *Store) sendOffers(ctx *statemachine.Context) {
	offers := s.redis.offers
	for _, o := range offers {
		if _, code := s.list(o.Name); code == OK {
			ctx.Offer(o.Name, o.Count)
		}
	}
	clear(offers)
	if s.redis.offers = offers[:0]; cap(offers) > maxPendingKept {
		s.redis.offers = nil
	}
}
