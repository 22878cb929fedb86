package keyspace

import (
	"testing"

	"pgregory.net/rapid"
)

// takeAll takes all tokens that a bucket has at a log time, and returns their number.
func takeAll(l *limiter, now uint64) uint64 {
	l.refill(now)
	tokens := l.tokens()
	l.spentParts += tokens * l.PerMs
	return tokens
}

func TestBucketGivesABacklogNineTenthsOfItsRate(t *testing.T) {
	for _, c := range []struct{ rate, perMs, burst, inTenPeriods uint64 }{
		{1, MaxPerMs, 1, 10},
		{9, 9000, 1, 90},
		{10, 1000, 2, 90},
		{100, 60_000, 11, 900},
		{MaxLimit, 1000, 100_001, 9_000_000},
	} {
		l := limiter{Limit: Limit{Rate: c.rate, PerMs: c.perMs}}
		if burst := takeAll(&l, 5); burst != c.burst {
			t.Errorf("%+v: the burst is %d", c, burst)
		}
		var sum uint64
		for l.nextToken() <= 5+10*c.perMs {
			early := l
			if takeAll(&early, l.nextToken()-1) > 0 {
				t.Fatalf("%+v: there is a token before the timer", c)
			}
			tokens := takeAll(&l, l.nextToken())
			if tokens == 0 {
				t.Fatalf("%+v: there is no token at the timer", c)
			}
			sum += tokens
		}
		if sum != c.inTenPeriods {
			t.Errorf("%+v: %d deliveries", c, sum)
		}
	}
}

func TestBucketIsFullAfterAnyLongTime(t *testing.T) {
	l := limiter{Limit: Limit{Rate: MaxLimit, PerMs: MaxPerMs}}
	for _, now := range []uint64{1, 1 << 44, 1 << 60} {
		if burst := takeAll(&l, now); burst != 100_001 {
			t.Errorf("the burst at %d is %d", now, burst)
		}
	}
}

func TestBucketKeepsEveryPeriodWithinItsRate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := rapid.Uint64Range(1, 40).Draw(t, "rate")
		perMs := rapid.Uint64Range(1, 60).Draw(t, "period")
		l := limiter{Limit: Limit{Rate: rate, PerMs: perMs}}
		var deliveries []uint64
		for now := range 4 * perMs {
			if rapid.IntRange(0, 3).Draw(t, "is idle") > 0 {
				for range takeAll(&l, now) {
					deliveries = append(deliveries, now)
				}
			}
		}
		for i := int(rate); i < len(deliveries); i++ {
			if span := deliveries[i] - deliveries[i-int(rate)]; span < perMs {
				t.Fatalf("%d deliveries within %d ms", rate+1, span)
			}
		}
	})
}
