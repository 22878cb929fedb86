package exact

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unsafe"
)

// A time.Time counts days and months by its time zone. Its own encoding has only the offset from
// UTC, and reads that as the zone of the machine if it fits there. So nodes in several zones would
// come to different times. Here an offset stays one. A state has the names of zones, too, behind
// the encoding of each time.

var timeType = reflect.TypeFor[time.Time]()

const local = "Local" // names the zone of the machine, for time.LoadLocation as well

// zoneOf is the name of a time's zone; "": it has no more than an offset.
func zoneOf(t time.Time) string {
	name := t.Location().String()
	switch {
	case t.Location() == time.Local:
		return local
	case strings.Contains(name, "/"):
		return name
	}
	return ""
}

// savedZone is the zone name that a snapshot has. A zone with transitions needs its name also if
// that has no slash, as CET has not. The name of a fixed zone is only a label: loading it would
// fail, or give another zone.
func (e *Encoder) savedZone(t time.Time) string {
	name := zoneOf(t)
	if !e.zoneRules || name == local || t.Location() == time.UTC {
		return name
	}
	if start, end := t.ZoneBounds(); name == "" && start.IsZero() && end.IsZero() {
		return ""
	}
	name = t.Location().String()
	zone, tried := e.zones[name]
	if !tried {
		zone, _ = time.LoadLocation(name) // nil: it is no name of the database
		if e.zones == nil {
			e.zones = map[string]*time.Location{}
		}
		e.zones[name] = zone
	}
	if zone == nil || name == local {
		return ""
	}
	_, offset := t.Zone()
	if _, loaded := t.In(zone).Zone(); loaded != offset {
		return ""
	}
	return name
}

// labelled precedes the name of a fixed zone, which is only a label.
const labelled = "="

// fixedZone is what the extended format has for a zone that cannot be loaded by its name.
func (e *Encoder) fixedZone(t time.Time) string {
	if label, _ := t.Zone(); e.extended && label != "" && t.Location() != time.UTC {
		return labelled + label
	}
	return ""
}

// ruleZone is zoneOf without the labels of fixed zones, which the legacy format does not keep.
func ruleZone(t time.Time) string {
	if start, end := t.ZoneBounds(); start.IsZero() && end.IsZero() && t.Location() != time.Local {
		return ""
	}
	return zoneOf(t)
}

func appendTime(dst []byte, t time.Time) []byte {
	all, err := t.AppendBinary(dst)
	if err != nil { // it cannot have an offset of one minute to the west
		all, _ = t.UTC().AppendBinary(dst)
	}
	return all
}

// cutZone takes the name of the zone from behind a time.
func cutZone(all []byte) (own []byte, zone string) {
	length := len(appendTime(nil, time.Time{}))
	if len(all) > 0 && all[0] > 1 {
		length++ // its offset has seconds
	}
	length = min(length, len(all))
	return all[:length], string(all[length:])
}

// utcOffset is the offset that stands for time.UTC in the encoding of a time.
const utcOffset = -60

// storedOffset returns the zone's offset, in seconds, from the valid encoding of a time. The offset
// follows the version and the instant: two bytes of minutes, and in version 2 a byte of seconds.
//
// Package time writes that byte signed. Go 1.27 reads it so, but Go 1.26 reads it unsigned, so the
// result of UnmarshalBinary depends on the release. A snapshot needs the signed value. An input in
// the log keeps the unsigned value, with which its entry has always been applied.
func storedOffset(own []byte, signed bool) int {
	const minutesAt, secondsAt = 13, 15
	offset := 60 * int(int16(binary.BigEndian.Uint16(own[minutesAt:])))
	switch {
	case len(own) == secondsAt:
		return offset
	case signed:
		return offset + int(int8(own[secondsAt]))
	}
	return offset + int(own[secondsAt])
}

func (b *builder) time(t *Type, _ string) error {
	at := func(p unsafe.Pointer) *time.Time { return (*time.Time)(p) }
	t.zero = func(p unsafe.Pointer) bool { return *at(p) == time.Time{} }
	t.encode = func(e *Encoder, p unsafe.Pointer) {
		own := appendTime(nil, *at(p))
		switch {
		case e.graph != nil:
			own = append(own, ruleZone(*at(p))...)
		case e.to != nil:
			own = append(own, cmp.Or(e.savedZone(*at(p)), e.fixedZone(*at(p)))...)
		}
		e.text(string(own))
	}
	t.decode = func(d *Decoder, p unsafe.Pointer) {
		own, zone := d.Bytes(), ""
		if d.stream {
			own, zone = cutZone(own)
		}
		if d.Err() != nil {
			return
		}
		if err := at(p).UnmarshalBinary(own); err != nil {
			d.Fail(fmt.Errorf("invalid stored time: %w", err))
			return
		}
		offset := storedOffset(own, d.stream)
		if label, fixed := strings.CutPrefix(zone, labelled); fixed && d.extended {
			*at(p) = at(p).In(time.FixedZone(label, offset))
		} else if zone != "" {
			*at(p) = at(p).In(d.zone(zone))
		} else if offset == utcOffset {
			*at(p) = at(p).UTC()
		} else {
			*at(p) = at(p).In(time.FixedZone("", offset))
		}
	}
	t.differ = func(_ *Pairs, p, q unsafe.Pointer) (string, bool) {
		a, b := *at(p), *at(q)
		return "", string(appendTime(nil, a)) != string(appendTime(nil, b)) ||
			ruleZone(a) != ruleZone(b)
	}
	return nil
}

// zone finds a time zone by its name.
func (d *Decoder) zone(name string) *time.Location {
	if known := d.zones[name]; known != nil {
		return known
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		d.Fail(fmt.Errorf("the stored data uses the time zone %q, which this machine does not have; "+
			"import time/tzdata to embed all zones in the program", name))
		return time.UTC
	}
	if d.zones == nil {
		d.zones = map[string]*time.Location{}
	}
	d.zones[name] = zone
	return zone
}
