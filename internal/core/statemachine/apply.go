package statemachine

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Apply applies the log's next entry, with the same effect on every replica. If it cannot decode
// the entry, it changes nothing and returns api.ErrNeedsUpgrade or a *DamagedEntryError. It returns
// no other errors. If the machine panics, Apply panics with a *MachinePanic. The caller must not
// change the returned results, because the State keeps them for Lookup.
func (s *State) Apply(index, term uint64, kind EntryKind, data []byte) (EntryDone, error) {
	assert(index == s.point.Index+1, "an entry is not the log's next")
	assert(term >= s.point.Term, "the terms of a log never fall")
	done := EntryDone{Index: index, Term: term}
	switch kind {
	case EntryCommand:
		// Decode the whole entry first, so that it is applied either completely or not at all.
		entry, err := s.decode(data)
		if errors.Is(err, api.ErrNeedsUpgrade) {
			return EntryDone{}, err
		}
		if err != nil {
			return EntryDone{}, &DamagedEntryError{Index: index, Term: term, Err: err}
		}
		s.beginEntry(index, term)
		done.Batches, done.Skipped = s.applyCommandEntry(&entry)
	case EntryConfig:
		s.configure(bytes.Clone(data))
		done.Config = s.config
		s.beginEntry(index, term)
		s.evictExpired()
	case EntryNoop:
		s.beginEntry(index, term)
		s.evictExpired()
	default:
		return EntryDone{}, fmt.Errorf("unknown entry kind %d: %w", kind, api.ErrNeedsUpgrade)
	}
	s.finishEntry(&done)
	return done, nil
}

func (s *State) beginEntry(index, term uint64) {
	s.point.Index = index
	s.point.Term = term
	s.stepsInEntry = 0
	s.SetReadTime(0, 0)
}

// applyCommandEntry advances the clocks and the cluster version, handles the deadlines that have
// passed, and then applies the entry's batches. It returns EntryDone.Batches and EntryDone.Skipped.
func (s *State) applyCommandEntry(entry *api.Entry) (own []BatchDone, skipped []uint32) {
	oldVersion := s.point.Version
	s.setVersion(max(oldVersion, entry.Raise))
	wallClockChanged := s.advanceClocks(entry)
	s.upgradeFrom(oldVersion)
	s.succeed(entry) // has an effect only at the first entry after a restore from a backup

	s.evictExpired()
	s.expireMachineData(wallClockChanged)

	s.context.ClockMayLag = entry.ClockMayLag
	own, skipped = s.runBatches()
	s.context.ClockMayLag = false
	s.scratch.release()
	s.trimKeptResults()
	return own, skipped
}

// finishEntry copies the state's Point and hash into done, and moves the entry's wake-ups there.
func (s *State) finishEntry(done *EntryDone) {
	s.point.Due = s.nextDeadline()
	done.LogTime = s.point.LogTime
	done.Version = s.point.Version
	done.Calendar = s.point.Calendar
	done.Due = s.point.Due
	done.Lineage = s.point.Lineage
	done.UsesWallClock = s.traits.Expiry.UsesWallClock
	done.Steps = s.stepsInEntry
	done.Hash = s.ComparedHash()

	if s.traits.TrimOffers != nil {
		s.traits.TrimOffers(s.offers)
	}
	done.Offers = s.offers
	done.Resolved = s.resolvedRequests
	s.offers = nil
	s.resolvedRequests = nil
}

// runBatches calls applyBatches, on the machine's own goroutine if it has Traits.Run.
func (s *State) runBatches() ([]BatchDone, []uint32) {
	defer s.wrapMachinePanic()
	if s.traits.Run == nil || len(s.scratch.batches) == 0 {
		return s.applyBatches()
	}
	var done EntryDone
	s.traits.Run(func() { done.Batches, done.Skipped = s.applyBatches() })
	return done.Batches, done.Skipped
}

// applyBatches applies each decoded batch that is the next one in its node session. It returns the
// results of this node's own batches, and the positions of all requests that were not executed.
func (s *State) applyBatches() (own []BatchDone, skipped []uint32) {
	deliver := s.delivery()
	var position uint32 // the request's position, counted through all batches of the entry
	for i := range s.scratch.batches {
		b := &s.scratch.batches[i]
		done := BatchDone{Number: b.Number}
		done.Status = s.nodes.admit(b.Node, b.Boot, b.Number)
		if done.Status == BatchApplied {
			done.Results = s.applyBatch(b)
		}
		for j := range b.Requests {
			if done.Results == nil || !wasExecuted(&done.Results[j]) {
				skipped = append(skipped, position)
			} else if s.options.OnExecuted != nil {
				s.options.OnExecuted(int(position), done.Results[j])
			}
			position++
		}
		if b.Node == s.options.Node && b.Boot == s.options.Boot {
			done.Results = deliver.results(done.Results)
			own = append(own, done)
		}
	}
	return own, skipped
}

