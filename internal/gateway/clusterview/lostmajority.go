package clusterview

import (
	"regexp"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Replacing a member is a membership change, so it needs a majority of voters that still have their
// data. Without such a majority, only `drystone recover` helps. That command can lose acknowledged
// writes, so it is advised only once the voters themselves have reported that too few of them have
// data.

// LostDataHint is the advice for a cluster in which a majority of the nodes does not respond. Those
// nodes may still have their data.
const LostDataHint = "Keep all data directories. If some are lost for good, see " +
	"docs/operate/lost-nodes.md."

// IsWithoutData reports whether n is a voter that responds, but whose data directory is empty or
// damaged. Quarantine alone does not prove that: a node is also quarantined after its removal, or
// when an error has stopped it, and then it still has its data.
func (n *Node) IsWithoutData() bool {
	return n.Voter && n.IsQuarantined() &&
		(n.Status.ClusterID == "" || strings.Contains(n.Status.Reason, "is damaged"))
}

// IsQuarantined reports whether a node responds, but cannot take part in the cluster.
func (n *Node) IsQuarantined() bool {
	return n.Status != nil && n.Status.Health == api.HealthQuarantined
}

// lacksMajority returns two results. lacks is true if too few voters are running with their data to
// form a majority. lost is true if so many voters have lost their data that starting the
// unreachable ones would not restore a majority.
func (o *View) lacksMajority() (lacks, lost bool) {
	var voters, down, withoutData int
	for _, n := range o.Nodes {
		switch {
		case !n.Voter:
			continue
		case n.IsWithoutData():
			withoutData++
		case n.isDown(), n.IsQuarantined():
			down++
		}
		voters++
	}
	spare := (voters - 1) / 2 // how many voters may be missing from a majority
	return withoutData+down > spare, withoutData > spare && o.knowsVoters()
}

// knowsVoters reports whether some node has a cluster ID. A node with an empty directory lists only
// the nodes of its --cluster flag, and the cluster may have other voters.
func (o *View) knowsVoters() bool {
	return o.anyStatus(func(s *api.Status) bool { return s.ClusterID != "" })
}

// replaceAdvice matches a sentence that advises the command `member replace`.
var replaceAdvice = regexp.MustCompile("\\. [^.]*`[^`]*member replace[^`]*`[^.]*")

// dropReplaceAdvice removes the advice to run `member replace` from the reasons that the nodes
// report. That command cannot succeed without a majority.
func (o *View) dropReplaceAdvice() {
	for _, n := range o.Nodes {
		if n.Status != nil {
			n.Status.Reason = replaceAdvice.ReplaceAllString(n.Status.Reason, "")
		}
	}
}

// adviseRecover returns the advice for a cluster in which too few voters have their data.
func (o *View) adviseRecover(program string) string {
	var ids []uint64
	for _, n := range o.Nodes {
		if n.IsWithoutData() {
			ids = append(ids, n.ID)
		}
	}
	return "Too few voters have their data: the directory is empty or damaged on " + words.Nodes(ids) +
		". If an intact directory still exists, start its node with it. Otherwise " +
		RecoverSteps(program)
}

// RecoverSteps returns the first steps of a recovery, worded as the end of a sentence that the
// caller begins.
func RecoverSteps(program string) string {
	return "stop all nodes, and run `" + program + " recover DIR` on each data directory " +
		"that is left: it changes nothing, and prints the next steps."
}
