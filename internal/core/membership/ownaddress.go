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
	AddressStated   AddressSource = iota // by a flag or a host name, or it is the listen address
	AddressRecorded                      // the node had this entry of --cluster before
	AddressGuessed                       // by its position in --cluster, or for lack of an entry
)

// checkOwnAddress asks who is at the address that this node advertises, unless that is stated.
func (m *Membership) checkOwnAddress() {
	if m.config.AddressSource != AddressStated {
		m.inquire(m.config.Hello.Peer)
	}
}

// isOwnHello reports whether a hello is that of this process.
func (m *Membership) isOwnHello(h wire.Hello) bool {
	own := &m.config.Hello
	return h.Node == m.identity.Node && h.Life == own.Life && h.StartedMs == own.StartedMs
}

// correctOwnAddress is called after an inquiry of an address has ended.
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

// advertise changes this node's peer address, and the client addresses that have its host.
func (m *Membership) advertise(peer string) {
	h := &m.config.Hello
	m.log(health.Info, "this node answers at another entry of --cluster than it had assumed, and "+
		"advertises that entry", "address", peer, "assumed", h.Peer)
	for _, address := range []*string{&h.HTTP, &h.RESP, &h.Sentinel} {
		*address = replaceHost(*address, h.Peer, peer)
	}
	h.Peer = peer
	h.Features |= wire.FeatureCorrected
	m.hangUpAll() // the next handshakes carry the address
}

// keepCorrection returns a peer's hello, with the addresses of its last one if those are newer.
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

// replaceHost returns a client address or URL with the host of newPeer, if it has that of oldPeer.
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
