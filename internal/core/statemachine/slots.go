package statemachine

import (
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
)

// A client must be remembered for the writes that it has under way, not for all that it ever made.
// A slot is a place for one such write, with the key slot:NAME:NUMBER. The next write in the slot
// has a higher number. This also says that the reply to the last write has arrived, so its row is
// replaced. A lower number is never executed, so a late copy of an earlier write does no harm.
//
// Slots exist from cluster version 2 on. In earlier entries, their keys are like any others.

const (
	slotPrefix    = "slot:"
	slotNameBytes = 26 // 128 random bits, in letters and digits
)

// slotOf reads the key of a slot; number 0: it is any other key.
func (s *State) slotOf(id keyID) (slot keyID, number uint64) {
	rest, found := strings.CutPrefix(id.key, slotPrefix)
	if !found || !s.rules.Slots ||
		len(rest) < slotNameBytes+2 || rest[slotNameBytes] != ':' {
		return keyID{}, 0
	}
	digits := rest[slotNameBytes+1:]
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || digits[0] == '0' || digits[0] == '+' { // a number has one form
		return keyID{}, 0
	}
	return keyID{id.scope, rest[:slotNameBytes]}, number
}

func (s *State) slotRow(id keyID) (row storedRow, found bool) {
	return s.slots.find(id, s.point.LogTime, s.settings.RequestRetentionMs)
}

// fateInSlot returns the status of a number in a slot and, if it was applied, the fingerprint of
// its command.
func (s *State) fateInSlot(id keyID, number uint64) (api.Fate, fingerprint) {
	row, found := s.slotRow(id)
	switch {
	case !found || number > row.number:
		return api.Fate{State: api.FateAbsent}, fingerprint{}
	case number < row.number || row.state == api.FateForgotten:
		return api.Fate{State: api.FateForgotten}, fingerprint{}
	}
	return row.fate(), row.print
}

func (s *State) recallInSlot(r *api.Request, print fingerprint, slot keyID, number uint64) (
	settled api.Result, found bool,
) {
	switch fate, stored := s.fateInSlot(slot, number); fate.State {
	case api.FateApplied:
		return s.repeat(r, fate, stored == print), true
	case api.FateForgotten:
		return s.refuse(r, api.CodeReplyForgotten), true
	}
	return api.Result{}, false
}

// roomInSlot says whether a slot's next reply may be stored. It takes the place of the last one, so
// a slot in use goes on when the table is full: a few large replies must not stop everybody.
func (s *State) roomInSlot(slot keyID) bool {
	if row, found := s.slotRow(slot); found {
		limit := s.settings.MaxRequestsBytes
		return s.RequestsBytes()-row.bytes() <= limit+limit/8
	}
	return s.room(slot.bytes() + rowBytes)
}

// freeKey drops the reply that is stored under a key. The numbers before it in a slot stay refused.
func (s *State) freeKey(id keyID) {
	if row, found := s.keyRow(id); found {
		if row.state == api.FateApplied {
			s.keys.remove(row)
		}
		return
	}
	slot, number := s.slotOf(id)
	if number == 0 {
		return
	}
	row, _ := s.slotRow(slot)
	s.slots.remove(row)
	if number > 1 {
		forgotten := s.newRow(api.FateForgotten, s.point.Op+1)
		forgotten.number = number - 1
		s.slots.store(slot, forgotten, body{})
	}
}
