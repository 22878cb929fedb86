package application

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// LogMachine is the state machine of a drystone.Log. The user's program owns the state, and
// maintains it in a loop over Log.Committed. LogMachine passes each command, snapshot and restore
// on to that loop.
type LogMachine struct {
	Loop LogLoop
	// IsFreeing reports whether a command adds no data. It may be nil.
	IsFreeing func(command []byte) bool
	// Views returns the set of the loop's frozen states, or nil if the loop uses Entry.Save instead of
	// Entry.Freeze. The program may call Log.UseFreeze after the node has started, until its loop
	// begins. So a result of nil can be trusted only within LogLoop.Run.
	Views func() *Views

	results    uint64        // running hash of all commands and their results
	savedBytes atomic.Uint64 // see statemachine.Quota.SavedBytes

	mistake    Mistake
	needsBytes bool // the state may have data, so a snapshot without bytes fails
}

// LogLoop is the user's loop over Log.Committed.
type LogLoop interface {
	// Run calls work on the loop's goroutine, and waits for it. It fails if the loop has ended, or if
	// work panics with an error.
	Run(work func()) error
	// Deliver runs the loop's body for a task. It must be called within Run. It panics with an error
	// if the loop ends. The reply is valid until the next Deliver.
	Deliver(LogTask) (reply []byte)
	// Fail makes the current Deliver panic with an error, once the loop's body has returned.
	Fail(error)
}

// LogTask holds the content of a drystone.Entry, which documents the fields.
type LogTask struct {
	Index   uint64
	Command []byte
	Restore io.Reader
	Save    io.Writer

	Flush    bool
	Freeze   func(write func(io.Writer) error)
	Position func(reply []byte) []byte

	// If Fail is not nil, a call of Entry.Fail within the loop's body does not stop the node. Instead,
	// Deliver passes the error to Fail before it returns.
	Fail func(error)
}

var (
	bytesSchema = jsonvalue.Schema(reflect.TypeFor[[]byte]())
	listSchema  = jsonvalue.Schema(reflect.TypeFor[[][]byte]())
	noneSchema  = jsonvalue.Schema(reflect.TypeFor[*struct{}]())
)

// Propose is the write operation of a LogMachine for one command. Its input and its result are
// byte strings.
var Propose = operation.Description{
	Name: "propose", Input: bytesSchema, Output: bytesSchema,
	ParseInput: func(body []byte) (command []byte, err error) {
		if json.Unmarshal(body, &command) != nil {
			return nil, errors.New(`a command must be a base64 string, such as "aGVsbG8="`)
		}
		return command, nil
	},
	FormatResult: func(reply []byte) ([]byte, *operation.Refusal) {
		result, _ := json.Marshal(reply) // cannot fail for a []byte
		return result, nil
	},
}

// Batch is like Propose, for a list of commands.
var Batch = operation.Description{
	Name: "batch", Input: listSchema, Output: listSchema,
	RequestKind: api.CommandList, MinVersion: api.ListsSince,
	ParseInput: func(body []byte) ([]byte, error) {
		var commands [][]byte
		if json.Unmarshal(body, &commands) != nil || len(commands) == 0 {
			return nil, errors.New(`a batch must be an array of one or more base64 strings, such as ` +
				`["aGVsbG8="]`)
		}
		return api.EncodeList(commands), nil
	},
	FormatResult: func(reply []byte) ([]byte, *operation.Refusal) {
		var results []string // not [][]byte, because JSON encodes a nil []byte as null
		for item := range api.ListItems(reply) {
			results = append(results, base64.StdEncoding.EncodeToString(item))
		}
		result, _ := json.Marshal(results) // cannot fail for strings
		return result, nil
	},
}

// Sync is the only read operation of a LogMachine. It has no result, and serves as a read barrier.
var Sync = operation.Description{
	Name: "sync", Read: true, Input: noneSchema, Output: noneSchema,
	ParseInput:   func([]byte) ([]byte, error) { return nil, nil },
	FormatResult: func([]byte) ([]byte, *operation.Refusal) { return []byte("null"), nil },
}

// Apply passes the command to the user's loop over Log.Committed, and returns the loop's reply. The
// loop gets a copy of the command, which it may keep.
func (m *LogMachine) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	reply := m.Loop.Deliver(LogTask{Index: ctx.Index, Command: bytes.Clone(command)})
	m.results = statemachine.HashBytes(statemachine.HashBytes(m.results, command), reply)
	m.needsBytes = true
	return statemachine.Outcome{Reply: reply}
}

// Query executes the Sync operation, which only waits for earlier commands. The node calls Query
// after it has applied them, so there is nothing left to do.
func (m *LogMachine) Query(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{}
}

// Hash returns the hash of all commands and their results.
func (m *LogMachine) Hash() uint64 { return m.results }

// Traits implements statemachine.Machine.
func (m *LogMachine) Traits() statemachine.Traits {
	return statemachine.Traits{
		Hashing: statemachine.Hashing{Hash: m.Hash, Compared: true},
		Quota:   statemachine.Quota{Measure: m.Measure, SavedBytes: m.savedBytes.Load},
		Frees:   m.Frees, Run: m.Run, Lists: true, Warnings: m.mistake.Warnings,
	}
}

