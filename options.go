package drystone

import (
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// Options configures a node for [App.Start] and [OpenLog]. The zero value is a single-node cluster
// that does not listen for HTTP.
type Options struct {
	// ID is the number of the node, starting at 1. The default is 1.
	ID uint64
	// Dir is the data directory. The default is the application's name and the ID, as in "counter-1".
	Dir string

	// Cluster lists the peer addresses (host:port) of the initial members, in the order of their IDs.
	// If it is empty, the node forms a cluster alone. After the first start, the membership comes
	// from the data directory, and these addresses are only hints.
	Cluster []string
	// Join makes the node join a running cluster. Cluster then lists the peer addresses of existing
	// members, and Peer is this node's own.
	Join bool
	// Peer is the address (host:port) at which this node listens for other nodes. The default is its
	// entry in Cluster.
	Peer string

	// HTTP is the address (host:port) at which the node listens for clients. If it is empty, the node
	// does not listen; see [Node.ServeHTTP].
	HTTP string
	// URL is the address that the node advertises to clients: host:port, or a URL that may have a
	// path. The default is the address in the HTTP field.
	URL string

	// Log receives the node's log messages. If it is nil, nothing is logged.
	Log *slog.Logger

	// Flags holds any other flags of the serve command, written as on the command line, such as
	// "--heartbeat=20ms". `drystone serve --help` lists them.
	Flags []string
}

// config validates the options, fills in their defaults, and converts them to a server's
// configuration. name is the application's name.
func (o *Options) config(name string) (server.Config, error) {
	c, err := o.nodeConfig(name)
	if err != nil {
		return server.Config{}, err
	}
	config, app := server.Config{Node: c, HTTP: o.HTTP}, command.App{Name: name}
	err = app.Tune(&config, o.Flags)
	return config, err
}

// nodeConfig converts all options but Flags.
func (o *Options) nodeConfig(name string) (c node.Config, err error) {
	if o.ID == 0 {
		o.ID = 1
	}
	if o.Dir == "" {
		o.Dir = name + "-" + strconv.FormatUint(o.ID, 10)
	}
	c = node.Config{
		ID: o.ID, Dir: o.Dir, PeerListen: o.Peer, AdvertiseHTTP: o.URL, Logger: o.Log, Version: name,
	}
	for i, address := range o.Cluster {
		switch _, port, err := net.SplitHostPort(address); {
		case err != nil:
			return c, fmt.Errorf("address %d of Options.Cluster is %q: it must be a node's peer address, "+
				"as host:port", i+1, address)
		case port != "0" && slices.Contains(o.Cluster[:i], address):
			return c, fmt.Errorf("duplicate address %s in Options.Cluster: each node needs its own",
				address)
		}
	}
	if o.Join {
		c.Join = o.Cluster
		return c, nil
	}
	if len(o.Cluster) == 0 {
		o.Cluster = []string{"127.0.0.1:0"}
	}
	if o.ID > uint64(len(o.Cluster)) {
		return c, fmt.Errorf("node %d has no address in Options.Cluster, which lists addresses only "+
			"up to node %d", o.ID, len(o.Cluster))
	}
	c.Cluster = map[uint64]string{}
	for i, address := range o.Cluster {
		c.Cluster[uint64(i+1)] = address
	}
	if c.PeerListen == "" {
		c.PeerListen = o.Cluster[o.ID-1]
	}
	return c, nil
}
