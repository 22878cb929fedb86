package drystone

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/jsonvalue"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/web"
)

// Log is a replicated log for programs that apply it themselves, in a loop over Committed. An App
// does more for less: use it unless the state or the server is yours already.
type Log struct {
	node    *Node
	entries chan *Entry
	begun   atomic.Bool   // the loop over Committed
	ended   chan struct{} // closed when it has ended, or does not come back in time
	end     func()        // closes ended
}

// Entry is what the loop over Committed is to do, one of three things.
type Entry struct {
	Index   uint64    // of the log; several commands may have the same
	Command []byte    // apply it, and give the result to Reply
	Restore io.Reader // not nil: replace the state by what this was saved as
	Save    io.Writer // not nil: write the state, in a form that Restore reads

	reply []byte
	done  chan struct{}
}

// Reply sets what Propose returns for the command.
func (e *Entry) Reply(result []byte) { e.reply = result }

// OpenLog runs a node whose state is the caller's. Options.HTTP may be empty: then the node serves
// nobody but this program.
func OpenLog(o Options) (*Log, error) {
	l := &Log{entries: make(chan *Entry), ended: make(chan struct{})}
	l.end = sync.OnceFunc(func() { close(l.ended) })
	n, err := start("log", &o, func() statemachine.Machine { return &logMachine{log: l} }, l.routes)
	if err != nil {
		return nil, err
	}
	l.node = n
	n.beside(l.watch)
	return l, nil
}

// watch ends the node when the loop has ended, and sees to it that a loop that hangs, or never
// began, does not keep the node from closing.
func (l *Log) watch(ctx context.Context) error {
	select {
	case <-l.ended:
		return errLoopEnded
	case <-ctx.Done():
	}
	if !l.begun.Load() {
		l.end()
	}
	time.AfterFunc(closePatience, l.end)
	return nil
}

// Node returns the node of the log: to wait for its end, or to serve its status and members.
func (l *Log) Node() *Node { return l.node }

// Committed yields what all nodes do in the same order. The end of the loop's body means that it is
// done: then Propose returns, and Sync. There must be one such loop, and it alone touches the
// state. It ends with the log, and a loop that ends before ends the node. Close waits for it, so
// leave the loop instead of calling Close in it.
func (l *Log) Committed() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		l.begun.Store(true)
		defer l.end()
		for {
			select {
			case e := <-l.entries:
				if !yield(e) {
					return
				}
				close(e.done)
			case <-l.node.server.Done():
				return
			}
		}
	}
}

var bytesType, noneType = reflect.TypeFor[[]byte](), reflect.TypeFor[None]()

const (
	proposes = "propose"
	syncs    = "sync"
)

// Propose puts a command into the log, from any node, and returns the result that the loop on this
// cluster gave it. It is applied once, whatever happens to nodes and connections. The error is an
// *Error, which says what became of the command.
func (l *Log) Propose(ctx context.Context, command []byte) (result []byte, err error) {
	return l.ProposeOnce(ctx, "", command)
}

// ProposeOnce is Propose with a request id of 1 to 128 visible ASCII characters; "": it has none. A
// repeat with that id, at any node, gets the first result and is not applied again. That holds for
// --request-retention, 10 minutes by default. Another command under the id fails as key_reused.
// After ErrUnknown of Propose, the id to repeat it with is Error.RequestID.
func (l *Log) ProposeOnce(ctx context.Context, id string, command []byte) (
	result []byte, err error,
) {
	err = l.node.With(client.Once(id)).Write(ctx, proposes, command, &result)
	return result, err
}

// Sync returns when the loop on this node has done everything that was acknowledged anywhere before
// Sync was called. What is read of the state after that is up to date.
func (l *Log) Sync(ctx context.Context) error { return l.node.Read(ctx, syncs, nil, nil) }

// Close ends the node, and with it the loop over Committed.
func (l *Log) Close() error { return l.node.Close() }

func (l *Log) routes(front *web.API) {
	front.AddCall(op.Description{
		Name: proposes, Input: jsonvalue.Schema(bytesType), Output: jsonvalue.Schema(bytesType),
		ParseInput: func(body []byte) (command []byte, err error) {
			if json.Unmarshal(body, &command) != nil {
				return nil, errors.New(`a command is a text in base64, as in "aGVsbG8="`)
			}
			return command, nil
		},
		FormatResult: func(reply []byte) ([]byte, *op.Refusal) {
			text, _ := json.Marshal(reply) // bytes can always be written
			return text, nil
		},
	})
	front.AddCall(op.Description{
		Name: syncs, Read: true, Input: jsonvalue.Schema(noneType), Output: jsonvalue.Schema(noneType),
		ParseInput:   func([]byte) ([]byte, error) { return nil, nil },
		FormatResult: func([]byte) ([]byte, *op.Refusal) { return []byte("null"), nil },
	})
}

// logMachine has the caller's loop do what is to be done.
type logMachine struct {
	log     *Log
	results uint64 // a hash of all commands and their results
}

var errLoopEnded = errors.New("the loop over Log.Committed has ended, and nobody applies the log")

// hand gives an entry to the loop, and returns when it is done.
func (m *logMachine) hand(e *Entry) error {
	e.done = make(chan struct{})
	select {
	case m.log.entries <- e:
	case <-m.log.ended:
		return errLoopEnded
	}
	select {
	case <-e.done:
		return nil
	case <-m.log.ended:
		return errLoopEnded
	}
}

// mustHand is hand where only a panic can keep the node from going on without the loop.
func (m *logMachine) mustHand(e *Entry) {
	if err := m.hand(e); err != nil {
		panic(err)
	}
}

// Apply has the loop apply a command.
func (m *logMachine) Apply(ctx *statemachine.Context, command []byte) []byte {
	e := &Entry{Index: ctx.Index, Command: bytes.Clone(command)} // the loop may keep it
	m.mustHand(e)
	m.results = statemachine.HashBytes(statemachine.HashBytes(m.results, command), e.reply)
	return e.reply
}

// Query answers Sync: it comes behind all that was applied.
func (m *logMachine) Query(*statemachine.Context, []byte) []byte { return nil }

// Hash covers all results.
func (m *logMachine) Hash() uint64 { return m.results }

// Snapshot has the loop write the state, while nothing else is applied.
func (m *logMachine) Snapshot() io.WriterTo {
	state := bytes.NewBuffer(binary.LittleEndian.AppendUint64(nil, m.results))
	m.mustHand(&Entry{Save: state})
	return bytes.NewReader(state.Bytes())
}

// Restore has the loop replace the state.
func (m *logMachine) Restore(from io.Reader) error {
	var results [8]byte
	if _, err := io.ReadFull(from, results[:]); err != nil {
		return err
	}
	if err := m.hand(&Entry{Restore: from}); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // the end of the stream checks it
		return err
	}
	m.results = binary.LittleEndian.Uint64(results[:])
	return nil
}
