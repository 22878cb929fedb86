package host

import "testing"

func TestGaugePauses(t *testing.T) {
	const quota, took = 1600, 100
	for name, c := range map[string]struct {
		measured uint64
		written  int64
		pauseMs  uint64
	}{
		"far below the quota":   {100, 10, 20 * took},
		"near the quota":        {1270, 10, 10 * took},
		"at the quota":          {1600, 500, 10 * took},
		"perhaps far beyond it": {100, 1600, 0},
	} {
		var g Gauge
		if begin, _ := g.Begin(0, 1, LogSize{}, quota); !begin {
			t.Fatal("the first measurement does not begin at once")
		}
		if begin, _ := g.Begin(1, 2, LogSize{HeapBytes: 1 << 20}, quota); begin {
			t.Fatal("two measurements run at once")
		}
		g.End(took, c.measured)
		if begin, waitMs := g.Begin(1e6, 1, LogSize{}, quota); begin || waitMs != 0 {
			t.Errorf("%s: an unchanged state is measured again", name)
		}
		begin, waitMs := g.Begin(took, 2, LogSize{HeapBytes: c.written}, quota)
		if begin != (c.pauseMs == 0) || waitMs != c.pauseMs {
			t.Errorf("%s: the pause is %d ms, want %d", name, waitMs, c.pauseMs)
		}
	}
}

// measure runs a measurement that begins at a time, stops the writes for stallMs, and finds 100
// bytes.
func measure(t *testing.T, g *Gauge, at, stallMs uint64) {
	t.Helper()
	if begin, waitMs := g.Begin(at, at+1, LogSize{}, 1000); !begin {
		t.Fatalf("at %d ms, the next measurement is %d ms away", at, waitMs)
	}
	g.Frozen(at + stallMs)
	g.End(at+stallMs, 100)
}

// Measurements that stop the writes for a second are not repeated soon, unless the data grows.
func TestGaugeAvoidsStalls(t *testing.T) {
	var g Gauge
	measure(t, &g, 0, 1000)
	measure(t, &g, 6000, 1000)
	if begin, wait := g.Begin(60_000, 2, LogSize{HeapBytes: 1}, 1000); begin || wait < 60_000 {
		t.Errorf("far from the quota: begin is %v, and the wait %d ms", begin, wait)
	}
	if begin, _ := g.Begin(60_000, 3, LogSize{HeapBytes: 400}, 1000); !begin {
		t.Error("at half of the quota, the state is not measured")
	}
}

func TestGaugeIgnoresSingleStalls(t *testing.T) {
	var g Gauge
	for i, stallMs := range []uint64{1000, 1, 1000, 1, 1} {
		measure(t, &g, uint64(i)*6000, stallMs)
	}
}
