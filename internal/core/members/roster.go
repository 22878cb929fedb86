package members

import (
	"cmp"
	"errors"
	"slices"

	"github.com/drystone-store/drystone/raft"
)

// Entry records that an incarnation has, or had, a node ID. A member's ID belongs to the newest of
// its entries that has an incarnation.
type Entry struct {
	Node        uint64
	Generation  uint64 // counts the incarnations under this ID, from 0
	Incarnation string // "": the ID is vacant
	Peer        string // the address that it advertised last; "": not known

	// A replacement inherits these from its predecessor.
	Name     string // "": the member has none
	NonVoter bool   // the member stays a learner until an operator promotes it
	Promoted bool   // it was a non-voter, and its own request never makes it one again

	// Confirmed marks a non-voter that has taken part. Any other learner
	// is confirmed by its promotion.
	Confirmed bool
}

// Roster lists all incarnations that have ever been members, with their IDs and addresses. It is
// part of the configuration (raft.Members.Directory), so it follows from the log too. Its record of
// the past never changes: a removed ID is never reused, and a dismissed incarnation is never
// admitted again.
//
// Its entries ascend by ID and generation.
type Roster []Entry

// BootsPerGeneration keeps the boot numbers of different incarnations apart: those of generation g
// begin above g times this. The log tells requests apart by node and boot, so no incarnation may
// use a boot number that an earlier one may have used.
const BootsPerGeneration = 1 << 20

// MaxGeneration keeps storage.Identity.Boot below 2^32.
const MaxGeneration = 1<<12 - 1

// The reasons why an incarnation is not admitted.
var (
	errMember = errors.New("the node ID belongs to a member with a different data directory")
	errSpent  = errors.New("the node ID belonged to a node that was removed, and IDs " +
		"are never reused")
	errDismissed = errors.New("this data directory was removed from the cluster")
	errFull      = errors.New("the node's data directory has been replaced too many times")
)

// Find returns the entry of an incarnation under an ID.
func (r Roster) Find(node uint64, incarnation string) (Entry, bool) {
	for _, e := range r {
		if e.Node == node && e.Incarnation == incarnation && incarnation != "" {
			return e, true
		}
	}
	return Entry{}, false
}

// FindIncarnation returns the entry of an incarnation, under whichever ID it has.
func (r Roster) FindIncarnation(incarnation string) (Entry, bool) {
	for _, e := range r {
		if e.Incarnation == incarnation && incarnation != "" {
			return e, true
		}
	}
	return Entry{}, false
}

// Holder returns the newest incarnation under an ID.
func (r Roster) Holder(node uint64) (held Entry, ok bool) {
	for _, e := range r {
		if e.Node == node && e.Incarnation != "" {
			held, ok = e, true
		}
	}
	return held, ok
}

// Newest returns the newest entry of an ID, which may be its vacancy, or a zero Entry.
func (r Roster) Newest(node uint64) Entry {
	if last, known := r.last(node); known {
		return r[last]
	}
	return Entry{}
}

// Vacant reports whether an ID waits for an incarnation.
func (r Roster) Vacant(node uint64) bool {
	last, known := r.last(node)
	return known && r[last].Incarnation == ""
}

// IsNonVoter reports whether the holder of an ID is a non-voter. To Raft, that is a learner like
// any other. Its entry keeps the leader from promoting it, so the role follows from the log.
func (r Roster) IsNonVoter(id raft.NodeID) bool {
	held, _ := r.Holder(uint64(id))
	return held.NonVoter
}

// unusedID returns the lowest node ID that the roster does not have.
func (r Roster) unusedID() uint64 {
	id := uint64(1)
	for _, e := range r {
		if e.Node == id {
			id++
		}
	}
	return id
}

// vacancies returns how many IDs are vacant.
func (r Roster) vacancies() (n int) {
	for _, e := range r {
		if e.Incarnation == "" {
			n++
		}
	}
	return n
}

// last returns the position of an ID's newest entry.
func (r Roster) last(node uint64) (at int, ok bool) {
	for i, e := range r {
		if e.Node == node {
			at, ok = i, true
		}
	}
	return at, ok
}

// admit returns a roster in which the joiner has a new or vacant ID, and its entry. If the joiner
// has the ID already, nothing changes. member is set if the ID is a member's. The joiner's
// Generation and Promoted must be zero.
func (r Roster) admit(joiner Entry, member bool) (Roster, Entry, error) {
	if e, ok := r.Find(joiner.Node, joiner.Incarnation); ok {
		if held, _ := r.Holder(joiner.Node); member && held == e {
			return r, e, nil
		}
		return nil, Entry{}, errDismissed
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

// invite returns a roster in which an ID is vacant: a new one or, with replace, one that has a
// holder.
func (r Roster) invite(node uint64, peer string, replace bool) (Roster, error) {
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

// withdraw returns a roster in which an ID is no longer vacant.
func (r Roster) withdraw(node uint64) Roster {
	return slices.DeleteFunc(slices.Clone(r), func(e Entry) bool {
		return e.Node == node && e.Incarnation == ""
	})
}

// update returns a roster in which change has been applied to an ID's newest entry, if there is
// one. change must not touch Node or Generation.
func (r Roster) update(node uint64, change func(*Entry)) Roster {
	out := slices.Clone(r)
	if last, known := out.last(node); known {
		change(&out[last])
	}
	return out
}

// located returns a roster in which each ID's newest entry has the address that where returns.
func (r Roster) located(where func(Entry) string) Roster {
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
