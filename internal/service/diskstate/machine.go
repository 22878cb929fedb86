package diskstate

import (
	"bytes"
	"errors"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const (
	// maxPositionReplies is how many bytes of replies a position may hold, unless the disk is full.
	maxPositionReplies = 2 << 10
	// maxSegmentBytes is the size of the journal's open segment above which a snapshot is due. The
	// limit exists because a start reads the journal into memory.
	maxSegmentBytes = 8 << 20
)

// Machine passes the log on to the user's loop over Log.Committed. It implements
// statemachine.External. Only Close may be called concurrently with its other methods.
type Machine struct {
	loop      application.LogLoop
	isFreeing func(command []byte) bool

	owner     string // the cluster ID and incarnation, which each new position records
	inherited string // the owner of a position kept from before a recovery, or ""; see CheckLog
	journal   *journal
	views     application.Views
	mistake   application.Mistake

	ancestry     ancestry // recorded in each new position
	isSuperseded bool     // the stored position names the data directory as older than its owner

	at       position // the application's latest position, which it may not have stored yet
	marked   position // the stored position, if it was discarded because of the restore mark
	given    bool     // the application has called Entry.Position for the current position
	unstored bool     // commands were delivered since the last Flush
	replayed records  // the replies up to at.op, for the replay; nil once the replay is over

	begun    bool   // the application's state is known to fit the log
	applied  uint64 // the op of the node's last command; less than at.op during a replay
	results  uint64 // running hash of all commands and their results
	saved    uint64 // the op of the last snapshot
	hasWhole bool   // the node's newest snapshot may have the whole state

	needsBytes bool // the state may have data, so a snapshot without bytes fails
}

// New returns the machine of an application. stored is the position that the application has
// stored, and is empty if there is none.
func New(loop application.LogLoop, isFreeing func([]byte) bool, stored []byte) (*Machine, error) {
	at, err := decodePosition(stored)
	return &Machine{loop: loop, isFreeing: isFreeing, at: at}, err
}

// Open resets the machine to the beginning of the log in a data directory, and reads the journal.
// It is called again after a repair of the directory. A start may also call Open twice in a row,
// and the second call then does nothing.
func (m *Machine) Open(dir disk.Dir, cluster, incarnation string) (err error) {
	if !m.begun && m.owner == cluster+"/"+incarnation {
		return nil
	}
	m.endSegment()
	m.owner, m.replayed = cluster+"/"+incarnation, records{}
	m.begun, m.applied, m.results, m.saved = false, 0, 0, 0
	m.inherited = ""
	m.needsBytes = false
	m.journal, err = openJournal(dir, m.replayed)
	if err != nil {
		return err
	}
	if err := m.loadAncestry(cluster); err != nil {
		return err
	}
	if err := m.discardUnfinishedRestore(); err != nil {
		return err
	}
	m.replayed.add(bytes.Clone(m.at.replies))
	return nil
}

// Apply passes a command to the loop, unless the application has applied it before this start.
func (m *Machine) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	m.begin()
	var reply []byte
	if ctx.Op > m.at.op {
		m.replayed = nil
		reply = m.deliver(ctx, command)
		m.results = m.at.history.results
	} else if r, found := m.replayed[ctx.Op]; found {
		reply = r.reply
		m.results = hashResult(m.results, command, reply)
	} else {
		panic(errors.New("the position that the program has stored does not fit this node's log; " +
			"move the program's files away, so that the node gets the state anew"))
	}
	m.applied = ctx.Op
	m.needsBytes = true
	return statemachine.Outcome{Reply: reply}
}

// hashResult adds a command and its reply to the running hash of all results.
func hashResult(results uint64, command, reply []byte) uint64 {
	return statemachine.HashBytes(statemachine.HashBytes(results, command), reply)
}

func (m *Machine) deliver(ctx *statemachine.Context, command []byte) []byte {
	advance := func(reply []byte) {
		if m.at.op < ctx.Op {
			m.at.replies = record{ctx.Op, m.at.op, reply}.appendTo(m.at.replies)
			m.at.owner, m.at.op, m.given, m.unstored = m.owner, ctx.Op, false, true
			m.at.history = &history{
				hashResult(m.results, command, reply), identify(ctx, command), m.ancestry,
			}
		}
	}
	reply := m.loop.Deliver(application.LogTask{
		Index: ctx.Index, Command: bytes.Clone(command),
		Position: func(reply []byte) []byte { advance(reply); return m.position(nil) },
	})
	advance(reply)
	return reply
}

// position returns the application's encoded position. If the replies in it exceed
// maxPositionReplies, it first moves them to the journal, unless the disk is full.
func (m *Machine) position([]byte) []byte {
	if len(m.at.replies) > maxPositionReplies {
		if err := m.journal.append(m.at.replies, m.at.op); err == nil {
			m.at.replies = nil
		} else if !disk.IsFull(err) {
			m.loop.Fail(err)
		}
	}
	m.given = true
	return m.at.encode()
}

// Flush makes the application commit the commands since the last Flush.
//
// The first Flush for a log without a snapshot also empties the application's state if that does
// not fit the log (see begin). It does not wait for the first command to do so, because the node
// may already be the leader.
func (m *Machine) Flush() {
	if !m.begun {
		m.Run(m.begin)
	}
	if m.unstored {
		m.Run(func() { m.store(application.LogTask{Flush: true}) })
	}
}

// store delivers a task with Flush or Restore. By the end of that task, the application must have
// fetched the current position with Entry.Position, in order to store it. If it has not, store
// panics.
func (m *Machine) store(task application.LogTask) {
	task.Position = m.position
	if m.loop.Deliver(task); !m.given {
		panic(errors.New("the loop over Log.Committed did not call Entry.Position: it must store the " +
			"position after every command, even one that changes nothing, or else in the next entry " +
			"with Flush, and also in each entry with Restore"))
	}
	m.unstored = false
}

// Query executes the Sync operation. The program may read its state afterwards, so Query first
// empties a state that does not fit the log (see begin).
func (m *Machine) Query(*statemachine.Context, []byte) statemachine.Outcome {
	if !m.begun {
		m.Run(m.begin)
	}
	return statemachine.Outcome{}
}

// Hash returns the hash of all commands and their results.
func (m *Machine) Hash() uint64 { return m.results }

// Traits implements statemachine.Machine.
func (m *Machine) Traits() statemachine.Traits {
	return statemachine.Traits{
		Hashing: statemachine.Hashing{Hash: m.Hash, Compared: true},
		Frees:   m.Frees, Run: m.Run, Lists: true, External: m, Warnings: m.mistake.Warnings,
	}
}

// OwnsPosition reports whether the application's position belongs to the cluster and incarnation
// that were passed to Open.
func (m *Machine) OwnsPosition() bool { return m.at.owner == m.owner }

// Op returns the op of the last command that the application has applied.
func (m *Machine) Op() uint64 { return m.at.op }

// Frees reports whether a command is accepted while disk space or memory is short.
func (m *Machine) Frees(command []byte) bool { return m.isFreeing(command) }

// Run calls work on the loop's goroutine, and implements statemachine.Traits.Run. If the loop has
// ended, Run panics, which stops the node.
func (m *Machine) Run(work func()) {
	if err := m.loop.Run(work); err != nil {
		panic(err)
	}
}

// Close abandons the snapshots that are being written, and all later ones, so that the application
// can close its files.
func (m *Machine) Close() { m.views.Close() }

// Release closes the journal's open file, after the node has stopped.
func (m *Machine) Release() { m.endSegment() }

func (m *Machine) endSegment() {
	if m.journal != nil {
		m.journal.endSegment()
	}
}
