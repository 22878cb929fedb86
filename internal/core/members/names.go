package members

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/drystone-store/drystone/raft"
)

// A name belongs to a node ID, not to an incarnation. The ID keeps it while it waits for a
// replacement, and gives it up when the member is removed or the replacement is canceled.

// CheckName returns an error unless a member may have this name. A valid name cannot be mistaken
// for a node ID, and prints as one visible word. The error's text has no subject: the caller puts
// the name before it.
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

// Owner finds the member or vacant node ID that has the given name, and returns its newest entry.
func (r Roster) Owner(m raft.Members, name string) (Entry, bool) {
	for i, e := range r {
		newest := i+1 == len(r) || r[i+1].Node != e.Node
		if name != "" && e.Name == name && newest && (e.Incarnation == "" || IsMember(m, e.Node)) {
			return e, true
		}
	}
	return Entry{}, false
}
