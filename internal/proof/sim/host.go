package sim

import (
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/membership"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// server is a machine and the node on it, without goroutines: loop, writer and applier as package
// node has them, each step an event. The code below it is the real one.
type server struct {
	world *world
	index int
	id    raft.NodeID
	boot  uint32 // grows at each start and crash, so that events of the past are told apart

	directory
	disks   disks
	changes uint64 // disk operations so far that change something, over all boots
	crashAt uint64 // power is lost at that one; 0: not planned
	slow    int64  // each write takes so long; 0: as the plan says
	stalled int64  // its disk finishes nothing before
	delays  applierDelays

	watch  watch
	wall   wallClock
	ticks  int64
	halted int64 // when it last crashed, was paused or went on: no deadline binds it across
	ill    bool  // it stays as it is until all is well
	gone   bool  // the machine will not come back

	knows      uint64 // the highest cluster version that its program does
	upgraded   bool   // it began with an older program
	address    string // where it is reached
	hasMoved   bool
	listed     []uint64  // its --cluster; none: it was started with --join
	seeds      []*server // the machines of its --join
	replaces   mark      // what it means that it is let in
	naming     naming
	founders   []string // its list for Node.Bootstrap; nil: it makes no such call
	earlyUntil int64    // before that time, it calls with the early list instead
	echo       echo     // of this boot and of the one before

	process
}

// process is what a crash ends.
type process struct {
	up      bool
	paused  bool
	missed  []event // while paused
	dying   bool    // power was lost, and the process has not noticed
	started int64
	flags   flags // of this start
	machine statemachine.Machine

	identity   storage.Identity  // that its disk has
	saves      *storage.Identity // that it is being given
	membership *membership.Membership
	joins      bool // it asks to be let into a cluster
	contacts   []*contact

	quarantined bool

	part
}

// part is a node's part in its cluster, once that has formed. It ends with the node's removal.
type part struct {
	store       *storage.Store
	core        replica.Engine
	replica     *replica.Replica
	state       *statemachine.State
	node        *host.Host
	events      host.Events
	effects     host.Effects
	loopPlanned bool
	proposed    raft.Position // of the newest entry that its replica has proposed
	alarmAt     uint64        // when the turn that setAlarm has planned is due; 0: none is
	looping     bool
	idle        idleness
	owedTicks   int // skipped, and not yet passed to the engine in this turn
	writer      writer
	applier     applier
	space       host.DiskSpace
	spareAt     int64 // no spare segment is tried before
	shipper     host.Shipper
	shipments   map[raft.NodeID]*shipment // under way, by peer
	follows     *configuration            // the membership applied, as of the last tick
	restoredAt  uint64                    // the state came from a snapshot of that entry; 0: not
	heard       heard
	ears        map[*record]int64 // when each directory was heard last, in ticks
	stopping    stopping
	seen        view // what the checker saw last

	wastes    map[raft.NodeID]*waste // by follower
	forwarded uint64                 // the highest number of a batch that it has forwarded

	pendingReads pendingReads
	hasGranted   bool          // the engine's last Ready has ended a round of reads
	ledMembers   *raft.Members // see recordLedMembers
}

// newHost adds a machine with an empty directory, for a node of that number.
func (w *world) newHost(id raft.NodeID) *server {
	h := &server{world: w, index: len(w.hosts), id: id}
	h.watch.rate = rateTrue + w.plan.skew[h.index]
	h.settle()
	h.knows = w.program(h.index)
	w.hosts = append(w.hosts, h)
	h.drawNaming()
	h.use(simdisk.NewMem(w.random.next()), &record{node: h.id})
	return h
}

// start opens the directory as a node process does. A crash planned for one of the disk
// operations on the way may end it anywhere.
func (h *server) start() {
	w := h.world
	h.boot++
	h.process = process{up: true, started: w.now, flags: w.drawFlags()}
	h.halted = w.now
	h.record.isClosed = false
	h.watch = watch{rate: h.watch.rate, at: w.now}
	h.upgrade()
	h.mayChangeAddress()
	w.trace.line(h, "start")
	if w.plan.mixed {
		w.trace.line(h, "has flags of its own: %+v", h.flags)
	}
	opened, err := storage.Start(h.mem.Dir(), h.newIdentity(), h.selfRepairs())
	if h.failed("open the identity", err) {
		return
	}
	h.inheritList(&opened.Identity)
	id := opened.Identity
	h.adopt(opened)
	if id.Removed != "" {
		h.record.rot = nil // nobody will look at its log again
		w.trace.line(h, "%s", id.Removed)
	}
	h.membership = h.newMembership(opened)
	h.planImage()
	h.withMembership((*membership.Membership).Begin)
	h.planBootstrap()
}

// keepAlive is within how long a connection is found dead whose other end is no more.
const keepAlive = 10 * second

// ending is how a process ends.
type ending uint8

const (
	lifeKilled ending = iota // the process alone: what it wrote is in the page cache
	lifePower                // with its machine
)

// crash ends the process, if it runs. What it held in memory is gone, callers lose their
// connections.
func (h *server) crash(how ending) {
	w := h.world
	if !h.up {
		return
	}
	if how == lifeKilled && w.random.below(2) == 0 {
		h.abandon()
	}
	w.reachIf(h.identity.Cluster == "", markFormation)
	w.reachIf(h.core != nil && len(w.check.inForce(&h.record.handed).Next) > 0, markJointCrash)
	if recorded, ok := h.core.(*recorded); ok {
		recorded.crashed()
	}
	h.process = process{}
	h.boot++
	h.halted = w.now
	if h.crashAt <= h.changes {
		h.crashAt = 0
	}
	h.mem.Disarm()
	if how == lifePower {
		h.mem.Crash()
	} else {
		h.mem.Kill()
	}
	w.clients.onCrash(h)
	for _, peer := range w.hosts {
		// If nothing tells them it shows when the connection is tried.
		after := w.random.between(keepAlive/2, keepAlive)
		if how == lifeKilled && !w.net.cut[h.index][peer.index] {
			after = w.random.between(50, 2*ms)
		}
		if peer.up {
			peer.loses(h, after)
		}
	}
	delay := w.random.spread(w.plan.serverMean)
	if w.healing {
		delay = 10 * ms
	}
	w.after(delay, h, h.restart)
}

// restart starts a machine's node, unless it runs or the machine is not well.
func (h *server) restart() {
	w := h.world
	if h.up || h.ill || h.gone {
		return
	}
	w.beforeStart(h)
	w.mayNotRead(h)
	if h.boot > 0 && !w.healing && w.plan.every[faultDiskOp] > 0 && w.random.below(4) == 0 &&
		w.strikes(faultNames[faultDiskOp]) {
		h.crashAt = h.changes + 1 + uint64(w.random.below(30)) // recovery is not spared
	}
	h.start()
}

// resume lets a paused process go on.
func (h *server) resume() {
	w := h.world
	if !h.paused || h.ill {
		return
	}
	h.skipPausedTicks()
	h.paused, h.halted = false, w.now
	w.trace.line(h, "resume")
	for _, e := range h.missed {
		w.add(0, e)
	}
	h.missed = nil
}

// onTick is one tick of the core's clock.
func (h *server) onTick() {
	h.world.after(h.local(10*ms), h, h.onTick)
	h.ticks++
	if h.skipTick(h.clock()) {
		return
	}
	h.events.Ticked = true
	h.events.Applying = h.applier.step
	h.wake()
}

// arrives is called when a message reaches its machine.
func (p packet) arrives() {
	h, w := p.conn.to, p.conn.to.world
	if h.up && h.replica == nil || !h.hears(p.conn) {
		return
	}
	from, directory := raft.NodeID(p.conn.hello.Node), p.conn.hello.Incarnation
	m, err := wire.DecodeMessage(p.body)
	if err != nil {
		h.fail("Wire", "cannot decode a message of n%d: %v", from, err)
	}
	w.trace.message(h, from, &m)
	w.check.hears(h, p.conn.speaker, &m)
	h.recordSpace(p.conn.speaker, m.Peer)
	all := h.events.Received
	if n := len(all); n == 0 || all[n-1].From != from || all[n-1].Incarnation != directory {
		all = append(all, host.Received{From: from, Incarnation: directory})
	}
	last := &all[len(all)-1] // of one peer, as one packet would have them
	last.Messages = append(last.Messages, m)
	h.events.Received = all
	h.wake()
}
