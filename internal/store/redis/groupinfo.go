package redis

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// streamCounters has what Redis derives a group's count of read entries from. Clients see when that
// count is unknown, so these are Redis's rules. In Redis 7.0 a known count can be wrong, as
// after a trim past the group. So from api.GroupLagSince on, the numbers come from ranks.
type streamCounters struct {
	added, length int64
	first, last   string
	gap           string // the highest ID that was deleted between entries that exist, or ""
}

func countersOf(d *keyspace.Dict) streamCounters {
	s := streamCounters{added: int64(d.Added), length: int64(d.Len())}
	if s.last = StreamIDOf(d.Head).Member(); d.Len() > 0 {
		if s.first, _ = d.At(0); d.MaxDeleted >= s.first {
			s.gap = d.MaxDeleted
		}
	}
	return s
}

// staysValid reports whether a count of read entries is known, and no deletion lies ahead of an ID.
func (s *streamCounters) staysValid(read int64, id string) bool {
	return read != keyspace.UnknownRead && s.gap < id
}

// addedUpTo returns how many entries the stream has had up to an ID, or keyspace.UnknownRead.
func (s *streamCounters) addedUpTo(id string) int64 {
	switch {
	case s.added == 0, id == s.last, id < s.last && s.length == 0:
		return s.added
	case s.gap != "" || id > s.first:
		return keyspace.UnknownRead
	case id == s.first:
		return s.added - s.length + 1
	}
	return s.added - s.length
}

// replyField begins a pair of a map, whose value the caller adds.
func replyField(c *call, name string) *call {
	c.replyString(name)
	return c
}

func replyPosition(c *call, g *keyspace.Group, s *streamCounters) {
	replyField(c, "last-delivered-id").replyID(g.LastID)
	read := g.Read
	replyField(c, "entries-read")
	if read == keyspace.UnknownRead {
		c.replyNull()
	} else {
		c.replyInt64(read)
	}
	if s.added == 0 || !s.staysValid(read, g.LastID) {
		read = s.addedUpTo(g.LastID)
	}
	replyField(c, "lag")
	if read == keyspace.UnknownRead {
		c.replyNull()
	} else if c.rules().ExactGroupLag {
		c.replyInteger(g.Waiting())
	} else {
		c.replyInt64(s.added - read)
	}
}

func existingStream(c *call, key []byte) (*keyspace.Dict, streamCounters) {
	d := c.dict(keyspace.Stream, key)
	c.rejectIf(!d.Exists(), errNoSuchKey)
	return d, countersOf(d)
}

func xinfoGroups(c *call, a [][]byte) {
	d, counters := existingStream(c, a[0])
	c.replyArray(d.GroupCount())
	for g := range d.Groups("") {
		c.paySteps(listSteps)
		c.replyMap(6)
		replyField(c, "name").replyString(g.Name)
		replyField(c, "consumers").replyInteger(g.ConsumerCount())
		replyField(c, "pending").replyInteger(g.PendingCount())
		replyPosition(c, g, &counters)
	}
}

func xinfoConsumers(c *call, a [][]byte) {
	g := groupOfStream(c, a, errNoSuchKey)
	c.replyArray(g.ConsumerCount())
	for name, consumer := range g.Consumers() {
		c.paySteps(listSteps)
		c.replyMap(3)
		replyField(c, "name").replyString(name)
		replyField(c, "pending").replyInteger(consumer.PendingCount())
		replyField(c, "idle").replyInt64(c.idleSince(consumer.SeenAt))
	}
}

// xinfoStream runs XINFO STREAM key [FULL [COUNT count]].
func xinfoStream(c *call, a [][]byte) {
	d, counters := existingStream(c, a[0])
	full, count := len(a) > 1, 10
	rejectSubcommandIf(c, full && !Is(a[1], "full"))
	rejectSubcommandIf(c, len(a) > 2 && (len(a) != 4 || !Is(a[2], "count")))
	if len(a) == 4 {
		if n := c.Integer(a[3]); n == 0 {
			count = math.MaxInt
		} else if n > 0 {
			count = int(min(n, math.MaxInt))
		}
	}
	if full {
		c.replyMap(9)
	} else {
		c.replyMap(10)
	}
	blocks := (d.Len() + blockEntries - 1) / blockEntries // clients require the fields of Redis's tree
	replyField(c, "length").replyInteger(d.Len())
	replyField(c, "radix-tree-keys").replyInteger(blocks)
	replyField(c, "radix-tree-nodes").replyInteger(blocks + 1)
	replyField(c, "last-generated-id").replyID(d.Head)
	replyField(c, "max-deleted-entry-id").replyID(d.MaxDeleted)
	replyField(c, "entries-added").replyInt64(counters.added)
	replyField(c, "recorded-first-entry-id").replyID(counters.first)
	if full {
		replyStreamContent(c, d, &counters, count)
		return
	}
	replyField(c, "groups").replyInteger(d.GroupCount())
	for i, name := range []string{"first-entry", "last-entry"} {
		replyField(c, name)
		if d.Len() == 0 {
			c.replyNull()
		} else {
			c.replyEntry(d.At(i * (d.Len() - 1)))
		}
	}
}

