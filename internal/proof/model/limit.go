package model

import (
	"math/big"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// The model counts no tokens, and never refills a bucket. It stores the time at which the bucket
// is full again, and each delivery moves that time back by the interval between two tokens. So the
// bucket is a function of the log time.
//
// With a rate of R in P ms, the bucket holds R/10+1 tokens, and R-R/10 come back in each period.
// The model divides a millisecond into R-R/10 ticks, so a token comes back every P ticks, and no
// time is rounded. The ticks fit into 64 bits for 500 years of log time.

// LimitEvent is a delivery of a limited stack, or a change of its limit. No reply depends on these
// events. They are the history by which the simulator checks that the model keeps the limits.
type LimitEvent struct {
	Index, LogTime uint64
	IsDelivery     bool
	Limit          keyspace.Limit // after the event
	OpenLeases     uint64         // likewise
	Previous       *LimitEvent
}

// recordEvent adds an event to the history of a stack that may be changed.
func (s *Stack) recordEvent(ctx *Context, isDelivery bool) {
	s.LastEvent = &LimitEvent{
		Index: ctx.Index, LogTime: ctx.LogTime, IsDelivery: isDelivery,
		Limit: s.Limit, OpenLeases: uint64(len(s.Leases)), Previous: s.LastEvent,
	}
}

// setLimit returns the stack with another limit. s may be nil.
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

// tokensAt returns the exact content of the bucket at a log time. The stack needs a rate.
func (s *Stack) tokensAt(logTime uint64) *big.Rat {
	lackingTicks := s.FullAtTick - min(s.FullAtTick, logTime*s.ticksPerMs())
	lacking := big.NewRat(int64(lackingTicks), int64(s.Limit.PerMs))
	return lacking.Sub(big.NewRat(int64(s.Limit.Rate/10+1), 1), lacking)
}

// fill sets the content of the bucket of a stack that may be changed. It drops the tokens that do
// not fit, and rounds the time until the bucket is full up to a whole tick.
func (s *Stack) fill(tokens *big.Rat, logTime uint64) {
	ticks := new(big.Int).Mul(tokens.Num(), big.NewInt(int64(s.Limit.PerMs)))
	heldTicks := ticks.Div(ticks, tokens.Denom()).Uint64()
	fullTicks := (s.Limit.Rate/10 + 1) * s.Limit.PerMs
	s.FullAtTick = logTime*s.ticksPerMs() + fullTicks - min(fullTicks, heldTicks)
}

// countDelivery takes a token for the newest lease of a stack that may be changed.
func (s *Stack) countDelivery(ctx *Context) {
	if s.isLimited() {
		s.FullAtTick = max(s.FullAtTick, ctx.LogTime*s.ticksPerMs()) + s.Limit.PerMs
		s.recordEvent(ctx, true)
	}
}

// ThrottledUntil returns the first log time with a token, if the stack has items and no token at
// logTime. Otherwise it returns 0. s may be nil.
func (s *Stack) ThrottledUntil(logTime uint64) uint64 {
	if s.Size() == 0 || s.Limit.Rate == 0 {
		return 0
	}
	ticksToFill := s.Limit.Rate / 10 * s.Limit.PerMs // of a bucket that has one token
	if s.FullAtTick <= logTime*s.ticksPerMs()+ticksToFill {
		return 0
	}
	return (s.FullAtTick-ticksToFill-1)/s.ticksPerMs() + 1
}

// Reservable returns how many items reserves can take at a log time. Under a rate it returns at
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

// observeLogTime records the log time of a write or an expiry, for the methods without a context.
func (s *Store) observeLogTime(ctx *Context) { s.logTimes.Set(ctx.Index, struct{}{}, ctx.LogTime) }

// logTimeAt returns the log time of the last write or expiry up to an entry. A later entry cannot
// have brought a token to a throttled stack, because Due would have caused an expiry.
func (s *Store) logTimeAt(index uint64) uint64 { return s.logTimes.At(index, struct{}{}) }
