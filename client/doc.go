// Package client is the Go client of drystone, over HTTP and with the standard library only.
//
//	c, err := client.New(client.Options{Endpoints: []string{"127.0.0.1:12380"}})
//	…
//	defer c.Close()
//	_, err = c.Push(ctx, "jobs", [][]byte{[]byte("one")}, client.PushOptions{})
//	job, err := c.Pop(ctx, "jobs", client.PopOptions{})
//
// Besides stacks there are keys (Put, Get, Incr, Watch), decisions (Decide), and transactions over
// all of them (Txn).
//
// # Once
//
// A network may lose the answer to a write that took effect. So every write has an identity. The
// cluster executes writes with the same identity once, and gives each of them the first answer. The
// client can therefore repeat a write by itself, on any node, until it has an answer or the time is
// up. There are four kinds of identity:
//
//   - A key that the client makes, if you give none. The cluster remembers only the writes that
//     have no final answer yet, so there is no limit to their number. A write whose outcome is
//     unknown can be repeated with Error.RequestID as its key, for as long as with a key of your
//     own.
//   - A key of your own, WriteOptions.Key. Take it from your data, such as an order number, if your
//     program may crash and repeat the write after it starts again. The cluster keeps the reply for
//     ten minutes, unless it is set otherwise. A later repeat is a new write; the client itself
//     does not repeat a write after that time.
//   - A number in a Session, WriteOptions.Session. The cluster keeps only replies that the client
//     may still ask for.
//   - None, WriteOptions.NoKey. The cluster remembers nothing, and the client repeats the write
//     only if it knows that it was not applied.
//
// # Outcomes
//
// A call that fails returns an *Error, which says what became of the request. Test it with
// errors.Is:
//
//   - ErrNotApplied: nothing was done, and this call will do nothing later. No connection was made,
//     or a node said so. A read that fails is always of this kind.
//   - ErrUnknown: the write may have taken effect, or may do so later. It was sent, and the time
//     was up before an answer came.
//   - neither: the request was executed, and its result is this error, for example ErrNoSuchStack.
//
// All errors of the package are of type *Error, except those of New. An Error has a code, which
// docs/errors.md and `drystone explain` describe, the cause, what to do next, and the name of the
// request. An empty stack is no error.
//
// After ErrUnknown you can repeat the call with its key, Error.RequestID, or in its session with
// Error.Seq. It is executed now unless it was before. Or call Settle: it returns whether the write
// was applied, and with what result, and makes sure that it never will be if it was not. With a
// key, both work for the time in Error.RepeatWithin.
//
// # Work queues
//
// An item that was popped is gone if the program dies with it. Reserve takes an item for a time
// instead, and Ack says that it is done with. Without that it returns to the stack.
//
// # Time
//
// A call with all its repeats takes no longer than its context and Options.Timeout allow. Each
// attempt tells the node how much time is left, so that nodes do not work for callers who have
// left. When all nodes have failed, the client pauses before it asks them again: longer each time,
// and at least as long as a node asks for with Retry-After. Other calls go on meanwhile, unless the
// node has too much to do or takes no part.
//
// There is one exception. A proxy may keep a waiting write alive after its caller has left, and the
// write would take the next item. So if the context of a waiting Pop or Reserve, or of a write by
// name, is cancelled, the client fences the request, for two seconds at most. If the request was
// already applied, the call fetches its result and succeeds. Otherwise the error is ErrNotApplied,
// or ErrUnknown if the cluster did not answer. A write with NoKey cannot be fenced, and a write by
// name under your own Key or Seq is fenced only with CallOptions.Waits.
//
// # Nodes
//
// Any node takes any call. One endpoint is enough: the client learns the others from it, and
// follows changes of the members. A node that fails is not asked for a while, and a node that says
// that it can do nothing is asked last. Before a call uses a new connection, the client asks which
// cluster the node belongs to. A node of another cluster gets no request, because it would execute
// a repeated write again. The cluster is that of the first node that answers, unless
// Options.Cluster names one.
//
// # Reads
//
// Reads are linearizable: on any node, they see every write that was answered before they began.
// With ReadOptions you can allow older answers, which need no majority.
//
// To keep a copy of keys up to date, call Watch with WatchOptions.List. It yields the keys with
// their values, and then their changes, without a gap. To watch from a read of your own, pass its
// Meta.Op as WatchOptions.After.
package client
