package web

import (
	"context"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
)

const faultLeasePath = "/v1/faults/leases/"

// faultLeases heals the faults of this node whose lease has ended; see package faultlease.
type faultLeases struct {
	node   FaultInjector
	timers *faultlease.Timers

	mu      sync.Mutex        // makes a change of a fault and of its lease one step
	leaseOf map[string]string // by fault ID; may still list faults that have ended
}

func newFaultLeases(node FaultInjector) *faultLeases {
	l := &faultLeases{node: node, leaseOf: map[string]string{}}
	l.timers = faultlease.NewTimers(l.heal)
	return l
}

// impose is FaultInjector.Impose for a fault that may have a lease. A fault that replaces another
// one with the same ID does not inherit its lease.
func (l *faultLeases) impose(ctx context.Context, f leasedFault) (refusal string) {
	if f.Clock > 0 { // firing a timer leaves nothing to heal, and waits for the node's loop
		return l.node.Impose(ctx, f.Fault)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if refusal := l.node.Impose(ctx, f.Fault); refusal != "" {
		return refusal
	}
	delete(l.leaseOf, f.ID)
	if f.Lease != "" {
		l.leaseOf[f.ID] = f.Lease
		l.timers.Start(f.Lease)
	}
	return ""
}

// list returns the active faults of a lease.
func (l *faultLeases) list(lease string) []api.Fault {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(l.node.Faults(), func(f api.Fault) bool {
		return l.leaseOf[f.ID] != lease
	})
}

// heal removes the faults of a lease.
func (l *faultLeases) heal(lease string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, owner := range l.leaseOf {
		if owner == lease {
			delete(l.leaseOf, id)
			l.node.Heal(id)
		}
	}
}

// renewLease extends the lease in the path, and sends its active faults.
func (q *faultRequest) renewLease() {
	q.changeLease(q.leases.timers.Renew, faultlease.Supervisor.RenewLease)
}

// endLease ends the lease in the path, and sends the faults that this has removed.
func (q *faultRequest) endLease() {
	q.changeLease(q.leases.timers.End, faultlease.Supervisor.EndLease)
}

// changeLease renews or ends a lease on this node, at the supervisor, and on the other nodes. The
// supervisor comes before the other nodes, because it may resume some of them.
func (q *faultRequest) changeLease(
	here func(lease string), atSupervisor func(faultlease.Supervisor, context.Context, string) error,
) {
	lease, ok := q.Name(0)
	if !ok || !q.readObject() {
		return
	}
	own := faultList{Faults: q.leases.list(lease)}
	here(lease)
	var err error
	if supervisor := q.api.config.Supervisor; supervisor != nil && !q.local {
		err = atSupervisor(supervisor, q.ctx, lease)
	}
	all := q.collect(q.r.Method, faultLeasePath+q.params[0], "")
	if err != nil {
		q.failFault(err)
		return
	}
	all.add(own)
	q.sendFaults(all)
}
