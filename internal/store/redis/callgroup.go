package redis

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The prices of consumer groups, in steps.
const (
	groupSteps   = 150 // to find a group, and again to save it
	pendingSteps = 150 // to add, change or delete a pending entry, which is in two trees
	dropSteps    = 50  // for each pending entry of a deleted consumer
	listSteps    = 30  // for each group, consumer or pending entry that a search visits
)

// maxReadAtQuota bounds the entries of a read at the quota, so that their growth is admitted.
const maxReadAtQuota = 1000

// group is a consumer group with its stream, either of which may be absent.
type group struct {
	*keyspace.Group
	stream *keyspace.Dict
	exists bool
}

// group looks a group up. Earlier results of group and dict become invalid.
func (c *call) group(key []byte, name string) (g group) {
	c.unchecked.ReleaseDicts()
	g.stream = c.dict(keyspace.Stream, key)
	c.paySteps(groupSteps)
	g.Group, g.exists = g.stream.Group(name)
	return g
}

func (c *call) saveGroup(g group) {
	c.unchecked.Cost += groupSteps * costPerStep
	g.Save()
	g.stream.SaveQuietly()
}

// requireCreatable ends the handler unless a stream may be created under an absent name.
func (c *call) requireCreatable(key []byte) {
	_, code := dictToChange(c.unchecked, keyspace.Stream, c.allowed(key))
	c.check(code)
}

// rejectIf ends the handler with an error if a condition holds, or with an earlier error.
func (c *call) rejectIf(condition bool, err ReplyError) { c.expect(!condition, err) }

// logTime returns the log time, which for a read is the leader's.
func (c *call) logTime() int64 { return int64(max(c.ctx.LogTime, c.ctx.ReadTime)) }

func (c *call) idleSince(logTime int64) int64 { return max(c.logTime()-logTime, 0) }

func (c *call) unixMsAt(logTime int64) int64 { return int64(c.ctx.UnixMsAt(uint64(logTime))) }

// mayDeliver pays for the delivery of an entry that follows some others. At a limit it returns
// false if the command may deliver fewer entries, and otherwise ends the handler. A command with a
// COUNT may deliver fewer in a MULTI or a script too.
func (c *call) mayDeliver(consumer, entry string, others int, hasCount bool) bool {
	const headerBytes = 4 * keyspace.MaxNameBytes
	c.endPoll()
	x := c.unchecked
	if others > 0 && hasCount && !c.hasSpareRoom(roomOfEntry(x, entry)) {
		return false
	}
	paid := x.ChargeWork(execution.Steps, pendingSteps+len(consumer)/costPerStep) &&
		x.ChargeBytes(execution.Stored, keyspace.PendingBytes)
	if others > 0 && !x.Whole && !x.InScript {
		return paid && x.Room() > len(entry)+headerBytes
	}
	c.require(paid, execution.TooCostly)
	return true
}

// hasSpareRoom reports whether a command with a COUNT should add so many bytes to its reply.
func (c *call) hasSpareRoom(bytes int) bool {
	return !c.unchecked.Stretches() || bytes <= c.unchecked.SpareRoom()
}

// maxNewEntries returns how many entries a read of a stream may make pending.
func (c *call) maxNewEntries() uint64 {
	if c.ctx.Settings.AtQuota(c.unchecked.Bytes()) {
		return maxReadAtQuota
	}
	return math.MaxUint64
}

// payForDropping pays for the pending entries of a deleted consumer. A command on its own may pass
// the limit, because it cannot be split, and each of the entries has cost more when it was added.
func (c *call) payForDropping(entries int) {
	x := c.unchecked
	if !x.ChargeWork(execution.Steps, entries*dropSteps) {
		c.require(!x.Whole && !x.InScript, execution.TooCostly)
		x.Scripts.Steps += int64(entries * dropSteps)
	}
}

// acknowledged lets the request use the quota's reserve for draining.
func (c *call) acknowledged() { c.unchecked.Effect.Took = true }

func (c *call) replyID(member string) { c.replyBulk(StreamIDOf(member).Text()) }

func (c *call) replyEntry(member, entry string) {
	x := c.unchecked
	c.require(!x.InScript || mayDecode(x, entry), execution.ResultsTooLarge)
	c.require(x.ChargeBytes(execution.Returned, len(member)+len(entry)), execution.ResultsTooLarge)
	element := append(make([]byte, 0, 1+len(member)+len(entry)), 'e')
	c.emit(append(append(element, member...), entry...))
}

// replyHeader begins an array or a map of a write, whose length the result sets later.
func (c *call) replyHeader(begin func(int)) (setLength func(int)) {
	at := len(c.reply.Values)
	begin(0)
	return func(n int) { c.reply.Values[at] = strconv.AppendInt(c.reply.Values[at][:1], int64(n), 10) }
}

// replaceReplyID replaces the ID that replyID has added at an index of a write's reply.
func (c *call) replaceReplyID(index int, member string) {
	c.reply.Values[index] = StreamIDOf(member).appendText(c.reply.Values[index][:1])
}

// discardReply drops the elements that a write has added to its reply so far.
func (c *call) discardReply() { c.reply.Values = nil }
