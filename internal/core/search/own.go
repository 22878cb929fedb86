package search

import "slices"

// A member that listens on all interfaces cannot tell from its flags which entry of --cluster leads
// to it. It first assumes the entry that it had before, or else the entry at its position in the
// list. If the members have moved and are now listed in another order, that entry is wrong. So a
// member searches for itself as it does for its peers, and advertises the entry at which it
// answers. The leader then records that entry.

// Own is the address that a node advertises without being sure of it.
type Own struct {
	Address   string
	IsGuessed bool     // the node has not had this address before
	Entries   []string // the addresses of --cluster
}

// CheckOwn is called after Answered, with the address that was asked. It returns the entry that the
// node should advertise in place of its present address, or "" and the inquiries to send first.
func (s *Search) CheckOwn(own Own, asked string, f Facts) (corrected string, _ []Inquiry) {
	atOwn := s.hints[own.Address]
	if !atOwn.wasAsked || atOwn.member == f.Self {
		return "", nil
	}
	// Doubt the address if another member answers there, or if it was guessed. No answer at a recorded
	// address proves nothing, because the DNS may be stale.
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
