package store

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// bounded is the cluster version from which on a transaction's results and a push have bounds.
const bounded = 4

// MaxValues bounds the values of one push.
const MaxValues = 10_000

// touchCost is what a value or a row adds to statemachine.Context.Cost, besides its bytes.
const touchCost = 32

// resultBytes sums the values and names in a reply. MaxReplyBytes bounds it.
func (r *Reply) resultBytes() (sum int) {
	for _, value := range r.Values {
		sum += len(value)
	}
	for _, info := range r.Stacks {
		sum += len(info.Name)
	}
	for _, info := range r.Keys {
		sum += len(info.Key)
	}
	for _, row := range r.Rows() {
		sum += len(row.Name) + len(row.Value)
	}
	return sum
}

// cost is what it takes to build a reply, without the steps of a transaction.
func (r *Reply) cost() int {
	return r.resultBytes() + touchCost*(len(r.Values)+len(r.Stacks)+len(r.Keys)+len(r.Rows()))
}

// overdrawn reports whether the command would cost too much with so many more bytes. It can stop
// then, for all that it did is rolled back.
func (s *Store) overdrawn(more int) bool { return s.allowance > 0 && s.cost+more > s.allowance }

// maxRowCost is more than the cost of removing the row of an item that has returned to its stack.
const maxRowCost = 2 * MaxNameBytes

// isCheap reports whether a command is certain to stay within its allowance, and so needs no
// checkpoint. It knows that only of the most frequent command with an allowance: a pop of one item.
func (s *Store) isCheap(a operation.Argument) bool {
	c, isPop := a.(*Pop)
	if !isPop || c.Count != 1 || !c.valid() {
		return false
	}
	k, found := s.stack(c.Stack)
	return !found || k.size() == 0 || !s.overdrawn(len(k.end(c.End))+touchCost+maxRowCost)
}

// checkpoint returns the store as it is now, for a rollBack within the same command.
func (s *Store) checkpoint() Store {
	s.stacks.undoable = true
	return s.fork()
}

// rollBack returns to what checkpoint returned. The work that was done still counts.
func (s *Store) rollBack(before Store) {
	s.stacks.undo(&before.stacks)
	before.cost, before.popped, before.redis = s.cost, s.popped, s.redis
	*s = before
	s.fork()
}

// Withheld returns the reply to a transaction that was applied before cluster version 4, and whose
// results are too long to be delivered. It implements statemachine.Metered.
func (s *Store) Withheld() []byte {
	return EncodeReply(nil, Reply{Kind: KindTxn, Code: ResultsWithheld})
}

// results collects the replies to the steps of a transaction. Before cluster version 4 they have no
// bound, and the state hash covers all of them. So once they are too long to be delivered, they are
// encoded into a rope, which holds equal content once.
type results struct {
	TxnReply
	count, bytes int // of all steps, and of the replies in Steps
	rope         *api.RopeBuilder
}

func (t *results) add(do string, r Reply) {
	reply := EncodeReply(nil, r)
	t.Steps, t.bytes = append(t.Steps, StepReply{do, reply}), t.bytes+len(reply)
	if t.bytes <= statemachine.MaxDeliveredBytes {
		return
	}
	if t.rope == nil {
		// A reply without steps ends with their count, which is one byte.
		head := EncodeReply(nil, Reply{Kind: KindTxn, Txn: &TxnReply{Held: t.Held}})
		t.rope = &api.RopeBuilder{}
		t.rope.Append(binary.AppendUvarint(head[:len(head)-1], uint64(t.count)))
	}
	for _, step := range t.Steps {
		t.rope.Append(binary.AppendUvarint(codec.AppendString(nil, step.Do), uint64(len(step.Reply))))
		t.rope.Append(step.Reply)
	}
	t.Steps = nil
}

// reply returns the reply to the transaction, after its last step.
func (t *results) reply(ctx *statemachine.Context) Reply {
	if t.rope == nil {
		return Reply{Txn: &t.TxnReply}
	}
	ctx.LongReply = t.rope.Rope()
	return Reply{Code: ResultsWithheld}
}
