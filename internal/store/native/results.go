package native

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// results collects the replies to the steps of a transaction. Before cluster version 4, their total
// size is unbounded. Replies that are too long to deliver still cannot be dropped, because the
// state hash covers them. To save memory, they are then encoded into an api.Rope, which stores
// repeated content only once.
type results struct {
	execution.TxnReply
	count, bytes int // the number of steps, and the total size of their replies so far
	rope         *api.RopeBuilder
}

func (t *results) add(do string, r Reply) {
	reply := execution.EncodeReply(make([]byte, 0, r.Cost()), r)
	t.Steps, t.bytes = append(t.Steps, execution.StepReply{Do: do, Reply: reply}), t.bytes+len(reply)
	if t.bytes <= statemachine.MaxDeliveredBytes {
		return
	}
	if t.rope == nil {
		// The encoding of a reply without steps ends with the step count, a single zero byte. Replace
		// that byte with the real count.
		head := execution.EncodeReply(nil, Reply{Kind: KindTxn, Txn: &execution.TxnReply{Held: t.Held}})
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
func (t *results) reply(x *Execution) Reply {
	if t.rope == nil {
		return Reply{Txn: &t.TxnReply}
	}
	x.LongReply = t.rope.Rope()
	return Reply{Code: execution.ResultsWithheld}
}
