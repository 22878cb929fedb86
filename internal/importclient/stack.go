package importclient

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
)

const (
	// These are the store's limits.
	maxImportedErrorBytes = 1024
	maxUniqueBytes        = 256
	maxGroupBytes         = 256
	maxQueueLimit         = 1_000_000
	maxRatePeriod         = 24 * time.Hour

	// An encoded item has one byte for the end of the stack at which it enters (top or bottom). These
	// flags use the high bits of that byte.
	failureFollows = 0x80
	uniqueFollows  = 0x40
	isKeptName     = 0x20 // the element is a kept name, and not an item
	groupFollows   = 0x10
)

func (p *importParser) parseStack(f jsonFields) {
	if p.choice("transient", f.get("transient"), "false", "true") {
		p.part.mark = markTransient
	}
	if p.choice("paused", f.get("paused"), "false", "true") {
		if p.part.mark = markPaused; p.part.database != 0 {
			p.failf("only database 0 can have a paused stack")
		}
	}
	if limit := f.get("limit"); limit != nil && !limit.is('n') {
		p.parseLimit(limit)
	}
	items, delayed := f.get("items"), f.get("delayed")
	kept := f.get("kept")
	if items == nil && (delayed != nil || kept != nil) {
		items = rawJSON("[]")
	}
	all := p.array("items", items)
	deliveries, failures := p.column(f, "deliveries", "number", all),
		p.column(f, "failures", "object or null", all)
	names := p.column(f, "unique", "object or null", all)
	groups := p.column(f, "groups", "object or null", all)
	for item := range all.all {
		group := groups.next()
		if p.isParked(group) {
			p.failf("a parked job belongs in delayed, and not in items")
		}
		p.addItem(item, deliveries.next(), failures.next(), names.next(), group, 0, false)
	}
	if delayed != nil {
		p.parseDelayed(delayed)
	}
	if kept != nil {
		p.parseKept(kept)
	}
}

// parseLimit parses the limit of a stack, and encodes it into p.part.head.
func (p *importParser) parseLimit(limit rawJSON) {
	f := p.object(nil, "limit", limit)
	p.only(f, "limit", "concurrency", "rate", "per_ms")
	concurrency := p.number("concurrency", f.get("concurrency"), 0, maxQueueLimit)
	rate := p.number("rate", f.get("rate"), 0, maxQueueLimit)
	perMs := p.number("per_ms", f.get("per_ms"), 0, uint64(maxRatePeriod.Milliseconds()))
	switch {
	case (rate == 0) != (perMs == 0):
		p.failf("a limit needs both rate and per_ms, or neither")
	case concurrency == 0 && rate == 0:
		return
	case p.part.database != 0:
		p.failf("only database 0 can have a stack with a limit")
	}
	p.part.head = binary.AppendUvarint(nil, concurrency)
	p.part.head = binary.AppendUvarint(p.part.head, rate)
	p.part.head = binary.AppendUvarint(p.part.head, perMs)
}

// column returns the elements of the optional array f[name]. That array runs parallel to items, and
// must have the same length.
func (p *importParser) column(f jsonFields, name, kind string, items rawJSON) *jsonSequence {
	if f.get(name) == nil {
		return nil
	}
	values := p.array(name, f.get(name))
	if values.length() != items.length() {
		p.failf("%s must have one %s for each of items", name, kind)
	}
	return values.content()
}

func (p *importParser) parseDelayed(delayed rawJSON) {
	var d jsonFields
	for item := range p.array("delayed", delayed).all {
		d = p.object(d[:0], "each of delayed", item)
		p.only(d, "delayed item", "value", "delay_ms", "at", "end", "deliveries", "failure", "unique",
			"group")
		if p.isParked(d.get("group")) { // a parked job has no due time, and enters at the top
			p.only(d, "parked job", "value", "deliveries", "failure", "unique", "group")
			p.addItem(d.get("value"), d.get("deliveries"), d.get("failure"), d.get("unique"),
				d.get("group"), 0, false)
			continue
		}
		if d.get("delay_ms") == nil && d.get("at") == nil {
			p.mismatch("delay_ms", nil, "a positive integer")
		} else if p.part.database != 0 {
			p.failf("only database 0 can have delayed items")
		}
		delayMs := p.number("delay_ms", d.get("delay_ms"), 1, maxNumber)
		bottom := p.choice("end", d.get("end"), "top", "bottom")
		p.addItem(d.get("value"), d.get("deliveries"), d.get("failure"), d.get("unique"),
			d.get("group"), max(delayMs, 1), bottom)
		p.part.dueAt = binary.AppendUvarint(p.part.dueAt, p.absoluteTime("at", d.get("at"), delayMs))
	}
}

