// Package members decides who takes part in a cluster: to which configuration a request leads,
// whose turn it is, when a learner has caught up, and which directories a node listens to. It does
// no I/O: the node and the simulator run the same code.
package members

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/wire"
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

// RosterOf reads the directory of a configuration that Legible has accepted.
func RosterOf(m raft.Members) Roster {
	r, err := DecodeRoster(m.Directory)
	if err != nil {
		panic(fmt.Sprintf("members: %v was taken for legible: %v", m, err))
	}
	return r
}

// Nodes returns the numbers of the members of an encoded membership, and of the voters among them.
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

// IsMember says whether a number is in a configuration.
func IsMember(m raft.Members, node uint64) bool {
	return slices.Contains(m.All(), raft.NodeID(node))
}

// Dismissed says whether a directory was a member and is no member any more.
func (c *Configuration) Dismissed(node uint64, incarnation string) bool {
	e, listed := c.Roster.Find(node, incarnation)
	held, _ := c.Roster.Holder(node)
	return listed && (!IsMember(c.Members, node) || held != e)
}

// Parting tells a node that its data directory is no member any more, and what to do.
func (c *Configuration) Parting(node uint64, cluster string) string {
	if c.Roster.Vacant(node) || IsMember(c.Members, node) {
		return replacedWords(node, cluster)
	}
	return fmt.Sprintf("node %d was removed from cluster %s: stop it; its data directory can no "+
		"longer be used", node, cluster)
}

func replacedWords(node uint64, cluster string) string {
	return fmt.Sprintf("the data directory of node %d was removed from cluster %s and must be "+
		"replaced by an empty one: stop the node, move the directory away, and restart the node",
		node, cluster)
}

// admits says whether a directory is that of a member.
func (c *Configuration) admits(h wire.Hello) bool {
	_, listed := c.Roster.Find(h.Node, h.Incarnation)
	return listed && !c.Dismissed(h.Node, h.Incarnation)
}

// Speaks says whether a node listens to a directory under its number, by the configuration in
// force. When the leader's log gives a number to another directory, only that one is heard: what
// the earlier one has acknowledged must not count for it. A directory that is not listed is newer
// than this log.
func (c *Configuration) Speaks(node uint64, incarnation string) bool {
	e, listed := c.Roster.Find(node, incarnation)
	held, _ := c.Roster.Holder(node)
	return !listed || held == e || !IsMember(c.Members, node)
}

// Knows decides about a peer by the configuration applied. A leader may have let a directory in
// that this node's log does not list yet. If the directory says that it belongs to this cluster,
// the node listens to it: otherwise it might never hear of it (thesis §4.1: a follower may not know
// its leader).
func (c *Configuration) Knows(h wire.Hello, cluster string) wire.HelloReply {
	refuse := func(code wire.HelloCode, format string, args ...any) wire.HelloReply {
		return wire.HelloReply{Code: code, Detail: fmt.Sprintf(format, args...)}
	}
	member := IsMember(c.Members, h.Node)
	held, known := c.Roster.Holder(h.Node)
	if e, listed := c.Roster.Find(h.Node, h.Incarnation); listed {
		if member && held == e {
			return wire.HelloReply{}
		}
		return refuse(wire.HelloRemoved, "%s", c.Parting(h.Node, cluster))
	}
	switch {
	case h.Cluster == cluster:
		return wire.HelloReply{}
	case c.Roster.Vacant(h.Node):
		return refuse(wire.HelloVacant, "node %d is expected to join cluster %s, but has not sent a "+
			"join request: start it with --join", h.Node, cluster)
	case member && !c.IsVoter(raft.NodeID(h.Node)) && supersedes(h.Incarnation, held.Incarnation):
		return refuse(wire.HelloVacant, "an earlier start of node %d was admitted to cluster %s: this "+
			"start must send its own join request", h.Node, cluster)
	case known && member:
		return refuse(wire.HelloWiped, "node %d has a different data directory than the one "+
			"registered in cluster %s, so it cannot participate. If the old directory still exists, "+
			"start the node with it. If it is lost, run `drystone member replace %d`; the node then "+
			"joins automatically", h.Node, cluster, h.Node)
	case known:
		return refuse(wire.HelloUsed, "node ID %d belonged to a node that was removed from cluster "+
			"%s, and IDs are never reused: choose another --id", h.Node, cluster)
	}
	return refuse(wire.HelloNotMember, "node %d is not a member of cluster %s: start it with "+
		"--join to add it", h.Node, cluster)
}
