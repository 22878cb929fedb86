package handlers

import (
	"cmp"
	"math"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// groupRead holds the parsed arguments of XREADGROUP GROUP group consumer [COUNT count] [BLOCK ms]
// [NOACK] STREAMS key… id…
type groupRead struct {
	group, consumer []byte
	count           uint64 // 0 means no limit
	waitMs          int64
	noAck           bool
	keys, ids       [][]byte // empty after an error
}

func parseGroupRead(p *redis.Parser, a [][]byte) (r groupRead) {
	hasGroup := false
	for p.Err == nil && (len(a) < 2 || !redis.Is(a[0], "streams")) {
		switch {
		case len(a) > 1 && redis.Is(a[0], "count"):
			r.count, a = uint64(max(p.Integer(a[1]), 0)), a[2:]
		case len(a) > 1 && redis.Is(a[0], "block"):
			r.waitMs, a = p.TimeoutMs(a[1]), a[2:]
		case len(a) > 2 && redis.Is(a[0], "group"):
			r.group = a[1]
			r.consumer = a[2]
			hasGroup = true
			a = a[3:]
		case len(a) > 0 && redis.Is(a[0], "noack"):
			r.noAck, a = true, a[1:]
		default:
			p.Fail(redis.ErrSyntax)
		}
	}
	switch streams := len(a) / 2; {
	case p.Err != nil || len(a)%2 == 0:
		p.Fail(redis.ErrUnbalanced)
	case !hasGroup:
		p.Fail(redis.ReplyError("ERR Missing GROUP option for XREADGROUP"))
	case streams > redis.MaxStreams:
		p.Fail(redis.ErrManyStreams)
	default:
		r.keys, r.ids = a[1:1+streams], a[1+streams:]
	}
	return r
}

func groupReadKeys(a [][]byte) [][]byte { return parseGroupRead(new(redis.Parser), a).keys }

func groupReadWait(p *redis.Plan, a [][]byte) (ms int64) {
	if ms = parseGroupRead(&p.Parser, a[1:]).waitMs; ms != 0 && p.Script != nil {
		p.Err = redis.BlockInScript(a[0])
	}
	return ms
}

// readAfter parses an ID argument of XREADGROUP. It returns the ID after which the consumer rereads
// its own pending entries, or MaxStreamID for ">", which requests new entries.
func readAfter(p *redis.Parser, id []byte) redis.StreamID {
	if redis.Is(id, ">") {
		return redis.MaxStreamID
	} else if redis.Is(id, "$") {
		p.Fail(redis.ReplyError(
			"ERR The $ ID is meaningless in the context of XREADGROUP: you want to read " +
				"the history of this consumer by specifying a proper ID, or use the > ID to get new " +
				"messages. The $ ID would just return an empty result set."))
	}
	return p.StreamID(id, 0)
}

func xreadgroup(c *checked.Call, a [][]byte) {
	r := parseGroupRead(&c.Parser, a)
	d, name := delivery{c: c, consumer: storedName(c, r.consumer)}, storedName(c, r.group)
	for i, key := range r.keys {
		if !c.Group(key, name).Exists {
			c.Fail(noKeyOrGroup(key, r.group) + " in XREADGROUP with GROUP option")
		}
		readAfter(&c.Parser, r.ids[i])
	}
	c.Check(execution.OK)
	d.hasCount = r.count > 0
	count, streams := cmp.Or(r.count, math.MaxUint64), 0
	setStreams := c.ReplyHeader(c.ReplyNestedMap)
	for i := 0; i < len(r.keys) && !d.full; i++ {
		d.begin(c.Group(r.keys[i], name))
		if after := readAfter(&c.Parser, r.ids[i]); after != redis.MaxStreamID || d.g.Waiting() > 0 {
			c.ReplyNestedKey(string(r.keys[i]))
			setEntries, before := c.ReplyHeader(c.ReplyArray), d.entries
			streams++
			if after == redis.MaxStreamID {
				d.readNew(min(count, c.MaxNewEntries()), r.noAck)
			} else {
				d.readHistory(after, count)
			}
			setEntries(d.entries - before)
		}
		d.end()
	}
	setStreams(streams)
	if streams == 0 {
		c.DiscardReply()
		c.ReplyNullArray()
	}
}

// refreshMs bounds how stale the last-seen time of a polling consumer can get. A poll that delivers
// nothing updates that time only once it is refreshMs old. So a consumer that polls may appear idle
// for this long.
const refreshMs = 5000

// delivery holds the state of one command that delivers entries to a consumer. It works on one
// consumer group at a time, between calls of begin and end.
type delivery struct {
	c        *checked.Call
	consumer string
	hasCount bool // the command has a COUNT, which lets it stop early at a limit
	entries  int  // the number of entries delivered so far
	full     bool // a limit is reached, so no further entry is delivered

	g       checked.Group
	changed bool // the group must be saved
	seen    bool // end must create the consumer, or update its last-seen time
}

func (d *delivery) begin(g checked.Group) {
	consumer, found := g.Consumer(d.consumer)
	d.g = g
	d.changed = false
	d.seen = found && d.c.IdleSince(consumer.SeenAt) >= refreshMs
}

// admit charges for delivering one more entry, and counts it. It returns false if a limit is
// reached, and the caller must then not deliver the entry.
func (d *delivery) admit(entry string) bool {
	if d.full = !d.c.ChargeDelivery(d.consumer, entry, d.entries, d.hasCount); !d.full {
		d.entries, d.changed = d.entries+1, true
	}
	return !d.full
}

func (d *delivery) assign(id string, at int64, deliveries uint64) {
	d.g.SetPending(id, keyspace.Pending{Consumer: d.consumer, DeliveredAt: at, Deliveries: deliveries})
}

func (d *delivery) end() {
	if d.seen {
		d.c.RequireWrite()
		d.g.SetConsumer(d.consumer, d.c.LogTime())
	}
	if d.seen || d.changed {
		d.c.SaveGroup(d.g)
	}
}

func (d *delivery) readNew(count uint64, noAck bool) {
	g, counters := d.g, countersOf(d.g.Stream)
	unread := redis.Ranks{From: g.Stream.Len() - g.Waiting(), To: g.Stream.Len()}
	redis.Walk(g.Stream, unread.Page(0, count, false), false, func(id, entry string) bool {
		if !d.admit(entry) {
			return false
		}
		g.LastID, d.seen = id, true
		if counters.staysValid(g.Read, id) {
			g.Read++
		} else {
			g.Read = counters.addedUpTo(id)
		}
		d.c.ReplyEntry(id, entry)
		if !noAck {
			d.assign(id, d.c.LogTime(), 1)
		}
		return true
	})
	if d.changed && g.Read != keyspace.UnknownRead && d.c.Rules().ExactGroupLag {
		g.Read = counters.added - int64(g.Waiting()) // also counts entries that were trimmed unread
	}
}

func (d *delivery) readHistory(after redis.StreamID, count uint64) {
	for from := after.Next().Member(); count > 0; count-- {
		consumer, found := d.g.Consumer(d.consumer)
		id, p := firstPending(d.g.PendingOf(consumer, from))
		d.seen = d.seen || !found || id != ""
		entry, exists := d.g.Stream.Get(id)
		if id == "" || !d.admit(entry) {
			return
		}
		if from = id + "\x00"; exists {
			d.c.ReplyEntry(id, entry)
			d.assign(id, d.c.LogTime(), p.Deliveries+1)
		} else {
			d.c.ReplyArray(2)
			d.c.ReplyID(id)
			d.c.ReplyNullArray()
		}
	}
}
