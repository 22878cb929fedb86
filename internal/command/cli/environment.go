package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
)

// Environment provides the environment variables that point child processes to the same cluster as
// a client. It is safe for concurrent use.
type Environment struct {
	globals *Globals
	client  *client.Client
	servers []string
	warn    func(message string)

	// isShared is set once the inherited endpoints variable is known to name a node of the client's
	// cluster. It stays set even if that node leaves the cluster.
	isShared atomic.Bool
	warned   atomic.Bool
}

// NewEnvironment returns an Environment for cl, the client that Call provides. The Environment
// calls warn at most once.
func (g *Globals) NewEnvironment(cl *client.Client, warn func(message string)) *Environment {
	return &Environment{globals: g, client: cl, servers: g.Servers(), warn: warn}
}

// Variables returns the variables with which a child process reaches the same cluster with the
// same credentials, from any directory. Call it for each child, after a node has responded to the
// client. It sends no request.
//
// If the endpoints variable that this process inherited names nodes of another cluster, the user
// wants the child to use those nodes. Variables then returns nil, and warns the user.
func (e *Environment) Variables() (env []string) {
	g := e.globals
	if e.namesOtherNodes() {
		if !e.warned.Swap(true) {
			e.warn(fmt.Sprintf("warning: %s names other nodes than --endpoints, and the command "+
				"inherits it with your token and TLS variables, so its own `%s ack` or other request goes "+
				"to those nodes too; unset the variable to use only --endpoints", g.App.Env("endpoints"),
				g.App.Name))
		}
		return nil
	}
	set := func(flag, value string) {
		if name := g.App.Env(flag); value != os.Getenv(name) {
			env = append(env, name+"="+value)
		}
	}
	set("endpoints", strings.Join(slices.Concat(e.client.Fallbacks(), e.servers), ","))
	set("token", g.Token)
	for flag, path := range map[string]string{"ca": g.TLS.CA, "client-cert": g.TLS.Cert} {
		if dir, err := os.Getwd(); err == nil && path != "" && !filepath.IsAbs(path) {
			path = dir + "/" + path // filepath.Join would resolve .. wrongly below a symbolic link
		}
		set(flag, path)
	}
	return env
}

// namesOtherNodes reports whether the inherited endpoints variable is set, and none of its
// endpoints is known to belong to the client's cluster. It does not contact them to find out,
// because that could send the token to another cluster.
func (e *Environment) namesOtherNodes() bool {
	inherited := nodeconfig.SplitAddresses(os.Getenv(e.globals.App.Env("endpoints")))
	if len(inherited) == 0 || e.isShared.Load() {
		return false
	}
	// Collect the addresses that are known to belong to the client's cluster. The members may
	// advertise addresses of another network, as when the client uses a tunnel. From this machine,
	// those addresses could lead to another cluster. So trust the advertised addresses only if the
	// client's own endpoints include one of them.
	known := e.servers
	if advertised := e.client.Advertised(); sharesNode(e.servers, advertised) {
		known = slices.Concat(known, advertised)
	}
	if !sharesNode(inherited, known) {
		return true
	}
	e.isShared.Store(true)
	return false
}

// sharesNode reports whether two lists of endpoints have a node in common, which means that they
// belong to the same cluster.
func sharesNode(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return nodeName(x) == nodeName(y) })
	})
}

// nodeName returns the canonical form of an endpoint, for comparisons: its host, port and path,
// without the scheme.
func nodeName(endpoint string) string {
	if url, err := nodeconfig.NodeURL(endpoint); err == nil {
		_, endpoint, _ = strings.Cut(url, "://")
	}
	host, path, _ := strings.Cut(endpoint, "/")
	host = strings.ToLower(host)
	if port, isLocal := strings.CutPrefix(host, "localhost:"); isLocal {
		host = "127.0.0.1:" + port
	}
	return host + "/" + path
}
