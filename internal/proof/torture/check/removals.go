package check

import (
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// leases returns the items that an operation is known to have reserved.
func (d *deed) leases() []history.Item {
	switch r := d.result; {
	case r != nil && d.do == history.Reserve && r.Lease > 0:
		return []history.Item{{Stack: d.args.Stack, Lease: r.Lease, Value: r.Values[0]}}
	case r != nil && d.do == history.ReserveMany:
		return r.Items
	}
	return nil
}

// valuesByID returns the values of a stack's leases and of its delayed items, each by ID, as far as
// the responses show them.
func valuesByID(stack string, deeds []deed) (leased, delayed map[uint64]string) {
	leased, delayed = map[uint64]string{}, map[uint64]string{}
	for _, d := range deeds {
		for _, item := range d.leases() {
			if item.Stack == stack {
				leased[item.Lease] = item.Value
			}
		}
		switch {
		case d.result == nil:
		case d.do == history.Push:
			for i, id := range d.result.IDs {
				delayed[id] = d.args.Values[i]
			}
		case d.do == history.Delayed:
			for _, item := range d.result.Items {
				delayed[item.ID] = item.Value
			}
		}
	}
	return leased, delayed
}

// removals returns the values that are known to have been popped, acknowledged or cancelled.
// excused is the number of further values that may rightly be missing from the last read of the
// stack, for example because a pop has an unknown outcome, or because they are still reserved or
// delayed.
func removals(stack string, deeds []deed) (removed []string, excused int) {
	leased, delayed := valuesByID(stack, deeds)
	hidden := len(leased) // values that may still be reserved or delayed
	unknown := 0          // how many of those may have been acknowledged or cancelled
	remove := func(values map[uint64]string, id uint64) {
		if value, known := values[id]; known {
			removed, hidden = append(removed, value), hidden-1
		} else {
			unknown++
		}
	}
	for _, d := range deeds {
		pops := d.do == history.Pop || d.do == history.Move && d.args.Stacks[0] == stack
		takes := pops || d.do == history.Reserve || d.do == history.ReserveMany
		switch {
		case d.do == history.Push && d.args.Delays():
			hidden += len(d.args.Values)
		case d.fate == open && takes:
			excused += min(max(1, d.args.Count), math.MaxInt32) // the cap keeps the sum from overflowing
		case d.fate == open && (d.do == history.Ack || d.do == history.Cancel):
			unknown++
		case d.result == nil:
		case pops:
			removed = append(removed, d.result.Values...)
		case d.do == history.Ack:
			remove(leased, d.args.Lease)
		case d.do == history.Cancel && d.result.Cancelled:
			remove(delayed, d.args.ID)
		}
	}
	last := lastRead(slices.DeleteFunc(slices.Clone(deeds), func(d deed) bool {
		return d.op.Op == history.Items
	}), history.Describe)
	if last != nil && last.Reserved == 0 && last.Delayed == 0 {
		hidden = min(hidden, unknown)
	}
	return removed, max(0, excused+hidden)
}
