package statemachine_test

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// journal is a machine that notes every command with its context. A command that begins with a
// word of its own does more: "panic", "random", "now", "long" with the length of its reply, and,
// not understood, "later". After the command "a" two lines fall due, unless some are.
type journal struct {
	lines  deque.Deque[string]
	hash   uint64
	due    uint64
	buffer []byte
}

// alarmMs is after how long the two lines are due.
const alarmMs = 30

func (j *journal) Traits() statemachine.Traits {
	return statemachine.Traits{
		Understands: j.Understands, MustWait: j.MustWait,
		Hashing: statemachine.Hashing{Hash: j.Hash},
		Expiry:  statemachine.Expiry{Due: j.Due, Expire: j.Expire},
	}
}

func (j *journal) Apply(ctx *statemachine.Context, cmd []byte) statemachine.Outcome {
	if bytes.HasPrefix(cmd, []byte("panic")) {
		panic(fmt.Errorf("asked to %s", cmd))
	}
	line := fmt.Sprintf("%d/%d@%d %s", ctx.Index, ctx.Op, ctx.LogTime, cmd)
	if bytes.HasPrefix(cmd, []byte("random")) {
		line += fmt.Sprint(" ", ctx.Rand().Uint64(), " ", ctx.Rand().Uint64())
	}
	if string(cmd) == "now" {
		line += fmt.Sprint(" ", ctx.Now)
	}
	j.note(line)
	if string(cmd) == "a" && j.due == 0 {
		j.due = ctx.LogTime + alarmMs
	}
	offers := []statemachine.Offer{{Name: string(cmd), Count: len(cmd)}}
	// The same buffer every time: a State that kept it would answer nonsense.
	j.buffer = append(j.buffer[:0], line...)
	var length int
	if n, _ := fmt.Sscanf(string(cmd), "long %d", &length); n == 1 {
		j.buffer = append(j.buffer, make([]byte, max(0, min(length, large)-len(line)))...)
	}
	return statemachine.Outcome{Reply: j.buffer, Offers: offers}
}

func (j *journal) Due() uint64 { return j.due }

func (j *journal) Expire(ctx *statemachine.Context) statemachine.Outcome {
	for range 2 {
		ctx = ctx.WithOp(ctx.Op + 1)
		j.note(fmt.Sprintf("%d/%d@%d was due %d %d", ctx.Index, ctx.Op, ctx.LogTime, j.due,
			ctx.Rand().Uint64()))
	}
	j.due = 0
	return statemachine.Outcome{ExtraOps: 2}
}

func (j *journal) note(line string) {
	deque.PushTop(&j.lines, line)
	j.hash = statemachine.HashString(j.hash, line)
}

func (j *journal) Query(ctx *statemachine.Context, q []byte) statemachine.Outcome {
	j.buffer = fmt.Appendf(j.buffer[:0], "%d/%d@%d %s %d", ctx.Index, ctx.Op, ctx.LogTime, q,
		deque.Len(&j.lines))
	return statemachine.Outcome{Reply: j.buffer}
}

func (j *journal) Understands(cmd []byte) bool { return !bytes.HasPrefix(cmd, []byte("later")) }

// MustWait makes the command "b" wait for every third line.
func (j *journal) MustWait(cmd []byte) bool {
	return string(cmd) == "b" && deque.Len(&j.lines)%3 != 0
}

func (j *journal) Hash() uint64 { return j.hash + j.due }

func (j *journal) Snapshot() io.WriterTo {
	frozen := &journal{lines: j.lines, due: j.due}
	j.lines = deque.Fork(&j.lines)
	return frozen
}

func (j *journal) WriteTo(to io.Writer) (int64, error) {
	w := codec.NewWriter(to)
	w.Uvarint(uint64(deque.Len(&j.lines)))
	for line := range deque.All(&j.lines) {
		w.String(line)
	}
	w.Uvarint(j.due)
	return w.Flush()
}

func (j *journal) Restore(from io.Reader) error {
	r, fresh := codec.NewReader(from), &journal{}
	for n := r.Uvarint(); n > 0 && r.Err() == nil; n-- {
		fresh.note(r.String())
	}
	fresh.due = r.Uvarint()
	if err := r.End(); err != nil {
		return err
	}
	*j = *fresh
	return nil
}

// replica is a State of a journal, fed entry by entry.
type replica struct {
	t       testing.TB
	journal *journal
	*statemachine.State
}

const thisNode, thisBoot = 1, 7

func newReplica(t testing.TB) *replica {
	j := &journal{}
	return &replica{t, j, statemachine.New(j, statemachine.Options{Node: thisNode, Boot: thisBoot,
		Config: []byte("config 0")})}
}

// apply applies the next entry, which holds the given batches.
func (r *replica) apply(stamp uint64, batches ...api.Batch) statemachine.EntryDone {
	r.t.Helper()
	e := api.Entry{Stamp: stamp}
	for _, b := range batches {
		e.Batches = append(e.Batches, api.EncodeBatch(nil, b))
	}
	return r.applyKind(statemachine.EntryCommand, api.EncodeEntry(nil, e))
}

func (r *replica) applyKind(kind statemachine.EntryKind, data []byte) statemachine.EntryDone {
	r.t.Helper()
	done, err := r.Apply(r.Point().Index+1, max(r.Point().Term, 1), kind, data)
	if err != nil {
		r.t.Fatalf("Apply: %v", err)
	}
	return done
}

// do applies one request as the next batch of this node, and returns its result.
func (r *replica) do(stamp uint64, request api.Request) api.Result {
	r.t.Helper()
	number := uint64(1)
	for _, found := r.Lookup(thisNode, thisBoot, number); found; number++ {
		_, found = r.Lookup(thisNode, thisBoot, number+1)
	}
	done := r.apply(stamp, api.Batch{Node: thisNode, Boot: thisBoot, Number: number,
		Admitted: int64(stamp), Requests: []api.Request{request}})
	if len(done.Batches) != 1 || len(done.Batches[0].Results) != 1 {
		r.t.Fatalf("one request came to %+v", done.Batches)
	}
	return done.Batches[0].Results[0]
}

// restored returns a replica that was restored from what this one's snapshot writes.
func (r *replica) restored() *replica {
	r.t.Helper()
	return restored(r.t, r.Snapshot())
}

func restored(t testing.TB, snapshot io.WriterTo) *replica {
	t.Helper()
	var stream bytes.Buffer
	n, err := snapshot.WriteTo(&stream)
	if err != nil || n != int64(stream.Len()) {
		t.Fatalf("WriteTo: %d of %d bytes, %v", n, stream.Len(), err)
	}
	fresh := newReplica(t)
	if err := fresh.Restore(&stream); err != nil {
		t.Fatalf("Restore: %v", err)
	}
	return fresh
}

func command(text string) api.Request { return api.Request{Command: []byte(text)} }

func keyed(key, text string) api.Request {
	return api.Request{Identity: api.Identity{Scope: "me", Key: key}, Command: []byte(text)}
}

func setting(change api.SettingsChange) api.Request {
	return api.Request{Kind: api.SettingsCommand, Command: api.EncodeSettings(nil, change)}
}
