package application

// replayState is a state of the check of a node's replay. docs/adr/0044-replay-check.md has the
// reasons for the transitions.
type replayState uint8

const (
	// In these states, the node has not caught up with its cluster yet.

	replayRunning      replayState = iota // the log has shown no comparison to check so far
	replayUnchecked                       // the node has yet to hash its state for a comparison
	replayContradicted                    // the state differs, unless a later entry accepts it

	// In these states, the node has caught up.

	replayPassed   // the node serves, and judges later comparisons as they happen
	replayProbing  // the state differs, and the node asks whether a member has the recorded state
	replayOutvoted // the state differs, and a member has the recorded state
	replayLost     // the state differs, and no member has answered; an operator may accept it
)

// replayVerdict is the state of the check of a node's replay. It is local to the node.
type replayVerdict struct {
	state     replayState
	differsAt uint64 // comparison.At of the comparison that the replay contradicts, or 0
}

// differs reports whether the node's state is known to be wrong.
func (v replayVerdict) differs() bool { return v.differsAt != 0 }

// hasCaughtUp reports whether the node has applied all entries that were committed at its start.
func (v replayVerdict) hasCaughtUp() bool { return v.state >= replayPassed }

type replayEventKind uint8

const (
	comparisonRecorded replayEventKind = iota // the log has a majority's hash of a whole state
	hashDiffered                              // the replayed state has another hash than the majority
	caughtUp                                  // the node has applied all committed entries
	snapshotRestored                          // a snapshot has replaced the state
	stateAccepted                             // an operator has accepted the state
	memberAnswered                            // a member has reported a hash
	probeEnded                                // the members have had time to answer a probe
)

// replayEvent is an input of the check of a node's replay.
type replayEvent struct {
	kind replayEventKind
	at   uint64 // for hashDiffered, the comparison; for snapshotRestored, the snapshot's mark or 0
}

// next returns the verdict after an event. A state that differs becomes valid only by an operator's
// acceptance or by another node's snapshot, and never by the passing of time.
func (v replayVerdict) next(e replayEvent) replayVerdict {
	switch e.kind {
	case comparisonRecorded:
		if v.state == replayRunning {
			v.state = replayUnchecked
		}
	case hashDiffered:
		if !v.differs() {
			return v.withMark(e.at)
		}
	case caughtUp:
		if !v.hasCaughtUp() {
			v.state = replayPassed
			return v.withMark(v.differsAt)
		}
	case snapshotRestored:
		return v.withMark(e.at)
	case stateAccepted:
		return v.withMark(0)
	case memberAnswered:
		if v.state == replayProbing || v.state == replayLost {
			v.state = replayOutvoted
		}
	case probeEnded:
		switch v.state {
		case replayProbing:
			v.state = replayLost
		case replayOutvoted: // that member may have gone since
			v.state = replayProbing
		}
	}
	return v
}

// withMark returns the first verdict on a state that contradicts the comparison differsAt, or no
// comparison if that is 0.
func (v replayVerdict) withMark(differsAt uint64) replayVerdict {
	switch {
	case v.hasCaughtUp() && differsAt == 0:
		return replayVerdict{state: replayPassed}
	case v.hasCaughtUp():
		return replayVerdict{replayProbing, differsAt}
	case differsAt == 0:
		return replayVerdict{state: replayRunning}
	}
	return replayVerdict{replayContradicted, differsAt}
}
