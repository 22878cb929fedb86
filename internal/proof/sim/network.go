package sim

import "slices"

// network carries things between machines. It loses, repeats, reorders and holds back as the plan
// says.
type network struct {
	random  random
	cut     [hostsMax][hostsMax]bool
	severed [hostsMax][hostsMax]uint64 // what was sent before is lost: an event's number
	clogged [hostsMax][hostsMax]int64  // nothing arrives before
	lanes   [hostsMax][hostsMax]lanes
	old     [32]packet // of long ago, to be delivered again
}

// lanes are the two connections from one machine to another. Neither waits for the other.
type lanes struct{ control, entries lane }

type lane struct {
	last int64 // when the newest thing on it arrives
	free int64 // when a slow link has carried all that was sent
}

// packet is an encoded message on a connection.
type packet struct {
	conn   *conn
	body   []byte
	isBulk bool // it travels on the entry connection
}

func (p packet) lane() *lane {
	both := &p.conn.from.world.net.lanes[p.conn.from.index][p.conn.to.index]
	if p.isBulk {
		return &both.entries
	}
	return &both.control
}

// copy has bytes of its own: what a receiver does to a message, its repeat must not show.
func (p packet) copy() packet {
	p.body = slices.Clone(p.body)
	return p
}

// send puts something on its way; take is called when it arrives. It is false if that is lost.
func (w *world) send(from, to *server, take func()) bool {
	return w.sendAfter(0, &w.net.lanes[from.index][to.index].control, from, to, take)
}

// sendAfter is like send, on a given lane and with an additional delay.
func (w *world) sendAfter(delay int64, on *lane, from, to *server, take func()) bool {
	n := &w.net
	if w.healing {
		delay += 50 + n.random.spread(300)
	} else {
		delay += w.plan.delayMin + n.random.spread(w.plan.delayMean)
	}
	if n.cut[from.index][to.index] || !w.healing && n.random.chance(w.plan.loss) {
		return false
	}
	w.carry(on, from, to, delay, take)
	return true
}

// say puts a message on its way, and perhaps repeats it, or one of long ago.
func (w *world) say(p packet) {
	n := &w.net
	if !w.sendAfter(w.throttle(p), p.lane(), p.conn.from, p.conn.to, p.arrives) {
		p.conn.excuseWaste()
		return
	}
	if w.healing {
		return
	}
	if n.random.chance(w.plan.duplicate) {
		w.repeat(p, w.plan.delayMin+n.random.spread(4*w.plan.delayMean))
	}
	if n.random.chance(w.plan.replay) {
		old := &n.old[n.random.below(len(n.old))]
		if old.conn != nil {
			w.reach(markReplay)
			w.repeat(*old, w.plan.delayMin)
		}
		*old = p.copy()
	}
}

func (w *world) repeat(p packet, delay int64) {
	p.conn.excuseWaste()
	w.carry(p.lane(), p.conn.from, p.conn.to, delay, p.copy().arrives)
}

func (w *world) carry(on *lane, from, to *server, delay int64, take func()) {
	n := &w.net
	arrives := max(w.now+delay, n.clogged[from.index][to.index])
	if !w.plan.reorder || w.healing {
		arrives = max(arrives, on.last)
	}
	on.last = max(on.last, arrives)
	sent := w.agenda.planned
	w.add(arrives-w.now, event{node: to, do: func() {
		if sent >= n.severed[from.index][to.index] {
			take()
		}
	}})
}

// partition cuts the cluster into two parts. Now and then a node is in both.
func (w *world) partition() {
	var sides [hostsMax]int
	for i := range w.hosts {
		sides[i] = 1 + w.net.random.below(2)
	}
	if both := w.net.random.below(2 * len(w.hosts)); both < len(w.hosts) {
		sides[both] = 1 | 2
	}
	w.divide(sides, w.net.random.below(4))
}

// isolate cuts one node off. It still speaks to the others if open is 1, and hears them if it is 2.
func (w *world) isolate(h *server, open int) {
	var sides [hostsMax]int
	for i := range w.hosts {
		sides[i] = 2
	}
	sides[h.index] = 1
	w.divide(sides, open)
}

// divide cuts the links between machines that have no side in common, and mends all others. What is
// sent from the open side gets through.
func (w *world) divide(sides [hostsMax]int, open int) {
	for from := range w.hosts {
		for to := range w.hosts {
			w.net.cut[from][to] = sides[from]&sides[to] == 0 && sides[from] != open
		}
	}
	w.trace.partition()
}

func (n *network) heal() { n.cut = [hostsMax][hostsMax]bool{} }

// holdTo holds back what is sent to a machine.
func (n *network) holdTo(to int, until int64) {
	for from := range n.clogged {
		n.clogged[from][to] = max(n.clogged[from][to], until)
	}
}

// held reports whether a link still keeps what was sent long ago, and so what is sent behind it.
func (n *network) held(now int64) bool {
	for from := range n.lanes {
		for _, both := range n.lanes[from] {
			if max(both.control.last, both.entries.last) > now+10*ms {
				return true
			}
		}
	}
	return false
}

func (n *network) unclog() { n.clogged = [hostsMax][hostsMax]int64{} }
