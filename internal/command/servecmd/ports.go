package servecmd

import (
	"context"
	"net"
	"strconv"

	"github.com/drystone-store/drystone/internal/command/bind"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// listen opens the ports of the node, and adds their listeners and advertised addresses to c. The
// caller closes the listeners, also after an error.
func (s *running) listen(ctx context.Context, c *server.Config) (err error) {
	if c.Listener, err = bind.Listen(ctx, "HTTP", c.HTTP, s.waits); err != nil {
		return err
	}
	s.hintAtLoopback(c.Listener.Addr())
	c.Node.AdvertiseHTTP = s.plan.Advertised(c.Node.AdvertiseHTTP, c.Listener.Addr().String())
	if c.Node.PeerListener, err = s.listenForPeers(ctx); err != nil {
		return err
	}
	if c.RESP, err = s.listenForRESP(ctx); err != nil || c.RESP == nil {
		return err
	}
	r := &s.plan.RESP
	c.NewRESP = s.app.RESP
	c.RESPWait = r.Wait
	c.RESPRepliesEarly = !r.HasWait
	// Add the address to the node's own names, in case it contains a host name.
	c.Hosts = append(c.Hosts, r.Listen)
	c.Node.AdvertiseRESP = s.plan.Advertised(r.Advertise, c.RESP.Addr().String())
	if r.Sentinel == "" {
		return nil
	}
	if c.Sentinel, err = bind.Listen(ctx, "Sentinel", r.Sentinel, s.waits); err != nil {
		return err
	}
	c.Hosts = append(c.Hosts, r.Sentinel)
	c.Node.AdvertiseSentinel = s.plan.Advertised(r.AdvertiseSentinel, c.Sentinel.Addr().String())
	return nil
}

func closeListeners(c *server.Config) {
	for _, l := range []net.Listener{c.Listener, c.Node.PeerListener, c.RESP, c.Sentinel} {
		if l != nil {
			l.Close()
		}
	}
}

// listenForPeers opens the peer port.
func (s *running) listenForPeers(ctx context.Context) (net.Listener, error) {
	planned := s.plan.Config.Node.PeerListen
	l, err := bind.Listen(ctx, "peers", planned, s.waits)
	if err != nil {
		return nil, err
	}
	address := s.plan.ReachablePeerAddress(l.Addr(), s.log)
	if address == planned {
		return l, nil
	}
	l.Close()
	return bind.Listen(ctx, "peers", address, s.waits)
}

// listenForRESP opens the port of the Redis protocol. It returns nil if the node has none.
func (s *running) listenForRESP(ctx context.Context) (net.Listener, error) {
	r := &s.plan.RESP
	switch {
	case r.Listen == "":
		return nil, nil
	case !r.Optional:
		return bind.Listen(ctx, "Redis", r.Listen, s.waits)
	}
	l, err := net.Listen("tcp", r.Listen)
	if err != nil {
		s.log.Warn("the Redis port is in use, so this node serves only HTTP", "resp", r.Listen)
		return nil, nil
	}
	return l, nil
}

// hintAtLoopback logs a warning if a node in a container listens for HTTP on loopback only, with
// advice on how to open the port. Without the warning the user has no clue: the container engine
// accepts connections at a published port, and then resets them.
func (s *running) hintAtLoopback(http net.Addr) {
	tcp, ok := http.(*net.TCPAddr)
	if !ok || !tcp.IP.IsLoopback() || !s.app.InContainer() || s.dev != "" {
		return
	}
	s.log.Warn("listening on loopback only, which a container's published ports do not reach; to "+
		"open the port, add --http 0.0.0.0:"+strconv.Itoa(tcp.Port)+" with --certs DIR, or with "+
		"--insecure-bind if you trust the network; for a trial cluster, run the image with "+
		"`dev --insecure-bind`", "http", tcp.String())
}
