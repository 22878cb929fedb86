package main

import (
	"context"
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
		enqueue: func(jobs int) error {
			waiting += jobs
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
