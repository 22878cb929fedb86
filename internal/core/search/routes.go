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

// HasRoutes reports whether a result of EncodeRoutes lists any peer.
func HasRoutes(encoded string) bool { return len(encoded) > len("{}") }

// takeRoutes stores the addresses at which a peer reaches the members that this node cannot reach.
// It does not try them until the next dial to such a member has failed, because an address may be a
// tunnel that is meant only for the reporting peer.
func (s *Search) takeRoutes(encoded string, f Facts) {
	var routes map[uint64]string
	if json.Unmarshal([]byte(encoded), &routes) != nil {
		return // a node that is not a member sends an empty string
	}
	for _, peer := range f.Peers {
		address := routes[peer.Node]
		if address != "" && s.reachedAt(peer.Node, f) == "" && members.Valid("", address) {
			s.location(peer.Node).reported = address
		}
	}
}
