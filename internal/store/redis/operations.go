package redis

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Every operation takes an Execution and returns a Reply.
type (
	Execution = execution.Execution
	Reply     = execution.Reply
)

// The kinds of the writes and reads that only Redis has. The log stores these numbers, with
// execution.RedisBit set. The numbers 40 and 41 are taken by package native.
const (
	kindSetKey    execution.Kind = 15
	kindSetKeys   execution.Kind = 16
	KindTakeKey   execution.Kind = 17
	kindAppend    execution.Kind = 18
	kindIncrFloat execution.Kind = 19
	KindDelete    execution.Kind = 20
	KindExpire    execution.Kind = 21
	kindRename    execution.Kind = 22
	KindFlush     execution.Kind = 23
	KindPopAny    execution.Kind = execution.KindPopAny
	KindMove      execution.Kind = 25
	KindTrim      execution.Kind = 26
	KindRemove    execution.Kind = 27
	kindSetItem   execution.Kind = 28
	kindInsert    execution.Kind = 29
	KindExec      execution.Kind = 30
	kindGetString execution.Kind = 31
	kindDecided   execution.Kind = 32
	kindDescribe  execution.Kind = 33
	kindRange     execution.Kind = 34
	kindFind      execution.Kind = 35
	kindScan      execution.Kind = 36
	kindCount     execution.Kind = 37
	kindClock     execution.Kind = 38
	KindReadExec  execution.Kind = 39
)

// TypeOperations has the operations on strings, lists, hashes, sets, sorted sets and streams.
var TypeOperations = slices.Concat(sharedOperations, stringOperations, listOperations,
	hashOperations, setOperations, bitOperations, dictOperations, sortedOperations, streamOperations)

// dataOperations holds the operations that Plan.Step can look up by the Go type of their argument.
var dataOperations = operation.NewSet(
	slices.Concat(TypeOperations, NameOperations, PubsubOperations, DatabaseOperations)...)

// sharedOperations has the Redis forms of the operations that HTTP also offers.
var sharedOperations = []*execution.Operation{
	DeclareWrite(native.KindPush, "push", pushList, 0),
	DeclareWait(native.KindPop, "pop", canPopList, popList),
	DeclareWrite(native.KindPutKey, "putKey", putString, 0),
	DeclareWrite(native.KindDeleteKey, "deleteKey", deleteOne, FreesSpace),
	DeclareWrite(native.KindIncrKey, "incrKey", incrString, 0),
	DeclareWrite(native.KindDecide, "decide", decideString, ReturnsValues),
}

// trait is a bit set of an operation's properties. Each bit sets a field of operation.Description.
type trait uint8

const (
	FreesSpace trait = 1 << iota
	ReturnsValues
	AdminOnly
	Scripted
)

// argument constrains a type parameter to *In, which must implement operation.Argument.
type argument[In any] interface {
	*In
	operation.Argument
}

func description(name string, traits trait) operation.Description {
	d := operation.Description{
		Name: name, MinVersion: api.RedisSince, Reply: []string{"size", "values", "index"},
		Frees: traits&FreesSpace != 0, ReturnsValues: traits&ReturnsValues != 0,
		Scripted: traits&Scripted != 0,
	}
	if traits&AdminOnly != 0 {
		d.Role = operation.Admin
	}
	return withRedisTraits(d)
}

// withRedisTraits returns a description with the fields that all Redis operations share.
func withRedisTraits(d operation.Description) operation.Description {
	d.MayRunLong = true
	d.Pipelined = true
	d.IgnoredBits = execution.RedisBit
	return d
}

// DeclareWrite returns the declaration of an operation that goes through the log.
func DeclareWrite[In any, P argument[In]](
	kind execution.Kind, name string, do func(*Execution, *statemachine.Context, In) Reply,
	traits trait,
) *execution.Operation {
	var zero In
	return operation.Write[Execution, In, Reply, P](
		byte(kind)|execution.RedisBit, do, zero, description(name, traits))
}

// DeclareRead returns the declaration of an operation that only reads.
func DeclareRead[In any, P argument[In]](
	kind execution.Kind, name string, do func(*Execution, *statemachine.Context, In) Reply,
) *execution.Operation {
	o := DeclareWrite[In, P](kind, name, do, 0)
	o.Read = true
	return o
}

// DeclareWait declares a write that takes items, and may block until items are available.
func DeclareWait[In any, P argument[In]](
	kind execution.Kind, name string,
	ready func(*Execution, In) bool, do func(*Execution, *statemachine.Context, In) Reply,
) *execution.Operation {
	var zero In
	d := description(name, FreesSpace|ReturnsValues)
	d.Probe = probe(keyspace.Stack)
	return operation.WriteWhen[Execution, In, Reply, P](
		byte(kind)|execution.RedisBit, ready, do, zero, d)
}

// SinceVersion sets the cluster version that the operations require, and returns the operations.
func SinceVersion(version uint64, operations ...*execution.Operation) []*execution.Operation {
	for _, o := range operations {
		o.MinVersion = version
	}
	return operations
}
