package host

import "github.com/drystone-store/drystone/internal/core/health"

// Gauge holds the size of a state that cannot count its own bytes (Quota.Measure), and
// decides when to measure it again. A measurement takes time in proportion to the state, so the
// pause after it is a multiple of that time. The pause is shorter when the quota is near, and
// much longer while the writes are only a trickle.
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

	earlierTookMs  uint64 // the duration of the measurement before the last one
	writes         uint64 // the number of writes between the last two measurements; 0 if unknown
	changePerWrite uint64 // the bytes by which each of those writes changed the size, on average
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

	// During a trickle of writes, measurements take 0.25% of one core. See isTrickle.
	tricklePauseFactor = 400
	trickleWriteBytes  = 1 << 20 // the growth that a write is assumed to stay under, on average
)

// Begin reports whether to measure the state now; if so, the caller must call End. Otherwise waitMs
// is the time after which to call Begin again, or 0 if that is pointless until the state changes or
// End is called.
func (g *Gauge) Begin(now, op uint64, applied LogSize, quota uint64) (begin bool, waitMs uint64) {
	if g.measuring || g.known && op == g.op {
		return false, 0
	}
	var writes uint64
	if g.known {
		writes = op - g.op
	}
	// A command rarely adds more to the state than its own size, unless the commands before it did.
	estimate := g.Bytes + max(uint64(applied.HeapBytes-g.logBytes), writes*g.changePerWrite)
	took := g.ended - g.began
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
	if g.known && g.isTrickle(writes, estimate, quota) {
		pause = max(pause, tricklePauseFactor*min(took, g.earlierTookMs)) // the shorter, as for stalls
	}
	if now < g.ended+pause {
		return false, g.ended + pause - now
	}
	g.earlierTookMs = took
	g.writes = writes
	g.known, g.op, g.logBytes, g.measuring, g.began = true, op, applied.HeapBytes, true, now
	return true, 0
}

// isTrickle reports whether the writes since the last measurement are too few to need another one
// soon. By the estimate, they must have changed the size by less than a sixteenth. The estimate
// misses a small command that suddenly adds much. So the data must also be below half of its quota,
// and stay below the quota if each write added 1 MiB.
//
// For example, 20 MiB that take 400 ms to measure, under a quota of 1,020 MiB, are measured again
// after 160 s or 1,000 writes, whichever comes first. The long pause thus lets the data pass the
// quota only if those writes add more than 1 MiB on average, and the writes before them did not.
func (g *Gauge) isTrickle(writes, estimate, quota uint64) bool {
	if estimate >= g.Bytes+g.Bytes/16 {
		return false
	}
	return quota == 0 || estimate < quota/2 && writes < (quota-estimate)/trickleWriteBytes
}

// Frozen records that the measurement has its copy of the state, so that writes no longer wait.
func (g *Gauge) Frozen(now uint64) { g.stallsMs = [2]uint64{g.stallsMs[1], now - g.began} }

// Measuring reports whether a measurement has begun and not ended.
func (g *Gauge) Measuring() bool { return g.measuring }

// End records the result of a measurement.
func (g *Gauge) End(now, bytes uint64) {
	if g.writes > 0 {
		g.changePerWrite = (max(bytes, g.Bytes) - min(bytes, g.Bytes)) / g.writes
	}
	g.Bytes, g.measuring, g.ended = bytes, false, now
}

// Estimate sets the size without a measurement. The next Begin measures the state at once.
func (g *Gauge) Estimate(bytes uint64) {
	g.Bytes = bytes
	g.known = false
}

// Restored records that a snapshot has replaced the state, which is then measured at once.
func (g *Gauge) Restored() { g.known = false }
