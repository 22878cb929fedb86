package nodeconfig

import (
	"fmt"
	"maps"

	"github.com/drystone-store/drystone/internal/base/words"
)

// A node with an empty data directory has no recorded addresses, so it finds its ID or its address
// by position in the --cluster list. That can go wrong if the node replaces a member: the list may
// have been sorted or shortened since the cluster's first start, so the position may give another
// member's ID or address. To detect this, serve asks the listed nodes for their IDs and addresses,
// and calls Resolve again with their answers.

// PeersToAsk returns the peer addresses that the caller should query to fill Input.Answers. It
// returns nil unless this node is new, and takes its ID or its advertised address from a position
// in the list.
func (p *Plan) PeersToAsk() (addresses []string) {
	in, me := p.input, &p.me
	advertisesEntry := in.Advertise == "" && everywhere(p.Config.Node.PeerListen)
	if me.record.isMember || me.record.isRestored || me.id == 0 || me.entry == "" || in.hasIDs() ||
		len(p.list) < 2 || !in.autoID && !advertisesEntry {
		return nil
	}
	return p.list.addresses()
}

// isReordered reports whether in.Answers shows that the list is not in the order of the IDs: some
// member's address is at a position that differs from the member's ID.
func (in *Input) isReordered(list memberList) bool {
	for id, address := range in.Answers {
		if key := list.find(address); key != 0 && key != id {
			return true
		}
	}
	return false
}

// recordAnswers acts only for a new node, and only if the running members' answers (in.Answers)
// show that the list is not in the order of the IDs. It then stores the answers in me.record, as if
// the data directory had recorded these addresses. It does not store them if a running member
// already has this node's ID. With --id auto it also warns that the ID may be wrong.
func (in *Input) recordAnswers(list memberList, me *identity) {
	stored := &me.record
	if stored.isMember || me.id == 0 || !in.isReordered(list) {
		return
	}
	if in.autoID {
		in.warnings = append(in.warnings, fmt.Sprintf("--id auto: this new node takes the ID %d from "+
			"the position of %s, but --cluster is not in the order of the members' IDs. If the node "+
			"has another ID, stop it, empty its data directory, and give it --id or --name", me.id,
			words.Quote(me.host.name)))
	}
	if in.Answers[me.id] == "" {
		stored.current = maps.Clone(in.Answers)
	}
}
