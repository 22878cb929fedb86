package nodeconfig

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// identity is who a node is.
type identity struct {
	id     uint64 // 0: the cluster assigns it
	dir    string
	entry  string // its own address in the list, or "" if the list has none
	record record

	joins    bool // it never founds a cluster
	unlisted bool // --id auto and --name, on a machine that is no founder's and is not in the list
	host     host // zero without --id auto
}

// identify returns the node's data directory, its ID, and its own entry of the list. Each is taken
// from the first source that has one.
//
// The order of the list gives the IDs only at the first start. After that it may be sorted,
// shortened or extended, so the data directory and the host name come before the position.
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
		me.id = stored.id // of a node whose first start is not complete
	}
	me.joins = in.Join || me.id == 0 || me.unlisted && stored.isMember
	if err := in.checkID(list, &me); err != nil {
		return me, err
	}

	if stored.id != me.id && stored.id != 0 {
		me.record = record{isMember: stored.isMember} // another node's: the node will refuse it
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

// joinsByName reports whether the node was told to join with a name and without an ID.
func (in *Input) joinsByName() bool {
	_, hasID := in.Given["id"]
	return in.Join && in.Name != "" && !in.autoID && (in.ID == 0 || !in.embedded && !hasID)
}

// needsAssignedID reports whether a node with --id auto, which is no member yet, must join under
// its name because the list does not give it an ID.
func (in *Input) needsAssignedID(list memberList, me *identity) bool {
	stored := &me.record
	switch {
	case in.Name == "" || stored.isMember || stored.isRestored:
		return false
	case stored.awaitsID: // a cluster may have admitted it already
		return true
	case me.unlisted:
		isListedByAddress := in.flagsIn(list) != "" && !in.Join
		return list[stored.id] == "" && !isListedByAddress
	}
	return me.host.key() != 0 && in.isReordered(list)
}

// checkID returns an error if the node has no ID and cannot get one, or if its directory is on
// another member's machine.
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

// hasPositions reports whether a position in the list may stand for this node's ID. It does not for
// a node whose ID was assigned, nor for a joining node whose Options give its own address.
func (in *Input) hasPositions(me *identity) bool {
	isAssigned := in.joinsByName() || me.unlisted && me.record.isMember
	return !isAssigned && !(in.embedded && in.Join && (in.Peer != "" || in.Listener != nil))
}

// knowsCluster reports whether the node has the recorded addresses of its cluster.
func (me *identity) knowsCluster() bool { return me.record.current != nil }

// entryWithID returns the entry that has the node's ID before its =.
func (in *Input) entryWithID(list memberList, me *identity) string {
	if !in.hasIDs() {
		return ""
	}
	return list[me.id]
}

// entryInFlags returns the entry that --advertise-peer or --peer names. It comes before the
// recorded address, because two members may swap their addresses.
func (in *Input) entryInFlags(list memberList, me *identity) string {
	if !me.knowsCluster() {
		return ""
	}
	return in.flagsIn(list)
}

// flagsIn returns the address of --advertise-peer or --peer that the list has, or "".
func (in *Input) flagsIn(list memberList) string {
	for _, given := range []string{in.Advertise, in.Peer} {
		if address, _ := bareAddress(given); !everywhere(address) && list.find(address) != 0 {
			return address
		}
	}
	return ""
}

// entryRecorded returns the entry that is the node's recorded address. A node that joins over its
// program's own network takes none, because its entry would override its listener's address.
func (in *Input) entryRecorded(list memberList, me *identity) string {
	if !in.hasPositions(me) && (in.Listener != nil || in.Dial != nil) {
		return ""
	}
	return list.entry(me.record.recorded(me.id))
}

// entryAtPosition returns the entry at the position of the node's ID, as for a new node or one that
// has moved, unless that is another member's recorded address.
func (in *Input) entryAtPosition(list memberList, me *identity) string {
	if !in.hasPositions(me) || me.record.otherAt(list[me.id], me.id) != 0 {
		return ""
	}
	return list[me.id]
}

// entryLeftOver returns the only entry that is nobody's recorded address, to a node that has none
// either: its log may be damaged, or may not have reached its admission.
func (in *Input) entryLeftOver(list memberList, me *identity) string {
	stored := &me.record
	if !me.knowsCluster() || stored.recorded(me.id) != "" || !in.hasPositions(me) || in.hasIDs() ||
		in.Join && list[me.id] == "" { // such a node need not be listed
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

// defaultDir returns the data directory of a new node with this ID, or with its name if id is 0.
func (in *Input) defaultDir(id uint64) string {
	if id == 0 {
		return in.Program.Name + "-" + url.PathEscape(in.Name)
	}
	return fmt.Sprintf("%s-%d", in.Program.Name, id)
}
