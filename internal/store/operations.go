package store

import "github.com/drystone-store/drystone/internal/operation"

// Operation is one thing that a store can do.
type Operation = operation.Operation[Store, Reply]

// Command is a write. Sealed: the arguments of the writes below are all there are.
type Command interface{ command() }

// Query is a read. Sealed, as Command is.
type Query interface{ query() }

// Kind names a write: an encoded one begins with it. What a kind holds never changes: anything new
// takes a new one, at the end.
type Kind uint8

// The kinds of writes there are. 0 is none.
const (
	KindCreateStack Kind = 1 + iota
	KindDeleteStack
	KindPush
	KindPop
	KindPutKey
	KindDeleteKey
	KindIncrKey
	KindDecide
	KindTxn
	KindReserve
	KindAck
	KindNack
	KindExtend

	nextKind
)

// The kinds of reads, which count apart.
const (
	kindGetStack = 1 + iota
	kindItems
	kindListStacks
	kindGetKey
	kindListKeys
	kindGetDecision
)

// withKeys is the cluster version from which on there is more than stacks that are pushed and
// popped.
const withKeys = 3

// WatchNeeds is the cluster version from which on keys can be watched.
const WatchNeeds = withKeys

// Operations are all that a store can do. ARCHITECTURE.md says what a new one takes.
var Operations = operation.NewSet(
	operation.Read(kindListStacks, (*Store).listStacks, ListStacks{Limit: 100}, operation.Description{
		Name: "listStacks", Route: "GET /v1/stacks", Type: "stack",
		Summary: "List stacks by name",
		Answer:  "A page of them, in the order of their names' bytes.",
		Reply:   []string{"stacks", "next"},
	}),
	operation.Write(byte(KindCreateStack), (*Store).createStack, CreateStack{}, operation.Description{
		Name: "createStack", Route: "PUT /v1/stacks/{name}", Type: "stack",
		Summary: "Create a stack; what stands is left as it is",
		Answer:  "It stood.",
		Makes:   true,
		Created: "It was created.",
		Reply:   []string{"name", "size"},
		Later:   []string{"created", "size", "index"},
	}),
	operation.Read(kindGetStack, (*Store).getStack, GetStack{}, operation.Description{
		Name: "describeStack", Route: "GET /v1/stacks/{name}", Type: "stack",
		Summary: "Describe a stack",
		Answer:  "Its name and size.",
		Reply:   []string{"name", "size", "reserved"},
		Later:   []string{"size", "reserved"},
	}),
	operation.Write(byte(KindDeleteStack), (*Store).deleteStack, DeleteStack{}, operation.Description{
		Name: "deleteStack", Route: "DELETE /v1/stacks/{name}", Type: "stack",
		Summary: "Delete a stack and what is on it",
		Answer:  "It was deleted.",
		Reply:   []string{"deleted"},
		Later:   []string{"deleted", "index"},
		Frees:   true,
	}),
	operation.Write(byte(KindPush), (*Store).push, Push{}, operation.Description{
		Name: "push", Route: "POST /v1/stacks/{name}/push", Type: "stack",
		Summary: "Push values; the last becomes the top",
		Answer:  "The stack's new size.",
		Reply:   []string{"size", "index"},
	}),
	operation.WriteWhen(byte(KindPop), (*Store).canPop, (*Store).pop, Pop{Count: 1},
		operation.Description{
			Name: "pop", Route: "POST /v1/stacks/{name}/pop", Type: "stack",
			Summary: "Take values off a stack",
			Answer:  "The values in the order taken; none when the stack is empty.",
			Reply:   []string{"values", "empty", "size", "index"},
			Bytes:   true,
			Frees:   true,
		}),
	operation.Read(kindGetStack, (*Store).getStack, GetStack{WithTop: true}, operation.Description{
		Name: "top", Route: "GET /v1/stacks/{name}/top", Type: "stack",
		Summary: "Read the top, and leave it there",
		Answer:  "The value; null when the stack is empty.",
		Reply:   []string{"value", "empty", "size"},
		Bytes:   true,
	}),
	operation.Read(kindGetStack, (*Store).getStack, GetStack{}, operation.Description{
		Name: "size", Route: "GET /v1/stacks/{name}/size", Type: "stack",
		Command: operation.Command{Use: "size STACK", Short: "Show how many values a stack holds"},
		Summary: "Count a stack's values",
		Answer:  "How many there are.",
		Reply:   []string{"size"},
	}),
	operation.Read(kindItems, (*Store).items, Items{Limit: 100}, operation.Description{
		Name: "items", Route: "GET /v1/stacks/{name}/items", Type: "stack",
		Summary: "Read values from the top, and leave them there",
		Answer:  "The values, the topmost first, and how many the stack has.",
		Reply:   []string{"values", "size"},
	}),

	operation.WriteWhen(byte(KindReserve), (*Store).canReserve, (*Store).reserve,
		Reserve{LeaseMs: 30_000}, operation.Description{
			Name: "reserve", Route: "POST /v1/stacks/{name}/reserve", Type: "stack",
			Summary: "Take a value for a time: it returns unless it is acknowledged",
			Answer: "The value, and the number of its lease, which only rises; null when the stack is " +
				"empty.",
			Reply: []string{"lease", "value", "deliveries", "empty"},
			Frees: true,
			Needs: withKeys,
		}),
	operation.Write(byte(KindAck), (*Store).ack, Ack{}, operation.Description{
		Name: "ack", Route: "POST /v1/stacks/{name}/ack", Type: "stack",
		Summary: "Say that a reserved value is done with: it is gone",
		Answer:  "How many values the stack has.",
		Reply:   []string{"size", "index"},
		Frees:   true,
		Needs:   withKeys,
	}),
	operation.Write(byte(KindNack), (*Store).nack, Nack{}, operation.Description{
		Name: "nack", Route: "POST /v1/stacks/{name}/nack", Type: "stack",
		Summary: "Return a reserved value at once",
		Answer:  "How many values the stack has.",
		Reply:   []string{"size", "index"},
		Needs:   withKeys,
	}),
	operation.Write(byte(KindExtend), (*Store).extend, Extend{LeaseMs: 30_000}, operation.Description{
		Name: "extend", Route: "POST /v1/stacks/{name}/extend", Type: "stack",
		Summary: "Give a lease more time, from now on",
		Answer:  "How many values the stack has.",
		Reply:   []string{"size", "index"},
		Needs:   withKeys,
	}),

	operation.Read(kindListKeys, (*Store).listKeys, ListKeys{Limit: 100}, operation.Description{
		Name: "listKeys", Route: "GET /v1/kv", Type: "key",
		Summary: "List keys by name",
		Answer:  "A page of them, in the order of their names' bytes.",
		Reply:   []string{"keys", "next"},
		Needs:   withKeys,
	}),
	operation.Write(byte(KindPutKey), (*Store).putKey, PutKey{}, operation.Description{
		Name: "putKey", Route: "PUT /v1/kv/{name}", Type: "key",
		Summary: "Give a key a value, in place of the one it has",
		Answer:  "The key's revision.",
		Reply:   []string{"revision"},
		Later:   []string{"revision", "index"},
		Makes:   true,
		Needs:   withKeys,
	}),
	operation.Read(kindGetKey, (*Store).getKey, GetKey{}, operation.Description{
		Name: "getKey", Route: "GET /v1/kv/{name}", Type: "key",
		Summary: "Read a key's value",
		Answer:  "The value, as it is.",
		Reply:   []string{"value", "revision"},
		Raw:     true,
		Needs:   withKeys,
	}),
	operation.Write(byte(KindDeleteKey), (*Store).deleteKey, DeleteKey{}, operation.Description{
		Name: "deleteKey", Route: "DELETE /v1/kv/{name}", Type: "key",
		Summary: "Delete a key",
		Answer:  "It was deleted.",
		Reply:   []string{"deleted"},
		Later:   []string{"deleted", "index"},
		Frees:   true,
		Needs:   withKeys,
	}),
	operation.Write(byte(KindIncrKey), (*Store).incrKey, IncrKey{By: 1}, operation.Description{
		Name: "incrKey", Route: "POST /v1/kv/{name}/incr", Type: "key",
		Summary: "Add to a key's number; one that is missing counts as 0",
		Answer:  "The sum, which is the key's value now, in decimal text.",
		Reply:   []string{"number"},
		Later:   []string{"number", "revision", "index"},
		Makes:   true,
		Needs:   withKeys,
	}),

	operation.Write(byte(KindDecide), (*Store).decide, Decide{}, operation.Description{
		Name: "decide", Route: "POST /v1/decide/{name}", Type: "decision",
		Summary: "Propose a value; the first one wins, for ever",
		Answer:  "What was decided, whether by this proposal, and at which index.",
		Reply:   []string{"value", "won", "decided"},
		Makes:   true,
		Needs:   withKeys,
	}),
	operation.Read(kindGetDecision, (*Store).getDecision, GetDecision{}, operation.Description{
		Name: "getDecision", Route: "GET /v1/decide/{name}", Type: "decision",
		Summary: "Read what was decided",
		Answer:  "The value, and the index at which it was decided; won is of proposals.",
		Reply:   []string{"value", "won", "decided"},
		Needs:   withKeys,
	}),

	operation.Write(byte(KindTxn), (*Store).txn, Txn{}, operation.Description{
		Name: "txn", Route: "POST /v1/txn", Type: "transaction",
		Summary: "Do several operations as one: all of them, or none",
		Answer:  "Whether the conditions held, and the reply to each operation that was done.",
		Reply:   []string{"succeeded", "results", "index"},
		Needs:   withKeys,
	}),
)
