package seeds

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
)

// cuts puts into words which machines do not hear which: "1↛3 2↛3". It is "" for none. who has the
// node of each machine.
func cuts(links string, who map[int]uint64) string {
	deaf := map[int][]int{} // by machine: who does not hear it, or is not heard by it
	said, heard := map[int]bool{}, map[int]bool{}
	for link := range strings.FieldsSeq(links) {
		var from, to int
		if n, _ := fmt.Sscanf(link, "%d↛%d", &from, &to); n < 2 || who[from] == 0 || who[to] == 0 {
			continue
		}
		said[from], heard[to] = true, true
		for _, pair := range [][2]int{{from, to}, {to, from}} {
			if !slices.Contains(deaf[pair[0]], pair[1]) {
				deaf[pair[0]] = append(deaf[pair[0]], pair[1])
			}
		}
	}
	if len(deaf) == 0 {
		return ""
	}
	var one, other []int // the two sides, if those are all
	for machine := range deaf {
		slices.Sort(deaf[machine])
		other = deaf[machine]
	}
	one = deaf[other[0]]
	for machine, theirs := range deaf {
		if !slices.Equal(theirs, one) && !slices.Equal(theirs, other) ||
			!slices.Contains(one, machine) && !slices.Contains(other, machine) {
			return "the network had several partitions"
		}
	}
	if len(one) > len(other) || len(one) == len(other) && one[0] > other[0] {
		one, other = other, one
	}
	a, b := nodesOn(one, who), nodesOn(other, who)
	switch {
	case !heard[one[0]]:
		return b + " received no messages from " + a
	case !said[one[0]]:
		return a + " received no messages from " + b
	}
	was := " was"
	if len(one) > 1 {
		was = " were"
	}
	return a + was + " partitioned from " + b
}

// nodesOn names the nodes of machines.
func nodesOn(machines []int, who map[int]uint64) string {
	var ids []uint64
	for _, m := range machines {
		ids = append(ids, who[m])
	}
	slices.Sort(ids)
	return words.Nodes(slices.Compact(ids))
}
