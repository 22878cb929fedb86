package host

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// A call is a request that one node sends to another, and that has one reply (api.Call). There are
// six kinds: an operator's request (admin.go), a read that a node with a full disk forwards
// (forwarding.go), a hash check (comparison.go), the preparation of a leadership transfer
// (handover.go), a stop call (stopping.go), and a poll of which other voters a voter reaches
// (reach.go). The first two are relayed to the leader.

// maxCallMs bounds how long a node works on a peer's call.
const maxCallMs = 60_000

// relayBackoffMs is how long a relay waits after it has called a node that is not the leader.
const relayBackoffMs = 10

// calls holds the calls that are in progress at this node.
type calls struct {
	relays []relay // the requests that this node sends to the leader
	tasks  []task  // the requests that this node executes, for a peer or for itself
	sent   uint64  // the number of call IDs used so far; see nextCallID
}

// replyTaker is a part of the host that has sent calls to peers, and receives their replies.
type replyTaker interface {
	// awaits reports whether the replyTaker still wants the replies to a call.
	awaits(callID uint64) bool
	// decodeReply decodes a reply, outside the node's loop. The loop then calls the returned function,
	// which acts on the reply.
	decodeReply(h *Host, from raft.NodeID, body []byte) (then func())
}

// relay is a request that this node sends to the leader, and again to each next leader, until it
// has a reply.
type relay interface {
	replyTaker
	state() *relayState
	isDone() bool
	// advance sends the request if that is due, or ends the relay. It is called at each loop turn.
	advance(h *Host)
	// abandon ends the relay, because the node stops.
	abandon(h *Host)
}

// task is a request that this node executes, and that may take several loop turns.
type task interface {
	// advance continues the task. It is called at each loop turn, until isDone returns true.
	advance(h *Host)
	isDone() bool
}

// promise holds the deadline and the reply callback of a relay or task, and makes sure that the
// callback runs only once.
type promise[Reply any] struct {
	until   uint64 // the deadline, in monotonic ms
	deliver func(Reply)
	done    bool
}

func (p *promise[Reply]) isDone() bool { return p.done }

func (p *promise[Reply]) end(r Reply) {
	if !p.done {
		p.done = true
		p.deliver(r)
	}
}

// relayState tracks the calls that a relay makes.
type relayState struct {
	callID  uint64      // the call that awaits its reply; 0: there is no such call
	callee  raft.NodeID // the receiver of the last call: the leader, or this node
	term    raft.Term   // the term in which the last call was made
	begun   raft.Term   // the first term whose leader may have begun the request, or 0
	retryAt uint64      // ms; the earliest time for the next call
}

func (r *relayState) state() *relayState { return r }

func (r *relayState) awaits(callID uint64) bool { return callID == r.callID }

// giveUp stops waiting for the reply to the last call, and records that the leader may have begun
// to execute the request.
func (r *relayState) giveUp() {
	r.callID = 0
	r.begun = cmp.Or(r.begun, r.term)
}

// followLeader gives up the outstanding call if its receiver no longer leads, or is not connected.
// It reports whether the call went to this node itself. In that case the local task that executes
// the request enforces the deadline.
func (r *relayState) followLeader(h *Host, s *raft.Status) (isLocal bool) {
	isLocal = r.callID != 0 && r.callee == s.ID
	if r.callID != 0 && !isLocal && (s.Leader != r.callee || !h.isConnected(r.callee)) {
		r.giveUp()
	}
	return isLocal
}

// mayCall reports whether the next call is due.
func (r *relayState) mayCall(h *Host) bool { return r.callID == 0 && h.now >= r.retryAt }

func (r *relayState) onCall(h *Host, s *raft.Status, callee raft.NodeID) {
	r.callID = h.nextCallID()
	r.callee = callee
	r.term = s.Hard.CurrentTerm
}

func (r *relayState) onReply(h *Host) {
	r.callID = 0
	r.retryAt = h.now + relayBackoffMs
}

// nextCallID returns an ID that no boot of this node has used, because a peer may still reply to
// the call of an earlier boot.
func (h *Host) nextCallID() uint64 {
	h.calls.sent++
	return h.config.Boot<<32 | h.calls.sent
}

func (h *Host) isConnected(peer raft.NodeID) bool {
	return h.config.Membership.Contact(peer).Connected
}

