package search

import "slices"

// A member that listens on all interfaces cannot tell from its flags which address of --cluster is
// its own. It first assumes its previous address, or else the address at its position in the list.
// That assumption is wrong if the members have moved, and are now listed in another order. So the
// member sends inquiries to the listed addresses, and advertises the address at which its own
// process answers. The leader then records that address.

// Own is the address that a node advertises without being sure of it.
type Own struct {
	Address   string
	IsGuessed bool     // the node has not had this address before
	Entries   []string // the addresses of --cluster
}

// CheckOwn checks the address that this node advertises. Call it after Answered, with the address
// that was asked. It returns the entry of --cluster that the node should advertise instead. If
// there is none yet, it returns "" and any inquiries that the check still needs.
func (s *Search) CheckOwn(own Own, asked string, f Facts) (corrected string, _ []Inquiry) {
	atOwn := s.hints[own.Address]
	if !atOwn.wasAsked || atOwn.member == f.Self {
		return "", nil
	}
	// The advertised address has not led to this node. It may be wrong if another member has answered
	// there, or if it was only a guess. Mere silence at the address on record proves nothing, because
	// the DNS may be stale.
	isInDoubt := atOwn.member != 0 || own.IsGuessed
	leadsHere := func(entry string) bool { return s.hints[entry].member == f.Self }
	found := slices.IndexFunc(own.Entries, leadsHere)
	switch {
	case isInDoubt && found >= 0:
		return own.Entries[found], nil
	case asked == own.Address && (isInDoubt || found >= 0):
		return "", s.Inquire(f, append([]string{own.Address}, own.Entries...)...)
	}
	return "", nil
}
