package search

import "slices"

// Search holds a node's findings about the addresses of the members.
type Search struct {
	locations map[uint64]*location // by node ID
	hints     map[string]hint      // by address
}

// location holds the known addresses of a peer, apart from the one that it advertises.
type location struct {
	route    Route
	source   string // the host from which the peer last dialed, with its advertised port
	dialed   string // where this node's last dial reached the peer; "" if that dial failed
	reported string // where another member reaches the peer, while this node does not
}

// Route is the search's advice on where to dial a peer.
type Route struct {
	Address   string // where the peer has answered, or the address from SetRoute; "" if none
	WasMissed bool   // the last dial has failed at Address, so the next one should go elsewhere
	Awaited   string // no dial should begin until the inquiry of this address has ended
}

// Facts holds the node's current state, which it passes to each call that needs it.
type Facts struct {
	Self  uint64 // the node's own ID
	Peers []Peer // all other nodes that it knows of, in ascending order
}

// Peer is another node.
type Peer struct {
	Node        uint64
	IsConnected bool // both sides have accepted a handshake, and no connection has broken since
}

// Result lists the actions that the node must take after an event.
type Result struct {
	Redial    bool // a Route may have changed
	Inquiries []Inquiry

	// Replaced is the former route to the peer that has answered, if the answer has set its route.
	Replaced *Route
}

// New returns a search that has found nothing yet.
func New() *Search {
	return &Search{locations: map[uint64]*location{}, hints: map[string]hint{}}
}

// location returns the location of a peer, which it creates if there is none.
func (s *Search) location(node uint64) *location {
	if s.locations[node] == nil {
		s.locations[node] = &location{}
	}
	return s.locations[node]
}

// Route returns the route to a peer.
func (s *Search) Route(node uint64) Route { return s.location(node).route }

// SetRoute sets the address at which to dial a peer, without an inquiry. It is for an address from
// a reliable source, such as the answer to a join request.
func (s *Search) SetRoute(node uint64, address string) { s.location(node).route.Address = address }

// Prefer returns an inquiry of address, and holds back the dials to a peer until it has ended. If
// the peer answers there, that address becomes its route.
func (s *Search) Prefer(node uint64, address string, f Facts) []Inquiry {
	s.location(node).route.Awaited = address
	return s.Inquire(f, address)
}

// Forget drops all that is known about a peer, which has left or advertises another address.
func (s *Search) Forget(node uint64) { delete(s.locations, node) }

// CalledFrom records an address at which a peer that has just dialed this node may be listening.
func (s *Search) CalledFrom(node uint64, address string) { s.location(node).source = address }

// Reached records the address at which a dial has connected to a peer.
func (s *Search) Reached(node uint64, address string) {
	l := s.location(node)
	l.dialed = address
	l.reported = ""
}

// reachedAt returns the address at which this node's own dial is connected to a peer, or "".
func (s *Search) reachedAt(node uint64, f Facts) string {
	if !slices.Contains(f.Peers, Peer{Node: node, IsConnected: true}) {
		return ""
	}
	return s.location(node).dialed
}

// Miss is a dial that has not led to a connection.
type Miss struct {
	Node    uint64
	Address string

	NeedsNoSearch bool     // the right peer has answered, or this node is not a member
	MetStranger   bool     // another node has answered
	Given         []string // the addresses to try, from this node's flags and configuration
}

// Missed records a failed dial, and begins or continues the search for that peer.
func (s *Search) Missed(m Miss, f Facts) Result {
	l := s.location(m.Node)
	l.dialed = ""
	if m.NeedsNoSearch {
		return Result{}
	}
	route := &l.route
	route.WasMissed = m.Address == route.Address
	if route.WasMissed && m.MetStranger {
		route.Address = ""
	}
	hints := append(slices.Clone(m.Given), l.source, l.reported)
	for _, peer := range f.Peers {
		hints = append(hints, s.reachedAt(peer.Node, f))
	}
	// Skip the address of the failed dial and the current route, because the transport dials both
	// anyway.
	isDialed := func(hint string) bool { return hint == m.Address || hint == route.Address }
	hints = slices.DeleteFunc(hints, isDialed)
	return Result{Redial: route.Address != "" || route.WasMissed, Inquiries: s.Inquire(f, hints...)}
}

// Answer is the result of an inquiry.
type Answer struct {
	Address string
	Member  uint64 // the member that has answered, which may be this node; 0: a stranger, or nobody
	Routes  string // the result of Search.EncodeRoutes at that member
}

// Answered records the result of an inquiry. If the answer comes from a peer that this node does
// not reach, the inquired address becomes the route to that peer.
func (s *Search) Answered(a Answer, f Facts) (r Result) {
	s.hints[a.Address] = hint{wasAsked: true, member: a.Member}
	for _, peer := range f.Peers {
		if route := &s.location(peer.Node).route; route.Awaited == a.Address {
			route.Awaited = ""
			r.Redial = true
		}
	}
	if a.Member == 0 || a.Member == f.Self {
		return r
	}
	if s.reachedAt(a.Member, f) == "" {
		route := &s.location(a.Member).route
		r.Redial = true
		r.Replaced = new(*route)
		route.Address = a.Address
		route.WasMissed = false
	}
	s.takeRoutes(a.Routes, f)
	return r
}
