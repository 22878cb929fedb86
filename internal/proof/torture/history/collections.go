package history

import "fmt"

// The operations on hashes, sets, sorted sets and streams. Only the Redis protocol has them. Each
// has Args.Collection and Args.Database, and its Result.Values are all strings and numbers of the
// reply, in order.
const (
	HIncrBy  = "hincrby" // adds By to the field Value
	HDel     = "hdel"
	HGetAll  = "hgetall" // sorted by field
	SAdd     = "sadd"
	SRem     = "srem"
	SMembers = "smembers" // sorted
	ZIncrBy  = "zincrby"
	ZPopMin  = "zpopmin" // with WaitMs it blocks
	ZRange   = "zrange"  // all members with their scores
	XAdd     = "xadd"    // with the ID 1-*, and Value in the field v
	XRange   = "xrange"  // all entries
	Unlink   = "unlink"
)

// OnCollection reports whether an operation is one of those above.
func OnCollection(operation string) bool {
	switch operation {
	case HIncrBy, HDel, HGetAll, SAdd, SRem, SMembers, ZIncrBy, ZPopMin, ZRange, XAdd, XRange, Unlink:
		return true
	}
	return false
}

// wrongCollection is Args.wrong for an operation that is, or claims to be, on a collection.
func (a *Args) wrongCollection(operation string) string {
	if !OnCollection(operation) || a.Collection == "" || a.Stack+a.Key+a.Name != "" ||
		a.Stacks != nil || a.If != nil || a.Then != nil || a.Else != nil {
		return fmt.Sprintf("a %s must name exactly one object of its type", operation)
	}
	return ""
}
