package clusterview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// networkAdvice follows the advice to start a node, which may instead be cut off.
const networkAdvice = "If a node is already running, check that the others can reach its " +
	"peer address."

// Operator describes how the reader of the advice runs commands.
type Operator struct {
	Program string // the executable, quoted for a shell
	Command string // the command line up to the subcommand, with any flags that reach the cluster
	IsDev   bool   // `drystone dev` runs the cluster
	DevDir  string // the directory of that cluster; "" if the reader's commands use it by default
}

// devCommand returns a quoted subcommand of `drystone dev` for the operator's cluster.
func (op Operator) devCommand(arguments string) string {
	if op.DevDir != "" {
		arguments += " --dir " + words.Shell(op.DevDir)
	}
	return "`" + op.Program + " dev " + arguments + "`"
}

// step is one piece of advice.
type step struct {
	nodes []uint64 // the members that it fixes; nil for the cluster as a whole
	text  string
}

// concerns reports whether a step is about one of the members that have a problem.
func (s step) concerns(p Problem) bool {
	return slices.ContainsFunc(s.nodes, func(id uint64) bool { return slices.Contains(p.Nodes, id) })
}

// forCluster returns a single step for the cluster as a whole.
func forCluster(text string) []step { return []step{{text: text}} }

func joinSteps(steps []step) string {
	texts := make([]string, len(steps))
	for i, s := range steps {
		texts[i] = s.text
	}
	return strings.Join(texts, " ")
}

// Advise returns the steps that fix the cluster's problems, or "" if it has none. Call Judge first.
func (o *View) Advise(op Operator) string {
	return joinSteps(append(o.adviseCluster(op), o.adviseWarnings()...))
}

// adviseCluster returns the steps that lead to the verdict "ok".
func (o *View) adviseCluster(op Operator) []step {
	command := op.Command
	var unreachable, quarantined, full, stalled, loading []uint64
	for _, n := range o.Nodes {
		switch {
		case !n.Voter, n.Reported:
		case n.Status == nil && (n.Unknown || n.Rejects || o.HasMismatch(n.ID)): // see adviseRunning
		case n.Status == nil:
			unreachable = append(unreachable, n.ID)
		case n.Status.Loads():
			loading = append(loading, n.ID)
		case n.Status.Health == api.HealthQuarantined:
			quarantined = append(quarantined, n.ID) // the node's own reason has the advice
		case n.Status.HasWarning(warning.FilesMissing): // any other step might end the last copy
			return forCluster(fmt.Sprintf("Run `%s backup FILE` before you restart any node. Then "+
				"follow the warning of node %d.", command, n.ID))
		case n.Status.Health == api.HealthDiskFull:
			full = append(full, n.ID)
		case n.Status.Health == api.HealthDiskStalled:
			stalled = append(stalled, n.ID)
		}
	}
	steps := o.adviseRunning()
	_, lost := o.lacksMajority()
	switch {
	case o.Verdict == "ok":
		return o.adviseExpected(command)
	case len(o.ClusterMismatch()) > 0:
		return forCluster("Check the addresses in --endpoints, and in each node's --cluster flag. The " +
			"clusters do not share writes: those to a cluster that you give up, such as the old one " +
			"after a restore, will be lost.")
	case o.Verdict == "diverged":
		return forCluster(adviseDiverged(command))
	case o.oldClusterWarning() != "", o.anyStatus(isOldCluster):
		return nil // the warning has the steps
	case lost:
		return forCluster(o.adviseRecover(op.Program))
	case len(unreachable) > 0:
		steps = append(steps, step{unreachable, o.adviseUnreachable(unreachable, op)})
	case o.Verdict != "no_leader" || steps != nil:
	case len(full)+len(stalled)+len(quarantined)+len(loading) > 0:
	case o.isPartitioned():
		steps = forCluster("No node reaches a majority of the voters. Check that the nodes can reach " +
			"each other's peer addresses.")
	default:
		steps = forCluster("An election may be in progress: check again in a moment. If there is " +
			"still no leader, see the nodes' logs.")
	}
	if o.Verdict == "degraded" && o.hasFormedPartly() {
		steps = append(steps, step{text: outsiderAdvice})
	}
	if len(loading) > 0 {
		steps = append(steps, step{loading, "Wait for " + listEach(loading) + " to finish loading data."})
	}
	if len(full) > 0 {
		text := "Free disk space on " + listEach(full) + "; writes resume automatically."
		steps = append(steps, step{full, text})
	}
	steps = append(steps, o.adviseUnavailable()...)
	steps = append(steps, o.adviseLinks()...)
	steps = append(steps, o.adviseMemory(command)...)
	if len(stalled) > 0 {
		steps = append(steps, adviseStalled(stalled))
	}
	return steps
}

