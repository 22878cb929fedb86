package check

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// request is an operation as the model of a store gets it.
type request struct {
	*act
	part    *part
	names   []string // that it is about, each once
	encoded []byte
	context statemachine.Context
}

// unknownOp is above all real ones. Clients are told the op of a request only as the revision of a
// key or the number of a lease. So each request has one of its own from here on, until somebody
// sees the real one.
const unknownOp = 1 << 61

// idsOfRequest separates unknown ops: the IDs of a request's items follow its op.
const idsOfRequest = 1 << 24

// knownOp returns the op that follows from the first revision or ID in the response, or 0.
func (a *act) knownOp() uint64 {
	for _, d := range a.deeds() {
		switch r := d.result; {
		case r == nil:
		case d.do == history.Put && r.Revision > 0:
			return uint64(r.Revision)
		case d.do == history.Reserve && r.Lease > 0:
			return r.Lease
		case d.do == history.Push && len(r.IDs) > 0:
			return r.IDs[0] - 1
		case d.do == history.ReserveMany && len(r.Items) > 0:
			return r.Items[0].Lease - 1
		}
	}
	return 0
}

// requestsOf returns the requests of a part.
func requestsOf(p *part) (all []*request) {
	for i, a := range p.acts {
		r := &request{act: a, part: p, names: a.things()}
		if a.op.RESP {
			r.encoded = encodeRESP(a.op, true)
		} else {
			r.encoded = encode(a.op.Op, a.withoutWallClock(p.began))
		}
		slices.Sort(r.names)
		r.names = slices.Compact(r.names)
		// Nor do clients know log time. It does not run ahead of their clock: this is the least that it
		// can have been.
		r.context = statemachine.Context{
			Index: 1, Op: cmp.Or(a.knownOp(), unknownOp+uint64(i)*idsOfRequest), Version: p.version,
			LogTime: uint64(a.call / int64(time.Millisecond)),
		}
		r.context.Settings.MaxValueBytes = math.MaxUint64
		all = append(all, r)
	}
	return all
}

func ttlOf(a *history.Args) time.Duration {
	ttl, _ := time.ParseDuration(a.TTL) // "" is 0
	return ttl
}

// encode returns an operation as the store has it in its log.
func encode(do string, a *history.Args) []byte {
	return native.Operations.Encode(nil, argument(do, a))
}

// argument returns what the store is asked with.
func argument(do string, a *history.Args) any {
	switch do {
	case history.Push:
		return native.Push{Stack: a.Stack, Values: bytesOf(a.Values), DelayMs: uint64(a.DelayMs)}
	case history.Pop:
		return native.Pop{Stack: a.Stack, Count: uint64(a.Count)}
	case history.Top, history.Size, history.Describe:
		return native.GetStack{Stack: a.Stack, WithTop: do == history.Top}
	case history.Items:
		return native.Items{Stack: a.Stack}
	case history.Reserve:
		return reserveOf(a, keyspace.Top)
	case history.ReserveMany:
		return native.ReserveMany{Stacks: a.Stacks, Count: uint64(a.Count),
			Each: reserveOf(a, keyspace.Bottom)}
	case history.Delayed:
		return native.ListDelayed{Stack: a.Stack}
	case history.Cancel:
		return native.Cancel{Stack: a.Stack, ID: a.ID}
	case history.Pause:
		return native.Pause{CreateStack: native.CreateStack{Stack: a.Stack}}
	case history.Resume:
		return native.Resume{CreateStack: native.CreateStack{Stack: a.Stack}}
	case history.Ack:
		return native.Ack{Stack: a.Stack, Lease: a.Lease}
	case history.Nack:
		return native.Nack{Stack: a.Stack, Lease: a.Lease, DelayMs: uint64(a.DelayMs),
			Uncounted: a.Uncounted, Error: a.Error}
	case history.Extend:
		return native.Extend{Ack: native.Ack{Stack: a.Stack, Lease: a.Lease}, LeaseMs: uint64(a.LeaseMs)}
	case history.Put:
		return native.PutKey{Key: a.Key, Value: []byte(a.Value), Match: match(a),
			TTL: operation.Duration(ttlOf(a) / time.Millisecond)}
	case history.Delete:
		return native.DeleteKey{Key: a.Key, Match: match(a)}
	case history.Incr:
		return native.IncrKey{Key: a.Key, By: a.By}
	case history.Decide:
		return native.Decide{Name: a.Name, Value: []byte(a.Value)}
	case history.Get:
		if a.Name != "" {
			return native.GetDecision{Name: a.Name}
		}
		return native.GetKey{Key: a.Key}
	case history.Txn:
		txn := native.Txn{Then: stepsOf(a.Then), Else: stepsOf(a.Else)}
		for i := range a.If {
			txn.If = append(txn.If, condition(&a.If[i]))
		}
		return txn
	}
	panic("check: a history with an operation " + do)
}

func reserveOf(a *history.Args, end keyspace.End) native.Reserve {
	return native.Reserve{Stack: a.Stack, End: end, LeaseMs: uint64(a.LeaseMs),
		Backoff: keyspace.Backoff{Ms: uint64(a.BackoffMs), MaxMs: uint64(a.MaxBackoffMs)}}
}

func stepsOf(steps []history.Step) (all []native.Step) {
	for i := range steps {
		s := native.Step{Encoded: encode(steps[i].Do, &steps[i].Args)}
		if history.Writes(steps[i].Do) {
			s.Do = native.Operations.Write(s.Encoded).Name
		} else {
			s.Do = native.Operations.Read(s.Encoded).Name
		}
		all = append(all, s)
	}
	return all
}

// match returns what a write expects of its key.
func match(a *history.Args) operation.Match {
	switch {
	case a.Revision > 0:
		return operation.MatchRevision(uint64(a.Revision))
	case a.Exists == nil:
		return operation.Anything
	case *a.Exists:
		return operation.Present
	}
	return operation.Missing
}

func condition(c *history.Condition) native.Condition {
	out := native.Condition{Of: keyspace.Stack, Name: c.Thing()}
	switch {
	case c.Key != "":
		out.Of = keyspace.Key
	case c.Name != "":
		out.Of = keyspace.Decision
	}
	switch {
	case c.Revision > 0:
		out.Is, out.Number = native.HasRevision, uint64(c.Revision)
	case c.Value != nil:
		out.Is, out.Value = native.HasValue, []byte(*c.Value)
	case c.Size != nil:
		out.Is, out.Number = native.HasSize, uint64(*c.Size)
	case *c.Exists:
		out.Is = native.Exists
	}
	return out
}

func bytesOf(values []string) (all [][]byte) {
	for _, v := range values {
		all = append(all, []byte(v))
	}
	return all
}

func textsOf(values [][]byte) (all []string) {
	for _, v := range values {
		all = append(all, string(v))
	}
	return all
}
