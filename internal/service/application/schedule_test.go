package application

import (
	"testing"
	"time"
)

// Each letter of want is one interval of 30 s: S starts a comparison of whole states, r starts a
// comparison of results, and a dot starts none.
func TestComparisonSchedule(t *testing.T) {
	const interval = defaultCompareInterval
	for name, test := range map[string]struct {
		took       time.Duration
		slow       bool
		reports    int // of three members
		writeTicks int
		split      bool
		want       string
	}{
		"small state":           {time.Millisecond, false, 3, 3, false, "SSS..."},
		"small, member down":    {time.Millisecond, false, 2, 3, false, "SSS..."},
		"slow copy":             {200 * time.Millisecond, true, 3, 3, false, "SSS..."},
		"1% of a core":          {1500 * time.Millisecond, true, 3, 99, false, "SrrrrSrrrrS"},
		"writes end in a pause": {1500 * time.Millisecond, true, 3, 2, false, "Sr...S......"},
		"members send no hash":  {1500 * time.Millisecond, true, 1, 99, false, "S..rrS..rrS"},
		"states differ":         {1500 * time.Millisecond, true, 3, 99, true, "S....S....S"},
		"hash outlasts a tick":  {45 * time.Second, false, 3, 99, false, "S......"},
	} {
		s, now := comparisonSchedule{interval: interval}, time.Unix(0, 0)
		c, got := comparisonStatus{Slow: test.slow}, ""
		var started time.Time
		for tick := range len(test.want) {
			now = now.Add(interval)
			if tick < test.writeTicks {
				c.Writes++
			}
			if c.Hashing && now.Sub(started) >= test.took {
				c.Hashing = false
				c.Took = test.took
			}
			s.observe(c, now)
			start, isDue := s.next(c, 3, now)
			if !isDue {
				got += "."
				continue
			}
			started = now
			c = comparisonStatus{Slow: test.slow, Hashing: start != compareResults}
			c.comparison = comparison{At: uint64(tick + 1), Told: map[uint64]uint64{}, Split: test.split}
			for node := range test.reports {
				c.Told[uint64(node)] = 7
			}
			if start == compareResults {
				got += "r"
			} else {
				got += "S"
			}
		}
		if got != test.want {
			t.Errorf("%s: the leader starts %s, want %s", name, got, test.want)
		}
	}
}

func TestComparisonScheduleWithTightHeap(t *testing.T) {
	s := comparisonSchedule{interval: defaultCompareInterval}
	c := comparisonStatus{comparison: comparison{At: 1, Writes: 1}, Slow: true, Tight: true}
	if start, _ := s.next(c, 3, time.Unix(0, 0)); start != compareResults {
		t.Errorf("a leader that cannot copy its state starts %+v", start)
	}
}
