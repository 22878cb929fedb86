package members

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Configuration is a membership that this version can read, with its roster.
type Configuration struct {
	raft.Members
	Roster Roster
}

// ConfigurationOf reads the roster of a membership that Legible has accepted.
func ConfigurationOf(m raft.Members) *Configuration { return &Configuration{m, RosterOf(m)} }

// Read reads the configuration that the state holds.
func Read(encoded []byte) (*Configuration, error) {
	m, err := raft.DecodeMembers(encoded)
	if err == nil {
		err = Legible(nil, m)
	}
	if err != nil {
		return nil, err
	}
	return ConfigurationOf(m), nil
}

// First is the membership with which the log begins: the nodes that formed the cluster. What
// --cluster says later changes nobody's vote. Every node must compute the same bytes, so there is
// no address in them.
func First(id storage.Identity) raft.Members {
	var m raft.Members
	var r Roster
	for _, p := range id.Peers {
		m.Voters = append(m.Voters, raft.NodeID(p.Node))
		r = append(r, Entry{Node: p.Node, Incarnation: p.Incarnation})
	}
	m.Directory = r.Encode(nil)
	return m
}

// RosterOf reads the roster of a configuration that Legible has accepted. Package raft calls those
// bytes Directory.
func RosterOf(m raft.Members) Roster {
	r, err := DecodeRoster(m.Directory)
	if err != nil {
		panic(fmt.Sprintf("members: %v was taken for legible: %v", m, err))
	}
	return r
}

// Nodes returns the IDs of the members of an encoded membership, and of the voters among them.
func Nodes(encoded []byte) (nodes, voters []uint64) {
	m, err := raft.DecodeMembers(encoded)
	if err != nil {
		return nil, nil
	}
	for _, id := range m.All() {
		nodes = append(nodes, uint64(id))
		if m.IsVoter(id) {
			voters = append(voters, uint64(id))
		}
	}
	return nodes, voters
}

// Legible returns an error if this version cannot read a membership, before that is in force. It
// looks at those among entries, and at the one of a snapshot.
func Legible(entries []raft.Entry, m raft.Members) error {
	_, err := DecodeRoster(m.Directory)
	for i := 0; i < len(entries) && err == nil; i++ {
		if entries[i].Kind != raft.EntryConfig {
			continue
		}
		if m, err = raft.DecodeMembers(entries[i].Data); err == nil {
			_, err = DecodeRoster(m.Directory)
		}
	}
	if err != nil {
		return fmt.Errorf("decode a membership entry: %w: %w", err, api.ErrNeedsUpgrade)
	}
	return nil
}

// Latest returns the last configuration among entries, or else that of the snapshot before them. It
// returns an error if this version cannot read that configuration.
func Latest(entries []raft.Entry, snapshot raft.Members) (*Configuration, error) {
	for _, e := range slices.Backward(entries) {
		if e.Kind == raft.EntryConfig {
			return Read(e.Data)
		}
	}
	if err := Legible(nil, snapshot); err != nil {
		return nil, err
	}
	return ConfigurationOf(snapshot), nil
}

// IsMember reports whether a node ID is in a configuration.
func IsMember(m raft.Members, node uint64) bool {
	return slices.Contains(m.All(), raft.NodeID(node))
}

// Dismissed reports whether an incarnation was a member, and no longer is.
func (c *Configuration) Dismissed(node uint64, incarnation string) bool {
	e, listed := c.Roster.Find(node, incarnation)
	held, _ := c.Roster.Holder(node)
	return listed && (!IsMember(c.Members, node) || held != e)
}

// Superseded reports whether the configuration gives an incarnation's ID to a later incarnation. A
// node drops the messages of the earlier one from then on, because its acknowledgements must not
// count for its successor. An incarnation that the roster lacks is newer than this configuration.
func (c *Configuration) Superseded(node uint64, incarnation string) bool {
	e, listed := c.Roster.Find(node, incarnation)
	held, _ := c.Roster.Holder(node)
	return listed && held != e && IsMember(c.Members, node)
}

// Counts reports whether an incarnation's votes and acknowledgements count under this
// configuration. Those of a later holder of the ID do not. It has none of the earlier holder's
// promises, so with it a deposed leader could commit entries beside the new one.
func (c *Configuration) Counts(node uint64, incarnation string) bool {
	held, known := c.Roster.Holder(node)
	return !known || held.Incarnation == incarnation
}
