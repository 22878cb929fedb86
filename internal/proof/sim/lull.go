package sim

// lull silences the clients until everything is quiet, cuts the leader off, and lets somebody ask
// just that one: what it puts into its log nobody else ever sees, while the others elect one of
// them and write next to nothing. So logs and snapshots of different histories end near each other.
func (w *world) lull() {
	if w.now < w.clients.silent {
		return
	}
	w.clients.silent = w.now + w.random.between(1500*ms, 3*second)
	w.trace.line(nil, "a lull begins")
	w.disturb(w.random.between(0, 400*ms), w.onLull)
}

func (w *world) onLull() {
	l := w.leader()
	if l == nil {
		if w.now+second < w.clients.silent {
			w.disturb(100*ms, w.onLull)
		}
		return
	}
	w.trace.line(l, "is cut off in the lull")
	w.isolate(l, 0)
	for range pick(&w.random, 1, 4) {
		w.disturb(w.random.between(0, 150*ms), func() { w.lonely(l) })
	}
	length := w.random.between(600*ms, 1500*ms)
	w.disturb(length, w.heal)
	switch w.random.below(4) {
	case 0: // its write is still in flight when the new leader's entries replace it
		w.isolate(l, 2)
		l.writer.hangsUntil = w.now + length + w.random.between(0, second)
	case 1: // it still takes itself for the leader when it hears the new one
		w.disturb(min(length, 200*ms), func() { w.strike(faultPause, l) })
	}
}

// lonely asks something of a node that is cut off.
func (w *world) lonely(h *server) {
	c := &w.clients
	if h.replica == nil || h.paused {
		return
	}
	w.reach(markLonely)
	if w.plan.churn > 0 {
		h.hurry(w.operators.wish())
	}
	for i := range c.all {
		if c.all[i].op < 0 && w.random.below(2) == 0 {
			c.fresh(i, h, true, w.plan.timeoutMs[w.random.below(len(w.plan.timeoutMs))])
		}
	}
	h.wake()
}
