package statemachine

import (
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/api"
)

// A client must be remembered for the writes that it has under way, not for all that it ever made.
// A slot is a place for one such write, with the key slot:NAME:NUMBER. The next write in the slot
// has a higher number. This also says that the reply to the last write has arrived, so its row is
// replaced. A lower number is never executed, so a late copy of an earlier write does no harm.
//
// Slots exist from cluster version 2 on. Earlier, and on older nodes, their keys are like others.

// slotID is a slot, as one caller knows it.
type slotID struct{ scope, name string }

func (id slotID) bytes() uint64 { return uint64(len(id.scope) + len(id.name)) }

func (id slotID) hash() uint64 { return HashString(HashString(mixC, id.scope), id.name) }

const (
	slotPrefix    = "slot:"
	slotNameBytes = 26 // 128 random bits, in letters and digits
)

// slotOf reads the key of a slot; number 0: it is any other key.
func (s *State) slotOf(id keyID) (slot slotID, number uint64) {
	rest, found := strings.CutPrefix(id.key, slotPrefix)
	if !found || s.point.Version < 2 || len(rest) < slotNameBytes+2 || rest[slotNameBytes] != ':' {
		return slotID{}, 0
	}
	digits := rest[slotNameBytes+1:]
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || digits[0] == '0' || digits[0] == '+' { // a number has one form
		return slotID{}, 0
	}
	return slotID{id.scope, rest[:slotNameBytes]}, number
}

func (s *State) slotRow(id slotID) *replyRow[slotID] {
	return s.slots.find(id, s.point.LogTime, s.settings.RequestRetentionMs)
}

// fateInSlot is what is known of a number in a slot, with the row of that number.
func (s *State) fateInSlot(id slotID, number uint64) (api.Fate, *replyRow[slotID]) {
	row := s.slotRow(id)
	switch {
	case row == nil || number > row.number:
		return api.Fate{State: api.FateAbsent}, nil
	case number < row.number || row.state == api.FateForgotten:
		return api.Fate{State: api.FateForgotten}, nil
	}
	return row.fate(), row
}

func (s *State) recallInSlot(r *api.Request, print fingerprint, slot slotID, number uint64) (
	settled api.Result, found bool,
) {
	switch fate, row := s.fateInSlot(slot, number); {
	case row != nil:
		return s.repeat(r, fate, row.print == print), true
	case fate.State == api.FateForgotten:
		return s.refuse(r, api.CodeReplyForgotten), true
	}
	return api.Result{}, false
}

// roomInSlot says whether a slot's next reply may be stored. It takes the place of the last one, so
// a slot in use goes on when the table is full: a few large replies must not stop everybody.
func (s *State) roomInSlot(slot slotID) bool {
	if row := s.slotRow(slot); row != nil {
		limit := s.settings.MaxRequestsBytes
		return s.RequestsBytes()-row.bytes() <= limit+limit/8
	}
	return s.room(slot.bytes() + rowBytes)
}

func (s *State) storeInSlot(slot slotID, number uint64, print fingerprint, reply body) {
	s.slots.store(&replyRow[slotID]{
		id: slot, number: number, print: print, state: api.FateApplied, storedAt: s.point.LogTime,
		index: s.point.Index, op: s.point.Op, reply: reply.outlasting(),
	})
}

// freeKey drops the reply of a key that has one. The numbers before it in a slot stay refused.
func (s *State) freeKey(id keyID) {
	if row := s.keyRow(id); row != nil {
		s.keys.remove(row)
		return
	}
	slot, number := s.slotOf(id)
	s.slots.remove(s.slotRow(slot))
	if number > 1 {
		s.slots.store(&replyRow[slotID]{
			id: slot, number: number - 1, state: api.FateForgotten, storedAt: s.point.LogTime,
			index: s.point.Index, op: s.point.Op + 1,
		})
	}
}
