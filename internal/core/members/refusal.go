package members

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Refusal is the reason why a change is not made.
type Refusal struct {
	Code   api.Code
	Detail string

	// Transient is set if the reason may soon be gone. The leader then waits, and decides again.
	Transient bool
}

// Refuse returns a final refusal.
func Refuse(code api.Code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Detail: fmt.Sprintf(format, args...)}
}

func (r *Refusal) transientIf(transient bool) *Refusal {
	r.Transient = transient
	return r
}

// NotLeader makes the node that has relayed a request send it to the next leader.
var NotLeader = Refuse(api.CodeNoLeader, "the node that received the request is no "+
	"longer the leader")

// Reply returns the refusal as the reply to a request that has not been applied.
func (r *Refusal) Reply() api.AdminReply {
	return api.AdminReply{Code: r.Code, Detail: r.Detail, Outcome: api.NotApplied}
}
