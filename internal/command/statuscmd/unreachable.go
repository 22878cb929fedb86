package statuscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
)

// unreachableError returns the error for a cluster in which no node responded, with each node's
// cause. explicit is true if the user gave the endpoints.
func (o *ClusterView) unreachableError(explicit bool) error {
	var causes []string
	for _, n := range o.Nodes {
		if n.RejectsToken {
			e := gateway.NewError(gateway.CodeUnauthenticated, "")
			return &client.Error{
				Code: string(e.Code), Title: e.Title, Status: e.Status, Detail: n.HTTP + ": " + n.Error + ".",
				Outcome: client.OutcomeNotApplied, RetrySafe: true,
			}
		}
		causes = append(causes, fmt.Sprintf("%s (%s)", n.HTTP, n.Error))
	}
	e := &client.Error{
		Code: client.CodeUnreachable, Title: "No node is reachable", RetrySafe: true,
		Outcome: client.OutcomeNotApplied,
		Detail:  "no node is reachable: " + strings.Join(causes, ", "),
		Next: "Is a cluster running? Start a local one with `drystone dev`, or connect to another " +
			"with --endpoints.",
	}
	switch {
	case slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.Rejects }):
		e.Next = clusterview.RejectionAdvice
	case explicit && slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.WrongPort }):
		e.Next = cli.WrongPortAdvice
	case explicit:
		e.Next = "Restart the nodes with the same flags and data directories; a majority must be up. " +
			"Each node's log shows why it exited.\nIf they are running, check the addresses in --endpoints."
	}
	return e
}
