package members

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Refusal tells people why a change is not made.
type Refusal struct {
	Code    api.Code
	Detail  string
	Outcome api.Outcome

	// Passing says that the reason may soon be gone. The caller waits for that, as long as it can.
	Passing bool
}

// Refuse returns a refusal of a request that was not begun.
func Refuse(code api.Code, format string, args ...any) *Refusal {
	return refusal(code, api.NotApplied, fmt.Sprintf(format, args...))
}

func refusal(code api.Code, outcome api.Outcome, detail string) *Refusal {
	return &Refusal{Code: code, Detail: detail, Outcome: outcome}
}

// NotLeader has a request sent again, to the next leader.
var NotLeader = Refuse(api.CodeNoLeader, "the node that received the request is no "+
	"longer the leader")

// Reply is the refusal as an answer.
func (r *Refusal) Reply() api.AdminReply {
	return api.AdminReply{Code: r.Code, Detail: r.Detail, Outcome: r.Outcome}
}
