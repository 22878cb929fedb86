package statuscmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/dev"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// networkAdvice follows the advice to start a node, which may instead be cut off.
const networkAdvice = "If a node is already running, check that the others can reach its " +
	"peer address."

// advise returns the steps that fix the cluster's problems, or "" if it has none. command is the
// command line up to the subcommand. dev is true for the dev cluster of the current directory.
func (o *ClusterView) advise(command string, dev bool) string {
	var unreachable, quarantined []uint64
	var full, stalled, loading []string
	for _, n := range o.Nodes {
		switch {
		case !n.Voter, n.Reported:
		case n.Status == nil && (n.Unknown || n.rejects || o.hasMismatch(n.ID)): // see adviseRunning
		case n.Status == nil:
			unreachable = append(unreachable, n.ID)
		case n.Status.Loads():
			loading = append(loading, fmt.Sprintf("node %d", n.ID))
		case n.Status.Health == api.HealthQuarantined:
			quarantined = append(quarantined, n.ID) // the node's own reason has the advice
		case n.Status.HasWarning(warning.FilesMissing): // any other step might end the last copy
			return fmt.Sprintf("Run `%s backup FILE` before you restart any node. Then follow the "+
				"warning of node %d.", command, n.ID)
		case n.Status.Health == api.HealthDiskFull:
			full = append(full, fmt.Sprintf("node %d", n.ID))
		case n.Status.Health == api.HealthDiskStalled:
			stalled = append(stalled, fmt.Sprintf("node %d", n.ID))
		}
	}
	steps := o.adviseRunning()
	_, lost := o.lacksMajority()
	switch {
	case o.Verdict == "ok":
		return o.adviseExpected(command)
	case len(o.clusterMismatch()) > 0:
		return "Check the addresses in --endpoints, and in each node's --cluster flag. The " +
			"clusters do not share writes: those to a cluster that you give up, such as the old one " +
			"after a restore, will be lost."
	case o.Verdict == "diverged":
		if !strings.HasPrefix(command, "drystone") {
			return "An operation is not deterministic, or a release changed an operation's behaviour " +
				"without checking Context.Version; drystonetest.Check and drystonetest.Upgrade detect both. " +
				"After an upgrade, start the upgraded nodes with a release that behaves as before. " +
				"Otherwise do not restart or replace any running node, because it would replay the log. " +
				"Stop the clients, and run `" + command + " backup FILE` with only the address of a " +
				"node whose state is correct in --endpoints. Then fix the operation, and restore the " +
				"cluster from FILE: see docs/guides/service-upgrades.md#comparison-of-states."
		}
		return "In a program with a log, a release may have changed a reply: see " +
			"docs/guides/service-upgrades.md#a-program-with-a-log. In the store, this is a bug in " +
			"drystone. Keep all data directories, and report it."
	case o.oldClusterWarning() != "", o.anyStatus(isOldCluster):
		return "" // the warning has the steps
	case lost:
		return o.adviseRecover()
	case len(unreachable) > 0 && o.Verdict == "bootstrapping" && !dev:
		steps = append(steps, "Start "+words.Nodes(unreachable)+". "+networkAdvice)
	case len(unreachable) > 0:
		steps = append(steps, adviseRestart(unreachable, o.missing, dev))
		if !dev {
			steps = append(steps, networkAdvice)
		}
		if o.Verdict == "degraded" && o.missing == 0 {
			steps = append(steps, fmt.Sprintf("If a node's data directory is lost or damaged, run `%s "+
				"member "+
				"replace %d`, then start the node with an empty directory.", command, unreachable[0]))
		} else if o.Verdict == "no_leader" {
			steps = append(steps, "If a node fails to start, its exit message gives the cause and the "+
				"next steps.")
		}
		if o.missing > 0 && o.Verdict == "no_leader" {
			steps = append(steps, LostDataHint)
		}
	case o.Verdict == "no_leader" && steps == nil &&
		len(full)+len(stalled)+len(quarantined)+len(loading) == 0:
		steps = append(steps, "An election may be in progress: check again in a moment. If there is "+
			"still no leader, see the nodes' logs.")
	}
	if o.Verdict == "degraded" && o.hasFormedPartly() {
		steps = append(steps, outsiderAdvice)
	}
	if len(loading) > 0 {
		steps = append(steps, "Wait for "+words.List(loading)+" to finish loading data.")
	}
	if len(full) > 0 {
		steps = append(steps, "Free disk space on "+words.List(full)+"; writes resume automatically.")
	}
	steps = append(steps, o.adviseUnavailable()...)
	steps = append(steps, o.adviseMemory(command)...)
	if len(stalled) > 0 {
		steps = append(steps, "Check the disk of "+words.List(stalled)+".")
	}
	return strings.Join(steps, " ")
}

