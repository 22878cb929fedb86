package model

import (
	"math/big"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// A rate limit is a token bucket, but the model counts no tokens, and never refills a bucket. It
// stores the time at which the bucket is full again, and each delivery postpones that time by the
// interval between two tokens. So the bucket's content is a function of the log time.
//
// For a limit of R deliveries in P ms, the bucket holds R/10+1 tokens, and gains R-R/10 tokens
// every P ms. To avoid rounding, the model counts time in ticks, with R-R/10 ticks in a
// millisecond. So the bucket gains one token every P ticks. 64 bits of ticks last for 500 years of
// log time.

// LimitEvent records a delivery from a limited stack, or a change of its limit. No reply depends on
// these events. The simulator uses them to check that the model keeps the limits.
type LimitEvent struct {
	Index, LogTime uint64
	IsDelivery     bool
	Limit          keyspace.Limit // the stack's limit after the event
	OpenLeases     uint64         // the number of leases after the event
	Previous       *LimitEvent
}

// recordEvent records a LimitEvent. It changes s, which must be a clone.
func (s *Stack) recordEvent(ctx *Context, isDelivery bool) {
	s.LastEvent = &LimitEvent{
		Index: ctx.Index, LogTime: ctx.LogTime, IsDelivery: isDelivery,
		Limit: s.Limit, OpenLeases: uint64(len(s.Leases)), Previous: s.LastEvent,
	}
}

// setLimit returns a copy of the stack with the command's limit, and the reply. s may be nil.
func (s *Stack) setLimit(c native.SetLimit, ctx *Context) (*Stack, execution.Reply) {
	l := c.Limit
	switch {
	case ctx.Version < api.LimitsSince, (l.Rate > 0) != (l.PerMs > 0),
		l.Concurrency > 1_000_000, l.Rate > 1_000_000, l.PerMs > 86_400_000:
		return s, refuse(execution.BadRequest)
	case s == nil && l == keyspace.Limit{}:
		return nil, execution.Reply{}
	}
	now := s.clone()
	was := now.Limit
	now.Limit = l
	if l.Rate != was.Rate || l.PerMs != was.PerMs {
		now.FullAtTick = 0
		if ctx.Version >= api.InheritTokensSince && l.Rate > 0 && was.Rate > 0 {
			now.fill(s.tokensAt(ctx.LogTime), ctx.LogTime)
		}
	}
	now.Transient = now.Transient && !now.isLimited()
	now.recordEvent(ctx, false)
	return now, execution.Reply{Size: now.Size(), Limit: l}
}

func (s *Stack) isLimited() bool { return s.Limit != keyspace.Limit{} }

func (s *Stack) ticksPerMs() uint64 { return s.Limit.Rate - s.Limit.Rate/10 }

// tokensAt returns the exact content of the bucket at a log time. The stack must have a rate limit.
func (s *Stack) tokensAt(logTime uint64) *big.Rat {
	lackingTicks := s.FullAtTick - min(s.FullAtTick, logTime*s.ticksPerMs())
	lacking := big.NewRat(int64(lackingTicks), int64(s.Limit.PerMs))
	return lacking.Sub(big.NewRat(int64(s.Limit.Rate/10+1), 1), lacking)
}

// fill sets the number of tokens in the rate limit's bucket at logTime, up to the bucket's
// capacity. It stores that number as the time at which the bucket is full, rounded up to a whole
// tick. It changes s, which must be a clone.
func (s *Stack) fill(tokens *big.Rat, logTime uint64) {
	ticks := new(big.Int).Mul(tokens.Num(), big.NewInt(int64(s.Limit.PerMs)))
	heldTicks := ticks.Div(ticks, tokens.Denom()).Uint64()
	fullTicks := (s.Limit.Rate/10 + 1) * s.Limit.PerMs
	s.FullAtTick = logTime*s.ticksPerMs() + fullTicks - min(fullTicks, heldTicks)
}

// countDelivery charges the lease that was just granted to the stack's limit, if there is one: it
// takes a token from the bucket, and records a LimitEvent. It changes s, which must be a clone.
func (s *Stack) countDelivery(ctx *Context) {
	if s.isLimited() {
		s.FullAtTick = max(s.FullAtTick, ctx.LogTime*s.ticksPerMs()) + s.Limit.PerMs
		s.recordEvent(ctx, true)
	}
}

// ThrottledUntil returns the log time at which the rate limit allows the next delivery. It returns
// 0 if the rate limit allows a delivery at logTime already, or if the stack is empty. s may be nil.
func (s *Stack) ThrottledUntil(logTime uint64) uint64 {
	if s.Size() == 0 || s.Limit.Rate == 0 {
		return 0
	}
	ticksToFill := s.Limit.Rate / 10 * s.Limit.PerMs // the time from one token to a full bucket
	if s.FullAtTick <= logTime*s.ticksPerMs()+ticksToFill {
		return 0
	}
	return (s.FullAtTick-ticksToFill-1)/s.ticksPerMs() + 1
}

// Reservable returns how many items can be reserved at a log time. With a rate limit it returns at
// most 1, because only the next token is certain. s may be nil.
func (s *Stack) Reservable(logTime uint64) uint64 {
	if s == nil || s.Paused || s.ThrottledUntil(logTime) > 0 {
		return 0
	}
	count := s.Size()
	if places := s.Limit.Concurrency; places > 0 {
		count = min(count, places-min(places, uint64(len(s.Leases))))
	}
	if s.Limit.Rate > 0 {
		count = min(count, 1)
	}
	return count
}

// observeLogTime records the log time of a write or an expiry. Methods that have no Context read it
// with logTimeAt.
func (s *Store) observeLogTime(ctx *Context) { s.logTimes.Set(ctx.Index, struct{}{}, ctx.LogTime) }

// logTimeAt returns the log time of the last write or expiry up to the entry at index.
//
// The real log time may be later, but that makes no difference to rate limits. Due includes the
// time at which a throttled stack gains a token, so an expiry runs then, and records the new log
// time.
func (s *Store) logTimeAt(index uint64) uint64 { return s.logTimes.At(index, struct{}{}) }
