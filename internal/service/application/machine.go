package application

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Machine is one copy of an application's state. It implements statemachine.Machine.
type Machine struct {
	app      *App
	instance *Instance
	log      *slog.Logger // nil if nothing is logged

	state any           // a pointer to the application's state
	due   time.Duration // the log time at which the timer runs next; 0 if it is not set
	replicated

	restoredHash uint64               // hash from the restored snapshot; 0 once the state changes
	stateHash    *stateHash           // background hash for a state comparison; may be nil
	lastCopy     timedCopy            // the last copy of the state for a comparison
	recorded     *recordedComparison  // against which the replay is yet to be checked; may be nil
	undo         undoLog              // for the rollback after a panic
	prescanned   map[panicReport]bool // panic reports in log entries that are not applied yet
	heapTight    bool                 // see SetHeapTight
	fatal        error                // why this node must stop, or nil

	isRestoredEmpty bool // App.Restore has made the state from no bytes, and no write has followed
	comparesResults bool // the current comparison was started with compareResults

	// previousCheckpointTime is how long the checkpoint before the current one took to make.
	previousCheckpointTime time.Duration
}

// replicated is the bookkeeping that every node keeps in addition to the application's state. It is
// embedded in snapshotHeader, so its name and its field names are persisted: do not rename them.
type replicated struct {
	Op      uint64 // counts commands, timer runs and upgrades; see drystone.Context.Op
	Results uint64 // running hash of all writes and their results
	Members releases
	Panics  panicHistory

	Compared comparison
	Exact    bool // the cluster version is at least api.ExactSince
}

// stepKind is the kind of a step, which is one atomic change of the state. The values are stored in
// the log and in snapshots, as part of a stepID.
type stepKind int

const (
	stepCommand  stepKind = iota // execute a command from the log
	stepFeatures                 // recompute which operations and version all members support
	stepUpgrade                  // upgrade the state to the next version
	stepTimer                    // run the application's timer
	stepSkipped                  // record that a step panicked, in place of running that step
)

// timerBackoff is the delay before the application's timer runs again after it panicked. A write
// also runs the timer, and may do so earlier.
const timerBackoff = time.Minute

// Traits implements statemachine.Machine.
func (m *Machine) Traits() statemachine.Traits {
	return statemachine.Traits{
		Hashing: statemachine.Hashing{Hash: m.Hash, Diverged: m.Diverged},
		// UsesWallClock is set because the application's timer may compare dates with Context.Now.
		Expiry:  statemachine.Expiry{Due: m.Due, Expire: m.Expire, UsesWallClock: true},
		Quota:   statemachine.Quota{Measure: m.Measure},
		Prescan: statemachine.Prescan{Prefix: panicPrefix, Visit: m.Foresee},

		MustWait: m.MustWait, Warnings: m.Warnings,
		Understands: m.Understands, Lacks: m.Lacks, Succeed: m.Succeed, Recognizes: m.Recognizes,
		Frees: m.Frees, SetHeapTight: m.SetHeapTight, Discard: m.Discard,
		Verify: m.Verify, IsUnverified: m.IsUnverified,
	}
}

// Apply executes a command, then any upgrades that have become possible, then the timer. It panics,
// which stops the node, if this node cannot stay consistent with the others.
func (m *Machine) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	reply, ok := m.tryStep(ctx, stepCommand, command)
	if !ok {
		reply = m.app.panicReply(command)
	}
	if m.fatal == nil {
		m.fatal = m.checkSince()
	}
	if m.fatal != nil {
		panic(m.fatal)
	}
	if _, isReport := decodePanicReport(command); isReport {
		// Do not run the timer after a panic report. If the timer always panics, each report would
		// cause another one.
		return statemachine.Outcome{Reply: reply}
	}
	if kindOf(command) == kindAccept {
		// The rollback after a panic must not judge the comparisons before the acceptance again.
		m.DropCheckpoint()
	}
	m.updateVersion(ctx)
	m.tryTimer(ctx)
	m.publishStatus()
	return statemachine.Outcome{Reply: reply}
}

