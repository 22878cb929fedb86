package host

import "github.com/drystone-store/drystone/internal/core/health"

// Gauge holds the size of a state that cannot count its own bytes (Quota.Measure), and
// decides when to measure it again. A measurement takes time in proportion to the state, so the
// pause after it is a multiple of that time. The pause is shorter when the quota is near.
type Gauge struct {
	Bytes uint64 // as last measured

	known     bool // Bytes was measured for the state at op
	op        uint64
	logBytes  int64 // the size of the entries applied before the last measurement
	measuring bool
	began     uint64 // ms
	ended     uint64 // ms

	// stallsMs holds the time for which each of the last two measurements has blocked writes.
	stallsMs [2]uint64
}

// The pause between two measurements is a multiple of the time that the last one took, but at least
// a minimum. Each pair below is such a minimum and factor.
const (
	gaugePauseMs, gaugePauseFactor = 1000, 20
	nearPauseMs, nearPauseFactor   = 20, 10
	longPauseMs, longPauseFactor   = 3000, 5 // caps the two pauses above if there is a quota

	// If measurements stop the writes for longStallMs or more, the pause is at least stallPauseFactor
	// times that stall, unless the data has reached half of its quota.
	longStallMs, stallPauseFactor = 50, 200
)

// Begin reports whether to measure the state now; if so, the caller must call End. Otherwise waitMs
// is the time after which to call Begin again, or 0 if that is pointless until the state changes or
// End is called.
func (g *Gauge) Begin(now, op uint64, applied LogSize, quota uint64) (begin bool, waitMs uint64) {
	if g.measuring || g.known && op == g.op {
		return false, 0
	}
	// A command rarely adds more to the state than its own size.
	estimate, took := g.Bytes+uint64(applied.HeapBytes-g.logBytes), g.ended-g.began
	pause := max(gaugePauseMs, gaugePauseFactor*took)
	switch {
	case !g.known, g.Bytes < quota && estimate >= quota+quota/16:
		pause = 0 // this is rare: it takes writes of a sixteenth of the quota
	case health.NearQuota(estimate, quota):
		pause = max(nearPauseMs, nearPauseFactor*took)
	}
	if quota > 0 {
		pause = min(pause, max(longPauseMs, longPauseFactor*took))
	}
	// Use the shorter of the last two times for which writes were blocked. A single long stall may be
	// a pause of the whole process, and multiplying it would suspend the measurements of a small state
	// for minutes.
	stallMs := min(g.stallsMs[0], g.stallsMs[1])
	if g.known && stallMs >= longStallMs && (quota == 0 || estimate < quota/2) {
		pause = max(pause, stallPauseFactor*stallMs)
	}
	if now < g.ended+pause {
		return false, g.ended + pause - now
	}
	g.known, g.op, g.logBytes, g.measuring, g.began = true, op, applied.HeapBytes, true, now
	return true, 0
}

// Frozen records that the measurement has its copy of the state, so that writes no longer wait.
func (g *Gauge) Frozen(now uint64) { g.stallsMs = [2]uint64{g.stallsMs[1], now - g.began} }

// Measuring reports whether a measurement has begun and not ended.
func (g *Gauge) Measuring() bool { return g.measuring }

// End records the result of a measurement.
func (g *Gauge) End(now, bytes uint64) { g.Bytes, g.measuring, g.ended = bytes, false, now }

// Estimate sets the size without a measurement. The next Begin measures the state at once.
func (g *Gauge) Estimate(bytes uint64) {
	g.Bytes = bytes
	g.known = false
}

// Restored records that a snapshot has replaced the state, which is then measured at once.
func (g *Gauge) Restored() { g.known = false }
