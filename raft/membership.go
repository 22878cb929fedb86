package raft

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Cluster membership: joint consensus (§6, thesis §4.3) and learners (thesis §4.2.1), which receive
// the log but do not vote and do not count for majorities.
//
// A configuration is in force as soon as it is in the log, committed or not, until it is deleted
// from the log. So snapshot and log determine it, and it needs no state of its own.

// configAt is a configuration and the index of its entry, or of its snapshot.
type configAt struct {
	index   Index
	members Members
}

// members is the configuration in force: the latest in the log (§6).
func (r *Raft) members() Members { return r.configs[len(r.configs)-1].members }

// configAt returns the configuration that was in force at i, which is not before the snapshot.
func (r *Raft) configAt(i Index) Members {
	n := len(r.configs) - 1
	for n > 0 && r.configs[n].index > i {
		n--
	}
	return r.configs[n].members
}

// noteConfig puts an appended entry into force if it is a configuration.
func (r *Raft) noteConfig(e *Entry) {
	if e.Kind != EntryConfig || e.Index <= r.snapshot.LastIncludedIndex {
		return
	}
	m, err := DecodeMembers(e.Data)
	assert(err == nil, "a configuration entry cannot be read")
	r.rule(Membership, InForce, 0, e.position(), Position{})
	r.configs = append(r.configs, configAt{e.Index, m})
}

// dropConfigs returns to the configuration before the entry first, when the log loses that.
func (r *Raft) dropConfigs(first Index) {
	for r.configs[len(r.configs)-1].index >= first {
		r.assert(len(r.configs) > 1, "loses the configuration of a snapshot")
		r.rule(Membership, OutOfForce, 0, Position{Index: first}, Position{})
		r.configs = r.configs[:len(r.configs)-1]
	}
}

// forgetConfigs drops configurations that are not needed after a snapshot at i.
func (r *Raft) forgetConfigs(i Index) {
	n := len(r.configs) - 1
	for n > 0 && r.configs[n].index > i {
		n--
	}
	r.configs = append([]configAt(nil), r.configs[n:]...)
}

// mayStand reports whether this node may stand for election: it is a voter in the configuration in
// force, or in an earlier one while this node does not know that the later ones are committed.
//
// thesis §4.2.2: a node that is not in C-new still stands until C-new is committed. It may be the
// only one with a log that a majority of the old voters accepts. If it did not stand, nodes without
// C-new could not win, and removed nodes that have C-new would not try.
func (r *Raft) mayStand() bool {
	for i := len(r.configs) - 1; i >= 0; i-- {
		if r.configs[i].index < r.config.Admitted {
			return false // it may name this number, but for an earlier data directory
		}
		if r.configs[i].members.IsVoter(r.id) {
			return true
		}
		if r.configs[i].index <= r.commitIndex {
			return false
		}
	}
	return false
}

// Reconfigure begins to change the members to those given, with joint consensus if the voters
// change. to.Next must be empty. Members that are in none of the lists are removed. The leader may
// be among them; it steps down when the change is complete. The change is complete when Status
// shows the new members and MembersIndex is committed. to.Directory replaces the old one, even if
// it is nil. Errors: NotLeaderError, ErrTransferring, ErrTermNotCommitted, ErrChangePending,
// ErrBadMembers.
func (r *Raft) Reconfigure(to Members) error {
	l, err := r.leading()
	if err != nil {
		return err
	}
	current := r.configs[len(r.configs)-1]
	switch {
	case to.Joint() || !to.valid():
		return ErrBadMembers
	case l.transfer.to != 0:
		return ErrTransferring
	case r.commitIndex < l.termStart:
		// Or two leaders, each with a change of the other's predecessor unseen, could decide by
		// majorities that do not meet (the flaw of single-server changes; joint ones share it).
		return ErrTermNotCommitted
	case current.index > r.commitIndex || current.members.Joint():
		return ErrChangePending
	case current.members.Equal(to):
		return nil
	}
	next := to.clone()
	if !slices.Equal(current.members.Voters, to.Voters) {
		// §6: first C-old,new, under which both majorities must agree; C-new when that is committed.
		next.Voters, next.Next = current.members.Voters, next.Voters
	}
	r.rule(Membership, ChangeBegins, 0, Position{Index: r.log.lastIndex() + 1}, Position{})
	r.appendOwn(l, EntryConfig, EncodeMembers(nil, next))
	r.check()
	return nil
}

// completeChange continues a change once a configuration is committed: from the joint configuration
// to the new one. If the new one does not have this leader, the leader steps down (§6).
func (r *Raft) completeChange(l *leader) {
	current := r.configs[len(r.configs)-1]
	if current.index > r.commitIndex {
		return
	}
	switch m := current.members; {
	case m.Joint():
		r.rule(Membership, LeaveJoint, 0, Position{Index: current.index}, Position{})
		next := Members{Voters: m.Next, Learners: m.Learners, Directory: m.Directory}
		r.appendOwn(l, EntryConfig, EncodeMembers(nil, next))
	case !m.IsVoter(r.id):
		r.rule(Membership, LeaderRemoved, 0, Position{Index: current.index}, Position{})
		r.retire(l)
	}
}

