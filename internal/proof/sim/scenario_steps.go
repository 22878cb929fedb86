package sim

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// steps are the lines of a scenario after its settings, and what they do.
var steps = []rule{
	{"let NAMES = NODES", (*story).let},
	{"push VALUE via NODE [keyed] [within TIME] as NAME", sends("push")},
	{"pop via NODE [keyed] [within TIME] as NAME", sends("pop")},
	{"read via NODE [stale] [within TIME] as NAME", sends("read")},
	{"decide VALUE via NODE [keyed] [within TIME] as NAME", sends("decide")},
	{"again REQUEST via NODE", (*story).again},

	{"kill NODES", each("up", falls(lifeKilled))},
	{"power NODES", each("up", falls(lifePower))},
	{"start NODES", each("down", func(_ *story, h *server, _ *line) {
		h.ill = false
		h.restart()
		h.ill = !h.up // it refuses its directory, and is not started again by itself
	})},
	{"pause NODES", each("up", func(s *story, h *server, _ *line) {
		h.ill = true
		s.world.pause(h)
	})},
	{"resume NODES", each("", func(_ *story, h *server, _ *line) {
		h.ill = false
		h.resume()
	})},

	{"cut NODES -> NODES", links(true, false)},
	{"cut NODES <-> NODES", links(true, true)},
	{"mend NODES -> NODES", links(false, false)},
	{"mend NODES <-> NODES", links(false, true)},
	{"isolate NODES", links(true, true, "all")},
	{"split NODES [| NODES]...", links(true, true)},
	{"heal", func(s *story, _ *line) { s.world.net.heal() }},
	{"lose 0..99 of 100", func(s *story, l *line) { s.world.plan.loss = l.Count * 10_000 }},
	{"narrow", (*story).narrow},

	{"stall NODES for TIME", each("", func(s *story, h *server, l *line) {
		h.stalled = s.world.now + l.Time.Microseconds()
		s.world.trace.line(h, "the disk hangs")
	})},
	{"unread NODES", each("up", func(_ *story, h *server, _ *line) {
		h.mem.Arm(simdisk.ReadFails, "snap-")
	})},
	{"wipe NODES", each("down", func(s *story, h *server, _ *line) {
		s.world.trace.line(h, "its data directory is wiped")
		h.mount(simdisk.NewMem(s.world.random.next()), &record{node: h.id})
	})},
	{"tear NODE 1..4096", each("down", (*story).tear)},
	{"rot NODES", each("down", (*story).rot)},

	{"add NEXT [non-voter]", (*story).add},
	{"remove NODE", operator(api.AdminRemove)},
	{"replace NODE [via NODE]", operator(api.AdminReplace)},
	{"transfer NODE", operator(api.AdminTransfer)},

	{"wait TIME", func(s *story, l *line) { s.waits = s.waited() < l.Time }},
}

// allSteps are these and those that wait for a condition.
var allSteps = sync.OnceValue(func() []rule { return slices.Concat(steps, waits()) })

// each does something to every node that the line names. They must be up or down if is says so.
func each(is string, do func(*story, *server, *line)) func(*story, *line) {
	return func(s *story, l *line) {
		for _, h := range s.machines(l.Nodes[0]) {
			switch {
			case is == "up" && !h.up:
				s.fail("n%d is already down", h.id)
			case is == "down" && h.up:
				s.fail("n%d is up; kill it first", h.id)
			}
			do(s, h, l)
		}
	}
}

// let gives names to nodes.
func (s *story) let(l *line) {
	for _, name := range l.Names { // a node that loses its name is one of the others
		delete(s.nodes, name)
	}
	all := s.machines(l.Nodes[0])
	if len(all) < len(l.Names) {
		s.fail("%s matches %d nodes, but the step needs %d", strings.Join(l.Nodes[0], ","), len(all),
			len(l.Names))
	}
	for i, name := range l.Names {
		s.nodes[name] = all[i]
	}
}

// sends sends a request for a client of its own, who never repeats it by itself.
func sends(verb string) func(*story, *line) {
	return func(s *story, l *line) {
		c := &s.world.clients
		op, id := c.newOperation(len(c.all)), len(c.ops)
		op.read, op.stale = verb == "read", l.Has("stale")
		op.command = s.world.truth.store.Encode(verb, c.names[op.stack], l.Values)
		if l.Has("keyed") {
			op.key = "k" + strconv.Itoa(id)
		}
		s.requests[l.Names[0]] = id
		c.all = append(c.all, client{scripted: true})
		c.add(op.client, op)
		s.attempt(op.client, l)
	}
}

