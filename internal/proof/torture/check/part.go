package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// part is what can be checked by itself: one stack, key or decision, or several that transactions
// connect, with all operations on them.
type part struct {
	things []string // by name
	acts   []*act

	version uint64    // the cluster version, which decides where a returned item lies
	began   time.Time // of the run
}

func (p *part) String() string {
	const most = 3
	if len(p.things) > most {
		return strings.Join(p.things[:most], " ") + " …"
	}
	return strings.Join(p.things, " ")
}

// partsOf divides the operations. It leaves out those without effect and answer, and transactions
// about nothing.
func partsOf(acts []*act) []*part {
	of := map[string]*part{} // by thing
	for _, a := range acts {
		names := a.things()
		if !a.matters() || len(names) == 0 {
			continue
		}
		p := &part{}
		for _, name := range names {
			p = p.join(of, name)
		}
		p.acts = append(p.acts, a)
	}
	all := map[*part]bool{}
	for _, p := range of {
		all[p] = true
	}
	for p := range all {
		slices.Sort(p.things)
		slices.SortStableFunc(p.acts, func(a, b *act) int { return cmp.Compare(a.call, b.call) })
	}
	return slices.SortedFunc(maps.Keys(all), func(a, b *part) int {
		return cmp.Compare(a.things[0], b.things[0])
	})
}

// join returns the part that has all of this one and all that is connected with a thing.
func (p *part) join(of map[string]*part, thing string) *part {
	other := of[thing]
	if other == nil {
		other = &part{things: []string{thing}}
		of[thing] = other
	}
	if p == other {
		return p
	}
	if len(p.things) < len(other.things) {
		p, other = other, p
	}
	for _, moved := range other.things {
		of[moved] = p
	}
	p.things, p.acts = append(p.things, other.things...), append(p.acts, other.acts...)
	return p
}
