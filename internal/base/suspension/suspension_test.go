package suspension

import (
	"testing"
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
