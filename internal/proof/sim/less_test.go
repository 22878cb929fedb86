package sim

import (
	"slices"
	"testing"
	"time"
)

// TestFlags: Replay has the flags that were given, and mistakes are refused.
func TestFlags(t *testing.T) {
	for _, o := range []Options{
		{Only: "kill,churn", Faults: "1-3,7", Calm: "loss", Clients: 2},
		{Only: "none", Faults: "none", Calm: "all"},
		{},
	} {
		want := "--seed 0"
		if o.Only != "" {
			want += " --only " + o.Only + " --faults " + o.Faults + " --calm " + o.Calm
		}
		if o.Clients > 0 {
			want += " --clients 2"
		}
		o = o.onStore()
		if err := o.Check(); err != nil || o.Flags() != want {
			t.Errorf("%q, want %q; %v", o.Flags(), want, err)
		}
	}
	for _, bad := range []Options{
		{Only: "kil"}, {Faults: "0"}, {Faults: "3-2"}, {Faults: "x"}, {Calm: "wind"}, {Clients: -1},
		{Clients: clientsMax + 1}, {Nodes: 8}, {Scenario: "figure9"}, {Scenario: "figure8", Nodes: 3},
		{Scenario: "figure8", Only: "kill"},
	} {
		if bad.Check() == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
}

// TestNothingLeft: a run without faults, network troubles or operators is one.
func TestNothingLeft(t *testing.T) {
	r := Run(Options{Seed: 4, Duration: 5 * time.Second, MinOps: 50, Only: "none"}.onStore())
	if !r.OK() || r.Faults > 0 {
		t.Errorf("%v: %d faults, %d struck", &r, r.Faults, r.Struck)
	}
	full := Run(Options{Seed: 4, Duration: 5 * time.Second, MinOps: 50}.onStore())
	if full.Struck == 0 {
		t.Error("nothing struck in a run with faults")
	}
	half := Run(Options{Seed: 4, Duration: 5 * time.Second, MinOps: 50, Faults: "1"}.onStore())
	if half.Faults > 1 {
		t.Errorf("%d faults where one was wanted", half.Faults)
	}
}

// TestProgress: a long run says now and then how far it is.
func TestProgress(t *testing.T) {
	var seen []time.Duration
	o := Options{Seed: 4, Duration: 20 * time.Second, MinOps: 200}
	plain := Run(o.onStore())
	o.OnProgress = func(now time.Duration) { seen = append(seen, now) }
	r := Run(o.onStore())
	if len(seen) < 2 || !slices.IsSorted(seen) || seen[len(seen)-1] > r.Simulated {
		t.Errorf("told %v of %v", seen, r.Simulated)
	}
	if r.Digest != plain.Digest {
		t.Error("who looks on changes the run")
	}
}
