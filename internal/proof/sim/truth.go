package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
	"github.com/drystone-store/drystone/internal/proof/workload"
	"github.com/drystone-store/drystone/raft"
)

// truth is what the committed log says, by the models. What clients are told, and what replicas
// answer and hold, is compared with it.
type truth struct {
	*logmodel.Log
	store       workload.Store       // nil: an application
	application statemachine.Machine // nil: the store
	world       *world
	done        [][]logmodel.Done // what became of the batches of each entry, by index - 1
	watched     []*readiness      // of an application; the least recently requested first
}

// stream is one boot of one node.
type stream struct{ node, boot uint64 }

func newTruth(w *world) truth {
	if a := w.Options.Application; a != nil {
		m := a.New()
		return truth{Log: logmodel.NewLog(m), application: m, world: w}
	}
	c := &w.clients
	s := w.Options.Store(workload.Config{
		Names: c.names, Stacks: w.plan.stacks, StacksOnly: w.plan.stacksOnly, Quota: w.hasQuota(),
		GroupsOnly: w.plan.groupsOnly, Limits: w.plan.limits, JobGroups: w.plan.jobGroups,
		IdleWorkers: w.plan.idleWorkers,
		Below:       c.random.below, Value: c.value,
		Reach: func(m workload.Mark) { w.reach(storeMarks[m]) },
	})
	return truth{Log: s.Log(), store: s, world: w}
}

// isStoreCommand reports whether the store executes a request.
func (t *truth) isStoreCommand(r *api.Request) bool {
	return t.store != nil && r.Kind == api.MachineCommand
}

// decode reads an entry and its batches.
func decode(e *raft.Entry) (entry api.Entry, batches []api.Batch, err error) {
	if e.Kind == raft.EntryCommand {
		entry, err = api.DecodeEntry(e.Data)
	}
	for _, encoded := range entry.Batches {
		b, wrong := api.DecodeBatch(encoded)
		batches, err = append(batches, b), errors.Join(err, wrong)
	}
	return entry, batches, err
}

// apply executes the next committed entry.
func (t *truth) apply(e *raft.Entry) {
	w := t.world
	entry, batches, err := decode(e)
	if err != nil {
		w.fail("Wire", "entry %d@%d: %v", e.Index, e.Term, err)
	}
	if entry.Raise > t.Version {
		w.check.raised(e.Index, entry.Raise)
	}
	t.Calendar = cmp.Or(entry.Calendar, t.Calendar)
	t.ClockMayLag = entry.ClockMayLag
	done := t.Apply(entry.Stamp, entry.Raise, batches)
	if len(batches) > 0 {
		t.checkFloor(e)
	}
	t.checkWallClock()
	t.checkLimits()
	t.checkJobGroups()
	for _, r := range t.watched {
		t.extend(r)
	}
	t.done = append(t.done, done)
	for i := range done {
		if done[i].Status != statemachine.BatchApplied {
			w.reach(markRepeatedBatch)
		}
		for k := range done[i].Results {
			r, result := &batches[i].Requests[k], &done[i].Results[k]
			t.mark(r, result)
			t.markLists(r, result)
			t.markRetries(&batches[i], r, result)
			if t.isStoreCommand(r) {
				t.store.Observe(r.Command, result)
			}
			if result.Outcome == api.Applied && r.Kind != api.SettingsCommand {
				w.clients.executed(&batches[i], r, result)
			}
		}
		for _, named := range done[i].Dropped {
			w.clients.dropped(named)
		}
	}
}

// refusals are what a refusal in the log shows to have been reached.
var refusals = map[api.Code]mark{
	api.CodeFenced: markFenceFirst, api.CodeExpired: markExpired, api.CodeMustWait: markTryInVain,
	api.CodeTableFull: markTableFull, api.CodeSessionExpired: markSessionExpired,
	api.CodeReplyForgotten: markReplyForgotten, api.CodeWindowFull: markWindowFull,
	api.CodeTooManySessions: markManySessions, api.CodeKeyReused: markKeyReused,
}

// mark notes what the log has met with a request.
func (t *truth) mark(r *api.Request, result *api.Result) {
	m, known := refusals[result.Code]
	session := r.Identity.Session > 0
	switch {
	case r.Kind == api.KeepSession && len(r.Command) == 0:
		m = markGivenUp // what is left of a request that found no room on its node's disk
	case result.Outcome == api.NotApplied && !known:
		return
	case session && m == markKeyReused:
		m = markNumberReused
	case !session && m == markReplyForgotten:
		m = markSlotPassed
	case known:
	case result.Replayed && session:
		m = markSessionRepeat
	case result.Replayed:
		m = markReplayed
	case r.Try:
		m = markTryServed
	case r.Kind == api.FenceRequest && result.Reply[0] == byte(api.FateApplied):
		m = markFenceLate
	default:
		return
	}
	t.world.reach(m)
}

// results compares what a replica says of its own batches in an entry with the log.
func (t *truth) results(h *server, d *statemachine.EntryDone) {
	own := slices.DeleteFunc(slices.Clone(t.done[d.Index-1]), func(done logmodel.Done) bool {
		return done.Node != uint64(h.id) || done.Boot != h.identity.Boot
	})
	same := func(a logmodel.Done, b statemachine.BatchDone) bool { return a.Same(&b) }
	if !slices.EqualFunc(own, d.Batches, same) {
		h.fail(rightAnswer, "reports the results of its batches in entry %d as %+v; the log says %+v",
			d.Index,
			d.Batches, own)
	}
	t.checkOffers(h, d)
}

// compare checks a replica's whole content against the log.
func (t *truth) compare(h *server) {
	if got := h.state.RequestsBytes(); got != t.Bytes() {
		h.fail(equalState, "counts %d bytes of stored replies; the log says %d", got, t.Bytes())
	}
	if got := h.state.Sessions(); got != t.Sessions() {
		h.fail(equalState, "has %d client sessions; the log says %d", got, t.Sessions())
	}
	if t.store == nil {
		return
	}
	for what, query := range t.store.Queries() {
		if got, want := h.state.Query(query), t.answer(query, t.Index); !bytes.Equal(got, want) {
			h.fail(equalState, "has %s as %s; the log says %s", what, t.format(got), t.format(want))
		}
	}
}

// answer is the reply to a read as of an entry; nil: it is not known any more.
func (t *truth) answer(query []byte, index uint64) []byte {
	switch {
	case t.application == nil:
	case index == t.Index:
		return t.application.Query(t.Context(), query).Reply
	default:
		return nil
	}
	return t.store.Answer(index, query)
}

// format returns a reply as text.
func (t *truth) format(reply []byte) string {
	if t.store == nil {
		return fmt.Sprintf("%q", reply)
	}
	return t.store.Format(reply)
}
