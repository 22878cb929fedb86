package statemachine_test

import (
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/logmodel"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// step is one entry of a history: what a command entry holds, or another kind with its data.
type step struct {
	kind           statemachine.EntryKind
	data           []byte
	stamp, raise   uint64
	lineage, minOp uint64 // of the first entry of a restored cluster
	batches        []api.Batch
}

// drawHistory draws what a log may hold: three nodes and a few boots, numbers that repeat, come
// late and skip, keys that are used again, deadlines that pass, settings that change.
func drawHistory(t *rapid.T) []step {
	steps := make([]step, rapid.IntRange(1, 40).Draw(t, "entries"))
	first, stream := openTwo()
	steps[0].batches = []api.Batch{first}
	stamp, streams := uint64(0), map[[2]uint64]*drawnStream{{first.Node, first.Boot}: stream}
	steps[0].raise = rapid.SampledFrom([]uint64{0, api.ClusterVersion}).Draw(t, "first version")
	lineage := uint64(0)
	for i := range steps[1:] {
		s := &steps[i+1]
		switch rapid.IntRange(0, 12).Draw(t, "kind") {
		case 0:
			s.kind = statemachine.EntryNoop
			continue
		case 1:
			s.kind, s.data = statemachine.EntryConfig, fmt.Appendf(nil, "config %d", i)
			continue
		case 2:
			s.raise = rapid.Uint64Range(2, api.ClusterVersion).Draw(t, "version")
		case 3:
			if rapid.IntRange(0, 2).Draw(t, "restored") == 0 {
				lineage = rapid.Uint64Range(max(1, lineage), lineage+1).Draw(t, "lineage")
				s.lineage, s.minOp = lineage, rapid.SampledFrom([]uint64{0, 18e14}).Draw(t, "op")
				s.raise = 3
			}
		}
		stamp += rapid.SampledFrom([]uint64{0, 1, 1, 10, 10, 200, 200, 61_000}).Draw(t, "time")
		s.stamp = stamp - min(stamp, rapid.SampledFrom([]uint64{0, 0, 5}).Draw(t, "back"))
		for range rapid.IntRange(0, 4).Draw(t, "batches") {
			b := api.Batch{
				Node:     rapid.Uint64Range(1, 3).Draw(t, "node"),
				Boot:     api.FirstBoot(lineage) + rapid.Uint64Range(thisBoot, thisBoot+2).Draw(t, "boot"),
				Admitted: int64(s.stamp) - rapid.Int64Range(0, 30).Draw(t, "waited"),
			}
			stream := streams[[2]uint64{b.Node, b.Boot}]
			if stream == nil {
				stream = &drawnStream{serials: [][]uint64{nil}}
				streams[[2]uint64{b.Node, b.Boot}] = stream
			}
			stream.draw(t, &b)
			s.batches = append(s.batches, b)
		}
	}
	return steps
}

// drawnStream is what a node knows of its batches.
type drawnStream struct {
	acked   int
	serial  uint64
	serials [][]uint64 // of batches, by number
}

// draw draws the rest of a batch. Serials ascend; some results that an acknowledgement covers are
// to be kept.
func (s *drawnStream) draw(t *rapid.T, b *api.Batch) {
	last := len(s.serials) - 1
	b.Number = uint64(last) + rapid.SampledFrom([]uint64{1, 1, 1, 1, 0, 2}).Draw(t, "number")
	if b.Number == uint64(last)+1 {
		ack := rapid.IntRange(s.acked, last).Draw(t, "ack")
		for _, serials := range s.serials[s.acked+1 : ack+1] {
			for _, serial := range serials {
				if rapid.IntRange(0, 2).Draw(t, "keep") == 0 {
					b.Keep = append(b.Keep, serial)
				}
			}
		}
		s.acked, b.Ack = ack, uint64(ack)
		s.serials = append(s.serials, nil)
	}
	for range rapid.IntRange(1, 4).Draw(t, "requests") {
		r := drawRequest(t)
		s.serial += rapid.SampledFrom([]uint64{1, 1, 2}).Draw(t, "serial")
		r.Serial = s.serial
		if b.Number == uint64(last)+1 {
			s.serials[b.Number] = append(s.serials[b.Number], s.serial)
		}
		b.Requests = append(b.Requests, r)
	}
}

func drawRequest(t *rapid.T) api.Request {
	r := api.Request{
		BudgetMs: rapid.SampledFrom([]uint64{0, 0, 5, 100}).Draw(t, "budget"),
		Command:  []byte(rapid.SampledFrom([]string{"a", "b", ""}).Draw(t, "command")),
	}
	switch rapid.IntRange(0, 9).Draw(t, "identity") {
	case 0, 1, 2, 3:
		r.Identity.Scope = rapid.SampledFrom([]string{"", "me"}).Draw(t, "scope")
		r.Identity.Key = drawKey.Draw(t, "key")
	case 4, 5, 6:
		r.Identity = drawInSession(t)
	case 7:
		r.Identity.Scope = "me"
	}
	switch rapid.IntRange(0, 9).Draw(t, "other") {
	case 4, 5:
		r.Try = true
	case 0, 1, 2:
		drawSettling(t, &r)
	case 3:
		r.Kind = api.SettingsCommand
		r.Command = api.EncodeSettings(nil, api.SettingsChange{
			IfUnset: rapid.Bool().Draw(t, "if unset"),
			Keep:    rapid.SampledFrom([]uint64{0, 0, 1, 30}).Draw(t, "keep"),
			Settings: api.Settings{
				MaxRequestsBytes: rapid.SampledFrom([]uint64{0, 600, 5000}).Draw(t, "max"),
				MaxSessions:      rapid.Uint64Range(0, 3).Draw(t, "max sessions"),
				SessionTTLMs:     rapid.SampledFrom([]uint64{0, 40, 300}).Draw(t, "ttl"),
				RequestRetentionMs: rapid.SampledFrom([]uint64{0, 50, 300}).
					Draw(t, "retention"),
			},
		})[:rapid.SampledFrom([]int{1, 7, 7, 99}).Draw(t, "cut")%8]
	}
	return r
}

func (r *replica) applyStep(s step) statemachine.EntryDone {
	r.t.Helper()
	if s.kind != statemachine.EntryCommand {
		return r.applyKind(s.kind, s.data)
	}
	e := api.Entry{Stamp: s.stamp, Raise: s.raise, Lineage: s.lineage, MinOp: s.minOp}
	for _, b := range s.batches {
		e.Batches = append(e.Batches, api.EncodeBatch(nil, b))
	}
	return r.applyKind(s.kind, api.EncodeEntry(nil, e))
}

// TestAStateDoesWhatTheModelDoes compares all results of random histories, and what is known of
// each request after each entry, with the model's.
func TestAStateDoesWhatTheModelDoes(t *testing.T) {
	slow.Long(t)
	rapid.Check(t, func(rt *rapid.T) {
		r, m := newReplica(t), logmodel.NewLog(&journal{})
		config, all := "config 0", []logmodel.Done(nil)
		for _, s := range drawHistory(rt) {
			got := r.applyStep(s)
			var done []logmodel.Done
			if s.lineage == 0 {
				done = m.Apply(s.stamp, s.raise, s.batches)
			} else {
				first := api.Entry{Stamp: s.stamp, Raise: s.raise, Lineage: s.lineage, MinOp: s.minOp}
				done = m.ApplyFirst(first, s.batches)
			}
			all = append(all, done...)
			if s.kind == statemachine.EntryConfig {
				config = string(s.data)
			}
			own := slices.DeleteFunc(done, func(d logmodel.Done) bool {
				return d.Node != thisNode || d.Boot != thisBoot
			})
			if got.Index != m.Index || got.Term != 1 || got.LogTime != m.LogTime ||
				got.Version != m.Version || string(r.Config()) != config ||
				!slices.EqualFunc(own, got.Batches, sameDone) {
				rt.Fatalf("entry %d (-want +got):\n%s", m.Index, cmp.Diff(own, got))
			}
			compareState(rt, r, m, all)
		}
	})
}

func sameDone(a logmodel.Done, b statemachine.BatchDone) bool { return a.Same(&b) }

// diffDone says how two outcomes of an entry differ. cmp is asked only then, for it takes its time.
func diffDone(want, got statemachine.EntryDone) string {
	same := func(a, b statemachine.BatchDone) bool { return (&logmodel.Done{BatchDone: a}).Same(&b) }
	if want.Index == got.Index && want.Term == got.Term && want.LogTime == got.LogTime &&
		slices.EqualFunc(want.Batches, got.Batches, same) {
		return ""
	}
	return cmp.Diff(want, got)
}

// compareState compares a State with the model, and with the results of all batches so far.
func compareState(t *rapid.T, r *replica, m *logmodel.Log, all []logmodel.Done) {
	want := statemachine.Point{
		Index: m.Index, Term: 1, Op: m.Op, LogTime: m.LogTime, Version: m.Version, Due: m.Due(),
		Lineage: m.Lineage,
	}
	if r.Point() != want {
		t.Fatalf("the state is at %v, not %v", r.Point(), want)
	}
	if s, set := r.Settings(); s != m.Settings || set != m.SettingsSet {
		t.Fatalf("the settings are %v, %v", s, set)
	}
	for _, d := range all {
		if d.Status != statemachine.BatchApplied {
			continue
		}
		got, found := r.Lookup(d.Node, d.Boot, d.Number)
		last := d.Results[len(d.Results)-1].Serial
		known := m.Known(api.RequestID{Node: d.Node, Boot: d.Boot, Serial: last}, m.Index) != nil
		same := d.Same(&statemachine.BatchDone{Number: d.Number, Status: d.Status, Results: got})
		if found != known || known && !same {
			t.Fatalf("batch %d of %d/%d is known: %v (-want +got):\n%s", d.Number, d.Node, d.Boot, known,
				cmp.Diff(d.Results, got))
		}
	}
	compareSettled(t, r, m)
}

// TestASnapshotIsTheStateOfItsMoment applies a history three times: through, again, and on a
// replica that is restored in the middle from a snapshot that is written only after more was
// applied.
func TestASnapshotIsTheStateOfItsMoment(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		steps := drawHistory(rt)
		half := rapid.IntRange(0, len(steps)).Draw(rt, "half")
		a, b := newReplica(t), newReplica(t)
		var snapshot io.WriterTo = a.Snapshot()
		var hashes []uint64
		var dones []statemachine.EntryDone
		for i, s := range steps {
			if i == half {
				snapshot = a.Snapshot()
			}
			dones = append(dones, a.applyStep(s))
			again := b.applyStep(s)
			if diff := diffDone(dones[i], again); diff != "" || a.Hash() != b.Hash() {
				rt.Fatalf("entry %d differs on two replicas: %s", i+1, diff)
			}
			hashes = append(hashes, a.Hash())
		}
		if half == len(steps) {
			half = 0 // the snapshot is the one of the beginning
		}
		c := restored(t, snapshot)
		if half > 0 && c.Hash() != hashes[half-1] {
			rt.Fatalf("restored at %d, the hash differs", half)
		}
		for i, s := range steps[half:] {
			done := c.applyStep(s)
			if diff := diffDone(dones[half+i], done); diff != "" {
				rt.Fatalf("entry %d differs after a restore: %s", half+i+1, diff)
			}
			if c.Hash() != hashes[half+i] {
				rt.Fatalf("entry %d: the hash differs after a restore", half+i+1)
			}
		}
		if c.StoredRequests() != a.StoredRequests() || c.RequestsBytes() != a.RequestsBytes() {
			rt.Fatalf("%d and %d stored replies", a.StoredRequests(), c.StoredRequests())
		}
	})
}

// Random histories rarely fill the table to where the limit on a key's reply matters.
func TestModelFillsTheTableAlike(t *testing.T) {
	for _, maxReply := range []uint64{0, api.SmallReply + 1} {
		b, _ := openTwo()
		for i := range uint64(100) {
			b.Requests = append(b.Requests, api.Request{
				Serial: 3 + i, Identity: api.Identity{Key: fmt.Sprint("k", i)}, MaxReply: maxReply,
			})
		}
		s := step{raise: api.ClusterVersion, batches: []api.Batch{b}}
		got := newReplica(t).applyStep(s).Batches[0]
		want := logmodel.NewLog(&journal{}).Apply(s.stamp, s.raise, s.batches)[0]
		if !sameDone(want, got) || got.Results[len(got.Results)-1].Code != api.CodeTableFull {
			t.Errorf("with MaxReply %d: got %v, want %v", maxReply, got, want)
		}
	}
}
