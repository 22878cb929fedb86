package sim

// event is something that will happen. Events of one instant happen in the order in which they were
// planned.
type event struct {
	at   int64 // µs
	seq  uint64
	node *server // who does it, or waits for it while it is paused; nil: nobody in particular
	boot uint32  // of the node when this was planned: a crash voids it. 0: it does not
	do   func()
}

func (e *event) before(f *event) bool {
	return e.at < f.at || e.at == f.at && e.seq < f.seq
}

// agenda is a 4-ary heap of events.
type agenda struct {
	heap    []event
	planned uint64 // events so far
}

func (g *agenda) push(e event) {
	g.planned++
	e.seq = g.planned
	g.heap = append(g.heap, e)
	i := len(g.heap) - 1
	for parent := (i - 1) / 4; i > 0 && e.before(&g.heap[parent]); parent = (i - 1) / 4 {
		g.heap[i] = g.heap[parent]
		i = parent
	}
	g.heap[i] = e
}

func (g *agenda) pop() event {
	n := len(g.heap) - 1
	top, e := g.heap[0], g.heap[n]
	g.heap[n] = event{}
	g.heap = g.heap[:n]
	i := 0
	for child := 1; child < n; child = 4*i + 1 {
		least := child
		for c := child + 1; c < min(child+4, n); c++ {
			if g.heap[c].before(&g.heap[least]) {
				least = c
			}
		}
		if !g.heap[least].before(&e) {
			break
		}
		g.heap[i] = g.heap[least]
		i = least
	}
	if n > 0 {
		g.heap[i] = e
	}
	return top
}

// add plans an event, which happens after a delay. Nodes that answer each other for ever, by
// messages that are repeated on their way, plan more than a busy cluster ever does.
func (w *world) add(delay int64, e event) {
	const most = 1 << 18
	if len(w.agenda.heap) == most {
		w.fail(liveness, "the event queue keeps growing: the nodes never stop exchanging messages")
	}
	e.at = w.now + max(delay, 0)
	w.agenda.push(e)
}

// after plans something that a node does as it runs now: a crash voids it, and a pause delays it.
func (w *world) after(delay int64, h *server, do func()) {
	w.add(delay, event{node: h, boot: h.boot, do: do})
}

// always plans something that no crash voids.
func (w *world) always(delay int64, do func()) { w.add(delay, event{do: do}) }

// disturb plans something that goes wrong. It does not happen once the faults are over.
func (w *world) disturb(delay int64, do func()) {
	w.always(delay, func() {
		if !w.healing {
			do()
		}
	})
}

// handle lets an event happen, unless its node has crashed since or is paused.
func (w *world) handle(e event) {
	switch h := e.node; {
	case h == nil:
		e.do()
	case e.boot != 0 && e.boot != h.boot:
	case h.paused:
		h.missed = append(h.missed, e)
	default:
		e.do()
	}
}
