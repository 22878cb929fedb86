package statemachine

import "github.com/drystone-store/drystone/internal/base/persistent/btree"

// Hash returns the hash of everything replicated, in constant time. Equal states have equal hashes.
// The hash includes the machine's data only if the machine sets Hashing.Hash.
func (s *State) Hash() uint64 {
	return s.tablesHash(s.machineHash())
}

// ComparedHash returns Hash if the machine has Hashing.Compared, and otherwise 0.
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

// tablesHash mixes the State's own data into the machine's hash. It leaves out the fields that the
// state's snapshot format lacks, so that a replay of old entries computes their original hashes.
func (s *State) tablesHash(machine uint64) uint64 {
	h := Mix(Mix(machine, s.point.Index), s.point.Term)
	h = Mix(Mix(h, s.point.Op), s.point.LogTime)
	h = HashBytes(Mix(h, s.settingsHash()), s.config)
	h = Mix(Mix(h, s.keys.hash), s.nodes.hash)
	format := s.snapshotFormat()
	if format == 1 {
		return h
	}
	h = Mix(Mix(Mix(h, s.kept.hash), s.fences.hash), s.clients.hash)
	if format == 2 {
		return h
	}
	h = Mix(Mix(h, s.point.Version), s.slots.hash)
	if s.point.Lineage != 0 {
		h = Mix(h, s.point.Lineage)
	}
	if format >= 9 {
		h = Mix(Mix(Mix(h, s.point.ClockFloor), s.settings.MaxScriptSteps), s.settings.MaxScriptBytes)
	}
	for _, mark := range s.evicted {
		h = Mix(h, mark.hash())
	}
	if s.point.Calendar == 0 {
		return h
	}
	return Mix(h, s.point.Calendar)
}

// snapshotFormat returns the oldest snapshot format that can hold the state. That choice must not
// change: tablesHash depends on it, and Restore verifies it.
func (s *State) snapshotFormat() byte {
	if s.point.ClockFloor > 0 || s.settings.HasScriptLimits() {
		return 9
	}
	if s.hasRetryData {
		return 8
	}
	if s.point.Lineage != 0 {
		return 7
	}
	if s.hasScopedIDs {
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
