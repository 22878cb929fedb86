package host

import (
	"cmp"
	"encoding/base64"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// execution is a request at the node that executes it: the leader, or any node with Stale.
type execution struct {
	adminCall
	next func() // goes on with it; called again and again until it is answered
}

// reachMs is how long a connection to a new member is tried.
const reachMs = 2000

// execute executes a request. answer is called once, after timeoutMs at the latest.
func (h *Host) execute(q api.AdminRequest, timeoutMs uint64, answer func(api.AdminReply)) {
	x := h.begin(q, timeoutMs, answer)
	switch q.Op {
	case api.AdminList:
		h.list(x)
	case api.AdminRead:
		h.readForPeer(x)
	case api.AdminHash:
		h.reportHash(x)
	case api.AdminTransfer:
		t := h.newTransfer(x, raft.NodeID(q.Node))
		x.next = func() { h.transfer(x, t) }
	case api.AdminAdd:
		h.add(x)
	default:
		h.reconfigure(x, h.config.Reach)
	}
}

func (h *Host) begin(q api.AdminRequest, timeoutMs uint64, answer func(api.AdminReply)) *execution {
	x := &execution{adminCall: adminCall{request: q, until: h.now + timeoutMs, answer: answer}}
	h.admin.executions = append(h.admin.executions, x)
	return x
}

// await says what the reply is if nothing comes of what was begun outside the loop.
func (h *Host) await(x *execution, otherwise *members.Refusal) {
	x.next = func() {
		if h.now >= x.until {
			x.end(otherwise.Reply())
		}
	}
}

// reconfigure begins a change of the members. A new member must be reached first.
func (h *Host) reconfigure(x *execution, connect func(address string, timeoutMs uint64) bool) {
	q, s := x.request, h.replica.Status()
	plan, verdict := members.PlanFor(q, h.config.Clock.Quiet)
	if verdict != nil {
		x.end(verdict.Reply())
		return
	}
	plan = members.TakingOver(plan, q, h.config.Clock.Quiet, h.witness)
	plan = members.Current(plan, q, h.replica.ClusterVersion)
	plan = members.Storable(plan, h.replica.Version)
	plan = members.UnlessConnected(plan, q, h.config.Clock.Quiet, h.connected)
	plan = h.onceVersionIsKnown(plan)
	if q.Op == api.AdminPromote {
		plan = h.onceApplied(plan, x)
	}
	reach := false
	if connect != nil && q.Op == api.AdminJoin {
		to, verdict := h.withNames(plan)(s, members.RosterOf(s.Members))
		if verdict != nil && !verdict.Passing {
			x.end(verdict.Reply())
			return
		}
		reach = verdict != nil || len(to.Voters) > 0
	}
	if !reach {
		h.change(x, plan)
		return
	}
	unreachable := h.unreachable(q)
	h.await(x, unreachable)
	timeoutMs := min(x.until-h.now, reachMs)
	h.beside(func() func() {
		reached := connect(q.Peer, timeoutMs)
		return func() {
			if !reached {
				x.end(unreachable.Reply())
			} else if !x.answered {
				h.change(x, plan)
			}
		}
	})
}

// unreachable refuses a new member to which the leader cannot connect.
func (h *Host) unreachable(q api.AdminRequest) *members.Refusal {
	who := fmt.Sprintf("node %d", q.Node)
	if q.Node == 0 {
		who = "a node"
	}
	return members.Refuse(api.CodeMemberUnreachable, "the leader, node %d, cannot connect to %s at "+
		"%s: check that it is running with --join, and that other nodes can reach it at this address "+
		"(--advertise-peer)", h.replica.Status().ID, who, q.Peer)
}

// onceApplied adds to the plan for a promotion that the learner must have applied the log. The plan
// waits for the learner's next report, which is due within an election timeout.
func (h *Host) onceApplied(plan members.Plan, x *execution) members.Plan {
	id := raft.NodeID(x.request.Node)
	waitUntil := h.now + min(2*h.config.Clock.Election, (x.until-h.now)/2)
	return func(s raft.Status, r members.Roster) (raft.Members, *members.Refusal) {
		to, verdict := plan(s, r)
		if len(to.Voters) == 0 || h.promoter.HasApplied(id, h.replica.ReportedAt(id)) {
			return to, verdict
		}
		verdict = members.NotPromoted(r, id, "has received the log, but has not applied it yet")
		verdict.Passing = h.now < waitUntil
		return raft.Members{}, verdict
	}
}

// change changes the members by a plan. A leader that is to be removed first hands over leadership.
func (h *Host) change(x *execution, plan members.Plan) {
	c := &members.Change{Next: h.withNames(plan), Where: func(e members.Entry) (address string) {
		h.config.Membership(func(m *Membership) { address = m.Where(e) })
		return address
	}}
	change := func() { h.advanceChange(x, c) }
	x.next = change
	s := h.replica.Status()
	if !members.HandsOverFirst(x.request, s) {
		return
	}
	if to, verdict := plan(s, members.RosterOf(s.Members)); verdict != nil && !verdict.Passing {
		x.end(verdict.Reply())
		return
	} else if verdict == nil && len(to.Voters) == 0 {
		return // a late replacement, which meant an earlier directory
	}
	t := h.newTransfer(x, 0)
	x.next = func() {
		done, verdict := h.stepTransfer(t, h.now)
		if done {
			x.end(members.NotLeader.Reply()) // the next leader removes this node
		} else if verdict != nil || h.now >= x.until {
			x.next = change // nobody takes over: this node removes itself
			change()
		}
	}
}

// advanceChange goes on with a change of the members, one at a time, until C-new is committed (§6).
func (h *Host) advanceChange(x *execution, c *members.Change) {
	turn := h.admin.changing == nil || h.admin.changing == c
	var index raft.Index
	var verdict *members.Refusal
	if turn {
		h.admin.changing = c
		index, verdict = c.Step(h.replica.Engine())
	}
	if index == 0 && verdict == nil {
		if h.now < x.until {
			return
		}
		verdict = c.Overdue()
	}
	if turn {
		h.admin.changing = nil
	}
	roster := members.RosterOf(h.replica.Status().Members)
	if _, listed := roster.FindDirectory(x.request.Incarnation); index != 0 && !listed &&
		x.request.Op == api.AdminJoin { // only its predecessor has been dismissed
		*c = members.Change{Next: c.Next, Where: c.Where}
		return
	}
	h.finish(x, index, verdict)
}

// newTransfer returns the transfer that a request needs. The transfer waits for the node's clients
// (replica.Config.PrepareTransfer), but leaves half of the request's time to the election.
func (h *Host) newTransfer(x *execution, to raft.NodeID) *members.Transfer {
	beginBy := (h.now + x.until) / 2
	prepare := func() bool { return h.replica.PrepareTransfer() || h.now >= beginBy }
	return &members.Transfer{To: to, Clock: h.config.Clock, Prepare: prepare}
}

// stepTransfer calls t.Step, with the members that are behind in applying the log.
func (h *Host) stepTransfer(t *members.Transfer, now uint64) (bool, *members.Refusal) {
	t.Behind = h.replica.PeersBehind()
	return t.Step(h.replica.Engine(), now)
}

// transfer goes on with a transfer of leadership.
func (h *Host) transfer(x *execution, t *members.Transfer) {
	done, verdict := h.stepTransfer(t, h.now)
	if verdict == nil && !done && h.now >= x.until {
		verdict = &members.Refusal{Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: "the leadership transfer has started, but there is no leader yet"}
	}
	if done || verdict != nil {
		h.finish(x, 0, verdict)
	}
}

// finish answers with a refusal, or with the members as the leader knows them.
func (h *Host) finish(x *execution, index raft.Index, verdict *members.Refusal) {
	if verdict != nil {
		x.end(verdict.Reply())
		return
	}
	s := h.replica.Status()
	out := h.describe(&s, s.Members, min(s.MembersIndex, s.Commit))
	out.Index, out.Commit = cmp.Or(uint64(index), out.Index), uint64(s.Commit)
	q := &x.request
	e, _ := members.RosterOf(s.Members).FindDirectory(q.Incarnation)
	out.Generation = e.Generation
	if q.Op == api.AdminJoin && (e.Name != "" || h.replica.Version() >= api.NamesSince) {
		out.Node = e.Node
	}
	x.end(out)
}

// readState reads this node's state, and goes on with what was read.
func (h *Host) readState(x *execution, q Read, then func(api.ReadResult)) {
	refusal := members.Refuse(api.CodeNoLeader, "node %d cannot read its state, or cannot confirm "+
		"that it is still the leader", h.replica.Status().ID)
	h.await(x, refusal)
	q.Until = x.until
	h.readOwn(q, func(r api.ReadResult) {
		switch r.Code {
		case "":
			then(r)
		case api.CodeLargeReply:
			x.end(api.AdminReply{Code: r.Code, Outcome: api.NotApplied})
		default:
			x.end(refusal.Reply())
		}
	})
}

// list answers with the members. A former leader would list former members, so this one makes sure
// that it still leads. With Stale it lists what this node has applied, with or without a leader.
func (h *Host) list(x *execution) {
	if !x.request.Stale {
		h.readState(x, Read{}, func(api.ReadResult) { h.finish(x, 0, nil) })
		return
	}
	stale := Read{Options: api.ReadOptions{Consistency: api.Stale}}
	h.readState(x, stale, func(r api.ReadResult) {
		s := h.replica.Status()
		out := h.describe(&s, h.applied.Members, raft.Index(r.Index))
		out.Term, out.StaleMs = r.Term, r.StaleMs
		x.end(out)
	})
}

// readForPeer answers a read for another node, whose disk is full.
//
// Every such read is timed, and the request has no field for that: the other node may be too far
// behind to know that the cluster version allows one.
func (h *Host) readForPeer(x *execution) {
	q := &x.request
	query, err := base64.StdEncoding.DecodeString(q.Query)
	if err != nil || h.replica.Status().Role != raft.Leader {
		x.end(members.NotLeader.Reply())
		return
	}
	o := api.ReadOptions{Kind: q.Kind, MinIndex: q.MinIndex, MaxReply: q.MaxReply, Timed: true}
	h.readState(x, Read{Query: query, Options: o}, func(r api.ReadResult) {
		out := api.AdminReply{Outcome: api.Applied, Answer: r.Reply, Index: r.Index, Term: r.Term}
		if h.replica.Version() >= api.MaxReplySince {
			out.Op = r.Op
		}
		if h.replica.Version() >= api.ForwardedTimeSince {
			out.LogTime = r.LogTime
			out.Calendar = r.Calendar
		}
		if len(r.Reply) > api.MaxRequestBytes {
			out = api.AdminReply{Code: api.CodeValueTooLarge, Outcome: api.NotApplied}
		}
		x.end(out)
	})
}