// listEach returns a list such as "node 2 and node 3".
func listEach(ids []uint64) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = fmt.Sprintf("node %d", id)
	}
	return words.List(names)
}

func adviseStalled(ids []uint64) step {
	return step{ids, "Check the disk of " + listEach(ids) + "."}
}

// adviseDiverged returns the advice for nodes of one cluster that have different states.
func adviseDiverged(command string) string {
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
}

// adviseUnreachable returns all advice for the voters that are down.
func (o *View) adviseUnreachable(ids []uint64, op Operator) string {
	if o.Verdict == "bootstrapping" && !op.IsDev {
		return "Start " + words.Nodes(ids) + ". " + networkAdvice
	}
	texts := []string{adviseRestart(ids, o.missing, op)}
	if !op.IsDev {
		texts = append(texts, networkAdvice)
	}
	if o.Verdict == "degraded" && o.missing == 0 {
		texts = append(texts, fmt.Sprintf("If a node's data directory is lost or damaged, run `%s "+
			"member replace %d`, then start the node with an empty directory.", op.Command, ids[0]))
	} else if o.Verdict == "no_leader" {
		texts = append(texts, "If a node fails to start, its exit message gives the cause and the "+
			"next steps.")
	}
	if o.missing > 0 && o.Verdict == "no_leader" {
		texts = append(texts, LostDataHint)
	}
	return strings.Join(texts, " ")
}

// adviseRestart returns the advice for unreachable voters; for a dev cluster it has the exact
// commands. missing is the number of voters that a majority still needs, or 0.
func adviseRestart(unreachable []uint64, missing int, op Operator) string {
	enough := ""
	if missing > 0 && missing < len(unreachable) {
		enough = fmt.Sprintf(" Starting any %d of them restores a majority.", missing)
		if missing == 1 {
			enough = " Starting any one of them restores a majority."
		}
	}
	if !op.IsDev {
		return "Restart " + words.Nodes(unreachable) + " with the same flags and data directory." + enough
	}
	var commands []string
	for _, id := range unreachable {
		commands = append(commands, op.devCommand(fmt.Sprintf("start %d", id)))
	}
	return "Run " + words.List(commands) + "." + enough + " If that does not help, " +
		op.devCommand("status") + " shows whether a node is paused, or why it has exited."
}

// adviseExpected returns the advice for nodes that have yet to join, if there are any.
func (o *View) adviseExpected(command string) []step {
	switch {
	case o.ExpectedUnknown:
		return forCluster("The list of nodes that are waiting to join could not be read. Run this " +
			"command again.")
	case len(o.Expected) == 0:
		return nil
	}
	return forCluster(fmt.Sprintf("Start %s with an empty data directory, if you have not already; "+
		"joining takes a moment. To cancel the join, run `%s member remove %d`.",
		words.Nodes(o.Expected), command, o.Expected[0]))
}

// adviseMemory returns the advice for voters whose health is memory_full. command is the start of a
// suggested command line: the part before the subcommand.
func (o *View) adviseMemory(command string) (steps []step) {
	var atQuota, fullHeaps []uint64
	for _, n := range o.Nodes {
		switch s := n.Status; {
		case !n.Voter || s == nil || s.Health != api.HealthMemoryFull:
		case s.Settings.AtQuota(s.DataBytes):
			atQuota = append(atQuota, n.ID)
		default:
			fullHeaps = append(fullHeaps, n.ID)
		}
	}
	if len(atQuota) > 0 {
		text := "Remove data; writes resume automatically. If every node has enough memory, raise the " +
			"limit with `" + command + " settings set max-data-bytes SIZE`."
		steps = append(steps, step{atQuota, text})
	}
	if len(fullHeaps) > 0 {
		text := "Remove data, or restart " + words.Nodes(fullHeaps) + " with more memory; writes " +
			"resume automatically."
		steps = append(steps, step{fullHeaps, text})
	}
	return steps
}
