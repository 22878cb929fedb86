package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Part is what happened during one part of a scenario.
type Part struct {
	Label string   // such as "(a)"; empty if the scenario has no labels
	Lines []string // sentences, and the rows of log tables
}

// narrator describes the run of a scenario in sentences. It reads the checker's records of roles,
// votes and disks, so it works with every engine, and reports a bug as it happened. It changes
// nothing in the run. The hooks beforeStep, afterStep, onEntry and finish do nothing on a nil
// narrator.
type narrator struct {
	story *story
	world *world

	parts    []Part
	step     *line       // the step that is running
	targets  [][]*server // the nodes that step names, looked up before it ran
	links    []string    // changes to the network, which will share one sentence
	nodes    map[*server]narratedNode
	requests []*narratedRequest
	entries  []*narratedEntry
	finished bool

	written         map[int][]narratedEntry // by operation: the entries that were handed to disks
	explained       []string                // the rules that the narration has already stated
	stepDowns       map[*server]string      // why a leader has stepped down, until that is reported
	preVoteRefusals []preVoteRefusal        // during the step that is running
}

// narratedNode is the state of a node as it was last reported.
type narratedNode struct {
	up    bool
	leads raft.Term // 0: it is not a leader
}

// narratedRequest is a request of the scenario.
type narratedRequest struct {
	op       int // index into clients.ops
	verb     string
	text     string  // such as "push 10", with the quotes
	value    string  // the value that it pushes or proposes
	via      *server // the node that received its latest attempt
	places   int     // how many of its log entries have been looked at
	answered bool
}

// beforeStep is called before each attempt at a step of the scenario. A step that waits is
// attempted again after each event.
func (n *narrator) beforeStep(l *line) {
	if n == nil {
		return
	}
	if len(n.parts) == 0 {
		if verbOf(l) == "let" && l.Part == "" {
			return // wait until the scenario has named its nodes
		}
		n.begin(l.Part)
	}
	n.observe("stops")
	if n.step != l && l.Part != "" && l.Part != n.part().Label {
		n.endPart()
		n.parts = append(n.parts, Part{Label: l.Part})
	}
	if n.step != l {
		n.preVoteRefusals = nil
		if verbOf(l) == "narrow" {
			n.add("The leader's links become slow for large entries. Later they drop all entries, " +
				"and deliver only the other messages.")
		}
	}
	n.step = l
	n.targets = nil
	for _, names := range l.Nodes {
		n.targets = append(n.targets, n.hosts(func(h *server) bool {
			return slices.ContainsFunc(names, func(name string) bool { return n.story.means(name, h) })
		}))
	}
}

// finish ends the narration after the last step, or at the property that was violated.
func (n *narrator) finish() {
	if n == nil || len(n.parts) == 0 {
		return
	}
	if !n.finished {
		n.observe("stops")
		n.endPart()
		n.finished = true
	}
	n.world.Narration = n.parts
}

func (n *narrator) begin(label string) {
	n.parts = []Part{{Label: label}}
	n.nodes = map[*server]narratedNode{}
	for _, h := range n.world.hosts {
		n.nodes[h] = stateOf(h)
		if term := n.nodes[h].leads; term > 0 {
			n.add("%s is the leader of term %d.", n.name(h), term)
		}
	}
}

func (n *narrator) endPart() {
	n.reportDisks()
	n.reportUnsafeEntries()
	n.drawLogs()
}

func stateOf(h *server) narratedNode {
	if h.up && h.has(raft.Leader) {
		return narratedNode{up: true, leads: h.seen.status.Hard.CurrentTerm}
	}
	return narratedNode{up: h.up}
}

// observe narrates what has changed since its last call. down is the verb for a node that went
// down, such as "crashes".
func (n *narrator) observe(down string) {
	for _, h := range n.world.hosts {
		was, isKnown := n.nodes[h]
		now := stateOf(h)
		if was == now {
			continue
		}
		n.nodes[h] = now
		n.reportDisks()
		switch {
		case !now.up:
			n.add("%s %s.", n.name(h), down)
		case !isKnown && h.record.nonVoter:
			n.add("%s starts, and asks to join the cluster as a non-voter.", n.name(h))
		case !isKnown:
			n.add("%s starts, and asks to join the cluster.", n.name(h))
		case !was.up:
			n.add("%s starts.", n.name(h))
		case now.leads == 0:
			n.add("%s steps down as leader%s.", n.name(h), because(n.stepDowns[h]))
		}
		delete(n.stepDowns, h)
		if now.leads > 0 {
			n.reportElection(h, now.leads)
		}
	}
	n.findEntries()
	n.reportCommits()
	n.reportSkippedEntries()
	for _, r := range n.requests {
		n.reportOutcome(r)
	}
}

