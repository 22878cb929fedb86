package checked

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// The prices of consumer groups, in steps.
const (
	groupSteps   = 150 // to find a consumer group, and again to save it
	PendingSteps = 150 // to add, change or delete a pending entry, which is indexed in two trees
	dropSteps    = 50  // for each pending entry of a deleted consumer
	ListSteps    = 30  // for each group, consumer or pending entry that a search visits
)

// maxReadAtQuota limits the entries that a consumer group reads at once while the data is at its
// quota. Each entry becomes pending and so adds data, and the quota allows only a little growth.
const maxReadAtQuota = 1000

// Group holds a consumer group and its stream, either of which may be absent.
type Group struct {
	*keyspace.Group
	Stream *keyspace.Dict
	Exists bool
}

// Group looks up a consumer group of the stream at key. Earlier results of Group and Dict become
// invalid.
func (c *Call) Group(key []byte, name string) (g Group) {
	c.unchecked.ReleaseDicts()
	g.Stream = c.Dict(keyspace.Stream, key)
	c.PaySteps(groupSteps)
	g.Group, g.Exists = g.Stream.Group(name)
	return g
}

// SaveGroup stores a changed consumer group, and charges for that.
func (c *Call) SaveGroup(g Group) {
	c.unchecked.Cost += groupSteps * redis.CostPerStep
	g.Save()
	g.Stream.SaveQuietly()
}

// RequireCreatable ends the handler unless a stream may be created at key, which the caller has
// found to be absent.
func (c *Call) RequireCreatable(key []byte) {
	_, code := redis.DictToChange(c.unchecked, keyspace.Stream, c.checkName(key))
	c.Check(code)
}

// RejectIf ends the handler with err if condition is true. It is the opposite of Expect.
func (c *Call) RejectIf(condition bool, err redis.ReplyError) { c.Expect(!condition, err) }

// LogTime returns the current log time. A read uses the leader's log time if that is later.
func (c *Call) LogTime() int64 { return int64(max(c.ctx.LogTime, c.ctx.ReadTime)) }

// IdleSince returns the ms that have passed since a log time.
func (c *Call) IdleSince(logTime int64) int64 { return max(c.LogTime()-logTime, 0) }

// UnixMsAt converts a log time into a Unix time in ms.
func (c *Call) UnixMsAt(logTime int64) int64 { return int64(c.ctx.UnixMsAt(uint64(logTime))) }

// ChargeDelivery charges for delivering a stream entry to a consumer; delivered is the number of
// entries that the command has delivered so far. At a limit, it returns false if the command may
// stop early, and otherwise ends the handler. In a MULTI or a script, only a command with a COUNT
// may stop early.
func (c *Call) ChargeDelivery(consumer, entry string, delivered int, hasCount bool) bool {
	const headerBytes = 4 * keyspace.MaxNameBytes
	c.RequireWrite()
	x := c.unchecked
	if delivered > 0 && hasCount && !c.hasSpareRoom(redis.RoomOfEntry(x, entry)) && x.CutsPage() {
		return false
	}
	paid := x.ChargeWork(execution.Steps, PendingSteps+len(consumer)/redis.CostPerStep) &&
		x.ChargeBytes(execution.Stored, keyspace.PendingBytes)
	if delivered > 0 && !x.AllOrNothing && !x.InScript {
		return paid && x.Room() > len(entry)+headerBytes
	}
	c.Require(paid, execution.TooCostly)
	return true
}

// hasSpareRoom reports whether the reply to a command with a COUNT has space for an optional entry
// of the given size.
func (c *Call) hasSpareRoom(bytes int) bool {
	return !c.unchecked.MayStretch() || bytes <= c.unchecked.SpareRoom()
}

// MaxNewEntries returns how many new stream entries one read may deliver to a consumer group.
func (c *Call) MaxNewEntries() uint64 {
	if c.ctx.Settings.AtQuota(c.unchecked.Bytes()) {
		return maxReadAtQuota
	}
	return math.MaxUint64
}

// PayForDeletingPending charges for deleting the pending entries of a consumer. Outside a script, a
// MULTI, a pipeline or a trial, the command may exceed the step limit. A client cannot split this
// deletion into smaller ones, and it is cheaper than adding the entries was.
func (c *Call) PayForDeletingPending(entries int) {
	x := c.unchecked
	if !x.ChargeWork(execution.Steps, entries*dropSteps) {
		c.Require(!x.AllOrNothing && !x.InScript, execution.TooCostly)
		x.Scripts.Steps += int64(entries * dropSteps)
	}
}

// MarkAcknowledged records that the command has acknowledged entries. Like a pop, the request may
// then use the part of the quota that is reserved for draining queues.
func (c *Call) MarkAcknowledged() { c.unchecked.Effect.Took = true }

// ReplyID adds the ID of a stream entry to the reply.
func (c *Call) ReplyID(member string) { c.ReplyBulk(redis.StreamIDOf(member).Text()) }

// ReplyEntry adds a stream entry, with its ID and its fields, to the reply.
func (c *Call) ReplyEntry(member, entry string) {
	x := c.unchecked
	c.Require(!x.InScript || redis.MayDecode(x, entry), execution.ResultsTooLarge)
	c.Require(x.ChargeBytes(execution.Returned, len(member)+len(entry)), execution.ResultsTooLarge)
	element := append(make([]byte, 0, 1+len(member)+len(entry)), 'e')
	c.emit(append(append(element, member...), entry...))
}

// ReplyHeader calls begin to start an array or a map whose length is not known yet. The handler
// must call setLength later. Only a write may use ReplyHeader, because a read may stream its reply.
func (c *Call) ReplyHeader(begin func(int)) (setLength func(int)) {
	at := len(c.reply.Values)
	begin(0)
	return func(n int) { c.reply.Values[at] = strconv.AppendInt(c.reply.Values[at][:1], int64(n), 10) }
}

// ReplaceReplyID replaces the ID that ReplyID has added at an index of a write's reply.
func (c *Call) ReplaceReplyID(index int, member string) {
	c.reply.Values[index] = redis.StreamIDOf(member).AppendText(c.reply.Values[index][:1])
}

// DiscardReply drops the elements that a write has added to its reply so far.
func (c *Call) DiscardReply() { c.reply.Values = nil }
