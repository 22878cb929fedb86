package membership

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/internal/core/search"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// AddressSource says where the address that a node advertises comes from.
type AddressSource uint8

// The sources of an advertised address.
const (
	AddressStated   AddressSource = iota // taken as certain, as when a flag gives it
	AddressRecorded                      // the address that the data directory has on record
	AddressGuessed                       // a guess, such as by the node's position in --cluster
)

// checkOwnAddress sends an inquiry to the address that this node advertises, to find out whether
// this node answers there. An AddressStated is not checked.
func (m *Membership) checkOwnAddress() {
	if m.config.AddressSource != AddressStated {
		m.inquire(m.config.Hello.Peer)
	}
}

// isOwnHello reports whether a hello comes from this very process.
func (m *Membership) isOwnHello(h wire.Hello) bool {
	own := &m.config.Hello
	return h.Node == m.identity.Node && h.Life == own.Life && h.StartedMs == own.StartedMs
}

// correctOwnAddress continues the check of this node's advertised address. asked is the address
// whose inquiry has just ended. If the search has found this node at another entry of --cluster,
// the node advertises that entry from then on.
func (m *Membership) correctOwnAddress(asked string) {
	if m.config.AddressSource == AddressStated || m.left {
		return
	}
	corrected, inquiries := m.search.CheckOwn(search.Own{
		Address: m.config.Hello.Peer, IsGuessed: m.config.AddressSource == AddressGuessed,
		Entries: m.config.Hints,
	}, asked, m.searchFacts())
	m.effects.Inquire = append(m.effects.Inquire, inquiries...)
	if corrected != "" {
		m.advertise(corrected)
	}
}

// advertise changes this node's peer address. Client addresses that have the host of the old peer
// address get the new host too.
func (m *Membership) advertise(peer string) {
	h := &m.config.Hello
	m.log(health.Info, "this node answers at another entry of --cluster than it had assumed, and "+
		"advertises that entry", "address", peer, "assumed", h.Peer)
	for _, address := range []*string{&h.HTTP, &h.RESP, &h.Sentinel} {
		*address = replaceHost(*address, h.Peer, peer)
	}
	h.Peer = peer
	h.Features |= wire.FeatureCorrected
	m.hangUpAll() // reconnect, so that the peers learn the new address
}

// keepCorrection keeps a delayed hello from undoing a peer's correction of its own address. It
// returns the hello h that has just arrived. But if the same process had announced a correction in
// the hello last, and h lacks it, the result has the addresses of last.
func keepCorrection(h, last wire.Hello) wire.Hello {
	isSameProcess := h.Boot == last.Boot && h.Life == last.Life && h.Incarnation == last.Incarnation
	if isSameProcess && last.Features&^h.Features&wire.FeatureCorrected != 0 {
		h.Features |= wire.FeatureCorrected
		h.Peer = last.Peer
		h.HTTP = last.HTTP
		h.RESP = last.RESP
		h.Sentinel = last.Sentinel
	}
	return h
}

// replaceHost replaces the host of oldPeer with the host of newPeer in a client address or URL. An
// address with any other host is returned unchanged.
func replaceHost(address, oldPeer, newPeer string) string {
	oldHost, newHost := hostWithColon(oldPeer), hostWithColon(newPeer)
	if oldHost == "" || newHost == "" {
		return address
	}
	for _, scheme := range []string{"", "http://", "https://"} {
		if port, hasHost := strings.CutPrefix(address, scheme+oldHost); hasHost {
			return scheme + newHost + port
		}
	}
	return address
}

// hostWithColon returns an address up to its port, or "" if it has no port.
func hostWithColon(address string) string { return address[:strings.LastIndex(address, ":")+1] }
