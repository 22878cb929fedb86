package nodeconfig

import (
	"log/slog"
	"maps"
	"net"
	"slices"
)

// ReachablePeerAddress returns the address at which the node should listen for peers. resolved is
// what the planned address resolves to.
//
// Debian and Ubuntu map a machine's own name to 127.0.1.1 in /etc/hosts, where no other machine can
// reach it. In that case the node listens on all interfaces if its settings allow that, and
// otherwise logs a warning.
func (p *Plan) ReachablePeerAddress(resolved net.Addr, log *slog.Logger) string {
	in, planned := p.input, p.Config.Node.PeerListen
	if !p.isHiddenFromPeers(resolved) {
		return planned
	}
	host, port, _ := net.SplitHostPort(planned)
	all := listenAddress{in.setting("peer"), net.JoinHostPort("0.0.0.0", port)}
	if in.Peer != "" || in.checkSecurity(all, listenAddress{}) != nil {
		log.Warn("this node's name resolves to loopback on this machine, so the other machines "+
			"cannot reach it: use "+all.setting+" "+all.address+", or fix /etc/hosts", "name", host)
		return planned
	}
	log.Info("this node's name resolves to loopback on this machine, so it listens for peers on "+
		"all interfaces", "name", host)
	return all.address
}

// isHiddenFromPeers reports whether the node's host name resolves to a loopback address, although
// some other member runs on another machine, and so cannot reach that address.
func (p *Plan) isHiddenFromPeers(resolved net.Addr) bool {
	c := &p.Config.Node
	host, _, _ := net.SplitHostPort(c.PeerListen)
	if tcp, ok := resolved.(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() || net.ParseIP(host) != nil {
		return false
	}
	members := slices.AppendSeq(slices.Clone(c.Join), maps.Values(c.Cluster))
	return slices.ContainsFunc(members, func(address string) bool {
		other, _, _ := net.SplitHostPort(address)
		ips, _ := net.LookupIP(other)
		return len(ips) > 0 && !ips[0].IsLoopback()
	})
}
