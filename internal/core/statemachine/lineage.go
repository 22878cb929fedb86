package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A restored cluster continues the state of an older cluster, which may have gone on after the
// backup. Its first entry (api.Entry.Lineage) makes sure that the new cluster does not reuse any
// op, session or request ID that the old cluster gave out.

// opJump is added to a restored cluster's op if the current time in microseconds is not above that
// op; see RestoredOp. 2^32 microseconds are 72 minutes.
const opJump = 1 << 32

// RestoredOp returns the op with which a restored cluster continues after op. now is the leader's
// time in microseconds since 1970 (api.Entry.MinOp).
//
// A cluster executes fewer than one op per microsecond, so now is normally above all ops that any
// earlier cluster gave out, and is a safe op to continue with. Adding opJump can put the op ahead
// of the clock, and the next restore could then not rely on that. So opJump is only the last
// resort. Older cluster versions also added it if the source cluster was itself restored in the
// last 72 minutes.
func (r Rules) RestoredOp(op, now uint64) uint64 {
	if r.ClockOps && now > op {
		return now
	}
	return max(op+opJump, now)
}

// succeed applies the first entry of a restored cluster. Replies under idempotency keys and in key
// slots stay, because a retry must still find them. From api.RetryByIDSince on, so do the replies
// and fences of node-assigned IDs.
func (s *State) succeed(entry *api.Entry) {
	if entry.Lineage == 0 || entry.Lineage == s.point.Lineage {
		return
	}
	s.point.Lineage = entry.Lineage
	s.point.Op = s.rules.RestoredOp(s.point.Op, entry.MinOp)
	s.keepOnlyOriginals()
	s.clients, s.nodes = newClientSessions(), nodeSessions{}
	if !s.rules.RetriesByID {
		s.fences = nodeFences{}
	}
	s.hasScopedIDs = true // to match a replica that restores a snapshot with a lineage
	if s.traits.Succeed != nil {
		defer s.wrapMachinePanic()
		s.inMachine = true
		offers := s.traits.Succeed(s.newContext())
		s.inMachine = false
		s.collectOffers(offers)
	}
}

// keepOnlyOriginals rebuilds the table of kept results (kept.go) for a restored cluster. It keeps
// only the old cluster's results that a retry may ask for by request ID: those of writes without a
// key or session (retries.go). It takes them from the old table and from the node sessions.
func (s *State) keepOnlyOriginals() {
	old := s.kept
	s.kept = newKeptTable()
	for _, row := range btree.All(&old.byAge) {
		if row.shortPrint() != 0 && api.IsOldBoot(row.id.boot, s.point.Lineage) {
			s.kept.store(new(*row))
		}
	}
	for _, session := range s.nodes.rows {
		var serials []uint64
		for batch := range deque.All(&session.results) {
			for i, print := range batch.prints {
				if print != 0 && api.IsOldBoot(session.boot, s.point.Lineage) {
					serials = append(serials, batch.results[i].Serial)
				}
			}
		}
		s.keep(session, serials)
	}
}

// SetFirstConfig replaces Options.Config, before the first entry is applied.
func (s *State) SetFirstConfig(config []byte) {
	assert(s.point.Index == 0, "the first configuration is set before the first entry")
	s.configure(clone(config))
}

// Recognize counts the machine commands in an entry of kind Command: own is the number that
// Traits.Recognizes accepts, and foreign is the number that it rejects.
func (s *State) Recognize(data []byte) (own, foreign int) {
	if s.traits.Recognizes == nil {
		return 0, 0
	}
	entry, _ := api.DecodeEntry(data) // ignore the error here, because Apply reports it later
	for _, encoded := range entry.Batches {
		b, _ := api.DecodeBatch(encoded)
		for i := range b.Requests {
			switch r := &b.Requests[i]; {
			case r.Kind != api.MachineCommand:
			case s.traits.Recognizes(r.Command):
				own++
			default:
				foreign++
			}
		}
	}
	return own, foreign
}
