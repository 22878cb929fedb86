package members

import (
	"slices"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Contact is what the last handshake with a node told; the zero value: there was none.
type Contact struct {
	Incarnation, Address string
	Trusted              bool // it is listened to
	Moved                bool // see Moved
}

// Moved says whether a directory tells another address than the one on record: that of its entry in
// the roster or, if the entry of a founder has none yet, the one that it told when the cluster
// formed. What people gave as its address does not count.
func Moved(id storage.Identity, e Entry, told string) bool {
	known := e.Peer
	for _, p := range id.Peers {
		if known == "" && p.Node == e.Node && p.Incarnation == e.Incarnation {
			known = p.Peer
		}
	}
	return told != "" && known != "" && told != known
}

// Relocation is a plan that changes only addresses, which Target fills in.
func Relocation(s raft.Status, r Roster) (raft.Members, *Refusal) {
	return with(slices.Clone(s.Members.Voters), slices.Clone(s.Members.Learners), r), nil
}

// Address is where a member can be reached; "" if nobody knows. What it told itself is newer than
// its entry in the roster, and that is newer than what people gave. But if only people gave an
// address, it is used until the member moves: they may have built connections of their own between
// the nodes. A directory that is newer than this node's log is where it says it is: a node must
// answer whom it listens to.
func (f *Configuration) Address(node uint64, given string, c Contact) string {
	if !f.Speaks(node, c.Incarnation) {
		c.Address = ""
	}
	_, listed := f.Roster.Find(node, c.Incarnation)
	held, _ := f.Roster.Holder(node)
	switch {
	case c.Address != "" && (c.Trusted && !listed || held.Peer != "" || given == "" || c.Moved):
		return c.Address
	case held.Peer != "":
		return held.Peer
	}
	return given
}
