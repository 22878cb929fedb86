package keyspace

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The small reserve is an allowance above the quota that lets workers register and take locks in a
// full store (quota.go). It admits a small write that adds only keys with a TTL, or members of
// hashes, sets and sorted sets. Some producers make such writes too, and must not use it up. So
// writes with long values or long TTLs may use only half of it. Its last eighth is only for short
// writes to an object that expires.
//
// Changing one of these constants needs a cluster version.
const (
	smallReserveShare, minSmallReserveBytes = 64, 64 << 10
	expiringShare                           = 8 // the last 1/8 of the small reserve

	maxSmallWriteBytes           = 4 << 10
	maxShortBytes, maxShortTTLMs = 128, 3_600_000
)

// smallReserve counts the bytes of the small reserve that are in use. Objects do not record whether
// the reserve paid for them. So bytes are refunded when any keys or members are removed, or as the
// data shrinks back towards Keyspace.lowWater.
type smallReserve struct{ keys, members halves }

type halves struct{ short, long uint64 }

// counters returns the counters in the order in which a snapshot stores them and shrinkTo reduces
// them.
func (r *smallReserve) counters() [4]*uint64 {
	return [...]*uint64{&r.keys.short, &r.members.short, &r.keys.long, &r.members.long}
}

func (r *smallReserve) long() uint64 { return r.keys.long + r.members.long }
func (r *smallReserve) used() uint64 { return r.keys.short + r.members.short + r.long() }

// shrinkTo releases the bytes in use beyond a limit.
func (r *smallReserve) shrinkTo(limit uint64) {
	all := r.counters()
	deduct(excess(r.used(), limit), all[:]...)
}

// deduct takes bytes from the counters in order, and returns the remainder.
func deduct(bytes uint64, counters ...*uint64) uint64 {
	for _, c := range counters {
		*c, bytes = excess(*c, bytes), excess(bytes, *c)
	}
	return bytes
}

func excess(a, b uint64) uint64 { return a - min(a, b) }

// additions has the keys and members that a command at the quota has created or made longer.
type additions struct {
	recorded bool // false below the quota, and once the command is too large
	long     bool // a value or a member is longer than maxShortBytes
	bytes    int
	objects  []addedTo
}

type addedTo struct {
	database int
	name     string
}

func (e *Editor) noteAddition(name string, memberBytes, valueBytes int) {
	a := &e.Effect.added
	if n := len(a.objects); n == 0 || a.objects[n-1] != (addedTo{e.selected, name}) {
		a.objects = append(a.objects, addedTo{e.selected, strings.Clone(name)})
		a.bytes += len(name)
	}
	a.long = a.long || max(memberBytes, valueBytes) > maxShortBytes
	if a.bytes += memberBytes + valueBytes; a.bytes > maxSmallWriteBytes {
		*a = additions{}
	}
}

// noteKey records an addition if setting the key to value would create it or make it longer. Call
// it before the key is set, if additions are recorded.
func (e *Editor) noteKey(name string, value []byte) {
	if old := e.Find(name); old.Type != Key || len(value) > len(old.Value) {
		e.noteAddition(name, 0, len(value))
	}
}

// noteMember is like noteKey, for a member.
func (d *Dict) noteMember(member, value string) {
	if old, found := d.Get(member); !found || len(value) > len(old) {
		d.e.noteAddition(d.name, len(member), len(value))
	}
}

// longestAddedTTL returns the longest TTL of the objects that the command has grown, or 0. ok is
// false if one of them is a key without a TTL. It examines the objects after the whole command,
// because EXPIRE may follow SETNX or INCR.
func (e *Editor) longestAddedTTL() (ms uint64, ok bool) {
	defer e.Select(e.selected)
	for _, added := range e.Effect.added.objects {
		e.Select(added.database)
		o := e.Find(added.name)
		if o.Type == Key && o.Expires == 0 {
			return 0, false
		}
		ms = max(ms, excess(e.LogTimeOf(o.Expires), e.Now))
	}
	return ms, true
}

// chargeSmallReserve charges the bytes that a command has added to the small reserve, and reports
// whether they are allowed and fit.
func (e *Editor) chargeSmallReserve(before, after *Usage, quota uint64) bool {
	ttl, ok := e.longestAddedTTL()
	if !ok || len(e.Effect.added.objects) == 0 || after.others > before.others {
		return false
	}
	growth := max(excess(after.bytes, before.bytes), after.payload()-before.payload())
	size, account := max(quota/smallReserveShare, minSmallReserveBytes), &e.small.keys
	if after.members > before.members {
		account = &e.small.members
	}
	shared := size - size/expiringShare
	if e.Effect.added.long || ttl > maxShortTTLMs {
		account.long += growth
		return e.small.long() <= size/2 && e.small.used() <= shared
	}
	account.short += growth
	return e.small.used() <= shared || ttl > 0 && e.small.used() <= size
}

// RefundSmallReserve credits the small reserve with the bytes of the keys and members that were
// removed since before was measured. It credits nothing if items were removed too. In that case a
// job has ended, and the freed bytes belong to the main reserve, which lets workers drain a queue
// (quota.go). No checkpoint may be open.
func (d *Databases) RefundSmallReserve(before Usage) {
	r := &d.byNumber[0].small
	if r.used() == 0 {
		return
	}
	after := d.Usage()
	if after.others < before.others {
		return
	}
	freed := excess(before.bytes, after.bytes)
	if after.keys < before.keys {
		freed = deduct(freed, &r.keys.short, &r.keys.long)
	}
	if after.members < before.members {
		deduct(freed, &r.members.short, &r.members.long)
	}
}

func (r *smallReserve) hash() uint64 {
	if r.used() == 0 {
		return 0
	}
	hash := uint64(0x736d616c6c) // "small"
	for _, c := range r.counters() {
		hash = statemachine.Mix(hash, *c)
	}
	return hash
}

func (r *smallReserve) write(w *codec.Writer) {
	for _, c := range r.counters() {
		w.Uvarint(*c)
	}
}

func (r *smallReserve) read(from *codec.Reader) {
	for _, c := range r.counters() {
		*c = from.Uvarint()
	}
}
