package raft

// Leadership transfer (thesis §3.10): the leader brings the target up to date, then tells it to
// stand.

type transfer struct {
	to      NodeID // 0: none
	elapsed int    // ticks
	sent    bool
}

// Transfer starts a leadership transfer to another voter (thesis §3.10). Proposals are rejected
// while it is in progress. It is aborted after ElectionTicks, and this node remains the leader.
// Errors: NotLeaderError, ErrNotVoter.
func (r *Raft) Transfer(to NodeID) error {
	l, err := r.leading()
	if err != nil {
		return err
	}
	p := l.peer(to)
	if p == nil || !r.members().IsVoter(to) {
		return ErrNotVoter
	}
	if l.transfer.to != to {
		r.rule(Transfer, TransferBegins, to, r.log.last(), Position{})
		l.transfer = transfer{to: to}
		r.continueTransfer(l, p)
	}
	r.check()
	return nil
}

// continueTransfer tells the target to stand once it has the whole log.
func (r *Raft) continueTransfer(l *leader, p *progress) {
	t := &l.transfer
	if t.to != p.id || t.sent || p.matchIndex != r.log.lastIndex() {
		return
	}
	t.sent = true
	r.rule(Transfer, TargetCaughtUp, t.to, r.log.last(), Position{})
	r.send(t.to, r.currentTerm, TimeoutNow{})
}

// tickTransfer gives up after an election timeout, because the target may be dead.
func (r *Raft) tickTransfer(l *leader) {
	t := &l.transfer
	if t.to == 0 {
		return
	}
	t.elapsed++
	if t.elapsed >= r.config.ElectionTicks || !r.members().IsVoter(t.to) {
		r.rule(Transfer, TransferFails, t.to, Position{}, Position{})
		*t = transfer{}
	}
}

// onTimeoutNow lets this node stand at once, without a pre-vote, because the leader said so.
func (r *Raft) onTimeoutNow(m Message) {
	r.assert(r.role.kind() != Leader, "a leader is told to stand in its own term")
	if r.role.kind() == Candidate {
		return
	}
	if !r.canStand() {
		r.rule(Transfer, MayNotStand, m.From, Position{}, Position{})
		return
	}
	r.rule(Transfer, ToldToStand, m.From, Position{}, Position{})
	r.becomeCandidate(true)
}
