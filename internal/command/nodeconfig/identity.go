package nodeconfig

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// identity is the result of Input.identify: a node's ID, data directory and entry of the list.
type identity struct {
	id     uint64 // the node ID, or 0 if the cluster has yet to assign it
	dir    string
	entry  string // the node's own address in the list, or "" if it is not listed
	record record

	joins bool // the node joins an existing cluster, and never forms a new one
	// unlisted is true if the node has --id auto and --name, no entry of the list has this machine's
	// host name, and the data directory is not a founder's.
	unlisted bool
	host     host // this machine's host name; zero without --id auto
}

// identify returns the node's data directory, its ID, and its own entry of the list. For each of
// the three it tries several sources in order, and takes the first result.
//
// The order of the list gives the IDs only at the first start. After that the list may be sorted,
// shortened or extended, so the data directory and the host name take precedence over the position.
func (in *Input) identify(list memberList) (me identity, err error) {
	if me.host, err = in.lookUpHost(list); err != nil {
		return me, err
	}

	switch {
	case in.Dir != "":
		me.dir = in.Dir
	case in.autoID:
		me.dir = in.findDefaultDir(list, me.host)
	case in.joinsByName():
		me.dir = in.defaultDir(0)
	default:
		me.dir = in.defaultDir(cmp.Or(in.ID, 1))
	}
	me.record = readRecord(me.dir, list)
	stored := &me.record
	me.unlisted = in.autoID && in.Name != "" && len(me.host.keys) == 0 && !stored.isFounder

	switch {
	case in.joinsByName():
		me.id = stored.memberID()
	case !in.autoID:
		me.id = cmp.Or(in.ID, 1) // the node refuses a directory with another ID
	case stored.memberID() != 0:
		me.id = stored.id
	case in.needsAssignedID(list, &me):
		me.id = 0
	case me.host.key() != 0:
		me.id = me.host.key()
	default:
		me.id = stored.id // the ID from an incomplete first start, or 0
	}
	me.joins = in.Join || me.id == 0 || me.unlisted && stored.isMember
	if err := in.checkID(list, &me); err != nil {
		return me, err
	}

	if stored.id != me.id && stored.id != 0 {
		// The directory is another node's, so ignore its contents. The node will refuse to open it.
		me.record = record{isMember: stored.isMember}
	}
	in.recordAnswers(list, &me)
	me.entry = cmp.Or(
		list[me.host.key()],
		in.entryWithID(list, &me),
		in.entryInFlags(list, &me),
		in.entryRecorded(list, &me),
		in.entryAtPosition(list, &me),
		in.entryLeftOver(list, &me),
	)
	return me, nil
}

// memberID returns the directory's ID if it belongs to a member, and otherwise 0.
func (r *record) memberID() uint64 {
	if !r.isMember {
		return 0
	}
	return r.id
}

// joinsByName reports whether the node has --join and --name but no --id, so that the cluster
// assigns its ID.
func (in *Input) joinsByName() bool {
	_, hasID := in.Given["id"]
	return in.Join && in.Name != "" && !in.autoID && (in.ID == 0 || !in.embedded && !hasID)
}

// needsAssignedID reports whether a node with --id auto and --name, which is not a member yet, must
// let the cluster assign its ID, because the list does not give it a reliable one.
func (in *Input) needsAssignedID(list memberList, me *identity) bool {
	stored := &me.record
	switch {
	case in.Name == "" || stored.isMember || stored.isRestored:
		return false
	// The node has asked for an ID before, and a cluster may have admitted it already.
	case stored.awaitsID:
		return true
	case me.unlisted:
		isListedByAddress := in.flagsIn(list) != "" && !in.Join
		return list[stored.id] == "" && !isListedByAddress
	}
	return me.host.key() != 0 && in.isReordered(list)
}

// checkID returns an error if the node has no ID and cannot get one. With --id auto it also returns
// an error if the data directory belongs to one member and this machine to another.
func (in *Input) checkID(list memberList, me *identity) error {
	switch {
	case in.autoID:
		return in.checkAutoID(list, me)
	case in.ID == 0 && !in.embedded && !in.joinsByName():
		return failure.Usage("--id 0: node IDs start at 1")
	}
	return nil
}

