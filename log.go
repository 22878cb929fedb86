package drystone

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	op "github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Log is a replicated log for a program that applies the commands itself, in a loop over
// [Log.Committed]. Prefer an [App], which needs less code, unless the program already has its own
// state or server. Test the loop with drystonetest.CheckLoop.
type Log struct {
	node  *Node
	loop  *loop
	frees atomic.Pointer[func([]byte) bool] // see Frees
	views atomic.Pointer[application.Views] // nil until UseFreeze
}

// Entry is one task for the loop over [Log.Committed]. If Restore is not nil, the loop replaces its
// state. If Save is not nil, it saves its state. If Flush or Freeze is set, which happens only
// after [OpenDiskLog] or [Log.UseFreeze], it does what they say. Otherwise it applies Command.
//
// An entry is valid until the loop's body ends; only Command may be used later. The loop must read
// Restore to its end. If it does not, or writes to Save too late, the node of [OpenLog] warns and
// keeps its log, and saves no further snapshot. The node of [OpenDiskLog] stops after an unread
// Restore.
//
// After [OpenDiskLog], reading Restore can fail, for example when the node is closed. Do not take
// that error for the end of the state: store no position, and call [Entry.Fail]. The loop gets the
// Restore again at the next start.
//
// Write at least one byte to Save, or in the function of Freeze, even for an empty state. Once a
// command has been applied, a snapshot or backup without any bytes fails.
//
// Unless the setting max_data_bytes is 0, the node of [OpenLog] also uses Save or Freeze to measure
// the state. Those entries then come more often than snapshots: after writes, and at most once a
// second unless the limit is near. The node pauses between them for 5 to 20 times as long as the
// last one took, and for 400 times as long if a few writes come far from the limit.
type Entry struct {
	Index   uint64    // the log index of Command; several commands may share one
	Command []byte    // the command to apply, a copy that the loop may keep; see Entry.Reply
	Restore io.Reader // a snapshot, as written to Save, that replaces the state
	Save    io.Writer // receives a snapshot of the state

	// Freeze asks for the whole state. The loop takes a view of the state as it is now, such as a copy
	// or a read transaction, and calls Freeze with a function that writes that view and releases it.
	// The node calls the function exactly once, on another goroutine, while the loop goes on; those of
	// several views may run at the same time. Its writes fail if the node no longer needs them. It has
	// returned before any Restore, which gets these bytes.
	//
	// If the function returns an error of its own or panics, the node keeps its log, warns, and tries
	// again later. It does the same if the loop does not call Freeze before its body ends.
	//
	// After [OpenDiskLog], the state is needed only for a backup or another node. Restore gets it as a
	// *bufio.Reader, which has no bytes for the empty state. The loop must store [Entry.Position] with
	// the new state, and must have no position while the state is incomplete.
	Freeze func(write func(io.Writer) error)

	// Flush follows each run of commands. The loop must commit them together with [Entry.Position],
	// durably, unless it has done so for each command. Their callers get their replies afterwards.
	Flush bool

	positioned bool   // Position was called
	work       uint32 // loop.worksDone when the body got the entry
	loop       *loop  // nil if the program has made the entry itself
	position   func(reply []byte) []byte
}

// Reply sets the result that [Log.Propose] returns for the entry's command. The last call counts,
// and without a call the result is empty. Reply copies result, which may therefore be a database's
// own memory. Reply panics after [Entry.Position], which includes the result. After the loop's body
// has ended, it has no effect but a line in the node's log.
//
// Only a command has a result. An entry with Save that gets a result that is not empty, and no
// bytes, is a failed snapshot, because the loop has probably taken it for a command.
//
// The nodes compare their results, so the result of a command must not change between releases of
// the program. Reply with a code, and let the proposer turn it into a message. Marshal protobuf
// with the option Deterministic.
//
// To return a value that differs between nodes, put a random token into the command, and register a
// channel under that token before Propose. The loop sends to the channel, without blocking, if its
// node has one. After a retry or a snapshot, the channel may receive nothing.
func (e *Entry) Reply(result []byte) {
	if e.positioned {
		panic("drystone: Entry.Reply must be called before Entry.Position")
	}
	if e.loop != nil && e.loop.checkReply(e) {
		e.loop.reply = append(e.loop.reply[:0], result...)
	}
}

