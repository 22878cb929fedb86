package seeds

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/raft"
)

// This file tells a run of a cluster in plain words: who led, what went wrong, what was rolled
// back. It tells the beginning and the end, and sums up what is between them.

// timeline gathers what happens. Times are those since the run began, and never go back.
type timeline struct {
	told   []*sentence
	nodes  map[uint64]*node
	leader uint64    // the last that won
	vain   int       // elections since then
	cut    *sentence // what is wrong with the network; nil: nothing
}

// sentence is told at the end, so that it can say what came of it.
type sentence struct {
	at   time.Duration
	text string
	kind sentenceKind
}

// sentenceKind is what a sentence is counted as, when it is not told.
type sentenceKind uint8

// Kinds of sentences.
const (
	kindElection sentenceKind = iota
	kindCrash
	kindCut
	kindRollback
	kindOther // counts as nothing

	kinds
)

var kindNames = [kinds][2]string{
	{"election", "elections"}, {"crash", "crashes"},
	{"partition", "partitions"}, {"rollback", "rollbacks"},
}

// node is what the story knows of one.
type node struct {
	why    string // it stands
	stands time.Duration
	term   raft.Term
	voters []uint64

	fell *sentence // why it is down; nil: it runs
	runs bool      // its process does
	vain int       // starts that came to nothing
}

// newTimeline returns a story in which nothing has happened.
func newTimeline() *timeline { return &timeline{nodes: map[uint64]*node{}} }

func (s *timeline) node(id uint64) *node {
	n := s.nodes[id]
	if n == nil {
		n = &node{runs: true}
		s.nodes[id] = n
	}
	return n
}

// Tell adds a sentence.
func (s *timeline) Tell(at time.Duration, k sentenceKind, format string, args ...any) *sentence {
	t := &sentence{at, capital(fmt.Sprintf(format, args...)), k}
	s.told = append(s.told, t)
	return t
}

