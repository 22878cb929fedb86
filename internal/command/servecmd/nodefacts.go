package servecmd

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/command/statuscmd"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/node/transport"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// servePlan holds the node's settings from which serve composes its advice to the user if the node
// fails.
type servePlan struct {
	app           *cli.App
	id            uint64
	members       map[uint64]string // peer addresses by ID; may lack this node if it joins
	join          []string          // peer addresses through which the node joins
	dir           string
	peerListen    string
	advertiseHTTP string
	tls           *nodeTLS
}

// nodeTLS has the TLS settings of a node.
type nodeTLS struct {
	files      certs.Files
	allowPlain bool
}

func newServePlan(app *cli.App, c *server.Config) *servePlan {
	return &servePlan{
		app: app, id: cmp.Or(c.Node.ID, storedID(c.Node.Dir)),
		members: c.Node.Cluster, join: c.Node.Join, dir: c.Node.Dir,
		peerListen: c.Node.PeerListen, advertiseHTTP: c.Node.AdvertiseHTTP,
		tls: &nodeTLS{c.TLS, c.AllowPlain},
	}
}

// storedID returns the node ID that a data directory has, or 0 if it has none or is unreadable.
func storedID(path string) uint64 {
	if !nodeconfig.IsDataDir(path) {
		return 0
	}
	dir, err := disk.OS(path)
	if err != nil {
		return 0
	}
	id, _ := storage.LoadIdentity(dir) // the node reports the error when it opens the directory
	return id.Node
}

// explain returns the message for a certificate file that keeps the node from starting.
func (t *nodeTLS) explain(err error) error {
	f := cli.Errorf("%v", err)
	if dir := t.files.Dir; dir != "" {
		if _, err := os.Stat(filepath.Join(dir, certs.CAFile)); errors.Is(err, os.ErrNotExist) {
			f.WithNext("Copy the cluster's certificate directory to %s. For a new cluster, create it "+
				"once with `drystone cert init %s`.", dir, words.ShellPath(dir))
		}
	}
	return f
}

// scheme returns the scheme of the HTTP address that the node advertises.
func (t *nodeTLS) scheme() string {
	if t != nil && t.files.SecuresHTTP() && !t.allowPlain {
		return "https"
	}
	return "http"
}

// caFlag returns " FLAG CAFILE", to append to a command that a message suggests. It returns "" if a
// client needs no CA file, or if the CA is unknown because the certificate comes from --tls-cert.
func (p *servePlan) caFlag(flag string) string {
	if p == nil || p.tls.scheme() != "https" || p.tls.files.HTTP.Cert != "" {
		return ""
	}
	return " " + flag + " " + words.ShellPath(filepath.Join(p.tls.files.Dir, certs.CAFile))
}

// showCommand returns a curl command that reads one node's data, even if there is no leader.
func (p *servePlan) showCommand(address string) string {
	command := "  curl" + p.caFlag("--cacert")
	if p.tls.scheme() == "https" {
		command += ` -H "Authorization: Bearer $` + p.app.Env("token") + `"`
	}
	return command + " '" + statuscmd.MemberURL(address, p.tls.scheme()) + p.app.Shows +
		"?consistency=stale'"
}

// nodeCredentials returns TLS settings for calling nodes in the name of the local node id, without
// running that node. The first result is for peer ports, and the second for HTTP ports. Both are
// empty if the local node has no usable peer certificate.
func (t *nodeTLS) nodeCredentials(id uint64) (*transport.Security, httpclient.Credentials) {
	if t != nil && t.files.SecuresPeers() {
		if k, err := certs.Open(certs.Config{Files: t.files, Node: id}); err == nil {
			return server.PeerSecurity(k, t.allowPlain), httpclient.Credentials{TLS: k.NodeClient()}
		}
	}
	return nil, httpclient.Credentials{}
}
