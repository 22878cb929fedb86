package node

import (
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/replica"
	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// applier does what the loop wants done to the replicated state, which is its own.
type applier struct {
	host.Applier
	node      *member
	snapshots shared[host.Snapshots]
	measured  statemachine.Measured // the machine, or nil
	frugal    statemachine.Frugal   // the machine, or nil
	remeasure *time.Timer           // wakes the applier when a measurement is due

	mu    sync.Mutex
	queue []host.Effects
	calls []func() // run after the queue
	wake  bell
}

func (a *applier) push(fx *host.Effects) {
	if !fx.ForApplier() {
		return
	}
	a.mu.Lock()
	a.queue = append(a.queue, *fx)
	a.mu.Unlock()
	a.wake.ring()
}

// call runs f on the applier's goroutine, after the effects that are queued.
func (a *applier) call(f func()) {
	a.mu.Lock()
	a.calls = append(a.calls, f)
	a.mu.Unlock()
	a.wake.ring()
}

func (a *applier) run() {
	defer func() {
		if p := recover(); p != nil {
			a.node.fail(statemachine.Recovered(p))
		}
	}()
	a.remeasure = time.AfterFunc(0, a.wake.ring)
	defer a.remeasure.Stop()
	var queue []host.Effects
	for {
		select {
		case <-a.node.ctx.Done():
			return
		case <-a.wake:
		}
		a.mu.Lock()
		queue, a.queue = a.queue, queue[:0]
		calls := a.calls
		a.calls = nil
		a.mu.Unlock()
		for i := range queue {
			if err := a.do(&queue[i]); err != nil {
				a.node.fail(err)
				return
			}
		}
		clear(queue)
		for _, f := range calls {
			f()
		}
		a.snapshotIfDue()
		a.measureIfDue()
	}
}

func (a *applier) do(fx *host.Effects) error {
	if err := a.restore(fx.Restore); err != nil {
		return err
	}
	done, err := a.Apply(fx.Apply)
	if err != nil {
		return err
	}
	if len(done) > 0 {
		a.node.config.BackupQueue.Add(fx.Apply, done)
		a.node.publish(a.State)
		a.report(host.Applied{Entries: done})
	}
	a.answer(fx.Queries)
	return nil
}

// restore replaces the state by a received snapshot. Only what is queued here waits for it.
func (a *applier) restore(meta *raft.SnapshotMeta) error {
	n, began := a.node, time.Now()
	restored, err := a.Restore(meta, n.store)
	if err != nil || restored == nil {
		return err
	}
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
	a.node.inbox.report(func(p *host.Events) { p.Applied = append(p.Applied, done) })
}

func (a *applier) answer(queries []replica.Query) {
	n := a.node
	for i := range queries {
		if q := &queries[i]; n.pending.wanted(q.Ticket) { // or else its deadline has passed meanwhile
			r := replica.ReadAnswer{Ticket: q.Ticket, Result: a.Answer(q)}
			if _, own := host.OwnRead(q.Ticket); own {
				n.call(func() { n.host.TakeOwnRead(r) })
			} else {
				n.pending.answer(nil, []replica.ReadAnswer{r})
			}
		}
	}
}
