package importclient

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
)

const streamIDBytes = 16

func (p *importParser) parseStream(f jsonFields) {
	if last := f.get("last_id"); last != nil {
		p.part.head = p.streamID("last_id", last)
	}
	group := f.get("group")
	if group != nil || f.get("entries_added") != nil || f.get("max_deleted_id") != nil {
		p.parseCounts(f)
	}
	switch {
	case group == nil && (f.get("consumers") != nil || f.get("pending") != nil):
		p.mismatch("group", nil, `an object such as {"name":"workers","last_id":"0-0"}`)
	case group == nil:
		p.parseEntries(f.get("entries"))
	default:
		if entries := f.get("entries"); entries != nil {
			p.parseEntries(entries)
			p.flush()
		}
		p.parseGroup(p.object(nil, "group", group))
		p.parseConsumers(f.get("consumers"))
		p.parsePending(f.get("pending"))
	}
}

func (p *importParser) parseEntries(entries rawJSON) {
	var e jsonFields
	for entry := range p.array("entries", entries).all {
		e = p.object(e[:0], "each of entries", entry)
		p.only(e, "stream entry", "id", "fields")
		id, count, values := p.streamID("id", e.get("id")), uint64(0), []byte(nil)
		p.pairs("fields", e.get("fields"), func(name, value rawJSON) {
			values = codec.AppendBytes(values, p.value("a field", name))
			values, count = codec.AppendBytes(values, p.value("a field's value", value)), count+2
		})
		if id == nil || count == 0 {
			p.failf("a stream entry must have an ID above 0-0, and at least one field")
		}
		p.add(id, append(binary.AppendUvarint(nil, count), values...))
	}
}

// parseCounts appends a stream's counts to the part's head.
func (p *importParser) parseCounts(f jsonFields) {
	head, maxDeleted := make([]byte, streamIDBytes), []byte(nil)
	copy(head, p.part.head)
	if v := f.get("max_deleted_id"); v != nil {
		maxDeleted = p.streamID("max_deleted_id", v)
	}
	head = binary.AppendUvarint(head, p.number("entries_added", f.get("entries_added"), 0, maxNumber))
	p.part.head = codec.AppendBytes(head, maxDeleted)
}

// parseGroup appends a consumer group to the part's head.
func (p *importParser) parseGroup(g jsonFields) {
	p.only(g, "group", "name", "last_id", "entries_read")
	var readPlusOne uint64
	if v := g.get("entries_read"); v != nil {
		readPlusOne = p.number("entries_read", v, 0, maxNumber) + 1
	}
	head := codec.AppendBytes(p.part.head, p.shortName("the group's name", g.get("name")))
	head = codec.AppendBytes(head, p.streamID("the group's last_id", g.get("last_id")))
	p.part.head, p.part.mark = binary.AppendUvarint(head, readPlusOne), markGroup
}

// shortName is like text, but fails if the string is longer than maxNameBytes.
func (p *importParser) shortName(what string, v rawJSON) []byte {
	name := p.text(what, v)
	if len(name) > maxNameBytes {
		p.failf("%s has %d bytes; it must have at most %d", what, len(name), maxNameBytes)
	}
	return name
}

func (p *importParser) parseConsumers(all rawJSON) {
	if all == nil {
		return
	}
	var c jsonFields
	for consumer := range p.array("consumers", all).all {
		c = p.object(c[:0], "each of consumers", consumer)
		p.only(c, "consumer", "name", "idle_ms")
		p.addDelivery(nil, p.shortName("a consumer's name", c.get("name")), c)
	}
}

func (p *importParser) parsePending(all rawJSON) {
	if all == nil {
		return
	}
	var e jsonFields
	for entry := range p.array("pending", all).all {
		e = p.object(e[:0], "each of pending", entry)
		p.only(e, "pending entry", "id", "consumer", "idle_ms", "deliveries", "deleted")
		// "deleted" is only validated: the stream's entries determine whether an entry is deleted.
		p.choice("deleted", e.get("deleted"), "false", "true")
		id := p.streamID("id", e.get("id"))
		if id == nil {
			p.failf("a pending entry must have an ID above 0-0")
		}
		p.addDelivery(id, p.shortName("consumer", e.get("consumer")), e)
	}
}

// addDelivery adds a pending entry, or a consumer if id is nil.
func (p *importParser) addDelivery(id, consumer []byte, f jsonFields) {
	value := codec.AppendBytes(nil, consumer)
	for _, name := range [...]string{"idle_ms", "deliveries"} {
		value = binary.AppendUvarint(value, p.number(name, f.get(name), 0, maxNumber))
	}
	p.add(id, value)
}
