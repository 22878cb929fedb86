package model

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

// boundedSince is the cluster version from which on results and pushes have bounds.
const boundedSince = 4

// txn does a transaction, and puts everything back if a step of it cannot be done.
func (s *Store) txn(ctx *statemachine.Context, c store.Txn) store.Reply {
	reply := store.TxnReply{Held: true}
	for _, condition := range c.If {
		reply.Held = reply.Held && holds(s.things.at(ctx.Index, condition.Name), condition)
	}
	before := Store{s.things.clone(), s.changed.clone()}
	sum := 0
	for i, step := range c.Steps(reply.Held) {
		o := store.Operations.Named(step.Do)
		r := s.write(ctx, o, step.Encoded)
		sum += len(bytes.Join(r.Values, nil))
		for _, info := range r.Stacks {
			sum += len(info.Name)
		}
		for _, info := range r.Keys {
			sum += len(info.Key)
		}
		for _, row := range r.Rows() {
			sum += len(row.Name) + len(row.Value)
		}
		if sum > store.MaxReplyBytes && ctx.Version >= boundedSince {
			r.Code = store.ResultsTooLarge
		}
		if r.Code != store.OK {
			*s = before
			return store.Reply{Code: r.Code,
				Txn: &store.TxnReply{Held: reply.Held, Failed: uint64(i + 1)}}
		}
		reply.Steps = append(reply.Steps, store.StepReply{Do: step.Do, Reply: store.EncodeReply(nil, r)})
	}
	return store.Reply{Txn: &reply}
}

func holds(thing Thing, c store.Condition) bool {
	stack, isStack := thing.(*Stack)
	key, isKey := thing.(*Key)
	decision, isDecision := thing.(*Decision)
	found := map[store.Type]bool{
		store.Stack: isStack, store.Key: isKey, store.Decision: isDecision,
	}[c.Of]
	switch c.Is {
	case store.IsMissing:
		return !found
	case store.HasRevision:
		return c.Of == store.Key && isKey && key.Revision == c.Number
	case store.HasValue:
		return c.Of == store.Key && isKey && bytes.Equal(key.Value, c.Value) ||
			c.Of == store.Decision && isDecision && bytes.Equal(decision.Value, c.Value)
	case store.HasSize:
		return c.Of == store.Stack && stack.Size() == c.Number
	}
	return found
}
