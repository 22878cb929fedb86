package simdisk

import (
	"math/bits"
)

// Atlas notes which voters of a cluster have which records on disk. It says what a cluster must
// still do for its users after one more disk has lost something. Tests ask it before they damage a
// disk. It changes no disk.
//
// A record that a majority has on disk may be committed, and must not be lost. If a node notices
// the damage, it stops, and the others go on while they are a majority. If it cannot notice it (the
// newest group, an older copy, an empty directory), it continues without the record. That is safe
// only while the nodes without the record are no majority. This also holds for a record that no
// majority has yet: the leader may count this disk, and commit the record when enough others have
// it.
type Atlas struct {
	voters  int
	struck  uint64            // one bit for each voter whose disk was damaged
	holders map[uint64]uint64 // record: the voters whose disks hold it
}

// Promise is what a cluster must still do for its users after damage.
type Promise uint8

// The promises, from best to worst.
const (
	// Survives: nothing acknowledged is lost, and a majority goes on.
	Survives Promise = iota
	// Halts: too few nodes are left for a majority. The others do not start, and name the damaged file
	// and offset, so nothing acknowledged is lost unnoticed.
	Halts
	// Unprotected: a majority without an acknowledged record may go on. No test may cause that.
	Unprotected
)

func (p Promise) String() string {
	return [...]string{"survives", "halts", "unprotected"}[p]
}

// Loss is what a disk loses.
type Loss struct {
	Voter       int    // from 0
	Silent      bool   // the node cannot notice the loss; otherwise it stops
	First, Last uint64 // Silent: the lost records; none if First > Last
	Vote        bool   // Silent: a term or vote is lost, which no other node has
}

// NewAtlas returns an Atlas for 1 to 64 voters with empty disks.
func NewAtlas(voters int) *Atlas {
	assert(voters > 0 && voters <= 64, "disk: an atlas is of 1 to 64 voters")
	return &Atlas{voters: voters, holders: map[uint64]uint64{}}
}

// Hold notes that a voter has a record on its disk. Entries with the same index and different terms
// are different records.
func (a *Atlas) Hold(voter int, record uint64) {
	assert(voter >= 0 && voter < a.voters, "disk: no such voter")
	a.holders[record] |= 1 << voter
}

// Judge returns what the cluster must still do after this loss, in addition to those before.
func (a *Atlas) Judge(l Loss) Promise {
	if l.Silent && l.Vote {
		return Unprotected
	}
	// The voters without a record must be no majority, or they could elect one of them. Voters with a
	// damaged disk count among them, because they may still start.
	for r := l.First; l.Silent && r <= l.Last; r++ {
		without := a.all() &^ (a.holders[r] &^ (1 << l.Voter))
		if a.majority(without) {
			return Unprotected
		}
	}
	if !a.majority(a.all() &^ (a.struck | 1<<l.Voter)) {
		return Halts
	}
	return Survives
}

// Note notes that a loss has happened.
func (a *Atlas) Note(l Loss) {
	a.struck |= 1 << l.Voter
	for r := l.First; l.Silent && r <= l.Last; r++ {
		a.holders[r] &^= 1 << l.Voter
	}
}

func (a *Atlas) all() uint64 { return ^uint64(0) >> (64 - a.voters) }

func (a *Atlas) majority(set uint64) bool { return bits.OnesCount64(set) > a.voters/2 }