// runStep executes one change of the state, such as a command or a timer run, and does not recover
// from panics. The reply is nil unless kind is stepCommand.
func (m *Machine) runStep(ctx *statemachine.Context, kind stepKind, command []byte) (reply []byte) {
	m.Op++
	m.restoredHash = 0
	m.isRestoredEmpty = m.isRestoredEmpty && kind == stepFeatures
	m.Exact = m.Exact || ctx.Rules().ExactEncoding
	switch kind {
	case stepCommand:
		reply = m.runCommand(ctx, command)
	case stepFeatures:
		m.Members.updateFeatures(ctx.Members)
	case stepUpgrade:
		m.upgrade(ctx)
	case stepTimer:
		m.due = m.runTimer(m.context(ctx))
		m.Results = statemachine.Mix(m.Results, uint64(m.due)) // detects timers that differ by node
	case stepSkipped:
		report, _ := decodePanicReport(command)
		m.Panics.Here = appendBounded(m.Panics.Here, report.thing)
		if report.Task == stepUpgrade {
			m.Members.Failed = m.Members.Common
		}
	}
	return reply
}

// runCommand executes a command, and adds the command and its reply to the running hash m.Results.
func (m *Machine) runCommand(ctx *statemachine.Context, command []byte) (reply []byte) {
	report, isReport := decodePanicReport(command)
	switch {
	case isReport:
		delete(m.prescanned, report)
		m.fatal = m.Panics.record(report, ctx.ComparedMembers())
	case !isControl(command):
		m.Compared.Writes++
		reply = m.runOperation(ctx, command)
	case command[0] == kindHash:
		m.fatal = m.compare(ctx, command)
		return nil // the command holds one node's state hash, which must not affect m.Results
	case command[0] == kindStart:
		reply = m.Members.start()
	case command[0] == kindHold:
		reply = m.Members.setHold(command[1:])
	case command[0] == kindAccept:
		reply = m.acceptReplay()
	default:
		reply = m.Members.record(command[1:])
	}
	m.Results = statemachine.HashBytes(statemachine.HashBytes(m.Results, command), hashedPart(reply))
	return reply
}

// runOperation calls the operation of a command or query, and encodes its reply.
func (m *Machine) runOperation(ctx *statemachine.Context, encoded []byte) []byte {
	o, in, err := m.app.decode(encoded)
	if err != nil {
		return refusalReply(refuseUndecodable(err))
	}
	before := m.copyBeforeWrite(o)
	out, refused := o.Do(m.state, m.context(ctx), in)
	if refused != nil {
		reply := refusalReply(refused)
		m.checkRefusal(o, before, reply)
		return reply
	}
	result, err := m.encodeResult(ctx, o, out)
	if err != nil {
		err = fmt.Errorf("the result of %s cannot be sent: %w", o.Name, err)
		if !o.Read {
			panic(err) // the write may have changed the state, so it must be rolled back
		}
		refused := o.Refuse(err)
		refused.Own = false // the error comes from encoding the result, not from the operation
		return refusalReply(refused)
	}
	return append([]byte{replyResult}, result...)
}

// context returns the Context that is passed to the application's operations, timer and upgrades.
func (m *Machine) context(ctx *statemachine.Context) Context {
	logTime := time.Duration(ctx.LogTime) * time.Millisecond
	return Context{
		Op: m.Op, LogTime: logTime, Now: m.app.Clock(ctx.Now, logTime), Version: m.version(),
	}
}

// version returns the version of the state.
func (m *Machine) version() int { return max(1, m.app.Since, m.Members.Version) }

// Query executes a read operation, or one of the internal queries that command.go lists.
func (m *Machine) Query(ctx *statemachine.Context, query []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: m.answerQuery(ctx, query)}
}

