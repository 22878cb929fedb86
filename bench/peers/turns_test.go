package main

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/bench/load"
)

// TestTurnsCancelDrift runs two equal systems on a machine that slows down with each turn, beside
// a system that does not start.
func TestTurnsCancelDrift(t *testing.T) {
	speed := 1000.0
	equal := func(_ context.Context, t *trial) error {
		t.open = func(context.Context, string) (load.Turn, error) {
			return sumTurns(func(time.Duration) (load.Sample, error) {
				speed -= 20
				return load.Sample{Seconds: 1, PerSecond: speed}, nil
			}), nil
		}
		return nil
	}
	broken := func(context.Context, *trial) error { return errors.New("no such program") }
	workloads := []string{"load"}
	p := plan{
		rows: []row{{metric: throughput, ours: "a load", baselines: []series{"b load", "c load"}}},
		contenders: []experiment{
			{"a", 1, equal, workloads}, {"b", 1, broken, workloads}, {"c", 1, equal, workloads},
		},
	}
	o := &options{
		rounds: 2, duration: 4 * time.Second, shortestTurn: time.Second,
		progress: t.Output(), dataDir: t.TempDir(),
	}
	o.resultsPath = filepath.Join(o.dataDir, "results.json")
	err := run(t.Context(), o, p, t.Output())
	if err == nil || !strings.Contains(err.Error(), "round 2: b: no such program") {
		t.Errorf("the error is %v", err)
	}
	r, err := readResults(o.resultsPath)
	if err != nil {
		t.Fatal(err)
	}
	r.plan = p
	if got := r.comparisons()[0].ratio.String(); got != "1.00 ± 0.00" {
		t.Errorf("the ratio is %s", got)
	}
}

func TestIntervalCoversTheTrueRatio(t *testing.T) {
	const runs = 10_000
	random := rand.New(rand.NewPCG(1, 2))
	for _, rounds := range []int{2, 3, 4, 6, 20} {
		covered := 0.0
		for range runs {
			var ours, theirs []float64
			for range rounds {
				speed := 1 + random.Float64()/2
				ours = append(ours, 2*speed*(1+random.NormFloat64()/20))
				theirs = append(theirs, speed*(1+random.NormFloat64()/20))
			}
			if r := estimateRatio(ours, theirs); math.Abs(r.value-2) <= r.margin {
				covered++
			}
		}
		if share := covered / runs; math.Abs(share-0.95) > 0.01 {
			t.Errorf("with %d rounds, the share of intervals with the true ratio is %v", rounds, share)
		}
	}
}

func TestCompareReportsRegressionsAndNoise(t *testing.T) {
	for _, c := range []struct {
		rates        []float64
		worse, noisy bool
	}{
		{[]float64{90, 91, 90}, true, false},
		{[]float64{110, 111, 110}, false, false},
		{[]float64{80, 90, 100}, false, true},
		{[]float64{50}, false, true},
	} {
		p := (&comparer{connections: counts{1}}).plan()
		p.rows = p.rows[:1]
		r := results{plan: p, Rows: []string{"push/1"}, Samples: map[series][]load.Sample{
			"B push/1": withRates(c.rates...), "A push/1 beside B push/1": withRates(100, 100, 100),
		}}
		var printed strings.Builder
		r.print(&printed)
		text := printed.String()
		if strings.Contains(text, "WORSE") != c.worse || strings.Contains(text, "too noisy") != c.noisy {
			t.Errorf("%+v:\n%s", c, text)
		}
	}
}
