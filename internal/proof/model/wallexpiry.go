package model

import "github.com/drystone-store/drystone/internal/core/api"

// wallBase is what a deadline on the wall clock has added to its Unix time. A deadline below it is
// a log time.
const wallBase = 3 << 61

// redisDeadline returns the deadline for a TTL of ms that a Redis command sets.
func redisDeadline(ctx *Context, ms uint64) uint64 {
	if ctx.Version < api.WallClockTTLsSince || calendarOf(ctx) == 0 || ctx.Now+ms >= 1<<61 {
		return ctx.LogTime + ms
	}
	return wallBase + ctx.Now + ms
}

// logTimeOf returns the log time of a deadline, given the Unix time of log time 0.
func logTimeOf(deadline, calendar uint64) uint64 {
	if deadline < wallBase {
		return deadline
	}
	return uint64(max(1, int64(deadline-wallBase)-int64(calendar)))
}

// expiresAt returns the log time at which a thing expires, or 0 for never.
func expiresAt(ctx *Context, thing Thing) uint64 {
	return logTimeOf(expiryOf(thing), calendarOf(ctx))
}
