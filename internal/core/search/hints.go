package search

import "maps"

const (
	// backoffMs is the delay between two inquiries of one address.
	backoffMs = 250
	// maxHints limits the number of addresses that the search keeps, because a peer may keep dialing
	// from new ones. Above it, Inquire drops each address that has no open inquiry, unless a member
	// has answered there.
	maxHints = 512
)

// Inquiry is an order to ask an address which node listens there, after a delay.
type Inquiry struct {
	Address string
	AfterMs uint64
}

// hint is the state of the inquiries of one address.
type hint struct {
	isOpen   bool   // an inquiry has not ended yet
	wasAsked bool   // an inquiry has ended, with or without an answer
	member   uint64 // the member that answered the last inquiry; 0: none
}

// Inquire returns an inquiry for each address, except for empty addresses and those whose last
// inquiry has not ended yet. The node must call Answered for each inquiry.
func (s *Search) Inquire(f Facts, addresses ...string) (inquiries []Inquiry) {
	for _, address := range addresses {
		h := s.hints[address]
		if address == "" || h.isOpen {
			continue
		}
		if len(s.hints) > maxHints {
			maps.DeleteFunc(s.hints, func(_ string, h hint) bool { return !h.isOpen && h.member == 0 })
		}
		inquiries = append(inquiries, Inquiry{Address: address, AfterMs: s.delayMs(h, f)})
		h.isOpen = true
		s.hints[address] = h
	}
	return inquiries
}

// delayMs returns the delay before the next inquiry of an address. An address at which a connected
// member answers is asked less often: all such addresses together get about one inquiry per
// backoffMs. So they cost as little in a large cluster as in a small one. With four peers, each of
// them is asked once a second.
func (s *Search) delayMs(h hint, f Facts) uint64 {
	switch {
	case !h.wasAsked:
		return 0
	case h.member != 0 && (h.member == f.Self || s.reachedAt(h.member, f) != ""):
		return backoffMs * uint64(len(f.Peers))
	}
	return backoffMs
}
