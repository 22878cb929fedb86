package logmodel

import (
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
)

// row is what is stored of a request, under one of its names.
type row struct {
	id       api.RequestID
	number   uint64       // in the slot that id names
	request  *api.Request // that was executed; nil: none
	fate     api.Fate
	storedAt uint64 // log time, ms
}

// Of requests that are not stored.
var (
	absent    = &row{fate: api.Fate{State: api.FateAbsent}}
	foreign   = &row{fate: api.Fate{State: api.FateForeign}}
	forgotten = &row{fate: api.Fate{State: api.FateForgotten}}
)

// bytes is what a row counts.
func (r *row) bytes() uint64 {
	bytes := 256 + len(r.fate.Result.Reply)
	if r.id.Key != "" {
		bytes += len(r.id.Scope) + len(r.id.Key)
	}
	return uint64(bytes)
}

// table holds rows, the oldest first.
type table struct {
	rows  []*row
	bytes uint64
	past  Past[api.RequestID, *row]
}

// find returns the row that a table had at some moment, nil if there was none or its time was over.
func (t *table) find(m *Moment, id api.RequestID) *row {
	r := t.past.At(m.Index, id)
	if r == nil || m.due(r.storedAt) {
		return nil
	}
	return r
}

// store adds a row, in place of one of that name.
func (t *table) store(index uint64, r *row) {
	if old := t.past.At(index, r.id); old != nil {
		t.remove(index, old)
	}
	t.rows = append(t.rows, r)
	t.bytes += r.bytes()
	t.past.Set(index, r.id, r)
}

func (t *table) remove(index uint64, r *row) {
	at := slices.Index(t.rows, r)
	t.rows = slices.Delete(t.rows, at, at+1)
	t.bytes -= r.bytes()
	t.past.Set(index, r.id, nil)
}

// removeIf removes the rows for which which says so.
func (t *table) removeIf(index uint64, which func(*row) bool) {
	for i := len(t.rows) - 1; i >= 0; i-- {
		if r := t.rows[i]; which(r) {
			t.remove(index, r)
		}
	}
}

// From api.SlotsSince on, a key's row counts this much less than others.
const lighter = 112

// slotOf reads a key of the form slot:NAME:NUMBER; number 0: it is another one.
func (m *Moment) slotOf(id api.RequestID) (slot api.RequestID, number uint64) {
	const name, digits = len("slot:"), len("slot:") + 26 + 1
	if m.Version < api.SlotsSince || len(id.Key) <= digits || id.Key[:name] != "slot:" ||
		id.Key[digits-1] != ':' {
		return slot, 0
	}
	number, err := strconv.ParseUint(id.Key[digits:], 10, 64)
	if err != nil || strconv.FormatUint(number, 10) != id.Key[digits:] {
		return slot, 0
	}
	return api.RequestID{Scope: id.Scope, Key: id.Key[name : digits-1]}, number
}

// Rows returns how many requests are stored, fenced or kept.
func (l *Log) Rows() uint64 {
	rows := len(l.keys.rows) + len(l.slots.rows) + len(l.numbers.rows)
	return uint64(rows + len(l.kept.rows) + len(l.fences.rows))
}

// Bytes returns what the rows count that are promised to be stored.
func (l *Log) Bytes() uint64 {
	bytes := l.keys.bytes + l.slots.bytes + l.numbers.bytes
	if l.Version >= api.SlotsSince {
		bytes -= lighter * uint64(len(l.keys.rows))
	}
	return bytes
}

// room says whether a row may be stored that counts so much without its reply, where all may count
// limit.
func (l *Log) room(need, limit uint64) bool {
	for l.Bytes()+need > limit {
		if !l.evict(&l.keys) && !l.evict(&l.slots) {
			return false
		}
	}
	return true
}

// keyNeeds is what another key counts.
func (l *Log) keyNeeds(id api.RequestID) uint64 {
	need := (&row{id: id}).bytes()
	if l.Version >= api.SlotsSince {
		need -= lighter
	}
	return need
}

// roomFor says whether the reply to a request may be stored. With slots an eighth of the room is
// not for keys, and a quarter is never for keys whose reply may be large.
func (l *Log) roomFor(r *api.Request) bool {
	id, limit := r.Identity.RequestID(), l.Settings.MaxRequestsBytes
	slot, number := l.slotOf(id)
	switch {
	case id.Session != 0:
		return l.room(absent.bytes(), limit)
	case id.Key == "":
		return true
	case number == 0 && r.MaxReply > api.SmallReply:
		return l.room(l.keyNeeds(id), limit/4*3)
	case number == 0 && l.Version >= api.SlotsSince:
		return l.room(l.keyNeeds(id), limit-limit/8)
	case number == 0:
		return l.room(l.keyNeeds(id), limit)
	}
	if r := l.slots.find(&l.Moment, slot); r != nil { // it makes room itself
		return l.Bytes()-r.bytes() <= limit+limit/8
	}
	return l.room((&row{id: slot}).bytes(), limit)
}

// remember stores the reply to a request under its name.
func (l *Log) remember(r *api.Request, result api.Result) {
	x := &row{id: r.Identity.RequestID(), request: r, fate: fateOf(&result), storedAt: l.LogTime}
	slot, number := l.slotOf(x.id)
	switch {
	case x.id.Session != 0:
		l.numbers.store(l.Index, x)
	case number > 0:
		x.id, x.number = slot, number
		l.slots.store(l.Index, x)
	case x.id.Key != "":
		l.keys.store(l.Index, x)
	}
}