// Fail stops the node, and makes [Node.Wait] return an error that wraps err. Call it if the loop
// cannot go on, for example because its database has failed. The loop ends once its body has
// returned, and the entry counts as not applied: the loop gets it again after a restart, unless it
// has stored the entry's [Entry.Position]. Callers that wait for the entry get [ErrUnknown].
//
// Within the body of an entry with Save, or with the Freeze of [OpenLog], Fail only fails that
// snapshot or measurement. The node then warns, keeps its log, and tries again later.
//
// Fail may be called from any goroutine. After the body has ended, it always stops the node. Only
// the first error counts.
//
// Call Fail for a well-formed command of a later format version, which only a newer release of the
// program can apply. Refuse any other bad command with [Entry.Reply], because every node would fail
// at that command.
func (e *Entry) Fail(err error) {
	if e.loop == nil {
		return
	}
	if err == nil {
		err = errors.New("Entry.Fail was called without an error")
	}
	err = fmt.Errorf("the loop over Log.Committed has failed: %w", err)
	if !e.loop.saving.fail(e, err) {
		e.loop.stop(err)
	}
}

// OpenLog starts a node whose state the caller manages. The caller must then run a loop over
// [Log.Committed]. If Options.HTTP is empty, the node serves only this program. OpenLog returns an
// error if the options are invalid or the node cannot start.
//
// The state must be empty at every start, because the loop gets all commands again. For a state
// that survives a restart, use [OpenDiskLog].
func OpenLog(o Options) (*Log, error) {
	l := &Log{loop: newLoop()}
	if err := l.start(&o, func() statemachine.Machine { return l.newMachine() }); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Log) newMachine() *application.LogMachine {
	return &application.LogMachine{Loop: l.loop, IsFreeing: l.isFreeing, Views: l.views.Load}
}

func (l *Log) start(
	o *Options, newMachine func() statemachine.Machine, adjust ...func(*server.Config),
) (err error) {
	propose := application.Propose
	propose.FreesIf = l.isFreeing
	batch := application.Batch
	batch.FreesIf = func(list []byte) bool { return api.AllInList(list, l.isFreeing) }
	l.node, err = start("log", o, newMachine, gateway.Application{
		Operations:     []*op.Description{&propose, &batch, &application.Sync},
		HasRawCommands: true,
	}, adjust...)
	if err == nil {
		l.node.loop = l.loop
		l.loop.log = l.node.server.Logger()
		l.node.runInBackground(l.loop.supervise)
	}
	return err
}

// UseFreeze makes the loop over [Log.Committed] get entries with [Entry.Freeze] in place of those
// with Save, so that neither a snapshot nor a measurement of the state stops the writes. Call it
// before the loop begins. It has no effect after [OpenDiskLog], whose loop always gets Freeze.
//
// Both kinds of snapshot are stored alike, so a program can switch between them, node by node.
func (l *Log) UseFreeze() {
	if views := new(application.Views); l.views.CompareAndSwap(nil, views) {
		context.AfterFunc(l.node.running, views.Close)
	}
}

// Frees sets the function that reports whether a command removes data and adds none. Only such
// commands are accepted when the log is out of space: see [Operation.Frees]. Set the same function
// on every node. It must depend on the command alone, and may be called from any goroutine. It must
// not modify the command, nor keep it after it has returned.
func (l *Log) Frees(frees func(command []byte) bool) { l.frees.Store(&frees) }

func (l *Log) isFreeing(command []byte) bool {
	frees := l.frees.Load()
	return frees != nil && *frees != nil && (*frees)(command)
}

// Node returns the log's node, for example to wait until it stops, or to serve its status and
// membership routes.
//
// Its HTTP routes include POST /v1/propose and /v1/batch, which take commands in base64 and bypass
// the program's own handlers. They need the role write; see [Node.ServeHTTP].
func (l *Log) Node() *Node {
	l.mustHaveNode()
	return l.node
}

