package suspension

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestMeterCountsOnlySuspensions(t *testing.T) {
	awake, suspended, delay := time.Hour, time.Minute, time.Duration(0)
	read := func() time.Duration {
		awake += delay
		return awake
	}
	m := newMeter(func() time.Duration { return read() + suspended }, read)
	delay = time.Second
	if got := m.Total(); got != 0 {
		t.Errorf("a delay between the readings counts as a suspension of %v", got)
	}
	suspended += 5 * time.Minute
	for _, delay = range []time.Duration{0, time.Second} {
		if got := m.Total(); got != 5*time.Minute {
			t.Errorf("with a delay of %v, the total is %v, want 5m", delay, got)
		}
	}
}

func TestMeterReadsAgainOnceTheWallClockMoves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var suspended time.Duration
		m := newMeter(func() time.Duration { return suspended }, func() time.Duration { return 0 })
		for _, moved := range []time.Duration{time.Millisecond, -time.Hour} {
			m.cachedAtMs.Store(time.Now().Add(-moved).UnixMilli())
			suspended += time.Minute
			want := suspended
			if m.CachedTotal() != want {
				t.Errorf("a reading still holds after the wall clock has moved by %v", moved)
			}
			suspended += time.Minute
			if m.CachedTotal() != want {
				t.Error("the clocks are read twice in one millisecond")
			}
		}
	})
}