func (m *Machine) answerQuery(ctx *statemachine.Context, query []byte) []byte {
	m.checkReplay() // a query precedes the node's first write, report and announcement
	if report, ok := decodePanicReport(query); ok {
		return codec.AppendBool(nil, m.Panics.has(report))
	}
	switch kindOf(query) {
	case kindAnnounce:
		return codec.AppendBool(nil, m.Members.has(query[1:]))
	case kindComparison:
		m.instance.advanceVerdict(replayEvent{kind: caughtUp})
		status := m.comparisonStatus()
		return comparisonStatusType.Append(nil, &status)
	case kindSupport:
		if reply := m.refuseOldEncoding(ctx, query[1:]); reply != nil {
			return reply
		}
		return m.querySupport(ctx.Members, query[1:])
	case kindNewer:
		return m.newerMembers(ctx.Members, query[1:])
	case kindStart:
		started := m.Members.Common > 0
		return codec.AppendBool(nil, started && slices.Equal(m.Members.Counted, ctx.Members))
	}
	if refused := m.instance.verdict().refuseCall(); refused != nil {
		return refusalReply(refused)
	}
	if refused := m.refuseEarlyRead(query); refused != nil {
		return refusalReply(refused)
	}
	if m.MustWait(query) { // a blocking read was found ready, but the state has changed since
		return refusalReply(&operation.Refusal{Code: "not_ready"})
	}
	var reply []byte
	if !m.tryRead(query, func() { reply = m.runOperation(ctx, query) }) {
		reply = m.app.panicReply(query)
	}
	return reply
}

// MustWait reports whether a command or query would block: its ready function returns false. A call
// whose ready function panics does not block.
func (m *Machine) MustWait(encoded []byte) (wait bool) {
	o, in, err := m.app.decode(encoded)
	if err == nil && o.Ready != nil && (!o.Read || m.refuseEarlyRead(encoded) == nil) {
		m.tryRead(encoded, func() { wait = !o.Ready(m.state, in) })
	}
	return wait
}

// Due returns the log time, in milliseconds, at which the timer runs next, or 0 if it is not set.
func (m *Machine) Due() uint64 { return uint64(m.due.Milliseconds()) }

// Expire runs the application's timer when it is due. Like a command, the timer run advances the
// cluster's op counter by one.
func (m *Machine) Expire(ctx *statemachine.Context) statemachine.Outcome {
	m.tryTimer(ctx.WithOp(ctx.Op + 1))
	return statemachine.Outcome{ExtraOps: 1}
}

// tryTimer runs the application's timer, and rolls back its changes if it panics. It does nothing
// until every member's release has a timer, because all members must make the same changes.
func (m *Machine) tryTimer(ctx *statemachine.Context) {
	if !m.Members.Timed {
		return
	}
	if _, ok := m.tryStep(ctx, stepTimer, nil); !ok {
		m.due = time.Duration(ctx.LogTime)*time.Millisecond + timerBackoff
	}
}

// runTimer calls the application's timer, and returns the log time of its next run, or 0.
func (m *Machine) runTimer(ctx Context) time.Duration {
	delay := m.app.Timer(m.state, ctx)
	if delay <= 0 {
		return 0
	}
	// Log time has a resolution of one millisecond. Round up, or the timer would run just before its
	// deadline and find nothing to do.
	return (ctx.LogTime + delay + time.Millisecond - 1).Truncate(time.Millisecond)
}

// Hash returns the running hash of all writes and their results, mixed with the application's own
// hash (App.Hash) if it has one. Right after Restore it returns the hash that is recorded in the
// snapshot, because the release that wrote the snapshot may have computed it differently.
func (m *Machine) Hash() uint64 {
	switch {
	case m.restoredHash != 0:
		return m.restoredHash
	case m.app.Hash == nil:
		return m.Results
	}
	return statemachine.Mix(m.Results, m.app.Hash(m.state))
}

// State returns a pointer to the application's state.
func (m *Machine) State() any { return m.state }

// Differ reports whether the state differs from that of another machine of the same application,
// and where, as in ".Jobs[3].Due". If package exact cannot handle the state, it compares what the
// application's own snapshots restore, and then its own hashes, for which the path is empty.
func (m *Machine) Differ(other *Machine) (path string, differ bool) {
	if m.app.stateErr == nil {
		return m.app.stateType.Differ(m.state, other.state)
	}
	if path, differ := m.app.differBySnapshots(m.state, other.state); differ {
		return path, true
	}
	hash := m.app.Hash
	return "", hash != nil && hash(m.state) != hash(other.state)
}
