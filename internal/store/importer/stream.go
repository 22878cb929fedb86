package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// streamHead is the decoded head of a stream's part: the metadata of the stream. An empty ID means
// 0-0. All fields but lastID need at least cluster version api.GroupsSince.
type streamHead struct {
	lastID, maxDeleted string
	added              uint64

	// In a part with groupMark, these describe a consumer group: its name, its last delivered ID, and
	// one more than its count of read entries. The part's elements are the group's consumers and
	// pending entries.
	group, delivered string
	readPlusOne      uint64 // 0 if the count is unknown

	backlogs []byte // set only in a part with backlogMark; see part.backlogs
}

func (p *part) streamHead() (h streamHead, valid bool) {
	isID := func(id string) bool { return id == "" || len(id) == streamIDBytes }
	if len(p.head) <= streamIDBytes {
		h.lastID = string(p.head)
		return h, isID(h.lastID) && p.mark != groupMark && p.mark != backlogMark
	}
	d := codec.NewDecoder(p.head[streamIDBytes:])
	h = streamHead{lastID: string(p.head[:streamIDBytes]), added: d.Uvarint(), maxDeleted: d.String()}
	if p.mark == groupMark {
		h.group, h.delivered, h.readPlusOne = d.String(), d.String(), d.Uvarint()
	} else if p.mark == backlogMark {
		h.backlogs = d.Bytes()
	}
	return h, d.End() == nil && isID(h.maxDeleted) && isID(h.delivered) && h.added <= maxNumber &&
		h.readPlusOne <= maxNumber+1 && len(h.group) <= keyspace.MaxNameBytes
}

// delivery is the decoded value of an element in a consumer group's part. The element's member is
// the ID of a pending entry, or is empty if the element describes the consumer itself.
type delivery struct {
	consumer      string
	idleMs, count uint64
}

func readDelivery(value []byte) (v delivery, valid bool) {
	d := codec.NewDecoder(value)
	v = delivery{d.String(), d.Uvarint(), d.Uvarint()}
	return v, d.End() == nil && max(v.idleMs, v.count) <= maxNumber
}

func isEntryID(member []byte) bool {
	return len(member) == streamIDBytes && redis.StreamIDOf(member) != redis.StreamID{}
}

// storeStream adds the part's entries to the named stream. If the part has groupMark, it instead
// adds a consumer group, with its consumers and pending entries. It skips the elements that the
// stream already has.
func (p *part) storeStream(x *execution.Execution, name string) {
	d := x.Dict(p.of, name)
	defer d.Save()
	h, _ := p.streamHead()
	d.Head, d.MaxDeleted = max(d.Head, h.lastID), max(d.MaxDeleted, h.maxDeleted)
	if d.Added = max(d.Added, h.added); p.mark == groupMark {
		p.storeGroup(&d, &h, int64(x.Now), x.Rules)
		return
	}
	for member, value := range p.elements {
		id := string(member)
		if d.Has(id) {
			continue
		}
		if h.added == 0 && d.Added > uint64(d.Len()) && d.Rank(id, "") == d.Len() {
			d.Added++ // like XADD, so that the lag of the stream's groups counts the entry
		}
		d.Set(id, string(value))
		d.Head = max(d.Head, id)
		x.Offer(name, 1)
	}
}

func (p *part) storeGroup(d *keyspace.Dict, h *streamHead, now int64, r *rules.Rules) {
	g, found := d.Group(h.group)
	if !found {
		g.LastID, g.Read = h.delivered, int64(h.readPlusOne)-1
	}
	for id, value := range p.elements {
		v, _ := readDelivery(value)
		kept, _ := g.Pending(string(id))
		switch at := now - int64(v.idleMs); {
		// storeBacklogs has made this entry pending for importConsumer. Reassign it to the consumer that
		// owned it in the input. The entry keeps its long idle time, so workers can still claim it at
		// once.
		case isUnclaimed(kept, r):
			if _, found := g.Consumer(v.consumer); !found {
				g.SetConsumer(v.consumer, at)
			}
			kept.Consumer = v.consumer
			kept.Deliveries = v.count
			g.SetPending(string(id), kept)
		case groupHas(g, id, value):
		case len(id) == 0:
			g.SetConsumer(v.consumer, at)
		default:
			g.SetPending(string(id),
				keyspace.Pending{Consumer: v.consumer, DeliveredAt: at, Deliveries: v.count})
		}
	}
	g.Save()
}

// groupHas reports whether consumer group g already has the consumer or the pending entry that an
// element describes.
func groupHas(g *keyspace.Group, id, value []byte) (found bool) {
	if len(id) > 0 {
		_, found = g.Pending(string(id))
	} else {
		v, _ := readDelivery(value)
		_, found = g.Consumer(v.consumer)
	}
	return found
}

// groupDiffers reports whether the part's consumer group exists in stream d at another position, or
// has one of the part's pending entries assigned to another consumer.
func (p *part) groupDiffers(d keyspace.Dict, r *rules.Rules) bool {
	h, _ := p.streamHead()
	g, found := d.Group(h.group)
	for id, value := range p.elements {
		v, _ := readDelivery(value)
		kept, found := g.Pending(string(id))
		if found && kept.Consumer != v.consumer && !isUnclaimed(kept, r) {
			return true
		}
	}
	return found && redis.StreamIDOf(g.LastID) != redis.StreamIDOf(h.delivered)
}