// resultsBytes is the size of LogMachine.results, which precedes the program's state in a snapshot.
const resultsBytes = 8

// Snapshot asks the user's loop over Log.Committed to freeze its state. A loop that does not use
// Entry.Freeze writes its state to a buffer in memory, and no command is applied meanwhile.
func (m *LogMachine) Snapshot() io.WriterTo {
	head := binary.LittleEndian.AppendUint64(nil, m.results)
	saved := &chunkBuffer{}
	_, _ = saved.Write(head) // cannot fail
	var frozen io.WriterTo
	m.Run(func() { frozen = m.freezeOrSave(head, saved) })
	if frozen != nil {
		return logSnapshot{frozen, m}
	}
	return logSnapshot{saved, m}
}

// freezeOrSave obtains the state of the user's loop. It must be called within Run.
//
// If the loop uses Entry.Freeze, frozen is a snapshot that writes head and then the frozen state.
// Otherwise the loop writes its state through Entry.Save to the writer to, and frozen is nil. If
// the loop has failed to provide its state, frozen is a snapshot whose WriteTo fails.
func (m *LogMachine) freezeOrSave(head []byte, to io.Writer) (frozen io.WriterTo) {
	if err := m.mistake.snapshotError(); err != nil {
		return failedView{err}
	}
	loop := &snapshotLoop{LogLoop: m.Loop}
	if views := m.Views(); views != nil {
		view := views.freeze(loop, head, &m.mistake, m.needsBytes)
		if loop.err != nil {
			view.Discard()
			return failedView{loop.err}
		}
		return view
	}
	lent := &lentWriter{to: to}
	loop.Deliver(LogTask{Save: lent})
	lent.revoke(&m.mistake)
	if err := loop.judgeSave(lent.written, m.needsBytes); err != nil {
		return failedView{err}
	}
	return nil
}

// logSnapshot is the snapshot of a LogMachine. It records the size of the program's state.
type logSnapshot struct {
	content io.WriterTo
	machine *LogMachine
}

// Discard releases a snapshot that will not be written. See statemachine.Discard.
func (s logSnapshot) Discard() { statemachine.Discard(s.content) }

func (s logSnapshot) WriteTo(to io.Writer) (int64, error) {
	written, err := s.content.WriteTo(to)
	if err == nil {
		err = s.machine.mistake.snapshotError() // a late write by the program spoils the snapshot
	}
	if err == nil {
		s.machine.savedBytes.Store(uint64(written - resultsBytes))
	}
	return written, err
}

// Measure is like Snapshot, but keeps only the length of the state.
func (m *LogMachine) Measure() func(canceled func() error) (uint64, error) {
	var counter byteCounter
	var frozen io.WriterTo
	m.Run(func() { frozen = m.freezeOrSave(nil, &counter) })
	return func(canceled func() error) (size uint64, err error) {
		if frozen != nil {
			counter.canceled = canceled
			_, err = frozen.WriteTo(&counter)
		}
		if err == nil {
			m.savedBytes.Store(counter.bytes)
		}
		return counter.bytes, err
	}
}

// Frees reports whether a command is accepted while disk space or memory is short.
func (m *LogMachine) Frees(command []byte) bool {
	return m.IsFreeing != nil && m.IsFreeing(command)
}

// Restore asks the user's loop over Log.Committed to replace its state with a snapshot.
func (m *LogMachine) Restore(from io.Reader) error {
	var results [resultsBytes]byte
	if _, err := io.ReadFull(from, results[:]); err != nil {
		return err
	}
	// Read the whole snapshot first, which verifies its checksums. The loop must not see part of a
	// damaged snapshot: after a repair, the node may continue with the first entry of the log, and no
	// further Restore would replace the partial state.
	state := &chunkBuffer{}
	size, err := io.Copy(state, from)
	if err != nil {
		return err
	}
	if views := m.Views(); views != nil {
		views.Abandon()
	}
	m.needsBytes = false // the check of the restore compares the size of the state itself
	if err := m.Loop.Run(func() { m.restore(state) }); err != nil {
		return err
	}
	m.results = binary.LittleEndian.Uint64(results[:])
	m.needsBytes = size > 0
	m.savedBytes.Store(uint64(size))
	return nil
}

// restore delivers a state to the loop as Entry.Restore, and records a Mistake if the loop does not
// restore it. It must be called within Run.
func (m *LogMachine) restore(state io.Reader) {
	reader := NewRestoreReader(state)
	m.Loop.Deliver(LogTask{Restore: reader})
	if err := reader.Verify(m.writeState); err != nil {
		m.mistake.record(err)
	}
}

// writeState writes the loop's state synchronously, even if the loop uses Entry.Freeze. It must be
// called within Run.
func (m *LogMachine) writeState(to io.Writer) (err error) {
	if frozen := m.freezeOrSave(nil, to); frozen != nil {
		_, err = frozen.WriteTo(to)
	}
	return err
}

// Run calls work on the loop's goroutine, so that the commands of an entry reach that goroutine
// together. It implements statemachine.Traits.Run. If the loop has ended, Run panics, which stops
// the node.
func (m *LogMachine) Run(work func()) {
	if err := m.Loop.Run(work); err != nil {
		panic(err)
	}
}
