package e2e

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// PeerTLSConfig returns the TLS configuration with which a node dials its peers, using the CA in
// dir. It does not verify the server.
func PeerTLSConfig(t *testing.T, dir string) *tls.Config {
	k, err := certs.Open(certs.Config{Files: certs.Files{Dir: dir}})
	if err != nil {
		t.Fatal(err)
	}
	config := k.PeerClient()
	config.VerifyConnection = nil
	return config
}

// AnswersHello reports whether a node sends a frame in response to a hello, which is sent with TLS
// unless config is nil.
func AnswersHello(n *proc.Node, config *tls.Config) bool {
	conn, err := net.Dial("tcp", n.Peer)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(proc.Timeout))
	if config != nil {
		conn = tls.Client(conn, config)
	}
	conn.Write(wire.AppendHelloFrame(nil, wire.Hello{
		Protocol: wire.Protocol, Features: wire.FeatureJoin,
	}))
	answer, _ := io.ReadAll(conn)
	return len(answer) > 0
}
