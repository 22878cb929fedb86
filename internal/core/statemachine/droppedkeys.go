package statemachine

import (
	"bytes"
	"cmp"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
)

// When the reply to an idempotency key has expired, the key looks like one that never arrived. A
// client that is told "absent" or "fenced" would send its write again. For the keys that our clients
// generate, a replica can tell the two apart, because such a key includes the time of its birth:
//
//	ANYTHING_born1799564000000    ms since 1970
//	slot:TIME…:NUMBER             the same, in the bits of NUMBER above the lowest 22
//
// The replica records the latest births among the keys whose replies it has dropped. A key with a
// later birth cannot be one of them. Births are compared only with each other, so neither a wrong
// clock nor a change of the retention can make an applied write look unapplied. They only make the
// answer "forgotten" more frequent.
//
// The record is not replicated, and only api.ExpiryQuery reads it. A replica that restores a
// snapshot has to estimate it: see estimateDroppedKeys.

const (
	birthMarker     = "_born"
	birthDigits     = 13
	timedSlotMarker = "TIME" // begins the slot's name
	slotRandomBits  = 22

	// maxDroppedKeys is how many dropped keys of a table are known individually. A few keys from a
	// clock that is far ahead thus do not affect the others.
	maxDroppedKeys = 4096
	// maxClockLeadMs is how far a client's clock may be ahead for estimateDroppedKeys.
	maxClockLeadMs = 60_000
)

// IsGeneratedKey reports whether an idempotency key includes the time of its birth. An ExpiryQuery
// may then report it as forgotten, although a fence or a write has found it fenced.
func IsGeneratedKey(key string) bool { return birthOfKey([]byte(key)) > 0 }

// birthOfKey returns the time in a generated key, or 0 for any other key.
func birthOfKey(key []byte) uint64 {
	if rest, ok := bytes.CutPrefix(key, []byte(slotPrefix)); ok && len(rest) > slotNameBytes {
		digits, _, _ := bytes.Cut(rest[slotNameBytes+1:], []byte(":")) // the Go client may add :retry
		number, _ := strconv.ParseUint(string(digits), 10, 64)
		return birthInSlot(rest[:slotNameBytes], number)
	}
	digitsAt := len(key) - birthDigits
	if digitsAt < 0 || !bytes.HasSuffix(key[:digitsAt], []byte(birthMarker)) {
		return 0
	}
	birth, _ := strconv.ParseUint(string(key[digitsAt:]), 10, 64)
	return birth
}

// birthInSlot returns the time in a slot's number, or 0 if the slot's numbers are not times.
func birthInSlot(name []byte, number uint64) uint64 {
	if !bytes.HasPrefix(name, []byte(timedSlotMarker)) {
		return 0
	}
	return number >> slotRandomBits
}

// droppedKeys covers all generated keys whose replies a keyTable has dropped.
type droppedKeys struct {
	latest  []droppedKey // ascending by birth
	horizon uint64       // no other dropped key has a later birth
}

type droppedKey struct {
	birth uint64
	name  uint64 // the hash of the key, or of its slot's name
}

func hashName(name []byte) uint64 {
	h := fnv.New64a()
	h.Write(name)
	return h.Sum64()
}

// add records a row that is about to be dropped.
func (d *droppedKeys) add(row storedRow) {
	var birth uint64
	switch {
	case row.state == api.FateFenced:
	case row.number > 0:
		birth = birthInSlot(row.key(), row.number)
	default:
		birth = birthOfKey(row.key())
	}
	if birth <= d.horizon {
		return
	}
	at, _ := slices.BinarySearchFunc(d.latest, birth+1, func(k droppedKey, birth uint64) int {
		return cmp.Compare(k.birth, birth)
	})
	d.latest = slices.Insert(d.latest, at, droppedKey{birth, hashName(row.key())})
	if len(d.latest) > maxDroppedKeys {
		d.horizon = d.latest[0].birth
		d.latest = d.latest[1:]
	}
}

// mayInclude reports whether the reply to a key may have been dropped. The row of a slot stands for
// its earlier numbers too.
func (d *droppedKeys) mayInclude(name string, birth uint64) bool {
	hash := hashName([]byte(name))
	return birth <= d.horizon || slices.ContainsFunc(d.latest, func(k droppedKey) bool {
		return k.name == hash && k.birth >= birth
	})
}

// mayHaveExpired reports whether a generated key that has no reply may have had one.
func (s *State) mayHaveExpired(id keyID) bool {
	birth := birthOfKey([]byte(id.key))
	if birth == 0 {
		return false
	}
	table := &s.keys
	slot, number := s.slotOf(id)
	if number > 0 {
		table = &s.slots
		id = slot
	}
	l := table.seek(id) // an expired row may not have been evicted yet
	isStored := l.found && l.row.state != api.FateFenced && l.row.number >= number
	return isStored || table.dropped.mayInclude(id.key, birth)
}

// estimateDroppedKeys sets the horizon of a restored state. Replies expire in the order of storing,
// so each dropped reply is older than all that remain, whatever the retention was. Only here is a
// birth compared with the cluster's clock.
func (s *State) estimateDroppedKeys() {
	now := s.point.LogTime
	oldest := now
	for _, table := range []*keyTable{&s.keys, &s.slots} {
		for row := range table.All() {
			oldest = min(oldest, row.storedAt)
			break
		}
	}
	// One table may have evicted rows that are younger than the other's expired rows.
	oldest = max(oldest, now-min(now, s.settings.RequestRetentionMs))
	horizon := s.point.Calendar + oldest + min(maxClockLeadMs, (now-oldest)/2)
	s.keys.dropped.horizon = horizon
	s.slots.dropped.horizon = horizon
}
