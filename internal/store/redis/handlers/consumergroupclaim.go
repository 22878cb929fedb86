package handlers

import (
	"iter"
	"math"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

type pendingEntries = iter.Seq2[string, keyspace.Pending]

// firstPending returns the first of the entries, or the ID "" if there is none. Callers use it
// instead of a range loop, so that they can change the consumer group between entries.
func firstPending(entries pendingEntries) (id string, p keyspace.Pending) {
	for id, p = range entries {
		break
	}
	return id, p
}

// claim holds the state of one XCLAIM or XAUTOCLAIM.
type claim struct {
	delivery
	minIdle, idle int64
	deliveries    int64 // the delivery count to set (RETRYCOUNT), or negative for none
	force, justID bool
}

func newClaim(c *checked.Call, a [][]byte, invalidIdle redis.ReplyError) claim {
	minIdle := c.IntegerAtLeast(math.MinInt64, a[3], invalidIdle)
	d := delivery{c: c, consumer: storedName(c, a[2])}
	return claim{delivery: d, minIdle: minIdle, deliveries: -1}
}

// try claims the entry id for the consumer, if the entry is pending and has been idle for at least
// minIdle. With FORCE, it also claims an entry that is not pending. If the entry is pending but no
// longer in the stream, try drops it from the pending entries. The result reports such a drop, and
// not a successful claim.
func (k *claim) try(id string) (dropped bool) {
	k.c.PaySteps(checked.PendingSteps)
	p, pending := k.g.Pending(id)
	entry, exists := k.g.Stream.Get(id)
	switch {
	case !exists && pending:
		k.c.RequireWrite()
		k.changed = true
		return k.g.DeletePending(id)
	case !exists, !pending && !k.force, pending && k.c.IdleSince(p.DeliveredAt) < k.minIdle:
		return false
	case !pending:
		p.Deliveries = 1
	}
	if k.justID {
		entry = ""
	}
	if !k.admit(entry) {
		return false
	} else if k.justID {
		k.c.ReplyID(id)
	} else {
		k.c.ReplyEntry(id, entry)
		p.Deliveries++
	}
	if k.seen = true; k.deliveries >= 0 {
		p.Deliveries = uint64(k.deliveries)
	}
	k.assign(id, k.c.LogTime()-k.idle, p.Deliveries)
	return false
}

// readOptions reads the options of XCLAIM.
func (k *claim) readOptions(a [][]byte) {
	c := k.c
	now := k.c.UnixMsAt(k.c.LogTime())
	lastID := ""
	number := func(option redis.ReplyError) int64 {
		a = a[1:]
		return c.IntegerAtLeast(math.MinInt64, a[0],
			"ERR Invalid "+option+" option argument for XCLAIM")
	}
	for ; len(a) > 0 && c.Err == nil; a = a[1:] {
		switch more := len(a) > 1; {
		case redis.Is(a[0], "force"):
			k.force = true
		case redis.Is(a[0], "justid"):
			k.justID = true
		case more && redis.Is(a[0], "idle"):
			k.idle = number("IDLE")
		case more && redis.Is(a[0], "time"):
			k.idle = now - number("TIME")
		case more && redis.Is(a[0], "retrycount"):
			k.deliveries = number("RETRYCOUNT")
		case more && redis.Is(a[0], "lastid"):
			lastID, a = c.StreamID(a[1], 0).Member(), a[1:]
		default:
			c.Fail(redis.ReplyError("ERR Unrecognized XCLAIM option '" + redis.Excerpt(a[0]) + "'"))
		}
	}
	c.Check(execution.OK)
	if k.idle < 0 || k.idle > now {
		k.idle = 0
	}
	if lastID > k.g.LastID {
		k.g.LastID, k.changed = lastID, true
	}
}

// xclaim runs XCLAIM key group consumer min-idle id… [option…].
func xclaim(c *checked.Call, a [][]byte) {
	g := existingGroup(c, a)
	k := newClaim(c, a, "ERR Invalid min-idle-time argument for XCLAIM")
	k.begin(g)
	end := 4
	for p := new(redis.Parser); end < len(a); end++ {
		p.StreamID(a[end], 0)
		if p.Err != nil {
			break
		}
	}
	k.readOptions(a[end:])
	setEntries := c.ReplyHeader(c.ReplyArray)
	for i := 4; i < end && !k.full; i++ {
		k.try(c.StreamID(a[i], 0).Member())
	}
	setEntries(k.entries)
	k.end()
}

// xautoclaim runs XAUTOCLAIM key group consumer min-idle start [COUNT count] [JUSTID].
func xautoclaim(c *checked.Call, a [][]byte) {
	const errCount, visitsPerCount, maxVisits = "ERR COUNT must be > 0", 10, 100_000
	k := newClaim(c, a, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	start, count := c.StreamIDBound(a[4], false), int64(100)
	for o := a[5:]; len(o) > 0; o = o[1:] {
		if len(o) > 1 && redis.Is(o[0], "count") {
			count, o = c.IntegerAtLeast(1, o[1], errCount), o[1:]
			c.RejectIf(count > math.MaxInt64/redis.StreamIDBytes, errCount)
		} else {
			c.RejectIf(!redis.Is(o[0], "justid"), redis.ErrSyntax)
			k.justID = true
		}
	}
	k.hasCount = true
	k.begin(existingGroup(c, a))
	c.ReplyArray(3)
	c.ReplyID("") // a placeholder for the cursor, which is set below
	setEntries := c.ReplyHeader(c.ReplyArray)
	var dropped []string
	maxDropped := c.Rules().MaxDroppedIDs
	id, _ := firstPending(k.g.PendingFrom(start.Member()))
	for left := min(count*visitsPerCount, maxVisits); left > 0 && id != ""; left-- {
		if int64(k.entries+len(dropped)) == count || len(dropped) == maxDropped {
			break
		} else if k.try(id) {
			dropped = append(dropped, id)
		} else if k.full {
			break
		}
		id, _ = firstPending(k.g.PendingFrom(id + "\x00"))
	}
	c.ReplaceReplyID(1, id)
	setEntries(k.entries)
	c.ReplyArray(len(dropped))
	for _, id := range dropped {
		c.ReplyID(id)
	}
	k.end()
}
