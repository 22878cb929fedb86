package nodeconfig

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// record is what a data directory holds about its node and its cluster. An empty directory has the
// zero value.
type record struct {
	id      uint64 // 0: it has none, or it is unreadable
	err     error  // why the identity is unreadable
	cluster string

	isMember   bool // see the function of that name
	isFounder  bool // it has formed its cluster, and not joined it
	isRemoved  bool
	isRestored bool // it holds restored data, and belongs to no cluster yet
	awaitsID   bool // it has asked to join without an ID, and has no answer yet

	// current has the recorded address of each member and of each vacant ID, and former that of each
	// removed member. An address is "" if none is recorded.
	current, former memberList
}

// readRecord reads a data directory, and changes nothing. It reads the addresses, which may take a
// pass over the log, only if there is a list to compare them with.
func readRecord(path string, list memberList) record {
	r := record{isMember: isMember(path)}
	if !r.isMember && !IsDataDir(path) {
		return r
	}
	dir, err := disk.OS(path)
	if err != nil {
		r.err = err
		return r
	}
	r.id, r.err = storage.LoadNodeID(dir)
	stored, err := storage.LoadIdentity(dir)
	if err != nil && r.id == 0 {
		r.id = storage.PeekLogOwner(dir)
	}
	r.cluster = stored.Cluster
	r.isFounder = stored.Cluster != "" && stored.Admitted == 0
	r.isRemoved = stored.Removed != ""
	r.isRestored = stored.Restored()
	r.awaitsID = err == nil && !r.isMember && !r.isRestored && r.id == 0
	if r.isMember && len(list) > 0 {
		r.readAddresses(path)
	}
	return r
}

// readAddresses sets the recorded addresses: those of the newest roster, or else those that the
// founders had at their first start.
func (r *record) readAddresses(path string) {
	stored, newest := peekConfiguration(path)
	_, noRepair := os.Stat(filepath.Join(path, storage.RepairName))
	aside := filepath.Join(path, storage.AsideName)
	if len(newest.Voters) == 0 && noRepair == nil && IsDataDir(aside) {
		// A repair has emptied the directory, and the log has not been copied yet.
		stored, newest = peekConfiguration(aside)
	}
	if len(newest.Voters) == 0 {
		newest = members.ConfigurationOf(members.First(stored))
	}
	addresses := memberList{}
	for _, founder := range stored.Peers {
		addresses[founder.Node] = founder.Peer
	}
	for _, e := range newest.Roster { // the newest entry of an ID comes last
		addresses[e.Node] = cmp.Or(e.Peer, addresses[e.Node])
	}
	r.current = memberList{}
	r.former = memberList{}
	for id, address := range addresses {
		if members.IsMember(newest.Members, id) || newest.Roster.Vacant(id) {
			r.current[id] = address
		} else {
			r.former[id] = address
		}
	}
}

// peekConfiguration returns the identity and the newest configuration of a directory. Each is empty
// if it is unreadable.
func peekConfiguration(path string) (storage.Identity, *members.Configuration) {
	dir, err := disk.OS(path)
	if err != nil {
		return storage.Identity{}, &members.Configuration{}
	}
	stored, _ := storage.LoadIdentity(dir)
	newest := storage.PeekMembers(dir)
	if members.Legible(nil, newest) != nil {
		return stored, &members.Configuration{}
	}
	return stored, members.ConfigurationOf(newest)
}

// recorded returns the recorded address of a member or a removed member, or "".
func (r *record) recorded(id uint64) string { return cmp.Or(r.current[id], r.former[id]) }

// otherAt returns the member other than self whose recorded address this is, or 0. An address that
// is recorded for self too, such as one with port 0, counts as its own.
func (r *record) otherAt(address string, self uint64) uint64 {
	if address == r.recorded(self) {
		return 0
	}
	return r.current.find(address)
}

// rekey returns the list by the true node IDs, as far as the recorded addresses show them. It has
// the address own for self, and no ID has another member's recorded address.
func (r *record) rekey(list memberList, self uint64, own string) memberList {
	keyed := memberList{self: own}
	if r.otherAt(own, self) != 0 {
		keyed[self] = cmp.Or(r.recorded(self), own)
	}
	var unknown []uint64 // keys in the list of the addresses that are not recorded
	for _, key := range list.ids() {
		address := list[key]
		id := cmp.Or(r.current.find(address), r.former.find(address))
		switch {
		case address == r.current[key] && key != self: // several members may have port 0
			keyed[key] = address
		case address == keyed[self] || id == self:
		case id != 0:
			keyed[id] = address
		default:
			unknown = append(unknown, key)
		}
	}

	// Such an address is that of a member that has moved, of a proxy, or of a node that is no member.
	// It keeps its key if that is free. Otherwise it stands for a missing member, or an unused ID.
	var displaced []string
	for _, key := range unknown {
		if keyed[key] == "" {
			keyed[key] = list[key]
		} else {
			displaced = append(displaced, list[key])
		}
	}
	for _, address := range displaced {
		if id, isMissing := r.firstMissing(keyed); isMissing {
			// The address may be that of any missing member, so it is only a hint.
			keyed[id] = cmp.Or(r.current[id], address)
			continue
		}
		id := uint64(1)
		for r.has(id) || keyed[id] != "" {
			id++
		}
		keyed[id] = address
	}
	return keyed
}

// has reports whether an ID is or was a member's.
func (r *record) has(id uint64) bool {
	_, isCurrent := r.current[id]
	_, isFormer := r.former[id]
	return isCurrent || isFormer
}

// firstMissing returns the lowest ID of a member that keyed does not have.
func (r *record) firstMissing(keyed memberList) (uint64, bool) {
	for _, id := range r.current.ids() {
		if keyed[id] == "" {
			return id, true
		}
	}
	return 0, false
}
