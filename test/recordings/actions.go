package main

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/raft"
)

// electionRounds is the number of message rounds in an election: the pre-vote, the vote, and the
// replies to each.
const electionRounds = 4

// beginWithLeader elects n1 before the recording begins.
func (c *cluster) beginWithLeader() {
	c.expire(1)
	c.deliverAll()
	c.heartbeat()
	c.lines, c.nowMs = nil, 0
}

// push sends a client's request to a node. A value is one letter.
func (c *cluster) push(id raft.NodeID, value string) {
	n := c.node(id)
	c.nowMs += hopMs
	r := request{value: value, arrivedMs: c.nowMs}
	if n.raft.Propose(commandOf(value)) != nil {
		c.reply(n, r, "not_applied")
		return
	}
	n.waiting = append(n.waiting, r)
	c.drain(n)
}

// giveUp makes the client stop waiting for a node's replies. Its pending requests get the outcome
// unknown.
func (c *cluster) giveUp(id raft.NodeID) {
	n := c.node(id)
	for _, r := range n.waiting {
		c.reply(n, r, "unknown")
	}
	n.waiting = nil
}

// expire runs the clocks of some nodes until their election timers expire. It skips a node that
// has a leader, whose heartbeats would reset the timer.
func (c *cluster) expire(ids ...raft.NodeID) {
	nodes := slices.DeleteFunc(c.running(), func(n *node) bool {
		return !slices.Contains(ids, n.id) || n.raft.Status().Leader != 0
	})
	for _, n := range nodes {
		n.timer.TimeoutMs = timeoutMs
		c.report(n)
	}
	c.nowMs += timeoutMs
	for _, n := range nodes {
		n.timer.TimeoutMs = 0
		for n.raft.Status().Role != raft.PreCandidate {
			n.raft.Tick()
		}
		c.drain(n)
	}
}

// heartbeat runs the clock of each leader for one heartbeat interval, and delivers all resulting
// messages.
func (c *cluster) heartbeat() {
	for _, n := range c.running() {
		if n.raft.Status().Role == raft.Leader {
			for range (raft.Config{ID: n.id}).WithDefaults().HeartbeatTicks {
				n.raft.Tick()
			}
			c.drain(n)
		}
	}
	c.deliverAll()
}

// awaitStepDown runs the clocks of leaders that reach no other node, until they step down.
func (c *cluster) awaitStepDown(ids ...raft.NodeID) {
	c.nowMs += timeoutMs
	for _, id := range ids {
		n := c.node(id)
		for n.raft.Status().Role == raft.Leader {
			n.raft.Tick()
		}
		c.drain(n)
		c.dropUnsent(id)
	}
}

func (c *cluster) dropUnsent(from raft.NodeID) {
	c.flying = slices.DeleteFunc(c.flying, func(m raft.Message) bool { return m.From == from })
}

// crash cuts the power of some nodes. They keep only their disks.
func (c *cluster) crash(ids ...raft.NodeID) {
	for _, id := range ids {
		n := c.node(id)
		c.emit(0, events.Fault{ID: fmt.Sprint("crash ", id), Text: fmt.Sprintf("n%d crashed", id),
			Fault: map[string]any{"node": id, "do": "kill"}})
		c.giveUp(id)
		n.down = true
		n.load()
		c.dropUnsent(id)
		c.report(n)
		for _, other := range c.running() {
			c.disconnect(other, id)
		}
	}
	c.nowMs += hopMs
}

func (c *cluster) restart(id raft.NodeID) {
	c.node(id).down = false
	c.drain(c.node(id))
	c.nowMs += hopMs
}

// disconnect lets a follower notice that its connection to its leader is broken.
func (c *cluster) disconnect(n *node, from raft.NodeID) {
	if n.raft.Status().Leader == from {
		n.raft.Unreachable(from)
		c.drain(n)
	}
}

// cut breaks the links between a node and some others, in both directions.
func (c *cluster) cut(id raft.NodeID, others ...raft.NodeID) {
	for _, other := range others {
		for _, link := range [][2]raft.NodeID{{id, other}, {other, id}} {
			c.cuts = append(c.cuts, link)
			c.emit(0, linkFault(link, false))
			c.disconnect(c.node(link[0]), link[1])
		}
	}
}

// heal restores all links.
func (c *cluster) heal() {
	for _, link := range c.cuts {
		c.emit(0, linkFault(link, true))
	}
	c.cuts = nil
}

func linkFault(link [2]raft.NodeID, healed bool) events.Fault {
	name := fmt.Sprintf("n%d → n%d", link[0], link[1])
	return events.Fault{ID: name, Text: name + ": all messages are dropped", Healed: healed,
		Fault: map[string]any{"link": link, "loss": 1}}
}
