package explore

import (
	"fmt"
	"strings"
)

// maxNodes is the most nodes that a world may have.
const maxNodes = 4

// Bounds limit how often some things may happen in a world. Whatever has no limit here may happen
// any number of times.
type Bounds struct {
	Voters int // members of the first configuration: n1, n2, …
	Others int // nodes after these that may be added

	Elections  int // timers that fire
	Entries    int // commands proposed
	Crashes    int
	Duplicates int // messages that are delivered and may arrive once more
	Stalls     int // times that a disk is late: its writes wait while everything else goes on
	Adds       int // voters added
	Removes    int // voters removed
	Snapshots  int // snapshots taken, each of all that its node has applied

	// Exact keeps also the messages that are otherwise left out; see the package's comment.
	Exact bool
	// Named treats worlds as different that differ only in the numbers of their nodes.
	Named bool
}

func (b Bounds) nodes() int { return b.Voters + b.Others }

func (b Bounds) check() {
	if b.Voters < 1 || b.nodes() > maxNodes {
		panic(fmt.Sprintf("explore: %d nodes, and at most %d can be", b.nodes(), maxNodes))
	}
}

// String returns the bounds on one line, without those that are 0.
func (b Bounds) String() string {
	var parts []string
	add := func(n int, one, many string) {
		switch {
		case n == 1:
			parts = append(parts, "1 "+one)
		case n > 1:
			parts = append(parts, fmt.Sprint(n, " ", many))
		}
	}
	add(b.Voters, "voter", "voters")
	add(b.Others, "other", "others")
	add(b.Elections, "election", "elections")
	add(b.Entries, "entry", "entries")
	add(b.Crashes, "crash", "crashes")
	add(b.Duplicates, "duplicate", "duplicates")
	add(b.Stalls, "stall", "stalls")
	add(b.Adds, "add", "adds")
	add(b.Removes, "remove", "removes")
	add(b.Snapshots, "snapshot", "snapshots")
	if b.Exact {
		parts = append(parts, "exact")
	}
	if b.Named {
		parts = append(parts, "named")
	}
	return strings.Join(parts, ", ")
}

// used counts how often each thing has happened, in the order of the fields of Bounds.
type used [8]uint8

const (
	elections = iota
	entries
	crashes
	duplicates
	stalls
	adds
	removes
	snapshots
)

func (b Bounds) limits() used {
	var u used
	for i, n := range []int{b.Elections, b.Entries, b.Crashes, b.Duplicates, b.Stalls, b.Adds,
		b.Removes, b.Snapshots} {
		u[i] = uint8(n)
	}
	return u
}
