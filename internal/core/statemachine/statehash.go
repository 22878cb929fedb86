package statemachine

import "github.com/drystone-store/drystone/internal/base/persistent/btree"

// Hash returns the hash of everything replicated, in constant time. Equal states have equal
// hashes; the machine's own part is covered if it has Hashing.Hash.
func (s *State) Hash() uint64 {
	return s.tablesHash(s.machineHash())
}

// ComparedHash returns Hash if the machine is Compared, and otherwise 0.
func (s *State) ComparedHash() uint64 {
	if !s.traits.Hashing.Compared {
		return 0
	}
	return s.Hash()
}

func (s *State) machineHash() uint64 {
	if s.traits.Hashing.Hash == nil {
		return 0
	}
	return s.traits.Hashing.Hash()
}

// tablesHash hashes everything but the machine onto the hash of the machine.
func (s *State) tablesHash(machine uint64) uint64 {
	h := Mix(Mix(machine, s.point.Index), s.point.Term)
	h = Mix(Mix(h, s.point.Op), s.point.LogTime)
	h = HashBytes(Mix(h, s.settingsHash()), s.config)
	h = Mix(Mix(h, s.keys.hash), s.nodes.hash)
	if s.version() == 1 {
		return h // as it was before there was more
	}
	h = Mix(Mix(Mix(h, s.kept.hash), s.fences.hash), s.clients.hash)
	if s.version() == 2 {
		return h // nodes of the first cluster version compute it so
	}
	h = Mix(Mix(h, s.point.Version), s.slots.hash)
	if s.point.Lineage != 0 {
		h = Mix(h, s.point.Lineage)
	}
	if s.version() >= 9 {
		h = Mix(Mix(Mix(h, s.point.ClockFloor), s.settings.MaxScriptSteps), s.settings.MaxScriptBytes)
	}
	for _, mark := range s.evicted {
		h = Mix(h, mark.hash())
	}
	if s.point.Calendar == 0 {
		return h // likewise those of the second
	}
	return Mix(h, s.point.Calendar)
}

// version is the lowest version of the snapshot that can hold the state. Version 1 has no client
// sessions, fences and kept results; version 2 has no cluster version and no slots; version 3 has
// no calendar; version 4 has no quota; version 5 has no scopes of node-assigned request IDs;
// version 6 has no lineage; version 7 has nothing for retries by request ID; version 8 has nothing
// for scripts.
func (s *State) version() byte {
	if s.point.ClockFloor > 0 || s.settings.HasScriptLimits() {
		return 9
	}
	if s.printed {
		return 8
	}
	if s.point.Lineage != 0 {
		return 7
	}
	if s.scoped {
		return 6
	}
	if s.settings.MaxDataBytes > 0 {
		return 5
	}
	if s.point.Calendar > 0 {
		return 4
	}
	if s.point.Version > 0 {
		return 3
	}
	if s.keys.others+btree.Len(&s.kept.byAge)+len(s.fences.rows)+btree.Len(&s.clients.rows) > 0 {
		return 2
	}
	return 1
}

// Diverged reports whether the machine has found that no majority of replicas has the same state.
func (s *State) Diverged() bool {
	return s.traits.Hashing.Diverged != nil && s.traits.Hashing.Diverged()
}
