package keyspace

import (
	"math"

	"github.com/drystone-store/drystone/internal/core/api"
)

// This file has the reads that show whether the jobs of a stack make progress. No command depends
// on them.

// holdsGroupBack reports whether a job of group g that has failed this often counts towards
// api.QueueStats.HeldBack.
func holdsGroupBack(g JobGroup, failures uint64) bool {
	return g.Concurrency == 1 && failures >= api.HeldBackFailures
}

// Retries returns the number of delayed items that wait for a retry after a counted failure.
func (l *List) Retries() uint64 {
	if l.delays == nil {
		return 0
	}
	return l.delays.retries
}

// NewestLeaseStart returns Lease.Started of the stack's lease with the highest ID, or 0 if the
// stack has no lease.
func (k *Keyspace) NewestLeaseStart(stack string) uint64 {
	name, row, found := k.stacks.leases.Before(numbered(stack, math.MaxUint64))
	if of, _, _ := splitNumbered(string(name)); !found || of != stack {
		return 0
	}
	lease, _ := splitLease(row) // it was encoded here, or checked when it was restored
	return lease.Started
}

// HasBlockedGroup reports whether all waiting jobs of a job group are parked behind a retry. It
// examines at most limit of the groups that have delayed items.
func (e *Editor) HasBlockedGroup(l *List, limit int) bool {
	delayed := l.delayGroups()
	if delayed == nil || l.Parked() == 0 {
		return false
	}
	for key := range delayed.counts.All() {
		if limit == 0 {
			break
		}
		limit--
		group := string(key)
		isParked := l.parkedInGroup(group) > 0 && l.waitingInGroup(group) == 0
		if isParked && e.reservedInGroup(l, group) == 0 && delayed.first(group, true) > 0 {
			return true
		}
	}
	return false
}
