package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// A write without a key or session stores no row in the deduplication table, which makes it cheap.
// From cluster version api.RetryByIDSince on it can be retried all the same: its node-assigned ID,
// node.boot.serial, works as its idempotency key. Such a write is the "original", and a request
// with that key is a "retry". They may reach the log in either order:
//
//   - A retry looks for the original's result in the node session, and in the kept table (kept.go),
//     where the node puts a result that its caller did not get. If the original was refused, or has
//     not arrived, the retry is an ordinary request with a new key.
//   - The original looks for a row under its key, and is not executed if there is one.
//
// If the original's result is no longer stored, it was delivered, was freed or has expired. Its ID
// is then an ordinary key. The exception is a kept result that was evicted early; see
// evictionMarks.

// shortPrint is the fingerprint of a write without a key or session. It is a cheap hash, and not a
// cryptographic one, because it is computed for every such write. It is 0 for all other requests,
// for refused writes, and before api.RetryByIDSince.
type shortPrint uint64

func shortPrintOf(kind api.RequestKind, command []byte, ignoredBits byte) shortPrint {
	seed := uint64(kind) << 16
	if len(command) > 0 {
		first := command[0]
		if kind == api.MachineCommand {
			first &^= ignoredBits
		}
		seed, command = seed|1<<8|uint64(first), command[1:]
	}
	return shortPrint(HashBytes(seed, command) | 1)
}

// shortPrint returns the fingerprint by which a retry is compared with its original.
func (s *State) shortPrint(r *api.Request) shortPrint {
	command := r.Command
	if s.traits.Deduplication.WithoutGuard != nil && r.Kind == api.MachineCommand {
		if bare := s.traits.Deduplication.WithoutGuard(command); bare != nil {
			command = bare
		}
	}
	return shortPrintOf(r.Kind, command, s.traits.Deduplication.IgnoredBits)
}

// isOriginal reports whether r is a write without a key or session that can be retried, with its
// node-assigned ID as the idempotency key.
func (s *State) isOriginal(r *api.Request) bool {
	return s.rules.RetriesByID && r.Identity.Key == "" && r.Identity.Session == 0 && r.Serial != 0
}

// originalOf parses a key as a node-assigned ID, and reports whether it is one.
func (s *State) originalOf(key keyID) (id nodeRequest, found bool) {
	if !s.rules.RetriesByID {
		return id, false
	}
	id.scope = key.scope
	id.node, id.boot, id.serial, found = api.ParseNodeID(key.key)
	return id, found
}

// key returns the request's ID as an idempotency key, which the retries of the request use.
func (id nodeRequest) key() keyID {
	return keyID{id.scope, api.RequestID{Node: id.node, Boot: id.boot, Serial: id.serial}.String()}
}

// recordOriginal records the fingerprint of the request at this position in the current batch. The
// request is an original that has just been applied.
func (s *State) recordOriginal(position int) {
	b := s.batch
	r := &b.Requests[position]
	if s.fingerprints == nil {
		s.fingerprints, s.hasRetryData = make([]shortPrint, len(b.Requests)), true
	}
	s.fingerprints[position] = s.shortPrint(r)
	if r.Try { // a blocking write: wake its retry, which may wait at another node
		s.settledOriginal(nodeRequest{b.Node, b.Boot, r.Serial, r.Identity.Scope})
	}
}

// settledOriginal reports that the write with this node-assigned ID is resolved, so that the node
// wakes any blocked retry that has the ID as its key.
func (s *State) settledOriginal(id nodeRequest) {
	if s.reportsWakeUps {
		s.reportResolved(api.RequestID{Scope: id.scope, Key: id.key().key})
	}
}

