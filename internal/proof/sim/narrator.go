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
// nothing in the run. The hooks beforeStep, afterStep and finish do nothing on a nil narrator.
type narrator struct {
	story *story
	world *world

	parts    []Part
	step     *line       // the step that is running
	targets  [][]*server // its nodes, looked up before it ran
	links    []string    // changes to the network, which will share one sentence
	nodes    map[*server]narratedNode
	requests []*narratedRequest
	entries  []*narratedEntry
	finished bool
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
	text     string // such as "push 10", with the quotes
	places   int    // how many of its log positions have been looked at
	answered bool
}

// beforeStep is called before each attempt at a step, so also after each event while a step waits.
func (n *narrator) beforeStep(l *line) {
	if n == nil {
		return
	}
	if len(n.parts) == 0 {
		if verbOf(l) == "let" && l.Part == "" {
			return // the first sentence needs the names
		}
		n.begin(l.Part)
	}
	n.observe("stops")
	if n.step != l && l.Part != "" && l.Part != n.part().Label {
		n.endPart()
		n.parts = append(n.parts, Part{Label: l.Part})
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

// observe reports what has changed since its last call. down is the verb for a node that went down.
func (n *narrator) observe(down string) {
	for _, h := range n.world.hosts {
		was, now := n.nodes[h], stateOf(h)
		if was == now {
			continue
		}
		n.nodes[h] = now
		n.reportDisks()
		switch {
		case !now.up:
			n.add("%s %s.", n.name(h), down)
		case !was.up:
			n.add("%s starts.", n.name(h))
		case now.leads == 0:
			n.add("%s steps down as leader.", n.name(h))
		}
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
		return h == leader || n.world.check.votes[ballot{term, h.record}] == leader.id
	})
	n.add("%s is elected leader of term %d by %s.", n.name(leader), term, n.list(voters))
}

func (n *narrator) reportOutcome(r *narratedRequest) {
	op := &n.world.clients.ops[r.op]
	if r.answered || op.outcome == 0 || n.world.clients.all[op.client].waiting {
		return
	}
	r.answered = true
	switch op.outcome {
	case api.Applied:
		n.add("The client of %s gets %s.", r.text, n.formatReply(r, op))
	case api.NotApplied:
		n.add("The client of %s gets an error: the request was not applied.", r.text)
	default:
		n.add("The client of %s gets no acknowledgement: the outcome is unknown to it.", r.text)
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
