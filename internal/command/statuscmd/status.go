package statuscmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/gateway/clusterview"
)

// NewStatus returns the status command.
func NewStatus(g *cli.Globals) *cobra.Command {
	check := false
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the state and health of the cluster",
		Long: `Show the state of every node, and the health of the cluster: ok, degraded,
no_leader, bootstrapping or diverged. If there is a problem, show how to fix it.
A node that this command cannot reach, as behind a proxy, is judged by what
the other nodes report about it. With an admin token, the command warns if the
nodes that it reaches have different tokens in force.

The exit status is 0 if any node responded. With --check it is 0 only if the
cluster is ok, has no urgent warning, and no node is still joining or a learner.
Each voter must be available: it follows the leader, and has the entries that
were committed a few seconds ago. Every node that responds must be a member,
unless it was removed.
A non-voter that is slow, full or down is only a warning.`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := g.Credentials(); err != nil {
				return err
			}
			o := observeWithRetries(c.Context(), g)
			if !o.AnyReachable() {
				return g.CallFailure(o.unreachableError(len(g.Endpoints) > 0))
			}
			o.askIndirectly(c.Context(), g)
			if leader, _ := o.ReportedLeader(); leader != 0 || o.BestStatus().Role == "leader" {
				o.fetchExpected(c.Context(), g)
				o.fetchAvailability(c.Context(), g)
			}
			o.Judge()
			o.Warnings = o.CompareNodes()
			o.Next = o.Advise(clusterview.Operator{
				Program: cli.Program(), Command: g.CommandPrefix(), IsDev: o.isDev(g.App),
			})
			if !g.JSON {
				var text strings.Builder
				o.print(&text)
				fmt.Fprint(c.OutOrStdout(), g.App.Rebrand(text.String()))
			} else if err := cli.PrintJSON(c.OutOrStdout(), o); err != nil {
				return err
			}
			if check && !o.FullyHealthy() {
				return &cli.Failure{Status: cli.ExitFailed} // the cause is already on standard output
			}
			return nil
		},
	}
	c.Flags().BoolVar(&check, "check", false, "exit with status 1 unless the cluster is fully healthy")
	return c
}

// isDev reports whether all nodes belong to the dev cluster of the current directory.
func (o *ClusterView) isDev(a *cli.App) bool {
	r, err := devlayout.Read(a.DevDir())
	if err != nil || r == nil || r.PID == 0 {
		return false
	}
	return !slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		isSame := func(s devlayout.NodeSpec) bool { return s.HTTP == n.HTTP }
		return !slices.ContainsFunc(r.Nodes, isSame)
	})
}
