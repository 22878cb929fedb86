package check

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// A node puts back popped items that it could not deliver, but may lose them if it is killed first.
// In a long run every node is killed at some time, so the check cannot accept every later kill as
// the cause of a loss. It rejects the kill as a cause if, between the disconnect and the kill, the
// node has acknowledged provingWrites writes, each begun at least provingGap after the previous one
// ended. The node has then had ample time, because putting items back takes only one write.
const provingWrites, provingGap = 15, int64(100 * time.Millisecond)

// departures checks that no item is duplicated or lost when a client disconnects during its pops.
func (r *Report) departures(h *history.History) {
	writes := loggedWrites(h)
	for i := range h.Departures {
		d := &h.Departures[i]
		fail := func(format string, args ...any) {
			r.Problems = append(r.Problems, Problem{Returned, d.Name,
				fmt.Sprintf("%q at node %d, at %.3fs: ", d.Commands, d.Node, float64(d.CallNs)/1e9) +
					fmt.Sprintf(format, args...)})
		}
		found := slices.Concat(d.Delivered, d.Stored)
		for at, item := range found {
			if !slices.Contains(d.Items, item) || slices.Contains(found[:at], item) {
				fail("%q is doubled or was never added: %q were delivered, and %q are stored", item,
					d.Delivered, d.Stored)
				break
			}
		}
		if d.Unanswered > 0 && !d.Unread {
			r.Unanswered++
		}
		switch missing := d.Missing(); {
		case len(missing) == 0:
		case len(missing) > d.Unanswered:
			fail("%q are missing, but the pops without a reply asked for only %d", missing, d.Unanswered)
		case d.Unread:
		case d.KilledNs > 0 && !hasWorked(writes[d.Node], d.ReturnNs, d.KilledNs):
			r.LostInKills += len(missing)
		default:
			fail("%q are missing, although no reply had them and the node went on working", missing)
		}
	}
}

// loggedWrites returns acknowledged writes that went through the log, by node and in call order.
func loggedWrites(h *history.History) map[int][]*history.Op {
	byNode := map[int][]*history.Op{}
	for i := range h.Ops {
		op := &h.Ops[i]
		if (op.Op == history.Push || op.Op == history.Put || op.Op == history.Incr) &&
			op.Result != nil && !op.Result.Replayed {
			byNode[op.Node] = append(byNode[op.Node], op)
		}
	}
	for _, ops := range byNode {
		slices.SortFunc(ops, func(a, b *history.Op) int { return cmp.Compare(a.CallNs, b.CallNs) })
	}
	return byNode
}

func hasWorked(writes []*history.Op, from, to int64) bool {
	for range provingWrites {
		i := sort.Search(len(writes), func(i int) bool { return writes[i].CallNs >= from+provingGap })
		if i == len(writes) {
			return false
		}
		from = writes[i].ReturnNs
	}
	return from < to
}
