package loopcheck

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// A cluster packs concurrent commands into one log entry, so they share an Entry.Index. A correct
// loop may put that index into its replies and its state, so a replica with other indexes cannot
// simply be compared with the reference. A replica in which pairs of commands share an index is
// therefore compared with two controls, in which each command has its own index. The controls
// differ only in the index of each pair's first command, so they agree on every observation that
// does not depend on that index.
//
// A difference is a fault only if the loop loses commands. All nodes get the same indexes, so a
// loop may count its log entries, for example.

const causeSharedIndex = "The loop probably takes Entry.Index for the ID of a command, or skips " +
	"a command whose index it has seen. Several commands may share an index, and the loop gets " +
	"none of them twice. Count the commands instead, or on disk store Entry.Position."

const causeCountedIndexes = "That is correct if the loop means to count log entries. Several " +
	"commands may share an index, so Entry.Index neither counts nor identifies commands."

// pairing splits the commands into consecutive pairs, and assigns their log indexes. The two
// commands of a pair can share an index.
type pairing struct {
	shift    int // 0, or 1 if the first pair has only one command
	base     int // is added to all indexes
	distance int // from one pair to the next
	gap      int // how far a pair's first index is below its second; 0: they are equal
}

func (p pairing) logIndex(count int) uint64 {
	place := count + p.shift
	second := p.base + (place/2+1)*p.distance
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

// checkPairs compares a replica in which pairs of commands share a log index with two controls in
// which they do not. It reports a difference only if it shows with many values of pairing.base and
// pairing.distance, because in a single run the controls may agree by chance. That can happen if
// the loop seeds random numbers with the index, or remembers a command for a number of indexes that
// is a multiple of the distance.
func (c *checker) checkPairs(shift int) error {
	suspects := slices.Sorted(maps.Keys(c.reference))
	s := scenario{
		story: "got commands that may share an Entry.Index, as in a busy cluster",
		cause: causeSharedIndex, stepwise: true,
	}
	var byGap [3]observations
	random := rand.New(rand.NewPCG(1, 2))
	for range confirmations {
		base := random.IntN(1000)
		distance := 1000 + random.IntN(1000)
		for gap := range byGap {
			s.pairing = &pairing{shift, base, distance, gap}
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
	shared, near := byGap[0], byGap[1]
	d := difference{at, near[at], shared[at]}
	if c.losesCommands(*s.pairing, shared, near) {
		return c.reportAt(d, s)
	}
	s.cause = causeCountedIndexes
	c.warn(c.reportAt(d, s).Error())
	return nil
}

// losesCommands reports whether the loop loses one of two commands that share a log index: it skips
// the second, or lets it overwrite the first. A lost command gets no reply, or replacing it changes
// the observations less than when it has an index of its own. shared holds the observations with
// shared indexes, and near those with indexes that are 1 apart.
func (c *checker) losesCommands(p pairing, shared, near observations) bool {
	var firsts, seconds []int
	for i := p.shift; i+1 < len(c.log); i += 2 {
		firsts = append(firsts, i)
		seconds = append(seconds, i+1)
	}
	repliesToSeconds := func(seen observations) bool {
		return slices.ContainsFunc(seconds, func(i int) bool { return seen[replyTo(i)] != "" })
	}
	if repliesToSeconds(near) && !repliesToSeconds(shared) {
		return true
	}
	mattersLess := func(replaced, partners []int) bool {
		s := scenario{stepwise: true, pairing: &p, log: slices.Clone(c.log)}
		for pair, i := range replaced {
			s.log[i] = c.log[partners[pair]]
		}
		var byGap [2]influence
		for gap, original := range []observations{shared, near} {
			p.gap = gap
			r := c.run(s, len(s.log))
			if r.err != nil {
				return false // s.log is made up, so the program may reject it
			}
			byGap[gap] = influenceOf(replaced, original, r.seen)
		}
		return byGap[0] < byGap[1]
	}
	return mattersLess(seconds, firsts) || mattersLess(firsts, seconds)
}

// influence is the degree to which the observations depend on the content of some commands.
type influence int

const (
	noInfluence    influence = iota
	briefInfluence           // only on their replies, and on the state right after them
	lastingInfluence
)

// influenceOf compares the observations before and after some commands were replaced.
func influenceOf(replaced []int, before, after observations) influence {
	if maps.Equal(before, after) {
		return noInfluence
	}
	for at := range before {
		lastCommand := int(at-1) / 2
		if before[at] != after[at] && !slices.Contains(replaced, lastCommand) {
			return lastingInfluence
		}
	}
	return briefInfluence
}

// isHarmedBySharing reports whether sharing a log index has changed the observation at a point in a
// way that suggests a fault. shared holds the observations of a replica in which pairs of commands
// share an index. In near and far, the indexes of a pair are 1 and 2 apart.
//
// If near and far agree with the reference, the observation does not depend on indexes, and any
// change counts. If they agree only with each other, a correct loop may still observe something
// else in shared, for example because it numbers the commands within each index. A change then
// counts only if the command has left no trace: an empty reply, or an unchanged state.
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
