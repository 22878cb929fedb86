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

// OnCollection reports whether an operation works on a hash, a set, a sorted set or a stream.
func OnCollection(operation string) bool {
	switch operation {
	case HIncrBy, HDel, HGetAll, SAdd, SRem, SMembers, ZIncrBy, ZPopMin, ZRange, XAdd, XRange, Unlink:
		return true
	}
	return false
}

// wrongCollection validates the arguments of an operation on a collection, and returns an error
// message, or "" if they are valid. Args.wrong also calls it for any other operation whose
// arguments name a collection or a database, and always gets an error then.
func (a *Args) wrongCollection(operation string) string {
	if !OnCollection(operation) || a.Collection == "" || a.Stack+a.Key+a.Name != "" ||
		a.Stacks != nil || a.If != nil || a.Then != nil || a.Else != nil {
		return fmt.Sprintf("a %s must name exactly one object of its type", operation)
	}
	return ""
}
