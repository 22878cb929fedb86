package redis

import (
	"iter"
	"math"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

type pendingEntries = iter.Seq2[string, keyspace.Pending]

// firstPending returns the first entry, or "". Unlike a loop, it lets its caller change the group.
func firstPending(entries pendingEntries) (id string, p keyspace.Pending) {
	for id, p = range entries {
		break
	}
	return id, p
}

// claim is a run of XCLAIM or XAUTOCLAIM.
type claim struct {
	delivery
	minIdle, idle int64
	deliveries    int64 // to be set, unless it is negative
	force, justID bool
}

func newClaim(c *call, a [][]byte, invalidIdle ReplyError) claim {
	minIdle := c.IntegerFrom(math.MinInt64, a[3], invalidIdle)
	d := delivery{c: c, consumer: storedName(c, a[2])}
	return claim{delivery: d, minIdle: minIdle, deliveries: -1}
}

// try claims an entry if it is idle. It drops a pending entry that the stream no longer has.
func (k *claim) try(id string) (dropped bool) {
	k.c.paySteps(pendingSteps)
	p, pending := k.g.Pending(id)
	entry, exists := k.g.stream.Get(id)
	switch {
	case !exists && pending:
		k.c.endPoll()
		k.changed = true
		return k.g.DeletePending(id)
	case !exists, !pending && !k.force, pending && k.c.idleSince(p.DeliveredAt) < k.minIdle:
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
		k.c.replyID(id)
	} else {
		k.c.replyEntry(id, entry)
		p.Deliveries++
	}
	if k.seen = true; k.deliveries >= 0 {
		p.Deliveries = uint64(k.deliveries)
	}
	k.assign(id, k.c.logTime()-k.idle, p.Deliveries)
	return false
}

// readOptions reads those of XCLAIM.
func (k *claim) readOptions(a [][]byte) {
	c := k.c
	now := k.c.unixMsAt(k.c.logTime())
	lastID := ""
	number := func(option ReplyError) int64 {
		a = a[1:]
		return c.IntegerFrom(math.MinInt64, a[0], "ERR Invalid "+option+" option argument for XCLAIM")
	}
	for ; len(a) > 0 && c.Err == nil; a = a[1:] {
		switch more := len(a) > 1; {
		case Is(a[0], "force"):
			k.force = true
		case Is(a[0], "justid"):
			k.justID = true
		case more && Is(a[0], "idle"):
			k.idle = number("IDLE")
		case more && Is(a[0], "time"):
			k.idle = now - number("TIME")
		case more && Is(a[0], "retrycount"):
			k.deliveries = number("RETRYCOUNT")
		case more && Is(a[0], "lastid"):
			lastID, a = c.streamID(a[1], 0).Member(), a[1:]
		default:
			c.Fail(ReplyError("ERR Unrecognized XCLAIM option '" + Excerpt(a[0]) + "'"))
		}
	}
	c.check(execution.OK)
	if k.idle < 0 || k.idle > now {
		k.idle = 0
	}
	if lastID > k.g.LastID {
		k.g.LastID, k.changed = lastID, true
	}
}

// xclaim runs XCLAIM key group consumer min-idle id… [option…].
func xclaim(c *call, a [][]byte) {
	g := existingGroup(c, a)
	k := newClaim(c, a, "ERR Invalid min-idle-time argument for XCLAIM")
	k.begin(g)
	end := 4
	for p := new(parser); end < len(a); end++ {
		p.streamID(a[end], 0)
		if p.Err != nil {
			break
		}
	}
	k.readOptions(a[end:])
	setEntries := c.replyHeader(c.replyArray)
	for i := 4; i < end && !k.full; i++ {
		k.try(c.streamID(a[i], 0).Member())
	}
	setEntries(k.entries)
	k.end()
}

// xautoclaim runs XAUTOCLAIM key group consumer min-idle start [COUNT count] [JUSTID].
func xautoclaim(c *call, a [][]byte) {
	const errCount, visitsPerCount, maxVisits = "ERR COUNT must be > 0", 10, 100_000
	k := newClaim(c, a, "ERR Invalid min-idle-time argument for XAUTOCLAIM")
	start, count := c.idBound(a[4], false), int64(100)
	for o := a[5:]; len(o) > 0; o = o[1:] {
		if len(o) > 1 && Is(o[0], "count") {
			count, o = c.IntegerFrom(1, o[1], errCount), o[1:]
			c.rejectIf(count > math.MaxInt64/streamIDBytes, errCount)
		} else {
			c.rejectIf(!Is(o[0], "justid"), ErrSyntax)
			k.justID = true
		}
	}
	k.hasCount = true
	k.begin(existingGroup(c, a))
	c.replyArray(3)
	c.replyID("") // the cursor, which is set below
	setEntries := c.replyHeader(c.replyArray)
	var dropped []string
	maxDropped := c.rules().MaxDroppedIDs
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
	c.replaceReplyID(1, id)
	setEntries(k.entries)
	c.replyArray(len(dropped))
	for _, id := range dropped {
		c.replyID(id)
	}
	k.end()
}