func replyStreamContent(c *call, d *keyspace.Dict, counters *streamCounters, count int) {
	replyField(c, "entries").replyArray(min(count, d.Len()))
	walk(d, ranks{0, min(count, d.Len())}, false, func(id, entry string) bool {
		c.paySteps(listSteps)
		c.replyEntry(id, entry)
		return true
	})
	replyField(c, "groups").replyArray(d.GroupCount())
	for g := range d.Groups("") {
		c.paySteps(listSteps)
		c.replyMap(7)
		replyField(c, "name").replyString(g.Name)
		replyPosition(c, g, counters)
		replyField(c, "pel-count").replyInteger(g.PendingCount())
		replyPending(replyField(c, "pending"), g.PendingFrom(""),
			min(count, g.PendingCount()), true, c.unixMsAt)
		replyField(c, "consumers").replyArray(g.ConsumerCount())
		for name, consumer := range g.Consumers() {
			c.paySteps(listSteps)
			c.replyMap(4)
			replyField(c, "name").replyString(name)
			replyField(c, "seen-time").replyInt64(c.unixMsAt(consumer.SeenAt))
			replyField(c, "pel-count").replyInteger(consumer.PendingCount())
			replyPending(replyField(c, "pending"), g.PendingOf(consumer, ""),
				min(count, consumer.PendingCount()), false, c.unixMsAt)
		}
	}
}

// replyPending replies with the first count entries, whose times it converts.
func replyPending(c *call, all pendingEntries, count int, owners bool, convert func(int64) int64) {
	c.replyArray(count)
	if count == 0 {
		return
	}
	for id, p := range all {
		c.paySteps(listSteps)
		if owners {
			c.replyArray(4)
			c.replyID(id)
			c.replyString(p.Consumer)
		} else {
			c.replyArray(3)
			c.replyID(id)
		}
		c.replyInt64(convert(p.DeliveredAt))
		c.replyInt64(int64(p.Deliveries))
		count--
		if count == 0 {
			return
		}
	}
}

// xpending runs XPENDING key group [[IDLE ms] start end count [consumer]].
func xpending(c *call, a [][]byte) {
	o, minIdle := a[2:], int64(0)
	if len(o) == 0 {
		replyPendingSummary(c, existingGroup(c, a))
		return
	}
	c.rejectIf(len(o) < 3 || len(o) > 6, ErrSyntax)
	if Is(o[0], "idle") {
		minIdle, o = c.Integer(o[1]), o[2:]
		c.rejectIf(len(o) < 3, ErrSyntax)
	}
	limit := c.Integer(o[2])
	from := c.idBound(o[0], false).Member()
	to := c.idBound(o[1], true).Member()
	g := existingGroup(c, a)
	all := g.PendingFrom(from)
	if len(o) > 3 {
		consumer, _ := g.Consumer(string(o[3]))
		all = g.PendingOf(consumer, from)
	}
	matching := func(yield func(string, keyspace.Pending) bool) {
		for id, p := range all {
			c.paySteps(listSteps)
			if id > to || c.idleSince(p.DeliveredAt) >= minIdle && !yield(id, p) {
				return
			}
		}
	}
	count := 0
	if limit > 0 {
		matching(func(string, keyspace.Pending) bool {
			count++
			return int64(count) < limit
		})
	}
	replyPending(c, matching, count, true, c.idleSince)
}

func replyPendingSummary(c *call, g group) {
	c.paySteps(g.ConsumerCount() * listSteps)
	c.replyArray(4)
	c.replyInteger(g.PendingCount())
	if g.PendingCount() == 0 {
		c.replyNull()
		c.replyNull()
		c.replyNullArray()
		return
	}
	c.replyID(g.PendingAt(0))
	c.replyID(g.PendingAt(g.PendingCount() - 1))
	owners := 0
	for _, consumer := range g.Consumers() {
		owners += min(consumer.PendingCount(), 1)
	}
	c.replyArray(owners)
	for name, consumer := range g.Consumers() {
		if consumer.PendingCount() > 0 {
			c.replyArray(2)
			replyField(c, name).replyString(strconv.Itoa(consumer.PendingCount()))
		}
	}
}
