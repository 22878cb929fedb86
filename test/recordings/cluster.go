package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/raft"
)

const (
	hopMs     = 14 // the latency of a message
	timeoutMs = 20 // how long an election timeout lasts in the recording
	pauseMs   = 4  // the delay between an event and its caption
	stackName = "stack"
)

var voters = []raft.NodeID{1, 2, 3}

// cluster simulates three nodes, with their network, their disks and a client. Messages travel in
// rounds, and a node's clock ticks only when the script says so. This timing is artificial, but
// Raft must be safe under any timing.
type cluster struct {
	nodes        []*node
	flying       []raft.Message
	cuts         [][2]raft.NodeID // the broken links, each as sender and receiver
	acknowledged []string

	// mutated is true if a mutant is compiled in. It selects the captions and the expected result, and
	// does not affect the nodes.
	mutated  bool
	nowMs    int64
	lines    []byte // the recorded events, one JSON line each
	captions []caption
	err      error
}

type node struct {
	id       raft.NodeID
	raft     *raft.Raft
	down     bool
	disk     raft.Restored
	slowDisk bool       // no write completes before the next crash
	stack    []string   // the state machine
	pushed   raft.Index // the last entry that changed stack
	waiting  []request  // the requests that have no reply yet, oldest first
	timer    events.Timer
}

// request is a client's push.
type request struct {
	value     string
	arrivedMs int64
}

func newCluster(mutated bool) *cluster {
	c := &cluster{mutated: mutated, acknowledged: []string{}}
	for _, id := range voters {
		n := &node{id: id}
		n.disk.Snapshot.Members.Voters = voters
		n.load()
		c.nodes = append(c.nodes, n)
	}
	return c
}

// load creates the node's Raft from its disk, and discards all state that is not on the disk.
func (n *node) load() {
	// MaxAppendBytes is so low that each message carries only one entry.
	n.raft = raft.New(raft.Config{ID: n.id, MaxAppendBytes: 63}, n.disk)
	n.raft.DeferCommit(true)
	n.stack, n.pushed, n.waiting, n.slowDisk = nil, 0, nil, false
}

func (c *cluster) node(id raft.NodeID) *node { return c.nodes[id-1] }

func (c *cluster) running() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.down })
}

func commandOf(value string) []byte { return fmt.Appendf(nil, "push %s %q", stackName, value) }

// valueOf returns the value that an entry pushes, or "-" for a no-op.
func valueOf(e raft.Entry) string {
	if e.Kind != raft.EntryCommand {
		return "-"
	}
	return strings.Split(string(e.Data), `"`)[1]
}

// drain handles each Ready of a node, as package raft requires of its host: it sends the messages,
// writes to the disk, and applies the entries. Then it records the node's state.
func (c *cluster) drain(n *node) {
	for rd, ok := n.raft.Ready(); ok; rd, ok = n.raft.Ready() {
		c.flying = append(c.flying, rd.Send...)
		if a := rd.Append; a.Seq != 0 && !n.slowDisk {
			n.disk.Hard, n.disk.Commit = a.Hard, a.Commit
			if len(a.Entries) > 0 {
				n.disk.Entries = slices.Concat(n.disk.Entries[:a.Entries[0].Index-1], a.Entries)
			}
			c.flying = append(c.flying, a.After...)
			n.raft.Persisted(a.Seq)
		}
		for _, e := range rd.Apply {
			c.apply(n, e)
			n.raft.Applied(e.Index)
		}
	}
	c.report(n)
}

func (c *cluster) apply(n *node, e raft.Entry) {
	if e.Kind == raft.EntryCommand {
		n.stack, n.pushed = append(n.stack, valueOf(e)), e.Index
	}
	if len(n.waiting) > 0 && n.waiting[0].value == valueOf(e) {
		c.acknowledged = append(c.acknowledged, valueOf(e))
		c.reply(n, n.waiting[0], "applied")
		n.waiting = n.waiting[1:]
	}
}

// deliver runs at most the given number of rounds. In each round, all messages that are in flight
// travel to their receivers.
func (c *cluster) deliver(rounds int) {
	for ; rounds > 0 && len(c.flying) > 0; rounds-- {
		round := c.flying
		c.flying = nil
		for _, m := range round {
			c.emit(m.From, events.Sent{Message: events.DescribeMessage(&m)})
		}
		c.nowMs += hopMs
		for _, m := range round {
			to, described := c.node(m.To), events.DescribeMessage(&m)
			switch {
			case to.down:
				c.emit(m.From, events.Lost{Message: described, Why: "its receiver is down"})
			case slices.Contains(c.cuts, [2]raft.NodeID{m.From, m.To}):
				c.emit(m.From, events.Lost{Message: described, Why: "the link is cut"})
			default:
				c.emit(m.To, events.Got{Message: described})
				to.raft.Step(m)
				c.drain(to)
			}
		}
	}
}

// deliverAll runs rounds until no message is left.
func (c *cluster) deliverAll() {
	if c.deliver(100); len(c.flying) > 0 {
		c.failf("the messages do not end")
	}
}
