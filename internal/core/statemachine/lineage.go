package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// A restored cluster continues the state of an older one, which may have gone on after the backup.
// Its first entry (api.Entry.Lineage) makes sure that nothing that the old cluster gave out, an op,
// a session or a request ID, means anything in the new one.

// MinOpJump is the least by which the first entry of a restored cluster raises the op.
const MinOpJump = 1 << 32

// Successor is an optional part of a Machine that must know when its state continues in another
// cluster.
type Successor interface {
	// Succeed is called at the first entry of a restored cluster, when Context.Op has been raised.
	Succeed(ctx *Context)
}

// Recognizer is an optional part of a Machine that can tell its commands from those of another
// application. It is asked only about restored data that does not name its application.
type Recognizer interface{ Recognizes(cmd []byte) bool }

// succeed applies the first entry of a restored cluster. Replies under idempotency keys and in
// slots stay, because a retry must still find them.
func (s *State) succeed(entry *api.Entry) {
	if entry.Lineage == 0 || entry.Lineage == s.point.Lineage {
		return
	}
	s.point.Lineage, s.point.Op = entry.Lineage, max(s.point.Op+MinOpJump, entry.MinOp)
	s.clients, s.nodes, s.fences = newClientSessions(), nodeSessions{}, nodeFences{}
	s.kept = newKeptTable()
	s.scoped = true // as every state is whose snapshot has a lineage
	if machine, ok := s.machine.(Successor); ok {
		defer s.namePanic()
		s.inMachine = true
		machine.Succeed(s.context.enter(s.point, &s.settings))
		s.inMachine = false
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
	machine, ok := s.machine.(Recognizer)
	if !ok {
		return 0, 0
	}
	entry, _ := api.DecodeEntry(data) // Apply reports what is wrong
	for _, encoded := range entry.Batches {
		b, _ := api.DecodeBatch(encoded)
		for i := range b.Requests {
			switch r := &b.Requests[i]; {
			case r.Kind != api.MachineCommand:
			case machine.Recognizes(r.Command):
				own++
			default:
				foreign++
			}
		}
	}
	return own, foreign
}
