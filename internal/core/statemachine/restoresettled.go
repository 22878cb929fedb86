package statemachine

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// readSettled reads what version 2 of the snapshot added.
func (s *State) readSettled(r *replyReader) {
	s.readKept(r)
	s.readFences(r)
	s.readClients(r)
}

func (s *State) readKept(r *replyReader) {
	count, last := r.Uvarint(), uint64(0)
	for ; count > 0 && r.Err() == nil; count-- {
		row := &keptRow{id: s.readNodeRequest(r)}
		row.state, row.code = api.FateState(r.Byte()), api.Code(r.String())
		row.storedAt, row.index, row.op, row.reply = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.reply()
		if s.hasRetryData {
			row.setShortPrint(shortPrint(r.Uint64()))
		}
		if row.state < api.FateApplied || row.state > api.FateFenced || row.storedAt < last ||
			!s.before(row.index, row.op, row.storedAt) {
			r.Fail(errContradiction)
			return
		}
		s.kept.store(row)
		last = row.storedAt
	}
}

func (s *State) readFences(r *replyReader) {
	count := r.Uvarint()
	if count > maxFences {
		r.Fail(errContradiction)
	}
	for ; count > 0 && r.Err() == nil; count-- {
		f := nodeFence{s.readNodeRequest(r), r.Uvarint()}
		n := len(s.fences.rows)
		ascending := n == 0 || compareNodeRequests(s.fences.rows[n-1].nodeRequest, f.nodeRequest) < 0
		if !ascending || !s.before(0, 0, f.storedAt) {
			r.Fail(errContradiction)
			return
		}
		s.fences.rows = append(s.fences.rows, f)
		s.fences.hash += f.hash()
	}
}

func (s *State) readClients(r *replyReader) {
	count, last := r.Uvarint(), uint64(0)
	var rows []*clientSession
	for ; count > 0 && r.Err() == nil; count-- {
		row := s.readClient(r)
		if row.id <= last || !s.before(0, row.id, row.usedAt) {
			r.Fail(errContradiction)
			return
		}
		rows = append(rows, row)
		last = row.id
	}
	slices.SortStableFunc(rows, func(a, b *clientSession) int {
		return cmp.Compare(a.usedAt, b.usedAt)
	})
	for _, row := range rows {
		s.clients.insert(row)
	}
}

func (s *State) readClient(r *replyReader) *clientSession {
	c := &clientSession{
		epoch: s.epoch, id: r.Uvarint(), scope: r.String(), usedAt: r.Uvarint(), acked: r.Uvarint(),
	}
	count := r.Uvarint()
	if count > SessionWindow {
		r.Fail(errContradiction)
	}
	last := c.acked
	for ; count > 0 && r.Err() == nil; count-- {
		row := &sessionReply{seq: r.Uvarint()}
		r.Full(row.print[:])
		row.fenced = r.Bool()
		row.index, row.op, row.reply = r.Uvarint(), r.Uvarint(), r.reply()
		if row.seq <= last || c.beyond(row.seq) || !s.before(row.index, row.op, 0) {
			r.Fail(errContradiction)
			return c
		}
		c.add(row)
		last = row.seq
	}
	return c
}

func (s *State) readNodeRequest(r *replyReader) nodeRequest {
	id := nodeRequest{node: r.Uvarint(), boot: r.Uvarint(), serial: r.Uvarint()}
	if s.hasScopedIDs {
		id.scope = r.String()
	}
	return id
}

// before says whether something may have happened by the point that is restored.
func (s *State) before(index, op, logTime uint64) bool {
	return index <= s.point.Index && op <= s.point.Op && logTime <= s.point.LogTime
}

func (s *State) readSlots(r *replyReader) {
	count, last := r.Uvarint(), uint64(0)
	for ; count > 0 && r.Err() == nil; count-- {
		id := keyID{scope: r.String(), key: r.String()}
		row := rowFields{number: r.Uvarint(), state: api.FateApplied}
		if r.Bool() {
			row.state = api.FateForgotten
		}
		reply := row.readReply(r)
		if row.number == 0 || row.storedAt < last || !s.before(row.index, row.op, row.storedAt) {
			r.Fail(errContradiction)
			return
		}
		s.slots.store(id, row, reply)
		last = row.storedAt
	}
}
