package check

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// once checks for each thing that each write took effect once.
func (r *Report) once(deeds map[string][]deed) {
	for _, thing := range slices.Sorted(maps.Keys(deeds)) {
		all := deeds[thing]
		var problems []Problem
		switch a := all[0].args; {
		case a.Stack != "" || a.Stacks != nil:
			r.Stacks++
			problems = append(onceOnStack(thing, all), leasesRise(thing, all)...)
			for _, d := range all {
				if d.do == history.Push && d.fate == done {
					r.Pushes += len(d.args.Values)
				}
			}
			if lastRead(all, history.Items) == nil {
				r.Unread++
			}
		case a.Collection != "": // linearizability covers them
			r.Collections++
		case a.Key != "":
			r.Keys++
			_, problems = revisions(thing, all)
			problems = append(problems, sum(thing, all)...)
		default:
			r.Decisions++
			problems = decided(thing, all)
		}
		r.Problems = append(r.Problems, problems...)
	}
}

// count says how often a value was pushed to a stack, and how often it came out.
type count struct {
	pushed  int // acknowledged
	perhaps int // pushed with an unknown outcome
	out     int // popped, or on the stack at the end
}

// onceOnStack checks the values of one stack: each acknowledged value was popped once, or is there
// once at the end; and no value comes out that was not pushed.
func onceOnStack(stack string, deeds []deed) (problems []Problem) {
	counts := map[string]*count{}
	of := func(value string) *count {
		if counts[value] == nil {
			counts[value] = &count{}
		}
		return counts[value]
	}
	unknownMoves := 0 // each may have brought any value
	for _, d := range deeds {
		if arrives := d.do == history.Move && d.args.Stacks[1] == stack; arrives && d.fate == open {
			unknownMoves++
		} else if arrives && d.result != nil && len(d.result.Values) > 0 {
			of(d.result.Values[0]).pushed++
		}
		for _, v := range d.args.Values {
			if d.do == history.Push && d.fate == done {
				of(v).pushed++
			} else if d.do == history.Push {
				of(v).perhaps++
			}
		}
	}
	removed, swallowed := removals(stack, deeds)
	for _, v := range removed {
		of(v).out++
	}
	last := lastRead(deeds, history.Items)
	if last != nil {
		for _, v := range last.Values {
			of(v).out++
		}
	}
	var missing []string
	for _, v := range slices.Sorted(maps.Keys(counts)) {
		c := counts[v]
		if surplus := max(0, c.out-c.pushed-c.perhaps); surplus <= unknownMoves {
			unknownMoves -= surplus
		} else {
			problems = append(problems, Problem{Once, stack, fmt.Sprintf("stack %s: %q was pushed at "+
				"most %d×, but was popped or left on the stack %d×", stack, v, c.pushed+c.perhaps, c.out)})
		}
		for range c.pushed - c.out {
			missing = append(missing, v)
		}
	}
	if last != nil && len(missing) > swallowed {
		problems = append(problems, Problem{Once, stack, fmt.Sprintf("stack %s: %d values are missing "+
			"although their push was acknowledged; leases and pops with an unknown outcome can explain at "+
			"most %d. Missing: %.10q",
			stack,
			len(missing), swallowed, missing)})
	}
	return problems
}

// sum checks a key that was only ever added to: in the end it is the sum of what was acknowledged,
// and perhaps of what has an unknown outcome.
func sum(key string, deeds []deed) []Problem {
	least, most := new(big.Int), new(big.Int)
	for _, d := range deeds {
		by := big.NewInt(d.args.By)
		switch {
		case d.do == history.Put || d.do == history.Delete:
			return nil
		case d.do != history.Incr || d.fate == done && d.result == nil:
		case d.fate == done:
			least.Add(least, by)
			most.Add(most, by)
		case by.Sign() < 0:
			least.Add(least, by)
		default:
			most.Add(most, by)
		}
	}
	last := lastRead(deeds, history.Get)
	if last == nil {
		return nil
	}
	value := "0"
	if len(last.Values) > 0 {
		value = last.Values[0]
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if at := big.NewInt(n); err != nil || at.Cmp(least) < 0 || at.Cmp(most) > 0 {
		return []Problem{{Once, key, fmt.Sprintf("key %s: the final value %q is not the sum of its "+
			"increments, which must be between %v and %v", key, value, least, most)}}
	}
	return nil
}

// decided checks a decision: everybody is told the same value, which somebody proposed, and the
// same index.
func decided(name string, deeds []deed) []Problem {
	proposed := map[string]bool{}
	for _, d := range deeds {
		proposed[d.args.Value] = d.do == history.Decide || proposed[d.args.Value]
	}
	var first *history.Result
	for _, d := range deeds {
		if d.result == nil || len(d.result.Values) == 0 {
			continue
		}
		value := d.result.Values[0]
		if first == nil || first.Decided == 0 && value == first.Values[0] { // RESP shows no index
			first = d.result
		}
		if value != first.Values[0] || d.result.Decided != first.Decided && !d.op.RESP {
			return []Problem{{Once, name, fmt.Sprintf("decision %s has two results: %q, decided at index "+
				"%d, and %q, decided at index %d", name, first.Values[0], first.Decided, value,
				d.result.Decided)}}
		}
		if !proposed[value] {
			return []Problem{{Once, name, fmt.Sprintf("decision %s is %q, which no client proposed", name,
				value)}}
		}
	}
	return nil
}

// lastRead returns the answer to a read of the whole thing that began after all operations of known
// outcome had ended, nil if there is none.
func lastRead(deeds []deed, read string) *history.Result {
	var last *act
	for _, d := range deeds {
		if d.op.Op == read && (last == nil || d.call > last.call) {
			last = d.act
		}
	}
	if last == nil {
		return nil
	}
	for _, d := range deeds {
		if d.act != last && d.fate == done && d.ret >= last.call {
			return nil
		}
	}
	if last.answer.Result == nil {
		return &history.Result{} // there is nothing of that name
	}
	return last.answer.Result
}
