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

// measureTwice returns a gauge that has measured two sizes, 10 writes apart. The first measurement
// took firstMs. The second took 400 ms, and saw the state at op 11.
func measureTwice(t *testing.T, firstMs, firstBytes, secondBytes, quota uint64) *Gauge {
	t.Helper()
	var g Gauge
	g.Begin(0, 1, LogSize{}, quota)
	g.End(firstMs, firstBytes)
	if begin, waitMs := g.Begin(1e6, 11, LogSize{}, quota); !begin {
		t.Fatalf("the second measurement is %d ms away", waitMs)
	}
	g.End(1e6+400, secondBytes)
	return &g
}

func TestGaugeTrickle(t *testing.T) {
	const mib, longMs, usualMs = 1 << 20, 160_000, 3000
	for name, c := range map[string]struct {
		firstMs, firstMiB, quotaMiB, writes uint64
		logBytes                            int64
		pauseMs                             uint64
	}{
		"one write":                  {400, 20, 1020, 1, 200, longMs},
		"no quota":                   {400, 20, 0, 5000, mib, longMs},
		"too few to reach the quota": {400, 20, 1020, 999, 0, longMs},
		"enough to reach the quota":  {400, 20, 1020, 1000, 0, usualMs},
		"half of the quota":          {400, 20, 40, 1, 200, usualMs},
		"large commands":             {400, 20, 1020, 2, 2 * mib, usualMs},
		"earlier writes added much":  {400, 10, 1020, 2, 400, usualMs},
		"earlier writes freed much":  {400, 30, 1020, 2, 400, usualMs},
		"growth beyond the quota":    {400, 10, 50, 34, 400, 0},
		"a single slow measurement":  {1, 20, 1020, 1, 200, usualMs},
	} {
		g := measureTwice(t, c.firstMs, c.firstMiB*mib, 20*mib, c.quotaMiB*mib)
		_, waitMs := g.Begin(g.ended, 11+c.writes, LogSize{HeapBytes: c.logBytes}, c.quotaMiB*mib)
		if waitMs != c.pauseMs {
			t.Errorf("%s: the pause is %d ms, want %d", name, waitMs, c.pauseMs)
		}
	}
}

func TestGaugeTrickleEndsAtRestore(t *testing.T) {
	const size, quota = 20 << 20, 1 << 30
	g := measureTwice(t, 400, size, size, quota)
	g.Restored()
	if begin, waitMs := g.Begin(g.ended, 12, LogSize{}, quota); !begin {
		t.Errorf("the restored state is measured in %d ms, want at once", waitMs)
	}
}
