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
	id      uint64 // the node ID; 0 if the directory has none, or it is unreadable
	err     error  // why the identity is unreadable
	cluster string

	isMember   bool // the directory belongs to a member of a cluster; see func isMember
	isFounder  bool // the node helped to form its cluster, and did not join it later
	isRemoved  bool
	isRestored bool // the directory holds restored data, and belongs to no cluster yet
	awaitsID   bool // the node has asked to join without an ID, and has no answer yet

	// current holds the recorded addresses of the members, and of the vacant IDs, which are reserved
	// for a node that has yet to join. former holds the addresses of removed members. An address is ""
	// if none is recorded.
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

// readAddresses sets r.current and r.former. It takes each address from the newest roster. If the
// roster has none for a founder, it takes the founder's address at the cluster's first start.
func (r *record) readAddresses(path string) {
	stored, newest := peekConfiguration(path)
	_, noRepair := os.Stat(filepath.Join(path, storage.RepairName))
	aside := filepath.Join(path, storage.AsideName)
	if len(newest.Voters) == 0 && noRepair == nil && IsDataDir(aside) {
		// A repair has moved the old files aside, and has not yet copied the log from the cluster. Read
		// the addresses from the old files.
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

// otherAt returns the ID of the member other than self whose recorded address is address, or 0 if
// there is none. Several members may have the same address if its port is 0. If self is one of
// them, otherAt returns 0.
func (r *record) otherAt(address string, self uint64) uint64 {
	if address == r.recorded(self) {
		return 0
	}
	return r.current.find(address)
}

// rekey returns the addresses of list, keyed by node ID. The keys of list itself may be mere
// positions, so rekey finds each ID by looking the address up among the recorded addresses.
//
// self is this node's ID. It gets the address own, unless own is recorded for another member: then
// self keeps its recorded address. No other ID gets an address that is recorded for a different
// member.
func (r *record) rekey(list memberList, self uint64, own string) memberList {
	keyed := memberList{self: own}
	if r.otherAt(own, self) != 0 {
		keyed[self] = cmp.Or(r.recorded(self), own)
	}
	var unknown []uint64 // keys of the entries whose address is not recorded
	for _, key := range list.ids() {
		address := list[key]
		id := cmp.Or(r.current.find(address), r.former.find(address))
		switch {
		// Members with port 0 may share an address, so prefer the member whose ID is the entry's key.
		case address == r.current[key] && key != self:
			keyed[key] = address
		case address == keyed[self] || id == self:
		case id != 0:
			keyed[id] = address
		default:
			unknown = append(unknown, key)
		}
	}

	// Assign IDs to the addresses that are not recorded. Such an address belongs to a member that has
	// moved, to a proxy, or to a node that is not a member. Its key in the list becomes its ID, if
	// that ID is still free. Otherwise it takes the ID of a member that keyed still lacks, or else an
	// unused ID.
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
			// It is not certain that the address belongs to this member, so use it only if the member has no
			// recorded address.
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

// has reports whether id belongs to a current or a removed member, or is reserved for a node that
// has yet to join.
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
