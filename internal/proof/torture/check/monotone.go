package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// monotone checks that indexes never go back: an operation that begins after an answer has arrived
// reflects at least the log index of that answer.
func monotone(acts []*act) []Problem {
	var begun []*act
	for _, a := range acts {
		switch {
		case a.index() > 0:
			begun = append(begun, a)
		case a.op.RESP: // its replies have no index
		case a.answer != nil && a.answer.Result != nil: // an answer without an index is a problem
			return []Problem{{Monotone, a.thing(), fmt.Sprintf("%s by client %d, begun at %.6fs, got a "+
				"response without a log index", asked(a.op), a.op.Client, seconds(a.call))}}
		}
	}
	ended := slices.Clone(begun)
	slices.SortFunc(begun, func(a, b *act) int { return cmp.Compare(a.call, b.call) })
	slices.SortFunc(ended, func(a, b *act) int { return cmp.Compare(a.ret, b.ret) })
	var highest *act
	for _, a := range begun {
		for len(ended) > 0 && ended[0].ret < a.call {
			if highest == nil || ended[0].index() > highest.index() {
				highest = ended[0]
			}
			ended = ended[1:]
		}
		if highest != nil && a.index() < highest.index() {
			return []Problem{{Monotone, a.thing(), fmt.Sprintf("%s by client %d, begun at %.6fs, "+
				"returned log index %d, although the higher index %d had already been returned to client %d "+
				"at %.6fs",
				asked(a.op), a.op.Client,
				seconds(a.call), a.index(), highest.index(), highest.op.Client, seconds(highest.ret))}}
		}
	}
	return nil
}

// leasesRise checks that lease IDs rise within a batch, and from one log entry to the next.
func leasesRise(stack string, deeds []deed) []Problem {
	deeds = slices.DeleteFunc(slices.Clone(deeds), func(d deed) bool { return len(d.leases()) == 0 })
	slices.SortStableFunc(deeds, func(a, b deed) int {
		return cmp.Or(cmp.Compare(a.index(), b.index()),
			cmp.Compare(a.leases()[0].Lease, b.leases()[0].Lease))
	})
	var last uint64
	for _, d := range deeds {
		for _, item := range d.leases() {
			if item.Stack != stack {
				continue
			}
			if item.Lease <= last {
				return []Problem{{Monotone, stack, fmt.Sprintf("stack %s: lease %d was given out after "+
					"lease %d, by %s", stack, item.Lease, last, asked(d.op))}}
			}
			last = item.Lease
		}
	}
	return nil
}

func seconds(ns int64) float64 { return float64(ns) / 1e9 }

// revisions returns the values that clients know of the revisions of a key. Each is of one write,
// and of one value. A transaction that puts a key twice leaves the last one.
func revisions(key string, deeds []deed) (values map[history.Revision]string, problems []Problem) {
	values, writes := map[history.Revision]string{}, map[history.Revision]*act{}
	for _, d := range deeds {
		if d.do != history.Put || d.result == nil || d.op.RESP {
			continue
		}
		revision := d.result.Revision
		if other := writes[revision]; other != nil && other != d.act {
			problems = append(problems, Problem{Monotone, key, fmt.Sprintf("key %s: revision %s belongs "+
				"to two writes: %s, and %s", key, revision, asked(other.op), asked(d.op))})
		}
		values[revision], writes[revision] = d.args.Value, d.act
	}
	for _, d := range deeds {
		if d.op.Op != history.Get || d.result == nil || d.op.RESP {
			continue
		}
		revision, value := d.result.Revision, d.result.Values[0]
		if known, ok := values[revision]; ok && known != value {
			problems = append(problems, Problem{Monotone, key, fmt.Sprintf("key %s: revision %s has two "+
				"values: %q and %q", key, revision, known, value)})
		}
		values[revision] = value
	}
	return values, problems
}
