package handlers

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// streamCounters holds the values from which Redis derives how many entries a consumer group has
// read (entries-read in XINFO). Redis sometimes reports that count as unknown. The methods follow
// Redis's rules, so that clients see it as unknown in the same cases.
//
// In Redis 7.0, a known count becomes wrong when a trim removes entries that the group has not
// read. With Rules.ExactGroupLag, the group's next read corrects the count.
type streamCounters struct {
	added, length int64
	first, last   string
	gap           string // the highest deleted ID, or "" if it is below the first entry
}

func countersOf(d *keyspace.Dict) streamCounters {
	s := streamCounters{added: int64(d.Added), length: int64(d.Len())}
	if s.last = redis.StreamIDOf(d.Head).Member(); d.Len() > 0 {
		if s.first, _ = d.At(0); d.MaxDeleted >= s.first {
			s.gap = d.MaxDeleted
		}
	}
	return s
}

// staysValid reports whether read, a consumer group's count of read entries, is still usable at the
// position id. The count must be known, and the stream's last gap (a deleted entry) must lie before
// id.
func (s *streamCounters) staysValid(read int64, id string) bool {
	return read != keyspace.UnknownRead && s.gap < id
}

// addedUpTo returns how many entries were ever added to the stream up to and including id. It
// returns keyspace.UnknownRead if the counters do not determine that number.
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

// replyField adds the key of a map entry to the reply. It returns c, so that the caller can add the
// value.
func replyField(c *checked.Call, name string) *checked.Call {
	c.ReplyString(name)
	return c
}

func replyPosition(c *checked.Call, g *keyspace.Group, s *streamCounters) {
	replyField(c, "last-delivered-id").ReplyID(g.LastID)
	read := g.Read
	replyField(c, "entries-read")
	if read == keyspace.UnknownRead {
		c.ReplyNull()
	} else {
		c.ReplyInt64(read)
	}
	if s.added == 0 || !s.staysValid(read, g.LastID) {
		read = s.addedUpTo(g.LastID)
	}
	// The lag is normally the count of added entries minus the count of read entries. Clients can
	// overwrite these counts with XSETID and ENTRIESREAD. With Rules.ExactGroupLag, a group whose
	// position is at either end of the stream reports its real number of unread entries instead.
	isAtAnEnd := s.length == 0 || g.LastID < s.first || g.LastID >= s.last
	replyField(c, "lag")
	if read == keyspace.UnknownRead {
		c.ReplyNull()
	} else if c.Rules().ExactGroupLag && isAtAnEnd {
		c.ReplyInteger(g.Waiting())
	} else {
		c.ReplyInt64(s.added - read)
	}
}

func existingStream(c *checked.Call, key []byte) (*keyspace.Dict, streamCounters) {
	d := c.Dict(keyspace.Stream, key)
	c.RejectIf(!d.Exists(), redis.ErrNoSuchKey)
	return d, countersOf(d)
}

func xinfoGroups(c *checked.Call, a [][]byte) {
	d, counters := existingStream(c, a[0])
	c.ReplyArray(d.GroupCount())
	for g := range d.Groups("") {
		c.PaySteps(checked.ListSteps)
		c.ReplyMap(6)
		replyField(c, "name").ReplyString(g.Name)
		replyField(c, "consumers").ReplyInteger(g.ConsumerCount())
		replyField(c, "pending").ReplyInteger(g.PendingCount())
		replyPosition(c, g, &counters)
	}
}

func xinfoConsumers(c *checked.Call, a [][]byte) {
	g := groupOfStream(c, a, redis.ErrNoSuchKey)
	c.ReplyArray(g.ConsumerCount())
	for name, consumer := range g.Consumers() {
		c.PaySteps(checked.ListSteps)
		c.ReplyMap(3)
		replyField(c, "name").ReplyString(name)
		replyField(c, "pending").ReplyInteger(consumer.PendingCount())
		replyField(c, "idle").ReplyInt64(c.IdleSince(consumer.SeenAt))
	}
}

// xinfoStream runs XINFO STREAM key [FULL [COUNT count]].
func xinfoStream(c *checked.Call, a [][]byte) {
	d, counters := existingStream(c, a[0])
	full, count := len(a) > 1, 10
	rejectSubcommandIf(c, full && !redis.Is(a[1], "full"))
	rejectSubcommandIf(c, len(a) > 2 && (len(a) != 4 || !redis.Is(a[2], "count")))
	if len(a) == 4 {
		if n := c.Integer(a[3]); n == 0 {
			count = math.MaxInt
		} else if n > 0 {
			count = int(min(n, math.MaxInt))
		}
	}
	if full {
		c.ReplyMap(9)
	} else {
		c.ReplyMap(10)
	}
	// Clients require the fields that describe Redis's radix tree. This store has no such tree, so
	// derive the fields from the stream's length.
	blocks := (d.Len() + redis.BlockEntries - 1) / redis.BlockEntries
	replyField(c, "length").ReplyInteger(d.Len())
	replyField(c, "radix-tree-keys").ReplyInteger(blocks)
	replyField(c, "radix-tree-nodes").ReplyInteger(blocks + 1)
	replyField(c, "last-generated-id").ReplyID(d.Head)
	replyField(c, "max-deleted-entry-id").ReplyID(d.MaxDeleted)
	replyField(c, "entries-added").ReplyInt64(counters.added)
	replyField(c, "recorded-first-entry-id").ReplyID(counters.first)
	if full {
		replyStreamContent(c, d, &counters, count)
		return
	}
	replyField(c, "groups").ReplyInteger(d.GroupCount())
	for i, name := range []string{"first-entry", "last-entry"} {
		replyField(c, name)
		if d.Len() == 0 {
			c.ReplyNull()
		} else {
			c.ReplyEntry(d.At(i * (d.Len() - 1)))
		}
	}
}

