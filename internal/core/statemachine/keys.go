package statemachine

import (
	"crypto/sha256"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// keyID is an idempotency key, or the name of a slot, in the scope of its caller.
type keyID struct{ scope, key string }

func (id keyID) bytes() uint64 { return uint64(len(id.scope) + len(id.key)) }

// fingerprint tells whether two commands under one identity are the same.
type fingerprint [16]byte

func fingerprintOf(r *api.Request, ignoredBits byte) fingerprint {
	h := sha256.New()
	if r.Kind == api.MachineCommand && len(r.Command) > 0 {
		h.Write([]byte{byte(r.Kind), r.Command[0] &^ ignoredBits})
		h.Write(r.Command[1:])
	} else {
		h.Write([]byte{byte(r.Kind)})
		h.Write(r.Command)
	}
	var sum [sha256.Size]byte
	return fingerprint(h.Sum(sum[:0])[:16])
}

// fingerprint returns the fingerprint under which a request is looked up and stored.
func (s *State) fingerprint(r *api.Request) fingerprint {
	whole := fingerprintOf(r, s.traits.Deduplication.IgnoredBits)
	if s.traits.Deduplication.WithoutGuard == nil || !s.rules.IgnoresGuards ||
		r.Kind != api.MachineCommand {
		return whole
	}
	bare := api.Request{Kind: r.Kind, Command: s.traits.Deduplication.WithoutGuard(r.Command)}
	if bare.Command == nil {
		return whole
	}
	if earlier, _ := s.recall(r, whole); earlier.Outcome == api.Applied { // before api.GuardsSince
		return whole
	}
	return fingerprintOf(&bare, s.traits.Deduplication.IgnoredBits)
}

// keyRow returns the stored reply of a request with a key, or the fence of that key.
func (s *State) keyRow(id keyID) (row storedRow, found bool) {
	return s.keys.find(id, s.point.LogTime, s.settings.RequestRetentionMs)
}

// newRow returns the fields of a row that the request with the given op stores now.
func (s *State) newRow(state api.FateState, op uint64) rowFields {
	return rowFields{state: state, storedAt: s.point.LogTime, index: s.point.Index, op: op}
}

// room says whether so many more bytes may be stored, besides a reply, whose size is known only
// after the execution. So one reply may exceed the limit; after it, nothing more is stored.
func (s *State) room(need uint64) bool { return s.roomWithin(need, s.settings.MaxRequestsBytes) }

// keysLimit is how much may be stored when another key is added. The rest is for slots, sessions
// and fences, which must go on when others have filled the table with keys.
func (s *State) keysLimit() uint64 {
	limit := s.settings.MaxRequestsBytes
	if s.rules.Slots {
		limit -= limit / 8
	}
	return limit
}

// keyNeeds returns the bytes that one more idempotency key counts, without its reply.
func (s *State) keyNeeds(id keyID) uint64 { return id.bytes() + s.rules.KeyOverheadBytes }

// keysBytes returns the bytes that all idempotency keys and their replies count. The table's own
// sum includes rowBytes for each key.
func (s *State) keysBytes() uint64 {
	return s.keys.bytes - uint64(s.keys.Len())*(rowBytes-s.rules.KeyOverheadBytes)
}

// KeysRoom is how much the stored replies count, and how much they may for a new key to be taken.
func (s *State) KeysRoom() (used, room uint64) { return s.RequestsBytes(), s.keysLimit() }

func (s *State) roomWithin(need, limit uint64) bool {
	for {
		if s.RequestsBytes()+need <= limit {
			return true
		}
		// Rows that are due must never take the room of new ones.
		if !s.keys.evictOne(s.point.LogTime, s.settings.RequestRetentionMs) &&
			!s.slots.evictOne(s.point.LogTime, s.settings.RequestRetentionMs) {
			return false
		}
	}
}

// trimKeptResults drops kept results, oldest first, when promised rows need their memory.
func (s *State) trimKeptResults() {
	spare := s.settings.MaxRequestsBytes - min(s.settings.MaxRequestsBytes, s.RequestsBytes())
	for s.kept.bytes > spare {
		_, row, _ := btree.Min(&s.kept.byAge)
		s.kept.remove(row)
		if s.rules.RetriesByID && !expired(row.storedAt, s.point.LogTime, s.settings.RequestRetentionMs) {
			s.evicted.add(row)
			s.hasRetryData = true
		}
	}
}
