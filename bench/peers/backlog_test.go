package main

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

func TestBacklogCountsOnlyTheDrain(t *testing.T) {
	waiting := 7 // from an earlier workload
	var drained []load.Drain
	b := backlog{
		clear: func() error {
			waiting = 0
			return nil
		},
		enqueue: func(b load.Backlog) error {
			waiting += b.Jobs
			return nil
		},
		drain: func(d load.Drain) (time.Duration, error) {
			if waiting != d.Jobs {
				t.Errorf("%d jobs wait for a drain of %d", waiting, d.Jobs)
			}
			drained = append(drained, d)
			return time.Duration(d.Jobs) * time.Second / 200, nil
		},
	}
	fake := &trial{cluster: &cluster{options: new(options), timeout: time.Minute}}
	fake.open = func(_ context.Context, workload string) (load.Turn, error) {
		return b.open(fake, workload), nil
	}
	sides := []side{{trial: fake, workload: "drain/10/5ms"}}
	samples, err := takeTurns(t.Context(), sides, 2*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	warmUp := load.Drain{Jobs: 50, Slots: 10, JobTime: 5 * time.Millisecond}
	turn := load.Drain{Jobs: 200, Slots: 10, JobTime: 5 * time.Millisecond}
	if want := []load.Drain{warmUp, turn, turn}; !slices.Equal(drained, want) {
		t.Errorf("drained %v, want %v", drained, want)
	}
	if s := samples[0]; s.PerSecond != 200 || s.Seconds != 2 {
		t.Errorf("got %v jobs a second for %v s, want 200 for 2 s", s.PerSecond, s.Seconds)
	}
}

func TestBacklogMustRunOnce(t *testing.T) {
	for _, c := range []struct {
		runs, unfinished int
		valid            bool
	}{{2, 0, true}, {1, 0, false}, {3, 0, false}, {2, 1, false}} {
		handler := load.NewHandler(load.Drain{Jobs: 2})
		for range c.runs {
			handler.Handle()
		}
		if err := handler.Check(c.unfinished); (err == nil) != c.valid {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}

func TestBacklogHasTheJobsOfItsKind(t *testing.T) {
	for kind, size := range map[load.JobKind]int{
		load.PlainJobs: 140, load.LargeJobs: 2000, load.UniqueJobs: 140,
	} {
		jobs := load.Backlog{Jobs: 2, Kind: kind}.NewJobs()
		encoded, err := json.Marshal(jobs[0])
		if err != nil || len(encoded) < size || len(encoded) > size*21/20 {
			t.Errorf("a job of the kind %q has %d bytes, %v; want %d", kind, len(encoded), err, size)
		}
		if differ := jobs[0].Name() != jobs[1].Name(); differ != (kind != load.PlainJobs) {
			t.Errorf("jobs of the kind %q have different names: %t", kind, differ)
		}
	}
	large := load.Backlog{Jobs: 2, Kind: load.LargeJobs}
	first, second := large.NewJobs(), large.NewJobs()
	if *first[0].Order == *first[1].Order || *first[0].Order == *second[0].Order {
		t.Errorf("the order %+v is repeated", first[0].Order)
	}
}
