package node

import (
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// observeEvery bounds how old the status may be, in ms.
const observeEvery = 5

// maxTurns is how many turns of the loop a goroutine with other work runs in a row.
const maxTurns = 2

// loop owns the host. Any goroutine that holds mu may run a turn, which hands the inbox to the host
// and carries out its decisions. A turn never waits for a disk, a peer or the state machine, so
// heartbeats leave in time.
type loop struct {
	mu         sync.Mutex
	events     host.Events
	out        outbox
	observedAt uint64
	drained    bool

	mustNotLead bool // until the floor is applied; see checkCampaign

	ticker  ticker
	alarm   *time.Timer // wakes the loop's goroutine at the time that the host has asked for
	alarmAt uint64      // when it fires, in ms
}

// keepLooping is the loop's own goroutine. It runs the turns for ticks, for the alarm, and for
// events whose sender cannot run one.
func (n *member) keepLooping() {
	defer n.loop.ticker.timer.Stop()
	defer n.loop.alarm.Stop()
	for {
		ticked := false
		select {
		case <-n.ctx.Done():
			n.loop.mu.Lock() // for good
			n.abandon()
			return
		case <-n.loop.ticker.timer.C:
			ticked = true
			n.peers.Reclaim()
		case <-n.loop.alarm.C:
		case <-n.inbox.wake:
		}
		n.loop.mu.Lock()
		n.turn(ticked)
		n.loop.mu.Unlock()
		n.advance(turnsOnly)
	}
}

// runLoop runs the turns that are due on the calling goroutine, unless another one is running them.
// Only advance calls it.
func (n *member) runLoop() {
	for turns := 0; n.inbox.due.Load(); turns++ {
		if turns == maxTurns {
			n.inbox.wake.ring()
			return
		}
		if !n.loop.mu.TryLock() {
			return // its holder looks at due after unlocking
		}
		n.turn(false)
		n.loop.mu.Unlock()
	}
}

// turn runs one turn of the loop. The caller holds loop.mu.
func (n *member) turn(ticked bool) {
	defer crashOnPanic()
	if n.ctx.Err() != nil {
		return
	}
	l := &n.loop
	if ticked {
		n.roles.checkIdle() // before the inbox is taken, which then has all their reports
	}
	l.events = n.inbox.take(l.events, false)
	l.events.SnapshotBehind = n.backpressure.delaysEntries.Load()
	if ticked || slices.ContainsFunc(l.events.Reads, isStale) { // other turns save the system calls
		l.events.SuspendedMs = ms(n.config.Suspended())
	}
	uptime := time.Since(n.started)
	l.events.SkippedTicks = l.ticker.takeSkipped(uptime)
	l.events.Ticked = ticked && l.ticker.takeDue(uptime)
	if ticked || l.events.SkippedTicks > 0 {
		l.events.Calendar = uint64(max(1, time.Now().Add(n.config.WallClockError).UnixMilli()))
		l.events.Applying = n.applier.current.Load()
		l.events.Restoring = n.applier.restoring.Load()
	}
	now := ms(uptime)
	n.host.Handle(now, &l.events)
	if err := n.checkCampaign(); err != nil {
		n.fail(err)
		return
	}
	handedOver := !l.drained && n.host.HandOver(now)
	for fx, more := n.host.Ready(now); more; fx, more = n.host.Ready(now) {
		n.carryOut(&fx, l.out)
	}
	idle := n.scheduleTick(uptime)
	if ticked || idle || now >= l.observedAt+observeEvery {
		n.observe()
		l.observedAt = now
	}
	// No caller is waiting, so the node can stop: the other nodes send again what they still need.
	if handedOver && n.pending.empty() {
		close(n.drained)
		l.drained = true
	}
	if err := n.host.Err(); err != nil {
		n.fail(err)
		return
	}
	sleep := n.host.Sleep()
	if sleep.Until != 0 && (l.alarmAt <= now || sleep.Until < l.alarmAt) {
		// An alarm that is set stays, though it may be early: moving a timer can wake a thread.
		l.alarmAt = sleep.Until
		l.alarm.Reset(time.Duration(sleep.Until-now) * time.Millisecond)
	}
	n.inbox.rest(sleep, func() bool {
		s := n.replica.Status()
		return s.Role == raft.Follower && s.Commit <= s.Durable && n.pending.empty()
	})
}

func isStale(r host.Read) bool { return r.Options.Consistency == api.Stale }

// crashOnPanic ends the process if a turn panics. The turn may run on the goroutine of a caller who
// recovers, as net/http does, and the node must not go on after a failed assertion.
func crashOnPanic() {
	if p := recover(); p != nil {
		go panic(fmt.Sprintf("%v\n\n%s", p, debug.Stack()))
		select {}
	}
}

// abandon answers all callers with what is known by now, because the node stops.
func (n *member) abandon() {
	now := n.now()
	rest := n.inbox.take(host.Events{}, true)
	n.host.Abandon(now, &rest)
	for fx, more := n.host.Ready(now); more; fx, more = n.host.Ready(now) {
		n.pending.answer(fx.Answers, fx.ReadAnswers)
	}
	n.pending.close()
	n.observe()
	close(n.ended)
}

// carryOut does what the host has decided. Messages that need not wait for the disk leave first, so
// that the network and the disk work at the same time (thesis §10.2.1).
func (n *member) carryOut(fx *host.Effects, out outbox) {
	n.send(out, fx.Send, fx.Forward)
	n.writer.push(fx)
	n.applier.push(fx)
	n.shipper.push(fx)
	n.administer(fx)
	n.pending.answer(fx.Answers, fx.ReadAnswers)
	n.pending.deliverLate(fx.LateResults)
}

// outbox groups messages by receiver, so that a burst is one packet a peer. It keeps its memory.
type outbox map[raft.NodeID][]wire.Message

// send hands messages to the transport.
func (n *member) send(out outbox, messages []raft.Message, others []replica.Outgoing) {
	for i := range messages {
		to := messages[i].To
		out[to] = append(out[to], wire.Message{Raft: &messages[i]})
	}
	for _, m := range others {
		out[m.To] = append(out[m.To], wire.Message{Peer: m.Body})
	}
	for to, all := range out {
		if len(all) > 0 {
			n.post(to, all)
			clear(all)
			out[to] = all[:0]
		}
	}
}
