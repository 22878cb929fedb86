package raft

// Linearizable reads without a log entry (§8, thesis §6.4). They do not depend on clocks.
//
//  1. The leader has committed an entry of its term. Before that it may not know all committed
//     entries.
//  2. It notes commitIndex as the index of the read.
//  3. A quorum answers heartbeats that it sends after step 2, so there was no newer leader then.
//  4. The host waits until its state machine has applied the index, and reads.
//
// The reads that begin together form a round. A round has the ID of its newest read. Callers never
// use an ID twice, even after a restart, so an answer to an old heartbeat cannot confirm a new
// read.

type reads struct {
	waiting []uint64 // asked for since the last round began
	rounds  []readRound
}

type readRound struct {
	ids   []uint64
	index Index
	acks  []NodeID
}

func (d *readRound) key() uint64 { return d.ids[len(d.ids)-1] }

// newest is the ID of the youngest round; 0 without any.
func (d *reads) newest() uint64 {
	if len(d.rounds) == 0 {
		return 0
	}
	return d.rounds[len(d.rounds)-1].key()
}

// Read requests an index at which a read is linearizable (ReadIndex, thesis §6.4). Ready.Reads
// returns it. It may never arrive if leadership or messages are lost: then retry with another id.
// id must not be zero, and no node may use the same id twice, even after a restart. IDs need not
// increase. Only the leader grants reads, and a follower does not forward them. Errors:
// NotLeaderError.
func (r *Raft) Read(id uint64) error {
	assert(id != 0, "a read without an ID")
	l, err := r.leading()
	if err != nil {
		return err
	}
	l.reads.waiting = append(l.reads.waiting, id)
	r.check()
	return nil
}

// beginReads starts one round for all reads that wait.
func (r *Raft) beginReads(l *leader) {
	d := &l.reads
	if len(d.waiting) == 0 || r.commitIndex < l.termStart {
		return // step 1
	}
	d.rounds = append(d.rounds, readRound{ids: d.waiting, index: r.commitIndex}) // step 2
	d.waiting = nil
	r.rule(ReadIndex, RoundBegins, 0, Position{Index: r.commitIndex}, Position{})
	for i := range l.progress {
		if r.members().IsVoter(l.progress[i].id) {
			r.sendHeartbeat(l, &l.progress[i]) // step 3
		}
	}
	r.grantReads(l) // a single voter needs nobody
}

// confirmReads takes a peer's answer, which confirms the round with the ID echo and all before it.
func (r *Raft) confirmReads(l *leader, from NodeID, echo uint64) {
	if echo == 0 {
		return
	}
	rounds := l.reads.rounds
	for n := len(rounds); n > 0; n-- {
		if rounds[n-1].key() != echo {
			continue
		}
		for i := range rounds[:n] {
			rounds[i].acks = append(rounds[i].acks, from)
		}
		r.grantReads(l)
		return
	}
}

func (r *Raft) grantReads(l *leader) {
	rounds := l.reads.rounds
	for n := len(rounds); n > 0; n-- {
		acks := rounds[n-1].acks
		if !r.members().quorum(func(id NodeID) bool { return id == r.id || contains(acks, id) }) {
			continue
		}
		for i := range rounds[:n] {
			for _, id := range rounds[i].ids {
				r.reads = append(r.reads, ReadGrant{ID: id, Index: rounds[i].index})
			}
		}
		r.rule(ReadIndex, StillLeader, 0, Position{Index: rounds[n-1].index}, Position{})
		l.reads.rounds = append([]readRound(nil), rounds[n:]...)
		return
	}
}
