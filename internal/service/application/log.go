package application

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"reflect"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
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

	results uint64 // running hash of all commands and their results
}

// LogLoop is the user's loop over Log.Committed.
type LogLoop interface {
	// Run calls work on the loop's goroutine, and waits for it. It fails if the loop has ended, or if
	// work panics with an error.
	Run(work func()) error
	// Deliver runs the loop's body for a task. It must be called within Run. It panics with an error
	// if the loop ends.
	Deliver(LogTask) (reply []byte)
	// Fail makes the current Deliver panic with an error, once the loop's body has returned.
	Fail(error)
}

// LogTask holds the content of a drystone.Entry, which documents them.
type LogTask struct {
	Index   uint64
	Command []byte
	Restore io.Reader
	Save    io.Writer

	Flush    bool
	Freeze   func(write func(io.Writer) error)
	Position func(reply []byte) []byte
}

var (
	bytesSchema = jsonvalue.Schema(reflect.TypeFor[[]byte]())
	noneSchema  = jsonvalue.Schema(reflect.TypeFor[*struct{}]())
)

// Propose is the only write operation of a LogMachine. Its input and its result are byte strings.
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

// Sync is the only read operation of a LogMachine. It has no result, and serves as a read barrier.
var Sync = operation.Description{
	Name: "sync", Read: true, Input: noneSchema, Output: noneSchema,
	ParseInput:   func([]byte) ([]byte, error) { return nil, nil },
	FormatResult: func([]byte) ([]byte, *operation.Refusal) { return []byte("null"), nil },
}

// Apply passes the command to the user's loop over Log.Committed, and returns the loop's reply. The
// loop gets a copy of the command, which it may keep.
func (m *LogMachine) Apply(ctx *statemachine.Context, command []byte) []byte {
	reply := m.Loop.Deliver(LogTask{Index: ctx.Index, Command: bytes.Clone(command)})
	m.results = statemachine.HashBytes(statemachine.HashBytes(m.results, command), reply)
	return reply
}

// Query executes the Sync operation, which only waits for earlier commands. The node calls Query
// after it has applied them, so there is nothing left to do.
func (m *LogMachine) Query(*statemachine.Context, []byte) []byte { return nil }

// Hash returns the hash of all commands and their results.
func (m *LogMachine) Hash() uint64 { return m.results }

// Traits implements statemachine.Machine.
func (m *LogMachine) Traits() statemachine.Traits {
	return statemachine.Traits{
		Hash: m.Hash, Compared: true, Measure: m.Measure, Frees: m.Frees, Run: m.Run,
	}
}

// Snapshot asks the user's loop over Log.Committed to write its state to a buffer in memory. No
// command is applied meanwhile.
func (m *LogMachine) Snapshot() io.WriterTo {
	state := &chunkBuffer{}
	_, _ = state.Write(binary.LittleEndian.AppendUint64(nil, m.results)) // cannot fail
	m.Run(func() { m.Loop.Deliver(LogTask{Save: state}) })
	return state
}

// Measure asks the user's loop over Log.Committed to save its state, and keeps only the length.
func (m *LogMachine) Measure() func(canceled func() error) uint64 {
	var saved byteCounter
	m.Run(func() { m.Loop.Deliver(LogTask{Save: &saved}) })
	return func(func() error) uint64 { return saved.bytes }
}

// Frees reports whether a command is accepted while disk space or memory is short.
func (m *LogMachine) Frees(command []byte) bool {
	return m.IsFreeing != nil && m.IsFreeing(command)
}

// Restore asks the user's loop over Log.Committed to replace its state with a snapshot.
func (m *LogMachine) Restore(from io.Reader) error {
	var results [8]byte
	if _, err := io.ReadFull(from, results[:]); err != nil {
		return err
	}
	// Reading to the end verifies the checksums. The loop must not see part of a damaged snapshot,
	// because a repaired node may continue with the first entry of the log.
	state := &chunkBuffer{}
	if _, err := io.Copy(state, from); err != nil {
		return err
	}
	if err := m.Loop.Run(func() { m.Loop.Deliver(LogTask{Restore: state}) }); err != nil {
		return err
	}
	m.results = binary.LittleEndian.Uint64(results[:])
	return nil
}

// Run is statemachine.Traits.Run: the commands of an entry reach the loop's goroutine
// together. If the loop has ended, Run panics, which stops the node.
func (m *LogMachine) Run(work func()) {
	if err := m.Loop.Run(work); err != nil {
		panic(err)
	}
}
