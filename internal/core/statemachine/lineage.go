package statemachine

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A restored cluster continues the state of an older one, which may have gone on after the backup.
// Its first entry (api.Entry.Lineage) makes sure that nothing that the old cluster gave out, an op,
// a session or a request ID, means anything in the new one.

// MinOpJump is the least by which the first entry of a restored cluster raises the op. It
// raises the op to at least the leader's time in microseconds since 1970 (api.Entry.MinOp). If the
// old cluster was itself restored in the last 72 minutes (2^32 µs), only this minimum applies, so
// two clusters that are restored from the same data can issue the same revisions and IDs.
const MinOpJump = 1 << 32

// succeed applies the first entry of a restored cluster. Replies under idempotency keys and in
// slots stay, because a retry must still find them. From api.RetryByIDSince on, so do the replies
// and fences of node-assigned IDs.
func (s *State) succeed(entry *api.Entry) {
	if entry.Lineage == 0 || entry.Lineage == s.point.Lineage {
		return
	}
	s.point.Lineage, s.point.Op = entry.Lineage, max(s.point.Op+MinOpJump, entry.MinOp)
	s.keepOnlyOriginals()
	s.clients, s.nodes = newClientSessions(), nodeSessions{}
	if !s.rules.RetriesByID {
		s.fences = nodeFences{}
	}
	s.hasScopedIDs = true // as every state is whose snapshot has a lineage
	if s.traits.Succeed != nil {
		defer s.wrapMachinePanic()
		s.inMachine = true
		offers := s.traits.Succeed(s.newContext())
		s.inMachine = false
		s.collectOffers(offers)
	}
}

// keepOnlyOriginals leaves in the kept table the old cluster's results that a retry may ask for,
// including those in node sessions.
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

// Recognize counts the machine's commands in an entry of kind Command that it takes for its own,
// and those that it does not.
func (s *State) Recognize(data []byte) (own, foreign int) {
	if s.traits.Recognizes == nil {
		return 0, 0
	}
	entry, _ := api.DecodeEntry(data) // Apply reports what is wrong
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