// unreachableError returns the error for a cluster in which no node responded, with each node's
// cause. explicit is true if the user gave the endpoints.
func (o *ClusterView) unreachableError(explicit bool) error {
	var causes []string
	for _, n := range o.Nodes {
		if n.Error == httpclient.ErrUnauthenticated.Error() {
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
	case slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.rejects }):
		e.Next = rejectionAdvice
	case explicit && slices.ContainsFunc(o.Nodes, func(n NodeView) bool { return n.wrongPort }):
		e.Next = cli.WrongPortAdvice
	case explicit:
		e.Next = "Restart the nodes with the same flags and data directories; a majority must be up. " +
			"Each node's log shows why it exited.\nIf they are running, check the addresses in --endpoints."
	}
	return e
}

// adviseRestart returns the advice for unreachable voters; for a dev cluster it has the exact
// commands. missing is the number of voters that a majority still needs, or 0.
func adviseRestart(unreachable []uint64, missing int, dev bool) string {
	enough := ""
	if missing > 0 && missing < len(unreachable) {
		enough = fmt.Sprintf(" Starting any %d of them restores a majority.", missing)
		if missing == 1 {
			enough = " Starting any one of them restores a majority."
		}
	}
	if !dev {
		return "Restart " + words.Nodes(unreachable) + " with the same flags and data directory." + enough
	}
	var commands []string
	for _, id := range unreachable {
		commands = append(commands, fmt.Sprintf("`%s dev start %d`", cli.Program(), id))
	}
	return "Run " + words.List(commands) + "." + enough + " If a node exits again, `" + cli.Program() +
		" dev status` shows why."
}

// isDev reports whether all nodes belong to the dev cluster of the current directory.
func (o *ClusterView) isDev(a *cli.App) bool {
	r, err := dev.ReadLayout(a.DevProgram().DefaultDir())
	if err != nil || r == nil || r.PID == 0 {
		return false
	}
	return !slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		return !slices.ContainsFunc(r.Nodes, func(s dev.NodeSpec) bool { return s.HTTP == n.HTTP })
	})
}

// fullyHealthy reports whether status --check succeeds: the verdict is ok, any warning is only
// advisory, and no node is still joining or a learner. It is strict because a rolling restart stops
// the next node as soon as the check passes. It ignores non-voters.
func (o *ClusterView) fullyHealthy() bool {
	isUrgent := func(n NodeView) bool {
		return !n.NonVoter && n.Status != nil && n.Status.Warning != "" && !n.Status.WarningAdvisory
	}
	if o.Verdict != "ok" || o.bestStatus() == nil || slices.ContainsFunc(o.Nodes, isUrgent) {
		return false
	}
	if slices.ContainsFunc(o.Nodes, NodeView.isOutsider) {
		return false
	}
	hasLearner := slices.ContainsFunc(o.Nodes, func(n NodeView) bool {
		return n.Learner && !n.NonVoter
	})
	return !hasLearner && len(o.Expected) == 0 && !o.expectedUnknown
}

// printWarnings prints each different warning once. It names the nodes, unless all have it.
func (o *ClusterView) printWarnings(w io.Writer) {
	var warnings []string
	nodes, answered := map[string][]uint64{}, 0
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		answered++
		if warning := n.Status.Warning; warning != "" {
			if nodes[warning] = append(nodes[warning], n.ID); len(nodes[warning]) == 1 {
				warnings = append(warnings, warning)
			}
		}
	}
	for _, warning := range warnings {
		if ids := nodes[warning]; len(ids) < answered {
			warning += " (" + words.Nodes(ids) + ")"
		}
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
	for _, warning := range o.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
}
