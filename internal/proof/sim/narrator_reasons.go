package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// These sentences state the rules behind the events of a narration. Each is printed once, after the
// first event to which it applies.
const (
	ruleElection = "A candidate needs the votes of a majority of the voters, and its own vote " +
		"counts (§5.2)."
	ruleUpToDate = "Of two logs, the one whose last entry has the later term is more up to date. " +
		"If those terms are equal, the longer log is. A node refuses its vote to a candidate whose " +
		"log is less up to date than its own."
	ruleEarlierTerm = "A leader commits an entry of an earlier term only by committing a later " +
		"entry of its own term (§5.4.2)."
	ruleConflict = "It was never committed, and a later leader has another entry at that index. A " +
		"follower replaces the entries that conflict with its leader's log (§5.3)."
	ruleParallelWrite = "The leader's own disk does not have it yet: a leader sends an entry while " +
		"it is still writing it (thesis §10.2.1)."
	ruleSharedEntry = "Requests that reach the leader together can share one log entry."
	ruleUnknown     = "Such a request may still be committed later, or never."
	ruleRead        = "A node answers a read only after a leader has confirmed with a majority that " +
		"it still leads. Otherwise the reply could miss a newer leader's writes (§8)."
	ruleStack    = "A read lists the stack from its top, so the latest push comes first."
	ruleDecision = "Only the first \"decide\" in the log takes effect. Each later one returns " +
		"that value."
	ruleWipe = "A node with an empty disk has forgotten its votes and the entries that it " +
		"acknowledged, so it may not vote as the member that it was."
	ruleLearner = "A new or replaced node first copies the log as a learner, without a vote. The " +
		"leader then commits a configuration in which it votes (thesis §4.2.1)."
)

// explain adds the sentence of a rule to the narration, unless it is already there.
func (n *narrator) explain(rule string) {
	if !slices.Contains(n.explained, rule) {
		n.explained = append(n.explained, rule)
		n.add("%s", rule)
	}
}

// onDecision records Raft's decisions, so that a later sentence can give them as its reason. An
// engine without a trace never calls it, and the narration then omits these reasons.
func (n *narrator) onDecision(h *server, e raft.Event) {
	if e.Kind != raft.EventDecided || len(n.parts) == 0 {
		return
	}
	if e.Reason == raft.LeaderHeard {
		n.preVoteRefusals = append(n.preVoteRefusals, preVoteRefusal{voter: h, candidate: e.Peer})
	}
	if n.nodes[h].leads == 0 || n.stepDowns[h] != "" {
		return
	}
	switch e.Reason {
	case raft.QuorumSilent:
		n.stepDowns[h] = "it has not heard from a majority for an election timeout (thesis §6.2)"
	case raft.DiskHangs:
		n.stepDowns[h] = "its disk hangs, and its heartbeats would keep the others from electing " +
			"a leader that can write"
	case raft.LeaderRemoved:
		n.stepDowns[h] = "the configuration that removes it is committed (thesis §4.2.2)"
	case raft.NewerTerm:
		n.stepDowns[h] = fmt.Sprintf("it has received a message with the later term %d (§5.1)",
			e.A.Term)
	}
}

// preVoteRefusal is a pre-vote that a voter refused because it had a live leader.
type preVoteRefusal struct {
	voter     *server
	candidate raft.NodeID
}

// because returns a reason as the end of a sentence, or "" if there is no reason.
func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ", because " + reason
}

// reachesMajority reports whether a node can exchange messages with a majority of the voters.
func (n *narrator) reachesMajority(h *server) bool {
	check, net := &n.world.check, &n.world.net
	return check.agree(check.latest(), func(r *record) bool {
		return slices.ContainsFunc(n.world.hosts, func(peer *server) bool {
			isCut := net.cut[h.index][peer.index] || net.cut[peer.index][h.index]
			return peer.record == r && peer.up && !isCut
		})
	})
}

// explainNoLeader reports the running nodes that cannot collect enough votes.
func (n *narrator) explainNoLeader() {
	isolated := n.hosts(func(h *server) bool { return h.up && !n.reachesMajority(h) })
	if len(isolated) > 0 {
		n.add("%s cannot reach a majority of the voters, which an election needs (§5.2).",
			n.list(isolated))
	}
	n.reportOutdatedLogs()
}

// explainCalm reports why the leader has stayed during the step that has just ended.
func (n *narrator) explainCalm() {
	if leader := n.world.leader(); leader != nil && n.reachesMajority(leader) {
		n.add("The leader, %s, still exchanges heartbeats with a majority.", n.name(leader))
	}
	var candidates, voters []*server
	for _, h := range n.world.hosts {
		if slices.ContainsFunc(n.preVoteRefusals, func(r preVoteRefusal) bool {
			return r.candidate == h.id
		}) {
			candidates = append(candidates, h)
		}
		if slices.ContainsFunc(n.preVoteRefusals, func(r preVoteRefusal) bool { return r.voter == h }) {
			voters = append(voters, h)
		}
	}
	if len(candidates) > 0 {
		n.add("%s asked for a pre-vote, the trial vote before an election. %s refused, as a node "+
			"does while it has a live leader (thesis §9.6).", n.list(candidates),
			words.Capitalize(n.list(voters)))
	}
}

// formatRejection returns why the state machine did not execute the request of an applied entry.
func (n *narrator) formatRejection(e *narratedEntry) string {
	for _, batch := range n.world.truth.done[e.Index-1] {
		if batch.Node != e.id.Node || batch.Boot != e.id.Boot || batch.Number != e.batch {
			continue
		}
		switch batch.Status {
		case statemachine.BatchRepeated:
			return "it is a duplicate of a request that an earlier entry has resolved"
		case statemachine.BatchGap:
			return "an earlier request of the same node is missing from the log, and must come first"
		case statemachine.BatchForgotten:
			return "the node that sent it has restarted since"
		}
		code := batch.Results[e.offset].Code
		if code == api.CodeExpired {
			return "its deadline has passed: a request must not take effect long after its client " +
				"has stopped waiting"
		}
		if code != "" {
			return "it fails with the error " + string(code)
		}
	}
	return ""
}

// reportAgreement names the value on which the replies to a step's requests agree.
func (n *narrator) reportAgreement(l *line) {
	shown := n.story.shown(l.Names[0])
	value := words.Quote(shown[strings.LastIndexByte(shown, ' ')+1:])
	isRead := func(name string) bool { return n.story.operation(name).read }
	if every(l.Names, isRead) {
		n.add("The %d reads agree that %s is at the bottom of the stack. It wins, because it came "+
			"before the other values in the committed log.", len(l.Names), value)
	} else {
		n.add("The %d replies agree on %s.", len(l.Names), value)
	}
}
