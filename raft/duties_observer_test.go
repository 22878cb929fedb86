package raft_test

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// observer checks safety from the outside. It sees messages, disks, state machines and the answers
// to clients, and never asks a Raft for its state.
type observer struct {
	log          []raft.Entry // each entry as the first node applied it
	hashes       []uint64     // the state after each index, from 0
	members      raft.Members // the newest in log
	acknowledged raft.Index   // the newest command that a client knows to have succeeded
	leaders      map[raft.Term]raft.NodeID
	promises     map[raft.NodeID]promise
	reached      map[string]int // how often the run got into some situations
}

// promise is the vote and the log that a node has claimed in its latest term.
type promise struct {
	hard  raft.HardState
	match raft.Index
}

// violation is the panic by which a failed check ends a run.
type violation string

func newObserver(reached map[string]int) observer {
	return observer{
		hashes: []uint64{0}, reached: reached,
		leaders: map[raft.Term]raft.NodeID{}, promises: map[raft.NodeID]promise{},
	}
}

func (o *observer) fail(format string, args ...any) {
	panic(violation(fmt.Sprintf(format, args...)))
}

func hashEntry(hash uint64, e raft.Entry) uint64 {
	if e.Kind == raft.EntryCommand {
		for _, b := range e.Data {
			hash = (hash ^ uint64(b)) * 1099511628211
		}
	}
	return hash
}

func (o *observer) decodeMembers(e raft.Entry) raft.Members {
	members, err := raft.DecodeMembers(e.Data)
	if err != nil {
		o.fail("entry %d: %v", e.Index, err)
	}
	return members
}

// checkMessage allows one leader in each term, and records what the sender promises.
func (o *observer) checkMessage(m raft.Message) {
	p := o.promises[m.From]
	if m.Term > p.hard.CurrentTerm {
		p = promise{hard: raft.HardState{CurrentTerm: m.Term}}
	}
	switch b := m.Body.(type) {
	case raft.AppendEntries, raft.Heartbeat:
		if other := o.leaders[m.Term]; other != 0 && other != m.From {
			o.fail("n%d and n%d both lead term %d", other, m.From, m.Term)
		}
		o.leaders[m.Term] = m.From
		return
	case raft.VoteReply:
		if b.PreVote || !b.Granted {
			return
		}
		p.hard.VotedFor = m.To
	case raft.AppendReply:
		p.match = max(p.match, b.MatchIndex)
	case raft.SnapshotReply:
		p.match = max(p.match, b.MatchIndex)
	default:
		return
	}
	if m.Term == p.hard.CurrentTerm {
		o.promises[m.From] = p
	}
}

// checkPromises compares the disk of a node that starts with the messages that it has sent.
func (o *observer) checkPromises(id raft.NodeID, d raft.Restored) {
	p, last := o.promises[id], d.Snapshot.LastIncludedIndex
	for _, e := range entriesAfter(d.Entries, last) {
		if e.Index != last+1 {
			o.fail("the log of n%d has a gap after index %d", id, last)
		}
		last++
	}
	switch term := p.hard.CurrentTerm; {
	case d.Hard.CurrentTerm > term:
	case d.Hard.CurrentTerm < term || p.hard.VotedFor != 0 && d.Hard != p.hard:
		o.fail("n%d has forgotten term %d, or its vote in it", id, term)
	case last < p.match:
		o.fail("n%d has lost entry %d, which it has acknowledged", id, p.match)
	}
}

// checkEntry requires that all nodes apply the same entry at an index.
func (o *observer) checkEntry(id raft.NodeID, e raft.Entry) {
	if int(e.Index) == len(o.log)+1 {
		e.Data = slices.Clone(e.Data)
		o.log = append(o.log, e)
		o.hashes = append(o.hashes, hashEntry(o.hashes[e.Index-1], e))
		if e.Kind == raft.EntryConfig {
			o.members = o.decodeMembers(e)
		}
	}
	if first := o.log[e.Index-1]; first.Term != e.Term || !slices.Equal(first.Data, e.Data) {
		o.fail("two entries are applied at index %d: %q of term %d, and on n%d %q of term %d",
			e.Index, first.Data, first.Term, id, e.Data, e.Term)
	}
}

func (o *observer) checkState(id raft.NodeID, m machine) {
	if m.hash != o.hashes[m.index()] {
		o.fail("n%d has a wrong state at index %d", id, m.index())
	}
}

// checkSuccess requires that a command which is reported as successful is in the log.
func (o *observer) checkSuccess(command raft.Entry) {
	if !slices.Equal(o.log[command.Index-1].Data, command.Data) {
		o.fail("command %s has succeeded, but is not in the log", command.Data)
	}
	o.acknowledged = max(o.acknowledged, command.Index)
}

// checkRead requires that a read includes each command that had succeeded before it began.
func (o *observer) checkRead(id raft.NodeID, m machine, atLeast raft.Index) {
	if m.index() < atLeast {
		o.fail("a stale read: n%d answers at index %d, after %d has succeeded", id, m.index(), atLeast)
	}
	o.reached["a read"]++
}
