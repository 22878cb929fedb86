package history

import "fmt"

// The operations on collections: hashes, sets, sorted sets and streams. Only the Redis protocol has
// them. Each operation sets Args.Collection and Args.Database. Its Result.Values holds all the
// strings and numbers in the reply, in order.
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

// wrongCollection returns what is invalid in the arguments, or "". Args.wrong calls it if the
// operation works on collections, or if the arguments name a collection or a database.
func (a *Args) wrongCollection(operation string) string {
	if !OnCollection(operation) || a.Collection == "" || a.Stack+a.Key+a.Name != "" ||
		a.Stacks != nil || a.If != nil || a.Then != nil || a.Else != nil {
		return fmt.Sprintf("a %s must name exactly one object of its type", operation)
	}
	return ""
}
