package search

import (
	"encoding/json"

	"github.com/drystone-store/drystone/internal/core/members"
)

// maxRoutesBytes bounds wire.Hello.Routes to half of wire.MaxHelloBytes.
const maxRoutesBytes = 4 << 10

// EncodeRoutes returns the addresses at which this node reaches its peers, for its answer to an
// inquiry.
func (s *Search) EncodeRoutes(f Facts) string {
	const overheadBytes = 28 // for a node ID and the JSON punctuation
	routes := map[uint64]string{}
	bytes := 0
	for _, peer := range f.Peers {
		address := s.reachedAt(peer.Node, f)
		if address != "" && bytes+len(address)+overheadBytes <= maxRoutesBytes {
			routes[peer.Node] = address
			bytes += len(address) + overheadBytes
		}
	}
	encoded, _ := json.Marshal(routes) // cannot fail for this type
	return string(encoded)
}

// takeRoutes stores the addresses that a peer reports for the members which this node does not
// reach. Such an address gets an inquiry only after the next failed dial, because it may be a
// tunnel that is meant only for that peer.
func (s *Search) takeRoutes(encoded string, f Facts) {
	var routes map[uint64]string
	if json.Unmarshal([]byte(encoded), &routes) != nil {
		return // up to release 0.7, the field is empty
	}
	for _, peer := range f.Peers {
		address := routes[peer.Node]
		if address != "" && s.reachedAt(peer.Node, f) == "" && members.Valid("", address) {
			s.location(peer.Node).reported = address
		}
	}
}