// retire tells everybody what is committed, and the most complete voter to stand: nobody needs to
// wait for an election timeout.
// DIFFERS(9): the paper lets them time out.
func (r *Raft) retire(l *leader) {
	var heir *progress
	for i := range l.progress {
		p := &l.progress[i]
		r.sendHeartbeat(l, p)
		if r.members().IsVoter(p.id) && (heir == nil || p.matchIndex > heir.matchIndex) {
			heir = p
		}
	}
	if heir != nil && heir.matchIndex == r.log.lastIndex() {
		r.send(heir.id, r.currentTerm, TimeoutNow{})
	}
	r.stepDown()
}

// Joint reports whether this is C-old,new.
func (m Members) Joint() bool { return len(m.Next) > 0 }

// IsVoter reports whether a node votes, in the old or in the new configuration while joint.
func (m Members) IsVoter(id NodeID) bool { return contains(m.Voters, id) || contains(m.Next, id) }

// All returns every member, ascending. While the configuration is joint, a node can be in several
// lists: a voter that becomes a learner is in Voters and Learners.
func (m Members) All() []NodeID {
	if !m.Joint() && len(m.Learners) == 0 {
		return m.Voters
	}
	all := slices.Concat(m.Voters, m.Next, m.Learners)
	slices.Sort(all)
	return slices.Compact(all)
}

// Equal reports whether two configurations are the same.
func (m Members) Equal(o Members) bool {
	return slices.Equal(m.Voters, o.Voters) && slices.Equal(m.Next, o.Next) &&
		slices.Equal(m.Learners, o.Learners) && bytes.Equal(m.Directory, o.Directory)
}

func (m Members) clone() Members {
	return Members{
		slices.Clone(m.Voters), slices.Clone(m.Next), slices.Clone(m.Learners),
		bytes.Clone(m.Directory),
	}
}

// sorted returns m with ascending lists, and does not modify m. The first configuration may be in
// any order, and the host passes it again with each snapshot until the members change.
func (m Members) sorted() Members {
	if slices.IsSorted(m.Voters) && slices.IsSorted(m.Next) && slices.IsSorted(m.Learners) {
		return m
	}
	m = m.clone()
	slices.Sort(m.Voters)
	slices.Sort(m.Next)
	slices.Sort(m.Learners)
	return m
}

// valid reports whether there is a voter, the lists ascend, and no node is both voter and learner
// once the change is complete.
func (m Members) valid() bool {
	final := m.Voters
	if m.Joint() {
		final = m.Next
	}
	for _, id := range final {
		if contains(m.Learners, id) {
			return false
		}
	}
	return len(m.Voters) > 0 && ascends(m.Voters) && ascends(m.Next) && ascends(m.Learners) &&
		len(m.Directory) <= MaxDirectoryBytes
}

func ascends(ids []NodeID) bool {
	before := NodeID(0)
	for _, id := range ids {
		if id <= before {
			return false
		}
		before = id
	}
	return true
}

func contains(ids []NodeID, id NodeID) bool {
	for _, other := range ids {
		if other == id {
			return true
		}
	}
	return false
}

// The first byte of an encoded configuration. Version 2 has a directory.
const (
	membersVersion   = 1
	directoryVersion = 2
)

// EncodeMembers appends the data of an EntryConfig to dst: a version byte, then Voters, Next and
// Learners, each as a 4-byte count and 8-byte IDs, little endian. In version 2, a non-empty
// Directory takes the remaining bytes.
func EncodeMembers(dst []byte, m Members) []byte {
	version := byte(membersVersion)
	if len(m.Directory) > 0 {
		version = directoryVersion
	}
	dst = append(dst, version)
	for _, ids := range [3][]NodeID{m.Voters, m.Next, m.Learners} {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(ids)))
		for _, id := range ids {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(id))
		}
	}
	return append(dst, m.Directory...)
}

var errMembers = errors.New("cannot read membership")

// DecodeMembers decodes the output of EncodeMembers, and returns an error if b is malformed. The
// result does not share memory with b, and its size is at most a small multiple of len(b).
func DecodeMembers(b []byte) (Members, error) {
	if len(b) == 0 {
		return Members{}, fmt.Errorf("%w: it is empty", errMembers)
	}
	version := b[0]
	if version != membersVersion && version != directoryVersion {
		return Members{}, fmt.Errorf("%w: version %d is not known", errMembers, version)
	}
	b = b[1:]
	var m Members
	for _, list := range [3]*[]NodeID{&m.Voters, &m.Next, &m.Learners} {
		if len(b) < 4 {
			return Members{}, fmt.Errorf("%w: it ends early", errMembers)
		}
		n := uint64(binary.LittleEndian.Uint32(b))
		b = b[4:]
		if n > uint64(len(b)/8) {
			return Members{}, fmt.Errorf("%w: it ends early", errMembers)
		}
		for ; n > 0; n-- {
			*list = append(*list, NodeID(binary.LittleEndian.Uint64(b)))
			b = b[8:]
		}
	}
	if version == directoryVersion {
		if len(b) == 0 {
			return Members{}, fmt.Errorf("%w: its directory is missing", errMembers)
		}
		m.Directory, b = bytes.Clone(b), nil
	}
	switch {
	case len(b) > 0:
		return Members{}, fmt.Errorf("%w: %d bytes follow it", errMembers, len(b))
	case len(m.Voters)+len(m.Next)+len(m.Learners) > 0 && !m.valid():
		return Members{}, fmt.Errorf("%w: its lists contradict each other", errMembers)
	}
	return m, nil
}