func (h *Host) reachesLeader(s *raft.Status) bool {
	return s.Leader != 0 && h.isConnected(s.Leader)
}

// HasCalls reports whether this node is relaying or executing a call.
func (h *Host) HasCalls() bool { return len(h.calls.relays)+len(h.calls.tasks) > 0 }

// advanceCalls continues all relays and tasks.
func (h *Host) advanceCalls() {
	c := &h.calls
	for _, r := range c.relays {
		r.advance(h)
	}
	c.relays = slices.DeleteFunc(c.relays, relay.isDone)
	for i := 0; i < len(c.tasks); i++ { // the end of one task may begin another
		if t := c.tasks[i]; !t.isDone() {
			t.advance(h)
		}
	}
	c.tasks = slices.DeleteFunc(c.tasks, task.isDone)
}

// onLost gives up the calls to a peer whose connection has broken, because the reply may be lost.
func (c *calls) onLost(peer raft.NodeID) {
	for _, r := range c.relays {
		if s := r.state(); s.callID != 0 && s.callee == peer {
			s.giveUp()
		}
	}
}

// onCall begins the task for a peer's call. It drops a call that it cannot decode, because such a
// call comes from a later release. The peer then reports a timeout.
func (h *Host) onCall(from raft.NodeID, m api.Call) {
	var head struct {
		Op string `json:"op"`
	}
	if json.Unmarshal(m.Body, &head) != nil {
		return
	}
	switch head.Op {
	case opRead:
		serveCall(h, from, m, h.executeRead)
	case opHash:
		serveCall(h, from, m, h.executeHashCheck)
	case opHandover:
		serveCall(h, from, m, h.executeHandover)
	case opReach:
		serveCall(h, from, m, h.executeReach)
	case opStop:
		serveCall(h, from, m, func(call stopCall, reply func(health.StopVerdict)) {
			h.onStopCall(from, call, reply)
		})
	default:
		serveCall(h, from, m, func(q api.AdminRequest, reply func(api.AdminReply)) {
			q.TimeoutMs = min(q.TimeoutMs, maxCallMs)
			h.executeAdmin(q, reply)
		})
	}
}

// serveCall decodes a peer's call, passes it to execute, and sends the reply. A reply may be large,
// so it is encoded outside the loop.
func serveCall[Request, Reply any](
	h *Host, from raft.NodeID, m api.Call, execute func(Request, func(Reply)),
) {
	var q Request
	if json.Unmarshal(m.Body, &q) != nil {
		return
	}
	execute(q, func(r Reply) {
		h.inBackground(func() func() {
			body := encode(r)
			return func() { h.sendPeer(from, api.CallReply{ID: m.ID, Body: body}) }
		})
	})
}

// onCallReply passes a reply to the part of the host that awaits it. A reply may be large, so it is
// decoded outside the loop.
func (h *Host) onCallReply(from raft.NodeID, m api.CallReply) {
	taker := h.takerOf(m.ID)
	if taker == nil {
		return
	}
	h.inBackground(func() func() {
		take := taker.decodeReply(h, from, m.Body)
		return func() {
			if h.takerOf(m.ID) == taker {
				take()
			}
		}
	})
}

// takerOf returns the part of the host that awaits the replies to a call, or nil.
func (h *Host) takerOf(callID uint64) replyTaker {
	takers := []replyTaker{&h.preparation, &h.comparison, &h.stop, &h.reach}
	for _, r := range h.calls.relays {
		if !r.isDone() {
			takers = append(takers, r)
		}
	}
	for _, taker := range takers {
		if callID != 0 && taker.awaits(callID) {
			return taker
		}
	}
	return nil
}

// decode returns a function that passes a decoded reply to take. It ignores an invalid reply.
func decode[Reply any](body []byte, take func(Reply)) func() {
	var r Reply
	if json.Unmarshal(body, &r) != nil {
		return func() {}
	}
	return func() { take(r) }
}

func encode(v any) []byte {
	body, err := json.Marshal(v)
	if err != nil {
		panic("host: " + err.Error())
	}
	return body
}

func (h *Host) sendPeer(to raft.NodeID, m api.PeerMessage) {
	h.out.Forward = append(h.out.Forward, replica.Outgoing{To: to, Body: m})
}

// inBackground schedules f to run outside the loop. The loop then calls the function that f
// returns.
func (h *Host) inBackground(f func() (then func())) {
	h.out.Background = append(h.out.Background, f)
}
