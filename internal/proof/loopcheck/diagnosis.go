package loopcheck

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// point is a place in the log at which replicas are compared. The state after n commands is at 2n,
// and the reply to the next command at 2n+1.
type point int

func stateAfter(count int) point { return point(2 * count) }
func replyTo(index int) point    { return point(2*index + 1) }

func (p point) isReply() bool { return p%2 == 1 }

// observations are the replies and the formatted states of one replica.
type observations map[point]string

func (o observations) allEqual() bool {
	return len(slices.Compact(slices.Sorted(maps.Values(o)))) == 1
}

// difference is the first observation in which a replica differs from another.
type difference struct {
	at        point
	want, got string
}

const (
	causeMapOrder = "It probably depends on the iteration order of a Go map. Sort the keys."
	causeVaries   = "It probably depends on the iteration order of a Go map, on random numbers, or " +
		"on timing. Sort the keys, and let the proposer put random values into " +
		"the command."
	causeRandom = "It probably depends on random numbers, on an address or a path, or on a variable " +
		"that the copies share. Let the proposer put random values into the command, and create the " +
		"whole state in the function that CheckLoop calls."
	causeShared = "The copies probably share a state, in a variable or in files outside Copy.Dir. " +
		"Create the whole state in the function that CheckLoop calls."
)

// diagnose returns the error for a replica that has played the scenario s, and differs from the
// reference. To rule out nondeterminism, it first runs controls: replicas that only apply the log.
// It blames s if all controls agree with the reference up to the difference, or if the clock that s
// sets explains the difference. Otherwise it blames nondeterminism.
func (c *checker) diagnose(s scenario, d difference) error {
	end := int(d.at+1) / 2
	var controls []observations
	var earliest *difference
	for range minReplicas {
		r := c.run(plain, end)
		controls = append(controls, r.seen)
		if other := r.difference; other != nil && other.at <= d.at &&
			(earliest == nil || other.at < earliest.at) {
			earliest = other
		}
	}
	if earliest == nil {
		return c.reportAt(d, s)
	}
	if !s.clock.IsZero() && tally(controls, d.at, d.got) == 0 && c.recurs(s, d, end) {
		return c.reportAt(d, s) // the controls differ because the real clock moves
	}

	d = *earliest
	s = scenario{story: "has applied the same commands"}
	switch {
	case tally(controls, d.at, d.got) == len(controls):
		s.cause = causeShared
	case isPermutation(d.want, d.got):
		s.cause = causeMapOrder
	case tally(controls, d.at, d.want) > 0:
		s.cause = causeVaries
	default:
		s.cause = causeRandom
	}
	return c.reportAt(d, s)
}

// recurs reports whether the scenario s gives the same differing observation, d.got, in each of
// several further runs.
func (c *checker) recurs(s scenario, d difference, end int) bool {
	const plays = 4
	for range plays {
		if c.run(s, end).seen[d.at] != d.got {
			return false
		}
	}
	return true
}

// tally returns how many replicas have observed a value at a point.
func tally(all []observations, at point, value string) (n int) {
	for _, seen := range all {
		if seen[at] == value {
			n++
		}
	}
	return n
}

func (c *checker) reportAt(d difference, s scenario) error {
	subject := "the state " + c.after(int(d.at/2))
	if d.at.isReply() {
		subject = "the reply to " + c.command(int(d.at/2))
	}
	return report(subject, d.want, d.got, s)
}

// report returns the error for something that differs in a scenario.
func report(subject, want, got string, s scenario) error {
	common := 0
	for common < min(len(want), len(got)) && want[common] == got[common] {
		common++
	}
	var where string
	if common > maxObvious {
		where = fmt.Sprintf("They differ from byte %d on: %.20q and %.20q.\n", common, want[common:],
			got[common:])
	}
	return fmt.Errorf("%s differs between two copies:\n\t%s\n\t%s\n%sThe second is from a copy that "+
		"%s.\n%s", subject, quote(want, common), quote(got, common), where, s.story, s.cause)
}

// maxObvious is the longest common prefix of two values at which a reader still spots their
// difference. For a longer prefix, the error message points out where they differ.
const maxObvious = 30

// maxQuoted is how many bytes of a command, reply or state a message shows.
const maxQuoted = 200

// quote returns s as a quoted Go string. If s is long, it quotes only the part around offset.
func quote(s string, offset int) string {
	if len(s) <= maxQuoted {
		return strconv.Quote(s)
	}
	from := max(offset-maxQuoted/2, 0)
	to := min(from+maxQuoted, len(s))
	return fmt.Sprintf("%q (bytes %d to %d of %d)", s[from:to], from, to, len(s))
}
