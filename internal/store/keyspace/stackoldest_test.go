package keyspace

import "testing"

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
