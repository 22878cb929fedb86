package main

import (
	"context"
	"errors"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/bench/zones"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestZonesDelayACluster relies on checkFloor, whose lower bounds also hold on a busy machine.
func TestZonesDelayACluster(t *testing.T) {
	slow.Long(t)
	if err := zones.Check(); err != nil {
		t.Log(err)
		slow.Lacks(t, "root, for namespaces")
	}
	dir := t.TempDir()
	o := &options{
		systems: "drystone", rounds: 1, duration: 50 * time.Millisecond, progress: t.Output(),
		dataDir: dir, profileDir: dir, resultsPath: filepath.Join(dir, "results.json"),
		zoneDelays: zones.Delays{Link: 5 * time.Millisecond, Sync: 10 * time.Millisecond},
	}
	p, err := selectRows("zones/put/leader/lone,zones/get/all")
	if err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), o, p, t.Output()); err != nil {
		t.Fatal(err)
	}
	r, err := readResults(o.resultsPath)
	if err != nil {
		t.Fatal(err)
	}
	if syncs := r.Samples["drystone-zones put/leader/lone"][0].Syncs; syncs < 2 {
		t.Errorf("a lone put has %v syncs, fewer than a majority", syncs)
	}
}

func TestZonesP99CoversAllRounds(t *testing.T) {
	newSample := func(count int, latency time.Duration) load.Sample {
		s := load.Sample{P50: 1, CPU: 200, Syncs: 3, Latencies: load.Histogram{}}
		for range count {
			s.Latencies.Record(latency)
		}
		return s
	}
	row := zoneRows[0]
	r := &results{plan: standard, Rows: []string{row.name}, Samples: map[series][]load.Sample{
		row.ours: {newSample(98, time.Millisecond), newSample(1, 1<<24), newSample(1, time.Second)},
	}}
	want := []string{row.title, "drystone", "1 ms", "", "16.8 ms", "200 µs", "3.00"}
	if got := zoneTable(r.comparisons())[1]; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestArrivalsFloor(t *testing.T) {
	delays := zones.Delays{Link: time.Millisecond, Sync: time.Millisecond}
	if err := newArrivals("get/all/1").checkFloor(2.5, delays); err != nil {
		t.Error(err)
	}
	if newArrivals("put/all/1").checkFloor(2.5, delays) == nil {
		t.Error("a put that is faster than a round trip and a sync is accepted")
	}
}

func TestArrivalsRate(t *testing.T) {
	times := newArrivals("put/all/2000").drawTimes(time.Time{}, 20*time.Second)
	if n := len(times); n < 38_000 || n > 42_000 { // ten standard deviations
		t.Errorf("got %d arrivals, want about 40,000", n)
	}
}

// TestArrivalsOpenLoop blocks all calls until the tenth fails, which a closed loop would not send.
func TestArrivalsOpenLoop(t *testing.T) {
	if runtime.GOOS != "linux" {
		slow.Lacks(t, "Linux")
	}
	failure := errors.New("the tenth call")
	var calls atomic.Int64
	call := func(ctx context.Context, _ int) error {
		if calls.Add(1) == 10 {
			return failure
		}
		<-ctx.Done()
		return nil
	}
	_, err := newArrivals("put/all/10000").run(t.Context(), 10*time.Millisecond, call)
	if !errors.Is(err, failure) {
		t.Errorf("got %v, want %v", err, failure)
	}
}