func (s *story) attempt(client int, l *line) {
	h := s.machine(l.Nodes[0])
	if !h.up || h.replica == nil {
		s.fail("n%d does not accept requests", h.id)
	}
	timeout := cmp.Or(l.Time, 5*time.Second)
	s.world.clients.attempt(client, h, uint64(timeout.Milliseconds()))
}

// again repeats a request under its key.
func (s *story) again(l *line) {
	name := l.Names[0]
	op := s.operation(name)
	c := &s.world.clients.all[op.client]
	switch {
	case op.key == "":
		s.fail("%s has no idempotency key, so a retry would be a new request; push it with the "+
			"keyword keyed", name)
	case c.waiting:
		s.fail("%s has no response yet, so its client cannot retry it; wait for one, like `wait %s unknown`; a push `within 1s` gets one sooner", name, name)
	}
	op.outcome, op.ended, c.op = 0, 0, s.requests[name]
	s.attempt(op.client, l)
}

// falls ends a process. It stays down until the scenario starts it.
func falls(how ending) func(*story, *server, *line) {
	return func(s *story, h *server, _ *line) {
		s.world.trace.line(h, "goes down")
		h.ill = true
		h.crash(how)
	}
}

// links cuts or mends the links from each group of nodes to those behind it, and back if both says
// so. rest are a group that the line does not name. What is on its way over a cut link is lost.
func links(cut, both bool, rest ...string) func(*story, *line) {
	return func(s *story, l *line) {
		net := &s.world.net
		set := func(from, to *server) {
			net.cut[from.index][to.index] = cut && from != to
			if cut {
				net.severed[from.index][to.index] = s.world.agenda.planned
			}
		}
		groups := l.Nodes
		if rest != nil {
			groups = [][]string{l.Nodes[0], rest}
		}
		for i := range len(groups) - 1 {
			others := s.machines(slices.Concat(groups[i+1:]...))
			for _, a := range s.machines(groups[i]) {
				for _, b := range others {
					set(a, b)
					if both {
						set(b, a)
					}
				}
			}
		}
		s.world.trace.partition()
	}
}

// narrow runs the trial of narrow links, and waits for its end.
func (s *story) narrow(*line) {
	w := s.world
	if w.narrow.step == narrowOff {
		if w.leader() == nil {
			s.fail("there is no leader to send large entries")
		}
		if !s.isUpgraded || !s.busy {
			s.fail("this step needs the settings upgraded and clients")
		}
		w.beginNarrow()
	}
	s.waits = !w.narrowOver()
	if !s.waits {
		w.narrow = narrowTrial{}
	}
}

// add starts a machine that asks to be let in.
func (s *story) add(l *line) {
	h := s.world.newHost(raft.NodeID(l.Count))
	h.record.nonVoter = l.Has("non-voter")
	h.seeds = s.world.machinesOf(s.world.check.latest())
	h.start()
}

// operator asks the leader, or the node that the line names second, to do something about a node.
func operator(op api.AdminOp) func(*story, *line) {
	return func(s *story, l *line) {
		h, asked := s.machine(l.Nodes[0]), s.world.leader()
		if l.Has("via") {
			asked = s.machine(l.Nodes[1])
		}
		if asked == nil {
			s.fail("there is no leader to send the request to")
		}
		asked.asked(api.AdminRequest{Op: op, Node: uint64(h.id)}, 10_000)
	}
}

// tear leaves noise in the last bytes of a log.
func (s *story) tear(h *server, l *line) {
	records := s.records(h)
	last := records[len(records)-1]
	length := min(int64(l.Count), last.Length-1)
	s.spoil(h, last.File, last.Offset+last.Length-length, length, 0x55)
	h.record.damaged = true
}

// rot flips a bit in the first entry of a log. One in the last write would look like a torn tail.
func (s *story) rot(h *server, _ *line) {
	for _, r := range s.records(h) {
		if r.Kind == "entry" {
			whole := h.mem.Clone()
			p := s.spoil(h, r.File, r.Offset+r.Length/2, 1, 0x10)
			h.record.rot = &rot{places: []disk.Place{p}, whole: whole, foreseen: true}
			return
		}
	}
	s.fail("its log has no entry to corrupt")
}

// spoil flips bits of a file.
func (s *story) spoil(h *server, file string, offset, length int64, bits byte) disk.Place {
	p, content := disk.Place{File: file, Offset: offset, Length: length}, h.mem.Content(file)
	for i := range length {
		content[offset+i] ^= bits
	}
	h.mem.Put(file, content)
	s.world.trace.line(h, "rot at %v", p)
	return p
}

// records returns those of the log of a node that is down.
func (s *story) records(h *server) (all []wal.Record) {
	_, err := wal.Scan(h.mem.Dir(), func(r wal.Record) { all = append(all, r) })
	if err != nil || len(all) == 0 {
		s.fail("its log cannot be read: %v", err)
	}
	return all
}