func (n *narrator) reportElection(leader *server, term raft.Term) {
	voters := n.hosts(func(h *server) bool {
		hasVoted := n.world.check.votes[ballot{term, h.record}] == leader.id
		return h == leader || hasVoted && !n.world.net.cut[h.index][leader.index]
	})
	n.add("%s is elected leader of term %d by %s.", n.name(leader), term, n.list(voters))
	n.explain(ruleElection)
	if check := &n.world.check; len(voters) == 1 &&
		check.agree(check.latest(), func(r *record) bool { return r == leader.record }) {
		n.add("%s is the only voter, so its own vote is a majority.", n.name(leader))
	}
}

func (n *narrator) reportOutcome(r *narratedRequest) {
	op := &n.world.clients.ops[r.op]
	if r.answered || op.outcome == 0 || n.world.clients.all[op.client].waiting {
		return
	}
	r.answered = true
	switch op.outcome {
	case api.Applied:
		n.reportReply(r, op)
	case api.NotApplied:
		n.reportError(r, op)
	default:
		reason := "could not confirm a commit in time"
		if !r.via.up {
			reason = "went down before it replied"
		}
		n.add("The client of %s gets no acknowledgement, because %s %s. The outcome is unknown to it.",
			r.text, n.name(r.via), reason)
		if !op.read {
			n.explain(ruleUnknown)
		}
	}
}

func (n *narrator) reportReply(r *narratedRequest, op *operation) {
	n.add("The client of %s gets %s.", r.text, n.formatReply(r, op))
	values, _ := n.world.truth.store.Values(op.result.Reply) // formatReply has reported any error
	switch {
	case op.read && len(values) > 1:
		n.explain(ruleStack)
	case r.verb == "decide" && len(values) == 1 && string(values[0]) != r.value:
		n.explain(ruleDecision)
	}
}

func (n *narrator) reportError(r *narratedRequest, op *operation) {
	reason := ""
	if op.code == api.CodeNoLeader {
		reason = n.name(r.via) + " found no leader with a majority in time"
	}
	n.add("The client of %s gets the error %s%s. The request was not applied.", r.text, op.code,
		because(reason))
	if op.read && !op.stale && op.code == api.CodeNoLeader {
		n.explain(ruleRead)
	}
}

func (n *narrator) formatReply(r *narratedRequest, op *operation) string {
	values, err := n.world.truth.store.Values(op.result.Reply)
	switch {
	case err != nil:
		return "a reply that cannot be decoded"
	case len(values) > 0:
		return "the reply " + words.Quote(string(bytes.Join(values, []byte(" "))))
	case r.verb != "push":
		return "an empty reply"
	}
	return "an acknowledgement"
}

func (n *narrator) part() *Part { return &n.parts[len(n.parts)-1] }

// add appends a line, after the changes to the network that preceded it.
func (n *narrator) add(format string, args ...any) {
	n.reportLinks()
	text := fmt.Sprintf(format, args...)
	if text != "" {
		text = words.Capitalize(text)
	}
	p := n.part()
	p.Lines = append(p.Lines, text)
}

func (n *narrator) reportLinks() {
	if len(n.links) > 0 {
		p := n.part()
		p.Lines = append(p.Lines, "The network "+strings.Join(n.links, ", then ")+".")
		n.links = nil
	}
}

// name returns "node 3", or the paper's "S1" for a node that the scenario calls s1.
func (n *narrator) name(h *server) string {
	return cmp.Or(n.paperName(h), fmt.Sprint("node ", h.id))
}

// nameOf returns the name of the node with an ID.
func (n *narrator) nameOf(id uint64) string {
	return n.list(n.hosts(func(h *server) bool { return uint64(h.id) == id }))
}

func (n *narrator) paperName(h *server) string {
	for i := range n.world.hosts {
		if n.story.nodes[fmt.Sprint("s", i+1)] == h {
			return fmt.Sprint("S", i+1)
		}
	}
	return ""
}

// hosts returns the machines that match.
func (n *narrator) hosts(match func(*server) bool) []*server {
	return slices.DeleteFunc(slices.Clone(n.world.hosts), func(h *server) bool { return !match(h) })
}

// list returns the names of machines as a phrase.
func (n *narrator) list(hosts []*server) string {
	var names []string
	var unnamed []uint64
	for _, h := range hosts {
		names = append(names, n.name(h))
		if n.paperName(h) == "" {
			unnamed = append(unnamed, uint64(h.id))
		}
	}
	if len(names) == 0 {
		return "no node"
	}
	if len(unnamed) == len(names) {
		return words.Nodes(unnamed)
	}
	slices.Sort(names)
	return words.List(names)
}
