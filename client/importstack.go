package client

import (
	"bytes"
	"encoding/binary"
)

const (
	// importDetailsSince is the cluster version from which a batch can have failures and pauses.
	importDetailsSince = 6

	maxImportedErrorBytes = 1024
	failureFollows        = 0x80 // in the byte of an item's end
)

func (p *importParser) parseStack(f jsonFields) {
	if p.choice("transient", f.get("transient"), "false", "true") {
		p.part.mark = markTransient
	}
	if p.choice("paused", f.get("paused"), "false", "true") {
		p.requireDetails()
		if p.part.mark = markPaused; p.part.database != 0 {
			p.failf("only database 0 can have a paused stack")
		}
	}
	items, delayed := f.get("items"), f.get("delayed")
	if items == nil && delayed != nil {
		items = rawJSON("[]")
	}
	all := p.array("items", items)
	deliveries, failures := p.column(f, "deliveries", "number", all),
		p.column(f, "failures", "object or null", all)
	for item := range all.all {
		p.addItem(item, deliveries.next(), failures.next(), 0, false)
	}
	if delayed != nil {
		p.parseDelayed(delayed)
	}
}

// column returns the values of an optional array that has one for each item.
func (p *importParser) column(f jsonFields, name, kind string, items jsonSequence) jsonSequence {
	if f.get(name) == nil {
		return nil
	}
	values := p.array(name, f.get(name))
	for rest := values; ; {
		if item, value := items.next(), rest.next(); item == nil || value == nil {
			if item != nil || value != nil {
				p.failf("%s must have one %s for each of items", name, kind)
			}
			return values
		}
	}
}

func (p *importParser) parseDelayed(delayed rawJSON) {
	var d jsonFields
	for item := range p.array("delayed", delayed).all {
		d = p.object(d[:0], "each of delayed", item)
		p.only(d, "delayed item", "value", "delay_ms", "at", "end", "deliveries", "failure")
		if d.get("delay_ms") == nil && d.get("at") == nil {
			p.mismatch("delay_ms", nil, "a positive integer")
		} else if p.part.database != 0 {
			p.failf("only database 0 can have delayed items")
		}
		delayMs := p.number("delay_ms", d.get("delay_ms"), 1, maxNumber)
		bottom := p.choice("end", d.get("end"), "top", "bottom")
		p.addItem(d.get("value"), d.get("deliveries"), d.get("failure"), max(delayMs, 1), bottom)
		p.part.dueAt = binary.AppendUvarint(p.part.dueAt, p.absoluteTime("at", d.get("at"), delayMs))
	}
}

func (p *importParser) addItem(value, deliveries, failure rawJSON, delayMs uint64, bottom bool) {
	var member []byte
	failed := failure != nil && !failure.is('n')
	if n := p.number("deliveries", deliveries, 0, maxNumber); n > 0 || delayMs > 0 || failed {
		member = appendBool(binary.AppendUvarint(binary.AppendUvarint(nil, n), delayMs), bottom)
	}
	if failed {
		member[len(member)-1] |= failureFollows
		member = p.appendFailure(member, failure)
	}
	p.add(member, p.value("an item's value", value))
}

func (p *importParser) appendFailure(dst []byte, failure rawJSON) []byte {
	p.requireDetails()
	f := p.object(nil, "a failure", failure)
	p.only(f, "failure", "error", "failed_at", "deliveries")
	var text []byte
	if v := f.get("error"); v != nil {
		text = p.plainText("error", v)
	}
	dst = appendBytes(dst, bytes.ToValidUTF8(text[:min(len(text), maxImportedErrorBytes)], nil))
	dst = binary.AppendUvarint(dst, p.absoluteTime("failed_at", f.get("failed_at"), 0))
	return binary.AppendUvarint(dst, p.number("deliveries", f.get("deliveries"), 0, maxNumber))
}

func (p *importParser) requireDetails() {
	if p.limits.noDetails {
		p.failf("failures and pauses need cluster version %d: finish the cluster's upgrade, or export "+
			"without --details", importDetailsSince)
	}
}
