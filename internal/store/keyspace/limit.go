package keyspace

import "github.com/drystone-store/drystone/internal/base/codec"

// The bounds of a Limit. Changing them needs a cluster version.
const (
	MaxLimit = 1_000_000        // the maximum of Concurrency and of Rate
	MaxPerMs = 24 * 3600 * 1000 // a day
)

// Limit bounds the deliveries of a stack to all workers together. A field of 0 sets no bound.
type Limit struct {
	Concurrency uint64 // the maximum number of open leases
	Rate        uint64 // the maximum number of deliveries in any PerMs ms of log time
	PerMs       uint64
}

// Record encodes or decodes the limit.
func (l *Limit) Record(r *codec.Record) {
	r.Uvarint(&l.Concurrency)
	r.Uvarint(&l.Rate)
	r.Uvarint(&l.PerMs)
}

// IsSet reports whether the limit has any bound.
func (l Limit) IsSet() bool { return l != Limit{} }

// Valid reports whether the fields are within their bounds, and whether a rate has a period.
func (l Limit) Valid() bool {
	return max(l.Concurrency, l.Rate) <= MaxLimit && l.PerMs <= MaxPerMs &&
		(l.Rate == 0) == (l.PerMs == 0)
}

// limiter is a Limit with the token bucket that enforces its rate. Each delivery takes a token.
//
// A period can begin with a full bucket, so the bucket's size and its refill together must not
// exceed the rate. With 100 deliveries a minute, the bucket holds 11 tokens, and gets one back
// every 667 ms. The 90th refill arrives just after the minute, so no minute has more than 100
// deliveries.
//
// The bucket counts in parts of a token, so that no rate is rounded. A token has PerMs parts, and
// refillRate parts come back in each millisecond.
type limiter struct {
	Limit
	spentParts uint64 // how many parts of tokens the bucket was short of full at refilledAt
	refilledAt uint64 // log time, ms
}

// Record encodes or decodes the limit and the state of its token bucket.
func (l *limiter) Record(r *codec.Record) {
	l.Limit.Record(r)
	r.Uvarint(&l.spentParts)
	r.Uvarint(&l.refilledAt)
}

func (l *limiter) valid() bool {
	return l.IsSet() && l.Valid() && l.spentParts <= l.burst()*l.PerMs && l.refilledAt <= LongestTTL
}

// burst returns the size of the bucket, in tokens.
func (l *limiter) burst() uint64 { return l.Rate/10 + 1 }

// refillRate returns the number of tokens that come back in PerMs.
func (l *limiter) refillRate() uint64 { return l.Rate - l.Rate/10 }

// tokens returns the whole tokens that the bucket had at its last refill. The limit needs a rate.
func (l *limiter) tokens() uint64 { return (l.burst()*l.PerMs - l.spentParts) / l.PerMs }

// refill adds the parts of tokens that have accrued between the last refill and the log time now.
func (l *limiter) refill(now uint64) {
	elapsedMs := min(excess(now, l.refilledAt), l.PerMs) // one period fills any bucket
	l.spentParts = excess(l.spentParts, elapsedMs*l.refillRate())
	l.refilledAt = now
}

// inherit gives l the tokens that old had at its last refill, up to the size of l's bucket. It also
// carries over a partly refilled token, so that frequent changes of the limit cannot starve the
// stack. Both limits must have a rate.
func (l *limiter) inherit(old *limiter) {
	leftParts := old.burst()*old.PerMs - old.spentParts
	fraction := leftParts % old.PerMs * l.PerMs / old.PerMs
	l.spentParts = excess(l.burst()*l.PerMs, old.tokens()*l.PerMs+fraction)
	l.refilledAt = old.refilledAt
}

// nextToken returns the log time at which an empty bucket has a token again. It returns 0 if the
// bucket had a token at its last refill, or if the limit has no rate.
func (l *limiter) nextToken() uint64 {
	if l.Rate == 0 || l.tokens() > 0 {
		return 0
	}
	missingParts := l.spentParts - (l.burst()-1)*l.PerMs
	return l.refilledAt + (missingParts+l.refillRate()-1)/l.refillRate()
}
