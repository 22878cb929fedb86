package application

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// AcceptReplayName is the name of the operation that Instance.AcceptReplay describes.
const AcceptReplayName = "settings/accept-replay"

// AcceptReplay describes the operation with which an operator accepts the nodes' state, after the
// replay of every node has differed from a recorded comparison; see replaycheck.go.
func (i *Instance) AcceptReplay() *operation.Description {
	return &operation.Description{
		Name:       AcceptReplayName,
		Summary:    "Accept the state of nodes whose replay differs, and end their warning",
		Role:       operation.Admin,
		Input:      `{"type": "null"}`,
		Output:     `{"type": "boolean"}`,
		Frees:      true,
		MinVersion: api.ReplayVerdictsSince,
		ParseInput: func(body []byte) ([]byte, error) {
			var none *struct{}
			return []byte{kindAccept}, jsonvalue.Read(body, &none)
		},
		Admit: func([]byte, operation.Ask) *operation.Refusal {
			return i.replay.refuseAcceptance()
		},
		FormatResult: FormatResult,
	}
}

// refuseAcceptance returns nil if this node has found that no member has the recorded state. Before
// that, an acceptance would let the wrong nodes outvote the last correct member, which then stops.
func (v *replayVerdict) refuseAcceptance() *operation.Refusal {
	refusal := &operation.Refusal{Status: 409, Code: "nothing_to_accept", Title: "Nothing to accept"}
	switch {
	case !v.differs():
		refusal.Detail = "This node's replay does not differ from a recorded comparison."
		refusal.Next = "If another node has the warning states_differ, follow the advice in its status."
	case v.refusesClients():
		refusal.Detail = "Another member may still have the recorded state."
		refusal.Next = "Restore the cluster from a backup of that member. If none has that state, " +
			"retry when this node is ready."
	default:
		return nil
	}
	return refusal
}

// acceptReplay executes a kindAccept command. Earlier comparisons then no longer count, and the
// next one records the accepted state. A verdict on a later comparison stays, because the rollback
// after a panic may execute this command again.
func (m *Machine) acceptReplay(ctx *statemachine.Context) (reply []byte) {
	if own := m.replayed.own; own != nil && own.at < ctx.Op {
		m.replayed.own = nil
	}
	if m.instance.replay.differsAt.Load() < ctx.Op {
		m.instance.replay.differsAt.Store(0)
	}
	m.Compared.Writes++
	return strconv.AppendBool([]byte{replyResult}, true)
}
