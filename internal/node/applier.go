package node

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// applier does what the loop wants done to the replicated state, which is its own.
type applier struct {
	host.Applier
	node      *member
	snapshots shared[host.Snapshots]
	traits    statemachine.Traits // of the machine
	remeasure *time.Timer         // wakes the applier when a measurement is due

	loadedIndex raft.Index // of the last entry that the log had at the start

	encoder       encoderHealth
	snapshotRetry *time.Timer // wakes the applier when a failed snapshot is due again

	stopMeasuring func()         // cancels the last measurement; may be nil
	measuring     sync.WaitGroup // done when that measurement has freed its copy of the state

	mu    sync.Mutex
	queue []host.Effects
	calls []func() // run after the queue

	steps   uint64        // counts them
	current atomic.Uint64 // the number of the step in progress; 0: none is

	restoring atomic.Bool // a received snapshot is being loaded

	taken      []host.Effects // the queue of the step in progress; its memory is used again
	unreported bool           // this step has made a report that the loop may not have seen
}

func (a *applier) push(fx *host.Effects) {
	if !fx.ForApplier() {
		return
	}
	a.mu.Lock()
	a.queue = append(a.queue, *fx)
	a.mu.Unlock()
	a.node.roles.request(&a.node.roles.applier)
	a.node.roles.setApplyFirst(!a.node.pending.empty())
}

// wake has the applier take a step, even if nothing is queued.
func (a *applier) wake() { a.node.startRole(&a.node.roles.applier) }

// call has the applier run f, after the effects that are queued.
func (a *applier) call(f func()) {
	a.mu.Lock()
	a.calls = append(a.calls, f)
	a.mu.Unlock()
	a.wake()
}

// step does what is queued.
func (a *applier) step() {
	a.steps++
	a.current.Store(a.steps)
	defer func() {
		a.current.Store(0)
		if p := recover(); p != nil {
			a.node.fail(statemachine.Recovered(p))
		}
	}()
	a.mu.Lock()
	a.taken, a.queue = a.queue, a.taken[:0]
	calls := a.calls
	a.calls, a.unreported = nil, false
	a.mu.Unlock()
	if a.traits.External != nil {
		mergeEntries(a.taken)
	}
	for i := range a.taken {
		a.flush()
		if err := a.do(&a.taken[i]); err != nil {
			a.node.fail(err)
			return
		}
	}
	clear(a.taken)
	for _, f := range calls {
		a.flush()
		f()
	}
	a.snapshotIfDue()
	a.measureIfDue()
}

func (a *applier) do(fx *host.Effects) error {
	if err := a.restore(fx.Restore); err != nil {
		return err
	}
	done, err := a.Apply(fx.Apply)
	if err != nil {
		return err
	}
	if a.node.config.HasDatabase { // before the replies, upon which the clients send more
		a.node.space.with(func(s *host.DiskSpace) { s.Applied(raft.Index(a.State.Point().Index)) })
		if len(done) > 0 {
			a.node.learnSpace(0, nil)
		}
	}
	if len(done) > 0 {
		a.node.config.BackupQueue.Add(fx.Apply, done)
		a.node.publish(a.State)
		a.report(host.Applied{Entries: done})
	}
	if len(fx.Queries) > 0 {
		a.flush()
		a.answer(fx.Queries)
	}
	return nil
}

// restore replaces the state by a received snapshot. Only what is queued here waits for it.
func (a *applier) restore(meta *raft.SnapshotMeta) error {
	if meta == nil {
		return nil
	}
	a.restoring.Store(true)
	defer a.restoring.Store(false)
	if a.stopMeasuring != nil {
		a.stopMeasuring()
	}
	// The encoder of a program's loop may wait for a stalled backup, which only the restore ends.
	if a.traits.Run == nil {
		a.measuring.Wait()
	}
	n, began := a.node, time.Now()
	restored, err := a.Restore(meta, n.store)
	if err != nil || restored == nil {
		return n.recordNotRestored(err)
	}
	a.measuring.Wait()
	a.snapshots.with(func(s *host.Snapshots) { s.Restored(a.Applied, n.store.SnapshotBytes()) })
	n.config.BackupQueue.Skip(restored.Point.Index)
	n.memory.with(func(s *memory) { s.gauge.Restored() })
	n.publish(a.State)
	n.config.Logger.Info("restored a snapshot", "index", restored.Point.Index,
		"ms", time.Since(began).Milliseconds())
	a.report(host.Applied{Restored: restored})
	return nil
}

func (a *applier) report(done host.Applied) {
	a.unreported = true
	a.node.inbox.report(func(p *host.Events) { p.Applied = append(p.Applied, done) })
}

// flush passes the reports so far to the loop, so that their replies do not wait for more work,
// which may be slow. The last report of a step is passed on by advance.
func (a *applier) flush() {
	if a.unreported {
		a.unreported = false
		a.node.advance(turnsOnly)
	}
}

func (a *applier) answer(queries []replica.Query) {
	n := a.node
	for i := range queries {
		if q := &queries[i]; n.pending.needsResult(q.Ticket) { // false if the read has timed out
			r := replica.ReadAnswer{Ticket: q.Ticket, Result: a.Answer(q)}
			if _, own := host.OwnRead(q.Ticket); own {
				n.call(func() { n.host.TakeOwnRead(r) })
			} else {
				n.pending.answer(nil, []replica.ReadAnswer{r})
			}
		}
	}
}