func (p *importParser) addItem(
	value, deliveries, failure, unique, group rawJSON, delayMs uint64, bottom bool,
) {
	var member []byte
	failed := failure != nil && !failure.is('n')
	named := unique != nil && !unique.is('n')
	grouped := group != nil && !group.is('n')
	n := p.number("deliveries", deliveries, 0, maxNumber)
	if n > 0 || delayMs > 0 || failed || named || grouped {
		member = codec.AppendBool(binary.AppendUvarint(binary.AppendUvarint(nil, n), delayMs), bottom)
	}
	end := len(member) - 1
	if failed {
		member[end] |= failureFollows
		member = p.appendFailure(member, failure)
	}
	if named {
		member[end] |= uniqueFollows
		f := p.object(nil, "unique", unique)
		p.only(f, "unique name", "name", "keep")
		member = p.appendUnique(member, f, "keep")
	}
	if grouped {
		member[end] |= groupFollows
		member = p.appendGroup(member, group)
	}
	p.add(member, p.value("an item's value", value))
}

// isParked reports whether a job's "group" object, which may be missing or null, marks the job as
// parked.
func (p *importParser) isParked(group rawJSON) bool {
	return group != nil && !group.is('n') &&
		p.choice("parked", p.object(nil, "group", group).get("parked"), "false", "true")
}

// appendGroup appends the name and the concurrency of a job group, and then whether the job is a
// retry and whether it is parked.
func (p *importParser) appendGroup(dst []byte, group rawJSON) []byte {
	f := p.object(nil, "group", group)
	p.only(f, "group", "name", "concurrency", "retry", "parked")
	name := p.plainText("a group's name", f.get("name"))
	switch {
	case p.part.database != 0:
		p.failf("only database 0 can have jobs with a group")
	case len(name) == 0 || len(name) > maxGroupBytes:
		p.failf("a group's name has %d bytes; it must have 1 to %d", len(name), maxGroupBytes)
	}
	dst = codec.AppendBytes(dst, name)
	dst = binary.AppendUvarint(dst, p.number("concurrency", f.get("concurrency"), 0, maxQueueLimit))
	dst = codec.AppendBool(dst, p.choice("retry", f.get("retry"), "false", "true"))
	return codec.AppendBool(dst, p.isParked(group))
}

// parseKept adds the kept names of a stack. Each is encoded like a delayed item without a value.
func (p *importParser) parseKept(kept rawJSON) {
	var f jsonFields
	for name := range p.array("kept", kept).all {
		f = p.object(f[:0], "each of kept", name)
		p.only(f, "kept name", "name", "ttl_ms", "expires_at", "done", "deliveries")
		if f.get("ttl_ms") == nil && f.get("expires_at") == nil {
			p.mismatch("ttl_ms", nil, "a positive integer")
		} else if p.part.database != 0 {
			p.failf("only database 0 can have kept names")
		}
		ttlMs := p.number("ttl_ms", f.get("ttl_ms"), 1, maxNumber)
		expiresAt := p.absoluteTime("expires_at", f.get("expires_at"), ttlMs)
		member := binary.AppendUvarint(nil, p.number("deliveries", f.get("deliveries"), 0, maxNumber))
		member = binary.AppendUvarint(member, max(ttlMs, 1))
		member = append(member, uniqueFollows|isKeptName)
		p.add(p.appendUnique(member, f, "done"), nil)
		p.part.dueAt = binary.AppendUvarint(p.part.dueAt, expiresAt)
	}
}

// appendUnique appends a unique name and a boolean to dst. It takes the name from f's field "name",
// and the boolean from the field that flag names.
func (p *importParser) appendUnique(dst []byte, f jsonFields, flag string) []byte {
	name := p.plainText("a unique name", f.get("name"))
	if len(name) == 0 || len(name) > maxUniqueBytes {
		p.failf("a unique name has %d bytes; it must have 1 to %d", len(name), maxUniqueBytes)
	}
	dst = codec.AppendBytes(dst, name)
	return codec.AppendBool(dst, p.choice(flag, f.get(flag), "false", "true"))
}

func (p *importParser) appendFailure(dst []byte, failure rawJSON) []byte {
	f := p.object(nil, "a failure", failure)
	p.only(f, "failure", "error", "failed_at", "deliveries")
	var text []byte
	if v := f.get("error"); v != nil {
		text = p.plainText("error", v)
	}
	dst = codec.AppendBytes(dst, bytes.ToValidUTF8(text[:min(len(text), maxImportedErrorBytes)], nil))
	dst = binary.AppendUvarint(dst, p.absoluteTime("failed_at", f.get("failed_at"), 0))
	return binary.AppendUvarint(dst, p.number("deliveries", f.get("deliveries"), 0, maxNumber))
}
