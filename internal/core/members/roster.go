package members

import (
	"cmp"
	"errors"
	"slices"
)

// Entry says that a directory has, or had, a number. If the number is a member's, it belongs to the
// directory in its newest entry with an incarnation.
type Entry struct {
	Node        uint64
	Generation  uint64 // counts the directories under this number, from 0
	Incarnation string // of the directory; "": the number waits for one
	Peer        string // host:port at which it was found last; a hint, "" for not known

	// From cluster version 7 on. A replacement inherits these from the directory before it.
	Name     string // "": the member has none
	NonVoter bool   // the member stays a learner until an operator promotes it
	Promoted bool   // it was a non-voter, and its own request never makes it one again

	// Confirmed marks a non-voter that has taken part, from cluster version 8 on. Any other learner is
	// confirmed by its promotion.
	Confirmed bool
}

// Roster lists all directories that ever were members, with their numbers and addresses. It travels
// with the configuration (raft.Members), so it follows from the log, too. What it says of the past
// never changes: a removed number is never given to another node, and a removed directory is never
// let in again.
//
// Its entries ascend by number and generation.
type Roster []Entry

// BootsPerGeneration keeps the boot numbers of different directories apart: those of generation g
// begin above g times this. The log tells requests apart by node and boot, so no directory may use
// a boot number that an earlier one may have used.
const BootsPerGeneration = 1 << 20

// MaxGeneration keeps boot numbers below 2^32.
const MaxGeneration = 1<<12 - 1

// Why a directory is not let in.
var (
	errMember = errors.New("the node ID belongs to a member with a different data directory")
	errSpent  = errors.New("the node ID belonged to a node that was removed, and IDs " +
		"are never reused")
	errGone = errors.New("this data directory was removed from the cluster")
	errFull = errors.New("the node's data directory has been replaced too many times")
)

// Find returns a directory's entry.
func (r Roster) Find(node uint64, incarnation string) (Entry, bool) {
	for _, e := range r {
		if e.Node == node && e.Incarnation == incarnation && incarnation != "" {
			return e, true
		}
	}
	return Entry{}, false
}

// FindDirectory returns a directory's entry, under whichever number it has.
func (r Roster) FindDirectory(incarnation string) (Entry, bool) {
	for _, e := range r {
		if e.Incarnation == incarnation && incarnation != "" {
			return e, true
		}
	}
	return Entry{}, false
}

// Holder returns the newest directory under a number.
func (r Roster) Holder(node uint64) (held Entry, ok bool) {
	for _, e := range r {
		if e.Node == node && e.Incarnation != "" {
			held, ok = e, true
		}
	}
	return held, ok
}

// Vacant says whether a number waits for a directory.
func (r Roster) Vacant(node uint64) bool {
	last, known := r.last(node)
	return known && r[last].Incarnation == ""
}

// Vacancies is how many numbers wait for a directory.
func (r Roster) Vacancies() (n int) {
	for _, e := range r {
		if e.Incarnation == "" {
			n++
		}
	}
	return n
}

// last is the position of a number's newest entry.
func (r Roster) last(node uint64) (at int, ok bool) {
	for i, e := range r {
		if e.Node == node {
			at, ok = i, true
		}
	}
	return at, ok
}

// Admit returns a roster in which a directory has a number that is new or waits for one, and its
// entry. If the directory has the number already, nothing changes. member says whether the number
// is a member's. The joiner's Generation and Promoted must be zero.
func (r Roster) Admit(joiner Entry, member bool) (Roster, Entry, error) {
	if e, ok := r.Find(joiner.Node, joiner.Incarnation); ok {
		if held, _ := r.Holder(joiner.Node); member && held == e {
			return r, e, nil
		}
		return nil, Entry{}, errGone
	}
	last, known := r.last(joiner.Node)
	switch {
	case known && r[last].Incarnation != "" && member:
		return nil, Entry{}, errMember
	case known && r[last].Incarnation != "":
		return nil, Entry{}, errSpent
	}
	out := slices.Clone(r)
	if !known {
		return out.insert(joiner), joiner, nil
	}
	e := &out[last]
	e.Incarnation = joiner.Incarnation
	e.Peer = joiner.Peer
	e.Name = cmp.Or(joiner.Name, e.Name)
	e.NonVoter = e.NonVoter || joiner.NonVoter && !e.Promoted
	return out, *e, nil
}

// Invite returns a roster in which a new number, or one whose directory is to be replaced, waits
// for a directory.
func (r Roster) Invite(node uint64, peer string, replace bool) (Roster, error) {
	last, known := r.last(node)
	e := Entry{Node: node, Peer: peer}
	if known {
		e = r[last]
		e.Incarnation = ""
		e.Peer = peer
		e.Confirmed = false
		switch {
		case r[last].Incarnation == "":
			out := slices.Clone(r)
			out[last] = e
			return out, nil
		case !replace:
			return nil, errSpent
		case e.Generation == MaxGeneration:
			return nil, errFull
		}
		e.Generation++
	}
	return slices.Clone(r).insert(e), nil
}

// Withdraw returns a roster in which a number no longer waits for a directory.
func (r Roster) Withdraw(node uint64) Roster {
	return slices.DeleteFunc(slices.Clone(r), func(e Entry) bool {
		return e.Node == node && e.Incarnation == ""
	})
}

// Update returns a roster in which change has been applied to a number's newest entry, if there is
// one. change must not touch Node or Generation.
func (r Roster) Update(node uint64, change func(*Entry)) Roster {
	out := slices.Clone(r)
	if last, known := out.last(node); known {
		change(&out[last])
	}
	return out
}

// Located returns a roster whose numbers' newest entries have the addresses that where gives.
func (r Roster) Located(where func(Entry) string) Roster {
	out := slices.Clone(r)
	for i := range out {
		if last, _ := out.last(out[i].Node); last == i {
			out[i].Peer = where(out[i])
		}
	}
	return out
}

func (r Roster) insert(e Entry) Roster {
	at, _ := slices.BinarySearchFunc(r, e, compare)
	return slices.Insert(r, at, e)
}

func compare(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Generation, b.Generation))
}