// wasExecuted reports whether a request was neither refused nor a duplicate.
func wasExecuted(r *api.Result) bool { return r.Outcome == api.Applied && !r.Replayed }

// applyBatch applies the requests of a batch, and stores their results in the batch's node session.
func (s *State) applyBatch(b *api.Batch) []api.Result {
	results := make([]api.Result, len(b.Requests))
	s.batch = b
	s.batchCost = s.nodes.find(b.Node, b.Boot).unacknowledgedBytes(b.Ack)
	for i := range b.Requests {
		s.results = results[:i]
		results[i] = s.applyRequest(&b.Requests[i], b)
		if results[i].Outcome == api.Applied && s.isOriginal(&b.Requests[i]) {
			s.recordOriginal(i)
		}
	}
	fingerprints := s.fingerprints
	s.batch = nil
	s.results = nil
	s.fingerprints = nil

	session := s.nodes.change(b.Node, b.Boot, s.epoch, s.point.LogTime)
	s.keep(session, b.Keep)
	session.add(results, fingerprints, b.Ack)
	s.recordOwners(session, b)
	s.nodes.changed(session)
	return results
}

// applyRequest executes or refuses one request. Clients rely on the order of the checks: a
// duplicate gets the stored reply even after a request fence or its deadline. A refusal is never
// stored, so the client can retry the request.
func (s *State) applyRequest(r *api.Request, b *api.Batch) api.Result {
	var print fingerprint
	var earlierResult api.Result
	var isDuplicate bool
	if r.Identity.Key != "" || r.Identity.Session != 0 {
		print = s.fingerprint(r)
		earlierResult, isDuplicate = s.lookUpByIdentity(r, print)
	} else if s.keys.retries.mayHave(b.Node, b.Boot, r.Serial) && s.isOriginal(r) {
		// The request has no idempotency key, but a retry that uses the request's ID as its key may
		// have been applied first.
		earlierResult, isDuplicate = s.recallRetry(r, b)
	}
	if isDuplicate {
		if exceedsLimit(bodyOf(&earlierResult).len(), r.MaxReply) {
			return s.refuse(r, api.CodeLargeReply)
		}
		return earlierResult
	}

	if s.fences.has(nodeRequest{b.Node, b.Boot, r.Serial, s.ownerOf(r)}) {
		return s.refuse(r, api.CodeFenced)
	}
	if s.hasTimedOut(r, b) {
		return s.refuse(r, api.CodeExpired)
	}
	if r.Try && s.mustWait(r.Command) {
		return s.refuse(r, api.CodeMustWait)
	}
	if s.overQuotaByKind(r) {
		return s.refuse(r, api.CodeNoSpace)
	}
	if !s.roomFor(r) {
		return s.refuse(r, api.CodeTableFull)
	}

	outcome, code := s.execute(r)
	if code != "" {
		return s.refuse(r, code)
	}
	reply := s.copyReply(&outcome)
	if r.Identity.Key == "" || !outcome.Provisional {
		s.remember(r, print, reply)
	}
	return api.Result{
		Outcome: api.Applied, Reply: reply.flat, Rope: reply.rope,
		Index: s.point.Index, Op: s.point.Op, Serial: r.Serial,
	}
}

// lookUpByIdentity returns the result for a request whose idempotency key, or whose sequence number
// in a client session, was used before. An earlier write's request ID also works as a key.
func (s *State) lookUpByIdentity(r *api.Request, print fingerprint) (api.Result, bool) {
	result, found := s.recall(r, print)
	original, isRetry := s.originalOf(keyID{r.Identity.Scope, r.Identity.Key})
	if isRetry && !found {
		return s.recallOriginal(r, original, s.shortPrint(r))
	}
	return result, found
}

func (s *State) refuse(r *api.Request, code api.Code) api.Result {
	return api.Result{Outcome: api.NotApplied, Code: code, Index: s.point.Index, Serial: r.Serial}
}
