package application

import "github.com/drystone-store/drystone/internal/core/statemachine"

// Succeed prepares the state for use in a new cluster that was restored from the old cluster's
// data. It raises Context.Op in the same way as the cluster's op was raised, so that fencing tokens
// made from Context.Op stay above the old cluster's tokens. It also drops the releases and hashes
// that the old members reported, because the new members may have the same IDs and run other
// releases.
func (m *Machine) Succeed(ctx *statemachine.Context) []statemachine.Offer {
	if m.fatal = m.checkSince(); m.fatal != nil { // before the old members' releases are dropped
		panic(m.fatal)
	}
	m.Op = ctx.Rules().RestoredOp(m.Op, ctx.Op)
	m.Members.Told, m.Members.Counted, m.Members.Lacks = nil, nil, ""
	m.Compared, m.stateHash, m.restoredHash = comparison{Writes: 1}, nil, 0
	m.recorded = nil
	if !ctx.Rules().RestoreKeepsVerdict {
		m.instance.advanceVerdict(replayEvent{kind: stateAccepted})
	}
	m.undo = undoLog{} // a rollback after a panic must not undo these changes
	m.instance.epoch.Add(1)
	m.publishStatus()
	return nil
}

// Recognizes reports whether a command is one that this application could have written.
func (m *Machine) Recognizes(command []byte) bool {
	switch kindOf(command) {
	case kindAnnounce:
		return releaseType.Decode(command[1:], new(release)) == nil
	case kindHash:
		return hashReportType.Decode(command[1:], new(hashReport)) == nil
	case kindPanic:
		_, ok := decodePanicReport(command)
		return ok
	case kindStart, kindHold, kindAccept:
		return len(command) <= 2
	}
	_, _, err := m.app.decode(command)
	return err == nil
}
