package redis

import (
	"cmp"
	"math"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// groupRead is XREADGROUP GROUP group consumer [COUNT count] [BLOCK ms] [NOACK] STREAMS key… id…
type groupRead struct {
	group, consumer []byte
	count           uint64 // 0: all
	waitMs          int64
	noAck           bool
	keys, ids       [][]byte // empty after an error
}

func parseGroupRead(p *parser, a [][]byte) (r groupRead) {
	hasGroup := false
	for p.Err == nil && (len(a) < 2 || !Is(a[0], "streams")) {
		switch {
		case len(a) > 1 && Is(a[0], "count"):
			r.count, a = uint64(max(p.Integer(a[1]), 0)), a[2:]
		case len(a) > 1 && Is(a[0], "block"):
			r.waitMs, a = p.timeoutMs(a[1]), a[2:]
		case len(a) > 2 && Is(a[0], "group"):
			r.group = a[1]
			r.consumer = a[2]
			hasGroup = true
			a = a[3:]
		case len(a) > 0 && Is(a[0], "noack"):
			r.noAck, a = true, a[1:]
		default:
			p.Fail(ErrSyntax)
		}
	}
	switch streams := len(a) / 2; {
	case p.Err != nil || len(a)%2 == 0:
		p.Fail(errUnbalanced)
	case !hasGroup:
		p.Fail(ReplyError("ERR Missing GROUP option for XREADGROUP"))
	case streams > MaxStreams:
		p.Fail(errManyStreams)
	default:
		r.keys, r.ids = a[1:1+streams], a[1+streams:]
	}
	return r
}

func groupReadKeys(a [][]byte) [][]byte { return parseGroupRead(new(parser), a).keys }

func groupReadWait(p *Plan, a [][]byte) (ms int64) {
	if ms = parseGroupRead(&p.parser, a[1:]).waitMs; ms != 0 && p.script != nil {
		p.Err = blockInScript(a[0])
	}
	return ms
}

// readAfter returns the ID after which a consumer reads its history, or maxStreamID if it reads new
// entries.
func readAfter(p *parser, id []byte) StreamID {
	if Is(id, ">") {
		return maxStreamID
	} else if Is(id, "$") {
		p.Fail(ReplyError("ERR The $ ID is meaningless in the context of XREADGROUP: you want to read " +
			"the history of this consumer by specifying a proper ID, or use the > ID to get new " +
			"messages. The $ ID would just return an empty result set."))
	}
	return p.streamID(id, 0)
}

func xreadgroup(c *call, a [][]byte) {
	r := parseGroupRead(&c.parser, a)
	d, name := delivery{c: c, consumer: storedName(c, r.consumer)}, storedName(c, r.group)
	for i, key := range r.keys {
		if !c.group(key, name).exists {
			c.Fail(noKeyOrGroup(key, r.group) + " in XREADGROUP with GROUP option")
		}
		readAfter(&c.parser, r.ids[i])
	}
	c.check(execution.OK)
	d.hasCount = r.count > 0
	count, streams := cmp.Or(r.count, math.MaxUint64), 0
	setStreams := c.replyHeader(c.replyNestedMap)
	for i := 0; i < len(r.keys) && !d.full; i++ {
		d.begin(c.group(r.keys[i], name))
		if after := readAfter(&c.parser, r.ids[i]); after != maxStreamID || d.g.Waiting() > 0 {
			c.replyNestedKey(string(r.keys[i]))
			setEntries, before := c.replyHeader(c.replyArray), d.entries
			streams++
			if after == maxStreamID {
				d.readNew(min(count, c.maxNewEntries()), r.noAck)
			} else {
				d.readHistory(after, count)
			}
			setEntries(d.entries - before)
		}
		d.end()
	}
	setStreams(streams)
	if streams == 0 {
		c.discardReply()
		c.replyNullArray()
	}
}

// refreshMs is how long a consumer may look idle although it polls.
const refreshMs = 5000

// delivery gives the entries of one group after another to a consumer.
type delivery struct {
	c        *call
	consumer string
	hasCount bool // the command has a COUNT, so it may take fewer entries
	entries  int  // so far
	full     bool // a limit allows no more

	g       group
	changed bool // the group must be saved
	seen    bool // the consumer must be created or refreshed
}

func (d *delivery) begin(g group) {
	consumer, found := g.Consumer(d.consumer)
	d.g = g
	d.changed = false
	d.seen = found && d.c.idleSince(consumer.SeenAt) >= refreshMs
}

// admit pays for one more entry, and reports whether the command may go on.
func (d *delivery) admit(entry string) bool {
	if d.full = !d.c.mayDeliver(d.consumer, entry, d.entries, d.hasCount); !d.full {
		d.entries, d.changed = d.entries+1, true
	}
	return !d.full
}

func (d *delivery) assign(id string, at int64, deliveries uint64) {
	d.g.SetPending(id, keyspace.Pending{Consumer: d.consumer, DeliveredAt: at, Deliveries: deliveries})
}

func (d *delivery) end() {
	if d.seen {
		d.c.endPoll()
		d.g.SetConsumer(d.consumer, d.c.logTime())
	}
	if d.seen || d.changed {
		d.c.saveGroup(d.g)
	}
}

func (d *delivery) readNew(count uint64, noAck bool) {
	g, counters := d.g, countersOf(d.g.stream)
	unread := ranks{g.stream.Len() - g.Waiting(), g.stream.Len()}
	walk(g.stream, unread.page(0, count, false), false, func(id, entry string) bool {
		if !d.admit(entry) {
			return false
		}
		if g.LastID, d.seen = id, true; counters.staysValid(g.Read, id) {
			g.Read++
		} else {
			g.Read = counters.addedUpTo(id)
		}
		d.c.replyEntry(id, entry)
		if !noAck {
			d.assign(id, d.c.logTime(), 1)
		}
		return true
	})
	if d.changed && g.Read != keyspace.UnknownRead && d.c.rules().ExactGroupLag {
		g.Read = counters.added - int64(g.Waiting()) // with the entries that were trimmed unread
	}
}

func (d *delivery) readHistory(after StreamID, count uint64) {
	for from := after.next().Member(); count > 0; count-- {
		consumer, found := d.g.Consumer(d.consumer)
		id, p := firstPending(d.g.PendingOf(consumer, from))
		d.seen = d.seen || !found || id != ""
		entry, exists := d.g.stream.Get(id)
		if id == "" || !d.admit(entry) {
			return
		}
		if from = id + "\x00"; exists {
			d.c.replyEntry(id, entry)
			d.assign(id, d.c.logTime(), p.Deliveries+1)
		} else {
			d.c.replyArray(2)
			d.c.replyID(id)
			d.c.replyNullArray()
		}
	}
}
