package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/raft"
)

// caption is a moment at which playback pauses.
type caption struct {
	At           int64    `json:"at"` // ms
	Text         string   `json:"text"`
	Picture      string   `json:"picture"`
	Acknowledged []string `json:"acknowledged"`
	Lost         []string `json:"lost"`
}

// record runs the rule's script, checks its result, and returns the recording. The recording's
// header includes the captions and the bug.
func (r *rule) record(b bug) ([]byte, error) {
	c := newCluster(b.Mutant != "")
	r.script(c)
	lost := c.lost()
	switch {
	case c.mutated && b.Function != r.Function:
		c.failf("the mutant changes %s, but the rule names %s", b.Function, r.Function)
	case c.mutated && len(lost) == 0:
		c.failf("the broken rule loses no acknowledged value")
	case !c.mutated:
		for _, n := range c.running() {
			if !slices.Equal(n.stack, c.acknowledged) {
				c.failf("n%d ends with %v, but %v was acknowledged", n.id, n.stack, c.acknowledged)
			}
		}
	}
	c.captions[len(c.captions)-1].Lost = lost
	header, err := json.Marshal(map[string]any{
		"format": "drystone events", "version": 1, "began": 0, "source": "rule", "nodes": voters,
		"captions": c.captions, "bug": b,
	})
	return slices.Concat(header, []byte("\n"), c.lines), errors.Join(c.err, err)
}

// lost returns the acknowledged values that no running node has. It reports an error unless all
// running nodes have applied their whole logs, including an entry of the leader's term.
func (c *cluster) lost() []string {
	lost := slices.Clone(c.acknowledged)
	for _, n := range c.running() {
		if s := n.raft.Status(); s.Leader == 0 || !s.CommittedTerm || s.Applied != s.LastIndex {
			c.failf("the script ends before n%d has caught up: %v", n.id, s)
		}
		lost = slices.DeleteFunc(lost, func(v string) bool { return slices.Contains(n.stack, v) })
	}
	return lost
}

func (c *cluster) failf(format string, args ...any) {
	c.err = errors.Join(c.err, fmt.Errorf(format, args...))
}

func (c *cluster) emit(id raft.NodeID, b events.Body) {
	c.lines = append(events.Event{At: c.nowMs * 1000, Node: uint64(id), Of: b}.Append(c.lines), '\n')
}

// reply records the end of a request. It does not use events.Request, which lacks the text that the
// client sent.
func (c *cluster) reply(n *node, r request, outcome string) {
	line, err := json.Marshal(map[string]any{
		"at": c.nowMs, "node": n.id, "kind": "request", "id": r.value, "operation": "push",
		"name": stackName, "text": "push " + r.value, "outcome": outcome, "ms": c.nowMs - r.arrivedMs,
	})
	c.lines, c.err = append(append(c.lines, line...), '\n'), errors.Join(c.err, err)
}

// report records a node's state.
func (c *cluster) report(n *node) {
	s := events.DescribeNode(n.raft)
	s.Up, s.Timer = !n.down, n.timer
	s.Stack = &events.Stack{Name: stackName, Size: uint64(len(n.stack)), Index: uint64(n.pushed),
		Top: append([]string{}, n.stack...)}
	slices.Reverse(s.Stack.Top)
	if n.slowDisk {
		s.Health = "slow_disk"
	}
	c.emit(n.id, s)
}

// say adds a caption to the recording, whether or not a mutant is compiled in. picture is the
// cluster state that the caption describes, and say checks that it equals c.picture().
func (c *cluster) say(picture, text string) {
	if got := c.picture(); got != picture {
		c.failf("the caption %.40q is written for\n\t%s, but the cluster is\n\t%s", text, picture, got)
	}
	if len(c.captions) > 0 { // no pause before the first caption, where playback begins
		c.nowMs += pauseMs
	}
	for _, n := range c.nodes {
		c.report(n)
	}
	c.captions = append(c.captions, caption{c.nowMs, strings.Join(strings.Fields(text), " "), picture,
		slices.Clone(c.acknowledged), []string{}})
	c.nowMs++
}

// sayBroken adds a caption to the run with the mutant.
func (c *cluster) sayBroken(picture, text string) {
	if c.mutated {
		c.say(picture, text)
	}
}

// saySound adds a caption to the run without the mutant.
func (c *cluster) saySound(picture, text string) {
	if !c.mutated {
		c.say(picture, text)
	}
}

// picture formats each node's role, term and log, and then the acknowledged values. In a log, "-"
// is a no-op, and "|" follows the committed entries:
//
//	leader 1 -A|, follower 1 -|A, down 1 -|; ok A
func (c *cluster) picture() string {
	var nodes []string
	for _, n := range c.nodes {
		s, log := n.raft.Status(), ""
		for _, e := range n.raft.Tail(events.LogTold) {
			log += valueOf(e)
		}
		role := s.Role.String()
		if n.down {
			role = "down"
		}
		nodes = append(nodes,
			fmt.Sprintf("%s %d %s|%s", role, s.Hard.CurrentTerm, log[:s.Commit], log[s.Commit:]))
	}
	picture := strings.Join(nodes, ", ")
	if len(c.acknowledged) > 0 {
		picture += "; ok " + strings.Join(c.acknowledged, "")
	}
	return picture
}
