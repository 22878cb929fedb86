package loopcheck

import (
	"maps"
	"slices"
)

// A cluster packs concurrent commands into one log entry, so they share an Entry.Index. A correct
// loop may put that index into its replies and its state, so a replica with other indexes cannot
// simply be compared with the reference. It is compared with two controls, in which the commands of
// each pair have different indexes, and which agree wherever the first one's index does not show.

const causeSharedIndex = "The loop probably takes Entry.Index for the ID of a command, or skips " +
	"a command whose index it has seen. Several commands may share an index, and the loop gets " +
	"none of them twice. Count the commands instead, or on disk store Entry.Position."

// pairing gives each pair of consecutive commands two log indexes.
type pairing struct {
	shift int // 0 or 1: how many commands the first pair lacks
	base  int // is added to all indexes
	gap   int // from the first index of a pair to the second, which does not depend on it
}

func (p pairing) logIndex(count int) uint64 {
	const pairDistance = 1000
	place := count + p.shift
	second := p.base + (place/2+1)*pairDistance
	if place%2 == 0 {
		return uint64(second - p.gap)
	}
	return uint64(second)
}

// checkSharedIndexes lets each command share its index with the one before it.
func (c *checker) checkSharedIndexes() error {
	for shift := range 2 {
		if err := c.checkPairs(shift); err != nil {
			return err
		}
	}
	return nil
}

// checkPairs reports a difference only if it shows with many bases. The controls may agree by
// chance, for example if the loop seeds random numbers with the index.
func (c *checker) checkPairs(shift int) error {
	suspects := slices.Sorted(maps.Keys(c.reference))
	s := scenario{
		story: "got commands that may share an Entry.Index, as in a busy cluster",
		cause: causeSharedIndex, stepwise: true,
	}
	var byGap [3]observations
	for base := range confirmations {
		for gap := range byGap {
			s.pairing = &pairing{shift, base, gap}
			r := c.run(s, len(c.log))
			if r.err != nil {
				return r.err
			}
			byGap[gap] = r.seen
		}
		suspects = slices.DeleteFunc(suspects, func(at point) bool {
			return !c.isHarmedBySharing(at, byGap[0], byGap[1], byGap[2])
		})
		if len(suspects) == 0 {
			return nil
		}
	}
	at := suspects[0]
	return c.reportAt(difference{at, byGap[1][at], byGap[0][at]}, s)
}

// isHarmedBySharing reports whether a shared index has changed an observation that it must not
// change. An observation that shows an index may change, as in a loop that numbers the commands
// within each index, unless the command has left no trace.
func (c *checker) isHarmedBySharing(at point, shared, near, far observations) bool {
	got, isObserved := shared[at]
	switch {
	case !isObserved, got == near[at], near[at] != far[at]:
		return false
	case near[at] == c.reference[at]:
		return true
	case at.isReply():
		return got == ""
	}
	before, isObserved := shared[at-2]
	return isObserved && got == before
}
