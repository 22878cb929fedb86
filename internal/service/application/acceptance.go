package application

import (
	"fmt"
	"strconv"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// AcceptReplayName is the name of the operation that Instance.AcceptReplay describes.
const AcceptReplayName = "settings/accept-replay"

// AcceptReplay describes the operation with which an operator accepts the nodes' state, after the
// replay of every node has differed from a recorded comparison; see replaycheck.go.
func (i *Instance) AcceptReplay() *operation.Description {
	return &operation.Description{
		Name:    AcceptReplayName,
		Summary: "Accept the state of nodes whose replay differs, so that they serve again",
		Role:    operation.Admin,
		Input:   `{"type": "null"}`,
		Output:  `{"type": "boolean"}`,
		Frees:   true,
		ParseInput: func(body []byte) ([]byte, error) {
			var none *struct{}
			return []byte{kindAccept}, jsonvalue.Read(body, &none)
		},
		Admit: func(_ []byte, ask operation.Ask) *operation.Refusal {
			ask([]byte{kindComparison}) // a node that has just started checks its replay first
			return i.verdict().refuseAcceptance(i.App.probeTime())
		},
		FormatResult: FormatResult,
	}
}

// refuseAcceptance returns nil if this node has found that no member has the recorded state. Before
// that, an acceptance would let the wrong nodes outvote the last correct member, which then stops.
func (v replayVerdict) refuseAcceptance(probeTime time.Duration) *operation.Refusal {
	refusal := &operation.Refusal{Status: 409, Code: "nothing_to_accept", Title: "Nothing to accept"}
	switch {
	case v.state == replayLost:
		return nil
	case v.state == replayOutvoted:
		refusal.Detail = "Another member still has the recorded state."
		refusal.Next = "Roll this node back to the previous release, or restore the cluster from a " +
			"backup of that member."
	case v.differs():
		return &operation.Refusal{
			Status: 503, Code: string(api.CodeQuarantined), Title: "The node is asking the members",
			Detail: fmt.Sprintf("The node waits for up to %.0f s, in case another member has the "+
				"recorded state.", probeTime.Seconds()),
			Next: "Retry after that time.",
		}
	default:
		refusal.Detail = "This node's replay does not differ from a recorded comparison."
		refusal.Next = "If another node has the warning states_differ, follow the advice in its status."
	}
	return refusal
}

// acceptReplay executes a kindAccept command. Earlier comparisons then no longer count, and the
// next one records the accepted state.
func (m *Machine) acceptReplay() (reply []byte) {
	m.recorded = nil
	m.instance.advanceVerdict(replayEvent{kind: stateAccepted})
	m.Compared.Writes++
	return strconv.AppendBool([]byte{replyResult}, true)
}
