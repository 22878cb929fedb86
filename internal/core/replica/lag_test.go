package replica

import "testing"

func TestLagIsTheAgeOfTheOldestUnappliedEntry(t *testing.T) {
	var l lag
	for index := range uint64(1000) { // each entry is applied ten ticks after its commit
		l.tick(index+10, index)
		l.applied(index)
	}
	if got := l.waited(); got != 9 {
		t.Errorf("a steady lag is %d ticks, want 9", got)
	}
	const day = 24 * 3600 * 100
	for index := range uint64(day) {
		l.tick(index+1010, 999)
	}
	if l.waited() != day+9 || len(l.marks) > 500 {
		t.Errorf("after a hang of a day the lag is %d ticks, in %d marks", l.waited(), len(l.marks))
	}
	if l.applied(day + 1010); l.waited() != 0 {
		t.Errorf("the lag is %d ticks after all is applied", l.waited())
	}
}