// fateOfOriginal returns the status of the write with the node-assigned ID id. It is for a retry
// that has this ID as its key, and has no row in the deduplication table. The status is applied,
// fenced or forgotten, or absent if the retry would be executed. With the status applied, it also
// returns the write's fingerprint, if there is one.
func (s *State) fateOfOriginal(id nodeRequest) (api.Fate, shortPrint) {
	if s.isForeign(id) {
		return api.Fate{State: api.FateAbsent}, 0
	}
	switch fate, print := s.storedFate(id); {
	case fate.State == api.FateApplied:
		fate.Result.Replayed = true
		return fate, print
	case fate.State == api.FateFenced, s.fences.has(id):
		return api.Fate{State: api.FateFenced}, 0
	case fate.State == api.FateAbsent && s.evicted.covers(id):
		return api.Fate{State: api.FateForgotten}, 0
	}
	return api.Fate{State: api.FateAbsent}, 0
}

// recallOriginal looks up the write with the node-assigned ID id, for its retry r, which has no row
// in the deduplication table. It returns the stored reply of that write, or a refusal. found is
// false if r must be executed as a new request.
func (s *State) recallOriginal(r *api.Request, id nodeRequest, print shortPrint) (
	settled api.Result, found bool,
) {
	fate, stored := s.fateOfOriginal(id)
	if fate.State == api.FateAbsent && id.scope != "" {
		// As in recallUnscoped, only the same command finds a write that was made without a token.
		id.scope = ""
		fate, stored = s.fateOfOriginal(id)
		if fate.State == api.FateFenced || stored != 0 && stored != print {
			return api.Result{}, false
		}
	}
	switch {
	case fate.State == api.FateAbsent:
		return api.Result{}, false
	case fate.State != api.FateFenced && stored == 0: // evicted, or stored without a fingerprint
		return s.refuse(r, api.CodeReplyForgotten), true
	}
	return s.repeat(r, fate, stored == print), true
}

// recallRetry handles a write r whose retry has reached the log first, so that a row exists with
// r's node-assigned ID as its key. If the row is from an applied retry with the same command, r
// gets that reply. Any other row makes r fail as fenced. If r's caller is then still waiting, the
// row was not meant for r, and r's node proposes r again under a new ID.
func (s *State) recallRetry(r *api.Request, b *api.Batch) (settled api.Result, found bool) {
	keyed := *r
	keyed.Identity.Key = nodeRequest{node: b.Node, boot: b.Boot, serial: r.Serial}.key().key
	settled, found = s.recall(&keyed, s.fingerprint(&keyed))
	if found && settled.Outcome != api.Applied {
		settled = s.refuse(r, api.CodeFenced)
	}
	return settled, found
}

// fateWithRetries returns the status of a node-assigned ID, taking its retries into account.
func (s *State) fateWithRetries(id nodeRequest) api.Fate {
	fate := s.fateAtNode(id)
	if !s.rules.RetriesByID || fate.State == api.FateApplied || fate.State == api.FateForeign {
		return fate
	}
	row, found := s.keyRow(id.key())
	if found && (row.state == api.FateApplied || fate.State == api.FateAbsent) {
		return row.fate()
	}
	return fate
}

// retryFilter saves nearly all writes without a key from looking up whether their retry is already
// in the deduplication table. It tracks the highest serial among the table's keys that are
// node-assigned IDs. A retry has a lower serial than the new requests of the same boot, so new
// requests skip the lookup even while there are retries in the table. The filter is not replicated:
// it may differ between replicas, but never misses a key.
type retryFilter [64]retryBucket

type retryBucket struct{ keys, maxSerial uint64 }

func (f *retryFilter) bucket(node, boot uint64) *retryBucket {
	return &f[(node*31+boot)%uint64(len(f))]
}

// count adds a key or, if times is -1, removes it.
func (f *retryFilter) count(key []byte, times int) {
	node, boot, serial, ok := api.ParseNodeID(key)
	if !ok {
		return
	}
	b := f.bucket(node, boot)
	b.keys, b.maxSerial = b.keys+uint64(times), max(b.maxSerial, serial)
	if b.keys == 0 {
		b.maxSerial = 0
	}
}

func (f *retryFilter) mayHave(node, boot, serial uint64) bool {
	return serial <= f.bucket(node, boot).maxSerial
}
