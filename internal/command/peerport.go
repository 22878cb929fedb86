package command

import (
	"context"
	"net"
	"slices"

	"github.com/drystone-store/drystone/internal/command/bind"
)

// listenForPeers opens the peer port. Debian and Ubuntu map a machine's own name to 127.0.1.1 in
// /etc/hosts, where no other machine can reach it. In that case the node listens on all interfaces
// if its flags allow that, and otherwise logs a warning.
func (s *running) listenForPeers(ctx context.Context) (net.Listener, error) {
	l, err := bind.Listen(ctx, "peers", s.plan.peerListen, s.waits)
	if err != nil || !s.plan.isHiddenFromPeers(l.Addr()) {
		return l, err
	}
	host, port, _ := net.SplitHostPort(s.plan.peerListen)
	all := listenAddress{"--peer", net.JoinHostPort("0.0.0.0", port)}
	if s.flags.peer != "" || s.flags.checkSecurity(all, listenAddress{}) != nil {
		s.log.Warn("this node's name resolves to loopback on this machine, so the other machines "+
			"cannot reach it: use --peer "+all.address+", or fix /etc/hosts", "name", host)
		return l, nil
	}
	s.log.Info("this node's name resolves to loopback on this machine, so it listens for peers on "+
		"all interfaces", "name", host)
	l.Close()
	return bind.Listen(ctx, "peers", all.address, s.waits)
}

// isHiddenFromPeers reports whether the node listens on loopback because its name resolves to that,
// while another member is on another machine.
func (p *servePlan) isHiddenFromPeers(listening net.Addr) bool {
	host, _, _ := net.SplitHostPort(p.peerListen)
	if tcp, ok := listening.(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() || net.ParseIP(host) != nil {
		return false
	}
	return slices.ContainsFunc(p.members.ids(), func(id uint64) bool {
		other, _, _ := net.SplitHostPort(p.members[id])
		ips, _ := net.LookupIP(other)
		return len(ips) > 0 && !ips[0].IsLoopback()
	})
}