func capital(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// Decided takes a decision of a node.
func (s *timeline) Decided(at time.Duration, e *raft.Event) {
	if e.Kind != raft.EventDecided {
		return
	}
	id := uint64(e.Node)
	n := s.node(id)
	if n.fell != nil && n.runs {
		s.returns(at, n)
	}
	switch e.Reason {
	case raft.NoLeaderHeard:
		if n.why == "" {
			n.why = "reached its election timeout"
		}
	case raft.LeaderForgotten:
		n.why = fmt.Sprintf("lost the connection to its leader, node %d,", e.Peer)
	case raft.ToldToStand:
		n.why = fmt.Sprintf("received a leadership transfer from node %d", e.Peer)
	case raft.Follows:
		n.why = ""
	case raft.StandForElection:
		n.stands, n.term, n.voters = at, e.Term, nil
		s.vain++
	case raft.Voted:
		if c := s.node(uint64(e.Peer)); c.term == e.Term && !slices.Contains(c.voters, id) {
			c.voters = append(c.voters, id)
		}
	case raft.MajorityVoted:
		s.wins(id, n)
	case raft.QuorumSilent:
		s.Tell(at, kindOther, "node %d lost contact with the majority and stepped down.", id)
	case raft.DiskHangs:
		s.Tell(at, kindOther, "node %d stepped down, because its disk was stalled.", id)
	case raft.LeaderRemoved:
		s.Tell(at, kindOther, "node %d was removed from the cluster and stepped down.", id)
	case raft.Conflicts:
		s.Tell(at, kindRollback, "node %d rolled back its uncommitted entries from index %d on, and "+
			"replaced them with those of node %d.", id, e.A.Index, e.Peer)
	case raft.SnapshotSaved:
		s.Tell(at, kindOther, "node %d was far behind, and installed a snapshot up to index %d.", id,
			e.A.Index)
	}
}

// wins tells of an election, as of when the winner stood.
func (s *timeline) wins(id uint64, n *node) {
	text := fmt.Sprintf("node %d %s and became a candidate in term %d. ", id, n.why, n.term)
	if s.vain > 2 {
		text = fmt.Sprintf("after %d elections without a winner, ", s.vain-1) + text
	}
	if slices.Sort(n.voters); len(n.voters) == 0 {
		text += "It became leader with its own vote."
	} else {
		text += capital(words.Nodes(n.voters)) + " voted for it, and it became leader."
	}
	s.Tell(n.stands, kindElection, "%s", text)
	s.leader, s.vain, n.why = id, 0, ""
}

// Falls tells that a node went down, or was frozen: how is a sentence without its subject.
func (s *timeline) Falls(at time.Duration, id uint64, how string) {
	n := s.node(id)
	if n.fell != nil {
		if n.runs { // it had just started
			n.vain++
		}
		n.runs = false
		return
	}
	led := ""
	if s.leader == id {
		led = ", the leader,"
	}
	n.fell, n.runs, n.vain, n.why = s.Tell(at, kindCrash, "node %d%s %s.", id, led, how), false, 0, ""
}

// Starts says that the process of a node runs again. It is back once it decides something.
func (s *timeline) Starts(id uint64) { s.node(id).runs = true }

func (s *timeline) returns(at time.Duration, n *node) {
	n.fell.text += " It recovered after " + span(at-n.fell.at)
	if n.vain > 0 {
		n.fell.text += ", and " + words.Plural(n.vain, "failed restart")
	}
	n.fell.text += "."
	n.fell = nil
}

// Network says how the network is: a sentence, or "" if all is well with it.
func (s *timeline) Network(at time.Duration, how string) {
	if s.cut != nil && s.cut.text == capital(how) {
		return
	}
	switch c := s.cut; {
	case c == nil:
	case at-c.at < time.Millisecond: // it was only on the way to how it is
		s.told = slices.DeleteFunc(s.told, func(t *sentence) bool { return t == c })
	default:
		c.text += fmt.Sprintf(", for %s.", span(at-c.at))
	}
	s.cut = nil
	if how != "" {
		s.cut = s.Tell(at, kindCut, "%s", how)
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// span is how long something took.
func span(d time.Duration) string {
	if d < 100*time.Millisecond {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return seconds(d)
}

// timelineLegend explains the terms that a story uses.
const timelineLegend = `Legend (times are simulated)
  term       a numbered period that starts with an election and has at most one leader
  candidate  a node that requests votes; it becomes leader if a majority votes for it
  committed  stored by a majority and never lost; an uncommitted entry can be rolled back
  partition  messages between some nodes are lost, until the network heals
  snapshot   a copy of the state, sent to a node that needs entries which the leader has discarded
`

// So many sentences are told of the beginning and of the end.
const firstTold, lastTold = 30, 10

// String is the story so far, a line for each sentence.
func (s *timeline) String() string {
	slices.SortStableFunc(s.told, func(a, b *sentence) int { return int(a.at - b.at) })
	first, between, last := s.told, []*sentence(nil), []*sentence(nil)
	if n := len(s.told); n > firstTold+lastTold+1 {
		first, between, last = s.told[:firstTold], s.told[firstTold:n-lastTold], s.told[n-lastTold:]
	}
	var b strings.Builder
	write(&b, first)
	if len(between) > 0 {
		fmt.Fprintf(&b, "      …  Omitted until %s: %s.\n", seconds(last[0].at),
			sum(between))
	}
	write(&b, last)
	return b.String()
}

func write(b *strings.Builder, all []*sentence) {
	for _, t := range all {
		fmt.Fprintf(b, "%7s  %s.\n", seconds(t.at), strings.TrimSuffix(t.text, "."))
	}
}

// sum counts sentences by their kinds.
func sum(all []*sentence) string {
	var counts [kinds]int
	for _, t := range all {
		counts[t.kind]++
	}
	var parts []string
	for k, names := range kindNames[:kindOther] {
		if n := counts[k]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, names[min(n, 2)-1]))
		}
	}
	return words.List(parts)
}
