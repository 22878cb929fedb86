package sim

// watch is a machine's monotonic clock. It goes at a rate of its own, which may change, and may
// jump ahead; it never goes back.
type watch struct {
	rate int64 // in thousandths of the true one
	at   int64 // since when, in the world's time
	read int64 // what it showed then, in µs
	past []watch
}

// now is what it shows, or showed, at a time of the world's.
func (c *watch) now(world int64) int64 {
	at := c
	for i := len(c.past) - 1; i >= 0 && world < at.at; i-- {
		at = &c.past[i]
	}
	return at.read + (world-at.at)*at.rate/1000
}

// clock is the node's own monotonic clock in ms, since it started.
func (h *server) clock() uint64 { return uint64(h.watch.now(h.world.now) / ms) }

// local turns a span of the node's own time into the world's, at the present rate.
func (h *server) local(span int64) int64 { return span * 1000 / h.watch.rate }

// Bounds of clocks. Fast ones move log time, by which replies are kept: clients know how far.
const (
	rateMin  = 500
	rateTrue = 1000
	rateMax  = 2000
	jumpMax  = 500 * ms
)

// upset lets a machine's clock jump ahead, as when the machine stood still for a while, or go on at
// another rate.
func (w *world) upset(h *server) {
	c := &h.watch
	c.past = append(c.past, watch{rate: c.rate, at: c.at, read: c.read})
	c.at, c.read = w.now, c.now(w.now)
	if w.random.below(2) == 0 {
		c.read += w.random.between(ms, jumpMax)
		w.trace.line(h, "the clock jumps ahead")
		w.reach(markClockJump)
		return
	}
	c.rate = w.random.between(rateMin, rateMax)
	w.trace.line(h, "the clock has another rate")
	w.reach(markClockRate)
}
