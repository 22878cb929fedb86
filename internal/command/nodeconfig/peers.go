package nodeconfig

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
)

// setPeers sets the peer addresses: those of the other nodes, the one at which this node listens,
// and the one that it advertises.
func (p *Plan) setPeers() error {
	if err := p.checkOptionsCluster(); err != nil {
		return err
	}
	own, err := p.ownAddress()
	if err != nil {
		return err
	}
	if p.input.Listener != nil || p.input.Dial != nil {
		err = p.setOwnNetwork(own)
	} else {
		err = p.setOwnAddresses(own)
	}
	if err != nil {
		return err
	}
	c := &p.Config.Node
	switch {
	case p.input.Join:
		return p.setJoin(own)
	case len(p.list) == 0:
		c.Cluster = memberList{c.ID: own}
	default:
		c.Cluster = p.list
	}
	return nil
}

// list returns the entries of --cluster, or those of Options.Cluster, which are not checked yet.
func (in *Input) list() (memberList, error) {
	list, err := parseMembers(in.cluster)
	if err != nil {
		return nil, failure.Usage("--cluster: %v", err)
	}
	for i, given := range in.Addresses {
		list[uint64(i+1)] = given
		if address, err := peerAddress(given); err == nil && in.Dial == nil {
			list[uint64(i+1)] = address
		}
	}
	return list, nil
}

// checkOptionsCluster checks the addresses of Options.Cluster.
func (p *Plan) checkOptionsCluster() error {
	seen := map[string]bool{}
	for i, given := range p.input.Addresses {
		if err := p.checkClusterEntry(i+1, given); err != nil {
			return err
		}
		address := p.list[uint64(i+1)]
		if seen[address] && !strings.HasSuffix(address, ":0") {
			return failure.Usage("duplicate address %s in Options.Cluster: each node needs its own",
				address)
		}
		seen[address] = true
	}
	return nil
}

// checkClusterEntry checks the address at a position of Options.Cluster.
func (p *Plan) checkClusterEntry(position int, given string) error {
	if p.input.Dial != nil {
		return checkDialable(fmt.Sprintf("address %d of Options.Cluster", position), given)
	}
	if _, err := peerAddress(given); err == nil {
		return nil
	}
	return p.refuseUnlessMember(failure.Usage("address %d of Options.Cluster is %q: it must "+
		"be a node's peer address, as host:port", position, given))
}

// ownAddress returns this node's entry of the list, or else the address that takes its place.
func (p *Plan) ownAddress() (string, error) {
	const anyLoopbackPort = "127.0.0.1:0"
	in, id := p.input, p.me.id
	switch {
	case p.me.entry != "":
		return p.me.entry, nil
	case !in.Join && in.embedded && id > 1:
		return "", failure.Usage("node %d has no address in Options.Cluster, which lists addresses "+
			"only up to node %d", id, max(len(p.list), 1))
	case !in.Join && len(p.list) > 0:
		return "", failure.Usage("--id %d is not in --cluster, which lists %s", id,
			words.Nodes(p.list.ids()))
	case in.Listener != nil:
		return cmp.Or(in.Peer, in.Listener.Addr().String()), nil
	case in.Peer != "":
		return p.hostAndPort("peer", in.Peer)
	case !in.embedded:
		return peerBeside(p.Config.HTTP), nil
	case in.Join:
		return anyLoopbackPort, p.refuseUnlessMember(failure.Usage("Options.Join requires " +
			"Options.Peer or Options.Listener, where this node accepts the other nodes"))
	}
	return anyLoopbackPort, nil
}

// setOwnAddresses sets where the node listens for peers, and what it advertises. own is the default
// of both.
func (p *Plan) setOwnAddresses(own string) error {
	in, c := p.input, &p.Config.Node
	peer := own
	if own != in.Peer && in.Peer != "" {
		var err error
		if peer, err = p.hostAndPort("peer", in.Peer); err != nil {
			return err
		}
	}
	advertise, err := p.hostAndPort("advertise-peer", in.Advertise)
	if err != nil {
		return err
	}
	c.PeerListen = peer
	c.AdvertisePeer = cmp.Or(advertise, peer)
	// Other machines cannot use an address such as 0.0.0.0, which stands for all interfaces.
	if advertise == "" && everywhere(peer) {
		c.AdvertisePeer = own
	}
	return nil
}

// setJoin sets the addresses of the nodes that a joining node asks. If there are none, the node
// waits to be added.
func (p *Plan) setJoin(own string) error {
	in, c := p.input, &p.Config.Node
	if !in.embedded && c.ID != 0 { // without an ID, it cannot tell which entry will be its own
		c.Cluster = p.list
	}
	for _, id := range p.list.ids() {
		if address := p.list[id]; address != own {
			c.Join = append(c.Join, address)
		}
	}
	c.Waits = len(c.Join) == 0
	if c.Waits && len(c.Cluster) > 0 {
		return failure.Usage("--join requires --cluster with the peer address of another node in the " +
			"cluster, or no --cluster to wait until a member adds this node")
	}
	if everywhere(c.AdvertisePeer) {
		return p.refuseUnlessMember(failure.Usage("%s requires %s with an address at which the other "+
			"nodes can reach this node: they cannot connect to %s", in.setting("join"),
			in.setting("advertise-peer"), c.AdvertisePeer))
	}
	return nil
}

// hostAndPort checks an address flag, and returns it as host:port, or "" if it is empty.
func (p *Plan) hostAndPort(flag, given string) (string, error) {
	if given == "" {
		return "", nil
	}
	address, err := peerAddress(given)
	if err == nil {
		return address, nil
	}
	cause := err.Error()
	if flag == "http" {
		cause = formatHTTPAddressError(err)
	}
	err = failure.Usage("%s %s", p.input.errorPrefix(flag), cause)
	if flag == "advertise-peer" { // no release has accepted such a value
		return "", err
	}
	return given, p.refuseUnlessMember(err)
}

// everywhere reports whether a listen address stands for all interfaces of this machine.
func everywhere(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && (host == "" || net.ParseIP(host).IsUnspecified())
}

// peerBeside returns the peer address of a node without one in its flags: the port below its HTTP
// port.
func peerBeside(httpListen string) string {
	host, port, _ := net.SplitHostPort(httpListen)
	n, _ := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(max(n-1, 0)))
}

// Advertised returns the address of a client port that others are given: the flag's, or else the
// listen address. If that stands for all interfaces, the host of the peer address is used.
func (p *Plan) Advertised(flag, listening string) string {
	host, _, _ := net.SplitHostPort(p.Config.Node.AdvertisePeer)
	if everywhere(listening) && host != "" {
		_, port, _ := net.SplitHostPort(listening)
		listening = net.JoinHostPort(host, port)
	}
	return cmp.Or(flag, listening)
}
