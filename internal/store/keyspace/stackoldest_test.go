package keyspace

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// Jobs arrive ever faster for ten years, which leaves one in every bucket that can exist.
func TestArrivalsHaveBoundedBuckets(t *testing.T) {
	var a arrivals
	var times []uint64
	for now := uint64(0); now < MaxDelayMs; now += 100 + (MaxDelayMs-now)/600 {
		a.count(now, 1)
		times = append(times, now)
	}
	if len(a.buckets) > 350+bucketsPerRounding {
		t.Errorf("%d jobs have %d buckets", len(times), len(a.buckets))
	}
	for _, since := range times {
		got, want := RoundSince(uint64(a.buckets[0].from), MaxDelayMs), RoundSince(since, MaxDelayMs)
		if got != want {
			t.Fatalf("the earliest arrival is %d, want %d", got, want)
		}
		a.count(since, -1)
	}
}

// Each job arrives in a run of its own. The runs merge as they grow old, and the buckets must too.
func TestRowsByRunHasBoundedBuckets(t *testing.T) {
	for _, end := range []End{Top, Bottom} {
		e := newTestEditor()
		e.Rules = rules.Of(api.ClusterVersion)
		l := e.CreateStack("q")
		var times []uint64
		for id := range uint64(600) {
			e.Now += 1000
			e.Put(l, end, "plain", Job{})
			e.Put(l, end, "job", Job{ID: id + 1})
			times = append(times, e.Now, e.Now)
		}
		if buckets := len(l.jobs.rowsByRun); buckets > 3*l.ExtraRuns() {
			t.Errorf("%d runs have %d buckets", l.ExtraRuns(), buckets)
		}
		for _, since := range times {
			if got, want := e.WaitingSince(l), RoundSince(since, e.Now); got != want {
				t.Fatalf("the oldest item has waited since %d, want %d", got, want)
			}
			e.Take(l, Bottom-end)
		}
	}
}
