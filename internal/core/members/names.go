package members

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// A name belongs to a node ID, not to a data directory. The ID keeps it while it waits for a
// replacement, and gives it up when the member is removed or the replacement is canceled.

// CheckName returns an error unless a member may have this name. A name cannot be mistaken for a
// node ID, and is one visible word wherever it is printed. The error continues a sentence that
// begins with the name.
func CheckName(name string) error {
	invisible := func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }
	switch {
	case len(name) > MaxNameBytes:
		return fmt.Errorf("has %d bytes, but a name has at most %d", len(name), MaxNameBytes)
	case strings.Trim(name, "0123456789") == "":
		return errors.New("has only digits, like a node ID: a name needs another character")
	case !utf8.ValidString(name) || strings.ContainsFunc(name, invisible):
		return errors.New("is not printable UTF-8 without spaces")
	}
	return nil
}

// Owner returns the newest entry of the member or the vacant node ID that has a name.
func (r Roster) Owner(m raft.Members, name string) (Entry, bool) {
	for i, e := range r {
		newest := i+1 == len(r) || r[i+1].Node != e.Node
		if name != "" && e.Name == name && newest && (e.Incarnation == "" || IsMember(m, e.Node)) {
			return e, true
		}
	}
	return Entry{}, false
}

// Named returns a roster in which the members have the names that they were started with, and
// reports whether it differs from r. announced returns the name of a directory, or "" if it has
// none or is not connected. A member keeps its former name if the new one has an owner.
func (r Roster) Named(m raft.Members, announced func(Entry) string) (_ Roster, changed bool) {
	for _, id := range m.All() {
		held, _ := r.Holder(uint64(id))
		name := announced(held)
		if name == "" || name == held.Name || CheckName(name) != nil {
			continue
		}
		if _, taken := r.Owner(m, name); !taken {
			r = r.Update(held.Node, func(e *Entry) { e.Name = name })
			changed = true
		}
	}
	return r, changed
}

// joinerID returns the node ID under which a directory is to be admitted. A request without one
// gets the ID that is vacant under its name, or else an unused one.
func joinerID(m raft.Members, r Roster, q api.AdminRequest) (uint64, *Refusal) {
	// The request is a retry if the roster has the directory.
	if e, listed := r.FindDirectory(q.Incarnation); listed {
		if q.Node != 0 && q.Node != e.Node {
			return 0, Refuse(api.CodeMemberExists, "this data directory was admitted as node %d, so it "+
				"cannot join as node %d", e.Node, q.Node)
		}
		return e.Node, nil
	}
	owner, taken := r.Owner(m, q.Name)
	_, known := r.last(q.Node)
	switch {
	case taken && owner.Incarnation != "":
		return 0, Refuse(api.CodeMemberExists, "the name %s belongs to node %d, a member with a "+
			"different data directory. If that directory is lost, run `drystone member replace %[2]d`, "+
			"and the new one joins as node %[2]d. To free the name, run `drystone member remove %[2]d`. "+
			"Otherwise choose another name", words.Quote(q.Name), owner.Node)
	case taken && q.Node != 0 && q.Node != owner.Node:
		return 0, Refuse(api.CodeMemberExists, "the name %s is reserved for the replacement of node "+
			"%d: join with that ID or with none, or free the name with `drystone member remove %[2]d`",
			words.Quote(q.Name), owner.Node)
	case taken:
		return owner.Node, nil
	case q.Waiting && !known:
		return 0, Refuse(api.CodeNoSuchMember, "this node has not been added to the cluster")
	case q.Node == 0:
		return r.unusedID(), nil
	}
	return q.Node, nil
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
