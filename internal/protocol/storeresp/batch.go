package storeresp

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// batch holds planned commands, in order.
type batch struct {
	commands []planned
	steps    []step
	encoded  []byte      // the steps, one after the other
	local    resp.Writer // the replies that the node gives by itself
}

// planned is a command in a batch. Its steps and its local reply begin where those of the previous
// command end.
type planned struct {
	stepsEnd, localEnd int
	format             redis.Format   // nil if the reply is local
	stats              *stats.Command // nil if the reply is QUEUED, or the command was rejected
}

// step is one encoded store operation in a batch. A command may have several steps.
type step struct {
	operation      *execution.Operation
	end            int  // the offset in batch.encoded at which the step ends
	unsafeToResend bool // see resend.go
}

// itemBytes is the approximate memory overhead of each command and each step in a batch.
const itemBytes = 32

func (b *batch) bytes() int {
	return len(b.encoded) + len(b.local.Bytes()) + itemBytes*(len(b.commands)+len(b.steps))
}

// capacity returns the memory that the batch holds.
func (b *batch) capacity() int {
	return cap(b.encoded) + cap(b.local.Bytes()) + itemBytes*(cap(b.commands)+cap(b.steps))
}

// reset empties the batch, and frees its memory if that is large.
func (b *batch) reset() {
	if cap(b.encoded)+itemBytes*(cap(b.commands)+cap(b.steps)) > 2*resp.FreeBytes {
		b.commands, b.steps, b.encoded = nil, nil, nil
	}
	b.commands, b.steps, b.encoded = b.commands[:0], b.steps[:0], b.encoded[:0]
	b.local.Reset()
}

// add appends a command to the batch. The caller has already added its steps or its local reply.
func (b *batch) add(f redis.Format, counted *stats.Command) {
	b.commands = append(b.commands, planned{len(b.steps), len(b.local.Bytes()), f, counted})
}

func (b *batch) addStatus(text string) {
	b.local.Status(text)
	b.add(nil, nil)
}

func (b *batch) addError(err error, counted *stats.Command) {
	b.local.Error(formatError(err))
	b.add(nil, counted)
}

// startOf returns where the steps and the local reply of a command begin.
func (b *batch) startOf(command int) (step, local int) {
	if command == 0 {
		return 0, 0
	}
	return b.commands[command-1].stepsEnd, b.commands[command-1].localEnd
}

// localReply returns the reply to a command without steps.
func (b *batch) localReply(command int) []byte {
	_, start := b.startOf(command)
	return b.local.Bytes()[start:b.commands[command].localEnd]
}

// step returns the encoding of a step.
func (b *batch) step(i int) []byte { return b.encoded[b.offsetOf(i):b.steps[i].end] }

func (b *batch) subjectOf(step int) redis.Subject {
	return dispatch.SubjectOf(b.steps[step].operation, b.step(step))
}

func (b *batch) offsetOf(step int) int {
	if step == 0 {
		return 0
	}
	return b.steps[step-1].end
}

// span is the range [from, to) of the commands in a batch.
type span struct {
	*batch
	from, to int
}

// count returns the number of commands in the span.
func (s span) count() int { return s.to - s.from }

func (b *batch) all() span { return span{b, 0, len(b.commands)} }

// stepRange returns the range [first, end) of the span's steps in batch.steps.
func (s span) stepRange() (first, end int) {
	first, _ = s.startOf(s.from)
	end, _ = s.startOf(s.to)
	return first, end
}

// hasWrite reports whether one of the span's steps is a write.
func (s span) hasWrite() bool {
	first, end := s.stepRange()
	return slices.ContainsFunc(s.steps[first:end], func(s step) bool { return !s.operation.Read })
}

// pack returns the span's encoded steps and their operations. writes reports whether any step is a
// write, and returnsValues whether any step may have a large reply.
func (s span) pack() (steps [][]byte, parts []*operation.Description, writes, returnsValues bool) {
	first, end := s.stepRange()
	steps, parts = make([][]byte, end-first), make([]*operation.Description, end-first)
	for i := range steps {
		o := s.steps[first+i].operation
		steps[i], parts[i] = s.step(first+i), &o.Description
		writes, returnsValues = writes || !o.Read, returnsValues || o.Read || o.ReturnsValues
	}
	return steps, parts, writes, returnsValues
}
