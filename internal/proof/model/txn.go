package model

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// txn does a transaction, and puts everything back if a step of it cannot be done.
func (s *Store) txn(ctx *Context, c native.Txn) execution.Reply {
	reply := execution.TxnReply{Held: true}
	for _, condition := range c.If {
		reply.Held = reply.Held && holds(s.things.At(ctx.Index, condition.Name), condition)
	}
	before := *s
	before.things, before.changed = s.things.Clone(), s.changed.Clone()
	before.acked = s.acked.Clone()
	sum := 0
	for i, step := range c.Steps(reply.Held) {
		o := native.Operations.Named(step.Do)
		r := s.write(ctx, o, step.Encoded)
		sum += len(bytes.Join(r.Values, nil)) + len(r.Unique) + len(r.Error)
		for _, info := range r.Stacks {
			sum += len(info.Name)
		}
		for _, info := range r.Keys {
			sum += len(info.Key)
		}
		for _, row := range r.Rows() {
			sum += len(row.Name) + len(row.Value) + len(row.Error) + len(row.Unique) + len(row.Worker)
			sum += len(row.Group)
		}
		if sum > execution.MaxReplyBytes && ctx.Version >= api.BoundedSince {
			r.Code = execution.ResultsTooLarge
		}
		if r.Code != execution.OK {
			*s = before
			return execution.Reply{Code: r.Code,
				Txn: &execution.TxnReply{Held: reply.Held, Failed: uint64(i + 1)}}
		}
		reply.Steps = append(reply.Steps,
			execution.StepReply{Do: step.Do, Reply: execution.EncodeReply(nil, r)})
	}
	return execution.Reply{Txn: &reply}
}

func holds(thing Thing, c native.Condition) bool {
	stack, isStack := thing.(*Stack)
	key, isKey := thing.(*Key)
	decision, isDecision := thing.(*Decision)
	found := map[keyspace.Type]bool{
		keyspace.Stack: isStack, keyspace.Key: isKey, keyspace.Decision: isDecision,
	}[c.Of]
	switch c.Is {
	case native.IsMissing:
		return !found
	case native.HasRevision:
		return c.Of == keyspace.Key && isKey && key.Revision == c.Number
	case native.HasValue:
		return c.Of == keyspace.Key && isKey && bytes.Equal(key.Value, c.Value) ||
			c.Of == keyspace.Decision && isDecision && bytes.Equal(decision.Value, c.Value)
	case native.HasSize:
		return c.Of == keyspace.Stack && stack.Size() == c.Number
	}
	return found
}
