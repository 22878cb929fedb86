package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
)

// stepSentences describe the steps that do one thing to each of their nodes.
var stepSentences = map[string]string{
	"pause":    "%s is paused.",
	"unread":   "The next read of a snapshot on %s will fail.",
	"wipe":     "The disk of %s is wiped.",
	"tear":     "The last write in the log of %s is torn.",
	"rot":      "A bit flips in the log of %s.",
	"remove":   "An operator asks the leader to remove %s.",
	"transfer": "An operator asks the leader to transfer its leadership to %s.",
}

func verbOf(l *line) string {
	verb, _, _ := strings.Cut(allSteps()[l.Form].form, " ")
	return verb
}

// afterStep reports a step that has completed.
func (n *narrator) afterStep(l *line) {
	if n == nil || len(n.parts) == 0 {
		return
	}
	switch verb := verbOf(l); verb {
	case "let", "add": // observe reports the start of a new machine
	case "wait", "expect":
		n.reportWait(l)
	case "push", "pop", "read", "decide":
		n.reportRequest(verb, l)
	case "again":
		n.reportRetry(n.story.requests[l.Names[0]])
	case "kill":
		n.observe("crashes")
	case "power":
		n.observe("loses power")
	case "start":
		for _, h := range n.targets[0] {
			if !h.up {
				n.reportRefusedStart(h)
			}
		}
	case "resume":
		for _, h := range n.targets[0] {
			n.reportResumption(h)
		}
	case "replace":
		asked := "the leader"
		if l.Has("via") {
			asked = n.list(n.targets[1])
		}
		n.add("An operator asks %s to replace %s.", asked, n.list(n.targets[0]))
	case "narrow":
		n.add("The leader stayed while its entries were slow. It was replaced once they were " +
			"dropped, because it could commit nothing.")
	case "stall":
		n.add("Disk operations hang for %v on %s.", l.Time, n.list(n.targets[0]))
	case "cut", "mend", "isolate", "split", "heal", "lose":
		n.links = append(n.links, n.formatLinks(l))
	default:
		for _, h := range n.targets[0] {
			n.add(stepSentences[verb], n.name(h))
		}
		if verb == "wipe" {
			n.explain(ruleWipe)
		}
	}
}

func (n *narrator) reportRefusedStart(h *server) {
	reason := ""
	if h.record.rot != nil && h.record.rot.refused {
		reason = "its log fails a checksum, and it may have acknowledged the damaged entry"
	}
	n.add("%s refuses to start%s.", n.name(h), because(reason))
}

func (n *narrator) reportResumption(h *server) {
	n.add("%s resumes.", n.name(h))
	if term := stateOf(h).leads; term > 0 && h != n.world.leader() {
		n.add("It has not learned of the later term, so it still acts as the leader of term %d.", term)
	}
}

func (n *narrator) reportRequest(verb string, l *line) {
	text := strings.Join(append([]string{verb}, l.Values...), " ")
	if l.Has("stale") {
		text = "stale " + text
	}
	r := &narratedRequest{
		op: n.story.requests[l.Names[0]], verb: verb, text: words.Quote(text),
		value: strings.Join(l.Values, " "), via: n.targets[0][0],
	}
	n.requests = append(n.requests, r)
	n.add("A client sends %s to %s.", r.text, n.list(n.targets[0]))
}

func (n *narrator) reportRetry(op int) {
	for _, r := range n.requests {
		if r.op == op {
			r.answered = false
			r.via = n.targets[0][0]
			n.add("The client retries %s at %s, with the same idempotency key.", r.text,
				n.list(n.targets[0]))
		}
	}
}

// reportWait narrates a completed wait or expect step. It reports the changes on the disks, and
// then the condition that the step has waited for, unless the method observe reports such events
// anyway.
func (n *narrator) reportWait(l *line) {
	n.reportLinks()
	n.reportDisks()
	verb, condition, _ := strings.Cut(allSteps()[l.Form].form, " ")
	condition, _, _ = strings.Cut(condition, " [")
	lasted := verb == "expect" && l.Time > 0
	switch {
	case condition == "no leader" && lasted:
		n.add("For %v there is no leader.", l.Time)
		n.explainNoLeader()
		n.drawLogs()
	case condition == "calm" && lasted:
		n.add("For %v no new leader is elected.", l.Time)
		n.explainCalm()
	case condition == "REQUESTS agree":
		n.reportAgreement(l)
	case condition == "NODES refused":
		for _, h := range n.targets[0] {
			reason := ""
			if check := &n.world.check; check.directory(check.latest(), h.id) != h.record {
				reason = "it does not have the data directory of the member with its ID"
			}
			n.add("A peer refuses to accept %s as a member%s.", n.name(h), because(reason))
		}
	case conditionSentences[condition] != "":
		for _, h := range n.targets[0] {
			n.add(conditionSentences[condition], n.name(h))
			if condition == "NODES voter" && h.identity.Admitted > 1 {
				n.explain(ruleLearner)
			}
		}
	}
}

// conditionSentences describe conditions that were found to hold for a node.
var conditionSentences = map[string]string{
	"NODES candidate": "%s is a candidate.",
	"NODES settled":   "%s stores the first entry of its term.",
	"NODES removed":   "%s has learned that it was removed.",
	"NODES saving":    "%s is saving a snapshot.",
	"NODES voter":     "%s is a voter.",
}

// formatLinks returns what a step did to the network, to follow the words "The network".
func (n *narrator) formatLinks(l *line) string {
	verb := verbOf(l)
	switch verb {
	case "heal":
		return "heals"
	case "lose":
		return fmt.Sprintf("drops %d%% of the messages from now on", l.Count)
	case "isolate":
		return "isolates " + n.list(n.targets[0])
	case "split":
		var sides []string
		for _, side := range n.targets {
			sides = append(sides, "("+n.list(side)+")")
		}
		return "drops messages between the groups " + words.List(sides)
	}
	action := "drops"
	if verb == "mend" {
		action = "delivers"
	}
	from, to := n.targets[0], n.targets[1]
	if len(from) == 1 { // "all" includes the sender
		to = n.hosts(func(h *server) bool { return h != from[0] && slices.Contains(to, h) })
	}
	if strings.Contains(allSteps()[l.Form].form, "<->") {
		if len(from)+len(to) == 2 {
			return fmt.Sprintf("%s messages between %s and %s", action, n.list(from), n.list(to))
		}
		return fmt.Sprintf("%s messages from %s to %s, and back", action, n.list(from), n.list(to))
	}
	return fmt.Sprintf("%s messages from %s to %s", action, n.list(from), n.list(to))
}