// Committed returns an iterator over the committed entries. Every node sees the commands in the
// same order. An entry counts as applied when the loop body finishes; only then do the Propose and
// Sync calls that wait for it return.
//
// The nodes compare their replies periodically, and one that differs from the majority stops.
//
// There must be exactly one such loop, and only that loop may modify the state. The loop ends when
// the node stops, and [Node.Wait] returns the reason. Leaving the loop earlier stops the node, as
// do [Entry.Fail] and a second loop.
// Close waits for the loop body, so break out of the loop instead of calling Close in it. Propose,
// Sync and other calls that would wait for the loop fail in its body, with the code
// "reentrant_call".
func (l *Log) Committed() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		if l.isDetached() {
			l.loop.serve(yield, l.node.running.Done())
			return
		}
		l.node.server.Node().RunAsApplier(func() { l.loop.serve(yield, l.node.server.Done()) })
	}
}

// Propose appends a command to the log, and returns the result that the loop passed to
// [Entry.Reply]. It can be called on any node. The command is never applied twice, even if nodes or
// connections fail. A non-nil error is an [*Error], whose Outcome says whether it was applied.
//
// Propose waits until the deadline of ctx, or for 10 seconds if ctx has none.
//
// A command may have 4.5 times as many bytes as the setting max_value_bytes, 4.5 MiB by default.
//
// The caller may reuse command once Propose has returned, even with [ErrUnknown]. The result is a
// copy that belongs to the caller. The same holds for [Log.ProposeOnce] and [Log.ProposeBatch].
func (l *Log) Propose(ctx context.Context, command []byte) (result []byte, err error) {
	return l.ProposeOnce(ctx, "", command)
}

// ProposeOnce is like [Log.Propose], with an idempotency key: id has 1 to 128 visible ASCII
// characters, or is empty for none.
//
// A retry with the same id, at any node, returns the first result and is not applied again. That
// holds for --request-retention, 10 minutes by default, so give a retry a deadline within that
// time. A different command with the same id fails with the code "key_reused". To retry a Propose
// that failed with [ErrUnknown], pass its Error.RequestID as id. That also works as the
// Idempotency-Key of an HTTP request.
func (l *Log) ProposeOnce(ctx context.Context, id string, command []byte) (
	result []byte, err error,
) {
	return l.write(ctx, application.Propose.Name, id, command)
}

// ProposeBatch appends several commands as one request, and returns their results in the same
// order. They are applied in order, with no other command between them, and all or none. The loop
// gets an [Entry] for each, with its own reply and, after [OpenDiskLog], its own position. id is
// that of [Log.ProposeOnce], for the whole batch. An empty batch does nothing.
//
// The program's readers are not isolated from a batch: one that reads the state between two entries
// sees a part of it. After OpenDiskLog, no [Entry.Flush] comes within a batch.
//
// The commands together may be as large as one command: 4.5 times the setting max_value_bytes. If
// the results exceed 32 MiB in total, the batch is applied all the same, and the error has the code
// "results_withheld" and the outcome "applied". Other errors are those of [Log.Propose].
func (l *Log) ProposeBatch(ctx context.Context, id string, commands [][]byte) (
	results [][]byte, err error,
) {
	if len(commands) == 0 {
		return nil, nil
	}
	replies, err := l.write(ctx, application.Batch.Name, id, api.EncodeList(commands))
	if err != nil {
		return nil, err
	}
	return slices.AppendSeq(make([][]byte, 0, len(commands)), api.ListItems(replies)), nil
}

// write calls the named operation with an encoded command, and returns its encoded reply.
func (l *Log) write(ctx context.Context, name, id string, command []byte) ([]byte, error) {
	l.mustHaveNode()
	var w client.LocalWrite
	var result []byte
	var failure *Error
	now := time.Now()
	if l.node.calls.BeginLocal(ctx, &w, id, now) { // the first attempt goes straight to the gateway
		result, failure = inProcess{l.node}.write(ctx, name, command, &w, now)
	}
	return w.Finish(ctx, name, command, result, failure)
}

// Sync blocks until this node's loop has applied every command that any node acknowledged before
// the call. A read of the state after Sync is linearizable. Sync waits until the deadline of ctx,
// or for 10 seconds if ctx has none. A non-nil error is an [*Error].
func (l *Log) Sync(ctx context.Context) error {
	return l.Node().Read(ctx, application.Sync.Name, nil, nil)
}

// Close stops the node, which ends the loop over [Log.Committed]. After Close or [Entry.Fail], the
// loop may end without an [Entry.Flush], so it must roll back its open transaction.
func (l *Log) Close() error {
	if l.isDetached() {
		l.node.cancel()
		return nil
	}
	return l.node.Close()
}