// hasIDs reports whether the entries of the list have the form ID=HOST:PORT.
func (in *Input) hasIDs() bool { return strings.Contains(in.cluster, "=") }

// hasPositions reports whether this node may find its entry of the list by position, so that node N
// takes the Nth entry. It may not if the cluster assigned its ID. Nor may an embedded node that
// joins, and gets its address from Options.Peer or Options.Listener.
func (in *Input) hasPositions(me *identity) bool {
	isAssigned := in.joinsByName() || me.unlisted && me.record.isMember
	return !isAssigned && !(in.embedded && in.Join && (in.Peer != "" || in.Listener != nil))
}

// knowsCluster reports whether the members' recorded addresses are available.
func (me *identity) knowsCluster() bool { return me.record.current != nil }

// entryWithID returns the address of the entry ID=HOST:PORT that has this node's ID, or "".
func (in *Input) entryWithID(list memberList, me *identity) string {
	if !in.hasIDs() {
		return ""
	}
	return list[me.id]
}

// entryInFlags returns the entry of the list that equals --advertise-peer or --peer. It returns ""
// if there is none, or if the data directory records no addresses. identify prefers this entry to
// the node's recorded address, because two members may have swapped their addresses.
func (in *Input) entryInFlags(list memberList, me *identity) string {
	if !me.knowsCluster() {
		return ""
	}
	return in.flagsIn(list)
}

// flagsIn returns the address of --advertise-peer, or else of --peer, if the list contains it and
// it is not a wildcard address. Otherwise it returns "".
func (in *Input) flagsIn(list memberList) string {
	for _, given := range []string{in.Advertise, in.Peer} {
		if address, _ := bareAddress(given); !everywhere(address) && list.find(address) != 0 {
			return address
		}
	}
	return ""
}

// entryRecorded returns the entry of the list that equals the node's recorded address, or "".
//
// It also returns "" if the node has Options.Listener or Options.Dial and hasPositions is false.
// Such a node joins under the address of its own listener, and an entry would override that
// address.
func (in *Input) entryRecorded(list memberList, me *identity) string {
	if !in.hasPositions(me) && (in.Listener != nil || in.Dial != nil) {
		return ""
	}
	return list.entry(me.record.recorded(me.id))
}

// entryAtPosition returns the entry whose position is the node's ID. This finds the entry of a new
// node, or of a node whose address has changed. It returns "" if that entry is another member's
// recorded address.
func (in *Input) entryAtPosition(list memberList, me *identity) string {
	if !in.hasPositions(me) || me.record.otherAt(list[me.id], me.id) != 0 {
		return ""
	}
	return list[me.id]
}

// entryLeftOver finds this node's entry of the list by elimination, if the node is a member whose
// own address is not recorded. That happens if its log is damaged, or ends before the node was
// admitted. If exactly one entry of the list is not the recorded address of any member,
// entryLeftOver returns that entry. Otherwise it returns "".
func (in *Input) entryLeftOver(list memberList, me *identity) string {
	stored := &me.record
	if !me.knowsCluster() || stored.recorded(me.id) != "" || !in.hasPositions(me) || in.hasIDs() ||
		in.Join && list[me.id] == "" { // a joining node need not be listed
		return ""
	}
	var left []string
	for _, address := range list {
		if stored.current.find(address) == 0 && stored.former.find(address) == 0 {
			left = append(left, address)
		}
	}
	if len(left) != 1 {
		return ""
	}
	return left[0]
}

// defaultDir returns the default data directory for a node ID, such as drystone-1. If id is 0, the
// directory is named after the node's --name instead.
func (in *Input) defaultDir(id uint64) string {
	if id == 0 {
		return in.Program.Name + "-" + url.PathEscape(in.Name)
	}
	return fmt.Sprintf("%s-%d", in.Program.Name, id)
}
