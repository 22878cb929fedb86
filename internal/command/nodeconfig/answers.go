package nodeconfig

import (
	"fmt"
	"maps"

	"github.com/drystone-store/drystone/internal/base/words"
)

// An empty directory has no recorded addresses. If it replaces a member, and the list was sorted or
// shortened since the first start, its position gives it another member's ID or address. So serve
// asks the listed nodes who they are, and calls Resolve again with their answers.

// PeersToAsk returns the addresses whose nodes the caller should ask for Input.Answers. It returns
// nil unless the node is new, and takes its ID or its advertised address from a position.
func (p *Plan) PeersToAsk() (addresses []string) {
	in, me := p.input, &p.me
	advertisesEntry := in.Advertise == "" && everywhere(p.Config.Node.PeerListen)
	if me.record.isMember || me.record.isRestored || me.id == 0 || me.entry == "" || in.hasIDs() ||
		len(p.list) < 2 || !in.autoID && !advertisesEntry {
		return nil
	}
	return p.list.addresses()
}

// isReordered reports whether a member has answered whose address is at another position than its
// ID.
func (in *Input) isReordered(list memberList) bool {
	for id, address := range in.Answers {
		if key := list.find(address); key != 0 && key != id {
			return true
		}
	}
	return false
}

// recordAnswers gives a new node the answers as recorded addresses, if they contradict the list.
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
