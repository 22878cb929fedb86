package nodeconfig

import (
	"cmp"
	"fmt"
	"net/url"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// identity is who a node is.
type identity struct {
	id    uint64 // 0: the cluster assigns it
	dir   string
	entry string // its own address in the list, or "" if the list has none
}

// identify returns the node's ID, its data directory, and its own entry of the list.
func (in *Input) identify(list memberList) (me identity, err error) {
	switch {
	case in.autoID:
		me.id, err = in.resolveAutoID(list)
	case in.joinsByName():
		me.id = 0
	case in.ID == 0 && !in.embedded:
		err = failure.Usage("--id 0: node IDs start at 1")
	default:
		me.id = cmp.Or(in.ID, 1)
	}
	me.dir = in.dirOf(me.id)
	if in.hasPositions() {
		me.entry = list[me.id]
	}
	return me, err
}

// joinsByName reports whether the node was told to join with a name and without an ID.
func (in *Input) joinsByName() bool {
	_, hasID := in.Given["id"]
	return in.Join && in.Name != "" && !in.autoID && (in.ID == 0 || !in.embedded && !hasID)
}

// hasPositions reports whether the entries of the list stand for node IDs. Those that a joining
// node has in Options.Cluster do not, if another field gives its own address.
func (in *Input) hasPositions() bool {
	return !(in.embedded && in.Join && (in.Peer != "" || in.Listener != nil))
}

// dirOf returns the data directory of a new node with this ID, or with its name if the ID is 0.
func (in *Input) dirOf(id uint64) string {
	if id == 0 {
		return cmp.Or(in.Dir, in.Program.Name+"-"+url.PathEscape(in.Name))
	}
	return cmp.Or(in.Dir, fmt.Sprintf("%s-%d", in.Program.Name, id))
}