func replyStreamContent(c *checked.Call, d *keyspace.Dict, counters *streamCounters, count int) {
	replyField(c, "entries").ReplyArray(min(count, d.Len()))
	redis.Walk(d, redis.Ranks{From: 0, To: min(count, d.Len())}, false, func(id, entry string) bool {
		c.PaySteps(checked.ListSteps)
		c.ReplyEntry(id, entry)
		return true
	})
	replyField(c, "groups").ReplyArray(d.GroupCount())
	for g := range d.Groups("") {
		c.PaySteps(checked.ListSteps)
		c.ReplyMap(7)
		replyField(c, "name").ReplyString(g.Name)
		replyPosition(c, g, counters)
		replyField(c, "pel-count").ReplyInteger(g.PendingCount())
		replyPending(replyField(c, "pending"), g.PendingFrom(""),
			min(count, g.PendingCount()), true, c.UnixMsAt)
		replyField(c, "consumers").ReplyArray(g.ConsumerCount())
		for name, consumer := range g.Consumers() {
			c.PaySteps(checked.ListSteps)
			c.ReplyMap(4)
			replyField(c, "name").ReplyString(name)
			replyField(c, "seen-time").ReplyInt64(c.UnixMsAt(consumer.SeenAt))
			replyField(c, "pel-count").ReplyInteger(consumer.PendingCount())
			replyPending(replyField(c, "pending"), g.PendingOf(consumer, ""),
				min(count, consumer.PendingCount()), false, c.UnixMsAt)
		}
	}
}

// replyPending replies with the first count pending entries, and includes their consumers if owners
// is set. convert turns the log time of an entry's last delivery into the number to report.
func replyPending(
	c *checked.Call, all pendingEntries, count int, owners bool, convert func(int64) int64,
) {
	c.ReplyArray(count)
	if count == 0 {
		return
	}
	for id, p := range all {
		c.PaySteps(checked.ListSteps)
		if owners {
			c.ReplyArray(4)
			c.ReplyID(id)
			c.ReplyString(p.Consumer)
		} else {
			c.ReplyArray(3)
			c.ReplyID(id)
		}
		c.ReplyInt64(convert(p.DeliveredAt))
		c.ReplyInt64(int64(p.Deliveries))
		count--
		if count == 0 {
			return
		}
	}
}

// xpending runs XPENDING key group [[IDLE ms] start end count [consumer]].
func xpending(c *checked.Call, a [][]byte) {
	o, minIdle := a[2:], int64(0)
	if len(o) == 0 {
		replyPendingSummary(c, existingGroup(c, a))
		return
	}
	c.RejectIf(len(o) < 3 || len(o) > 6, redis.ErrSyntax)
	if redis.Is(o[0], "idle") {
		minIdle, o = c.Integer(o[1]), o[2:]
		c.RejectIf(len(o) < 3, redis.ErrSyntax)
	}
	limit := c.Integer(o[2])
	from := c.StreamIDBound(o[0], false).Member()
	to := c.StreamIDBound(o[1], true).Member()
	g := existingGroup(c, a)
	all := g.PendingFrom(from)
	if len(o) > 3 {
		consumer, _ := g.Consumer(string(o[3]))
		all = g.PendingOf(consumer, from)
	}
	matching := func(yield func(string, keyspace.Pending) bool) {
		for id, p := range all {
			c.PaySteps(checked.ListSteps)
			if id > to || c.IdleSince(p.DeliveredAt) >= minIdle && !yield(id, p) {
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
	replyPending(c, matching, count, true, c.IdleSince)
}

func replyPendingSummary(c *checked.Call, g checked.Group) {
	c.PaySteps(g.ConsumerCount() * checked.ListSteps)
	c.ReplyArray(4)
	c.ReplyInteger(g.PendingCount())
	if g.PendingCount() == 0 {
		c.ReplyNull()
		c.ReplyNull()
		c.ReplyNullArray()
		return
	}
	c.ReplyID(g.PendingAt(0))
	c.ReplyID(g.PendingAt(g.PendingCount() - 1))
	owners := 0
	for _, consumer := range g.Consumers() {
		owners += min(consumer.PendingCount(), 1)
	}
	c.ReplyArray(owners)
	for name, consumer := range g.Consumers() {
		if consumer.PendingCount() > 0 {
			c.ReplyArray(2)
			replyField(c, name).ReplyString(strconv.Itoa(consumer.PendingCount()))
		}
	}
}
