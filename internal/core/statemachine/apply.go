package statemachine

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Apply applies the log's next entry. Every replica does the same with it. It fails only when the
// entry can't be understood, with ErrNeedsUpgrade or a *DamagedEntryError, and then has changed
// nothing. It panics with a *MachinePanic when the machine panics. The results it returns are
// kept for Lookup: they must not be changed.
func (s *State) Apply(index, term uint64, kind EntryKind, data []byte) (EntryDone, error) {
	assert(index == s.point.Index+1, "an entry is not the log's next")
	assert(term >= s.point.Term, "the terms of a log never fall")
	done := EntryDone{Index: index, Term: term, Dated: s.traits.Expiry.UsesWallClock}
	calendar, version := s.point.Calendar, s.point.Version
	var entry api.Entry
	switch kind {
	case EntryCommand:
		// Everything is decoded before anything is changed: an entry is applied whole or not.
		var err error
		entry, err = s.decode(data)
		if errors.Is(err, api.ErrNeedsUpgrade) {
			return EntryDone{}, err
		} else if err != nil {
			return EntryDone{}, &DamagedEntryError{Index: index, Term: term, Err: err}
		}
		// A new leader may know an earlier log time than the old one: log time never goes back.
		s.point.LogTime = max(s.point.LogTime, entry.Stamp)
		version := s.point.Version
		s.point.Version = max(s.point.Version, entry.Raise)
		s.setCalendar(cmp.Or(entry.Calendar, calendar))
		if version < api.MajorityClockSince && s.point.Version >= api.MajorityClockSince {
			s.dropClockFloor()
		}
		s.raiseSettings(version)
	case EntryConfig:
		s.configure(bytes.Clone(data))
		done.Config = s.config
	case EntryNoop:
	default:
		return EntryDone{}, fmt.Errorf("unknown entry kind %d: %w", kind, api.ErrNeedsUpgrade)
	}
	s.point.Index, s.point.Term = index, term
	s.steps = 0
	s.SetReadTime(0, 0)
	if s.point.Version > version && s.traits.Raised != nil {
		s.traits.Raised(s.newContext(), version)
	}
	s.succeed(&entry)
	s.keys.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.kept.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.evicted.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.slots.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.nodes.evict(s.point.LogTime, s.settings.RequestRetentionMs)
	s.expireSessions()
	if kind == EntryCommand {
		s.expire(s.traits.Expiry.UsesWallClock && s.point.Calendar != calendar)
		done.Batches, done.Skipped = s.runBatches()
		s.scratch.release()
		s.giveWay()
	}
	s.point.Due = s.due()
	done.LogTime, done.Version = s.point.LogTime, s.point.Version
	done.Calendar, done.Due, done.Lineage = s.point.Calendar, s.point.Due, s.point.Lineage
	done.Offers, done.Settled = s.offers, s.justSettled
	s.offers, s.justSettled = nil, nil
	done.Steps, done.Hash = s.steps, s.ComparedHash()
	return done, nil
}

// runBatches calls applyBatches on the goroutine that the machine needs.
func (s *State) runBatches() ([]BatchDone, []uint32) {
	defer s.namePanic()
	if s.traits.Run == nil || len(s.scratch.batches) == 0 {
		return s.applyBatches()
	}
	var done EntryDone
	s.traits.Run(func() { done.Batches, done.Skipped = s.applyBatches() })
	return done.Batches, done.Skipped
}

// applyBatches applies the decoded batches and returns the results of this boot's own, and
// EntryDone.Skipped.
func (s *State) applyBatches() (own []BatchDone, skipped []uint32) {
	deliver, number := s.delivery(), uint32(0)
	for i := range s.scratch.batches {
		b := &s.scratch.batches[i]
		done := BatchDone{Number: b.Number}
		done.Status = s.nodes.admit(b.Node, b.Boot, b.Number)
		if done.Status == BatchApplied {
			done.Results = s.applyBatch(b)
		}
		for j := range b.Requests {
			if r := done.Results; r == nil || r[j].Outcome != api.Applied || r[j].Replayed {
				skipped = append(skipped, number)
			} else if s.options.OnExecuted != nil {
				s.options.OnExecuted(int(number), r[j])
			}
			number++
		}
		if b.Node == s.options.Node && b.Boot == s.options.Boot {
			done.Results = deliver.results(done.Results)
			own = append(own, done)
		}
	}
	return own, skipped
}

// applyBatch applies a batch that comes in order and keeps its results in its node's session.
func (s *State) applyBatch(b *api.Batch) []api.Result {
	results := make([]api.Result, len(b.Requests))
	s.batch, s.spent = b, s.nodes.find(b.Node, b.Boot).outstanding(b.Ack)
	prefetched := 0
	for i := range b.Requests {
		if i == prefetched && s.traits.Prefetch != nil {
			prefetched += s.traits.Prefetch(b.Requests[i:])
		}
		s.results = results[:i]
		results[i] = s.applyRequest(&b.Requests[i], b)
		if results[i].Outcome == api.Applied && s.isOriginal(&b.Requests[i]) {
			s.recordOriginal(i)
		}
	}
	prints := s.prints
	s.batch, s.results, s.prints = nil, nil, nil
	session := s.nodes.change(b.Node, b.Boot, s.epoch, s.point.LogTime)
	s.keep(session, b.Keep)
	session.add(results, prints, b.Ack)
	s.recordOwners(session, b)
	s.nodes.changed(session)
	return results
}

// applyRequest decides about one request, in an order that is part of the contract: a repeat gets
// its first execution's reply also after a fence or its deadline, and a refusal is never stored.
func (s *State) applyRequest(r *api.Request, b *api.Batch) api.Result {
	var print fingerprint
	var settled api.Result
	var found bool
	if r.Identity.Key != "" || r.Identity.Session != 0 {
		print = s.fingerprint(r)
		settled, found = s.recall(r, print)
		if id, isRetry := s.originalOf(keyID{r.Identity.Scope, r.Identity.Key}); isRetry && !found {
			settled, found = s.recallOriginal(r, id, s.shortPrint(r))
		}
	} else if s.keys.retries.mayHave(b.Node, b.Boot, r.Serial) && s.isOriginal(r) {
		settled, found = s.recallRetry(r, b)
	}
	if found {
		if r.MaxReply > 0 && uint64(bodyOf(&settled).len()) > r.MaxReply {
			return s.refuse(r, api.CodeLargeReply)
		}
		return settled
	}
	if s.fences.has(nodeRequest{b.Node, b.Boot, r.Serial, s.ownerOf(r)}) {
		return s.refuse(r, api.CodeFenced)
	}
	if s.tooLate(r, b) {
		return s.refuse(r, api.CodeExpired)
	}
	if r.Try && s.mustWait(r.Command) {
		return s.refuse(r, api.CodeMustWait)
	}
	if s.overQuota(r) {
		return s.refuse(r, api.CodeNoSpace)
	}
	if !s.roomFor(r) {
		return s.refuse(r, api.CodeTableFull)
	}
	outcome, code := s.execute(r)
	if code != "" {
		return s.refuse(r, code)
	}
	held := s.hold(&outcome)
	if r.Identity.Key == "" || !outcome.Provisional {
		s.remember(r, print, held)
	}
	return api.Result{
		Outcome: api.Applied, Reply: held.flat, Rope: held.rope,
		Index: s.point.Index, Op: s.point.Op, Serial: r.Serial,
	}
}

func (s *State) refuse(r *api.Request, c api.Code) api.Result {
	return api.Result{Outcome: api.NotApplied, Code: c, Index: s.point.Index, Serial: r.Serial}
}
