package redisclients

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// TestPauseDuringLogin pauses a node for longer than a handshake or a login may take, and than a
// connection without a token may be silent. It has a connection at each step of the login.
func TestPauseDuringLogin(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	n := proc.StartSecure(t, proc.Options{Nodes: 1, RESP: true}, certs).Nodes[0]
	dial := func(midway func(tls.ConnectionState) error) *tls.Conn {
		conn := tls.Client(must(net.Dial("tcp", n.RESP)),
			&tls.Config{RootCAs: certs.TLS.RootCAs, ServerName: "127.0.0.1", VerifyConnection: midway})
		t.Cleanup(func() { conn.Close() })
		must(0, conn.SetDeadline(time.Now().Add(proc.Timeout)))
		return conn
	}
	before, after := dial(nil), dial(nil)
	must(0, after.Handshake())
	during := dial(func(tls.ConnectionState) error {
		n.Pause()
		time.Sleep(8 * time.Second)
		n.Resume()
		n.WaitServing()
		return nil
	})
	during.Handshake() // the read below returns its error
	for name, conn := range map[string]*tls.Conn{"before": before, "during": during, "after": after} {
		fmt.Fprintf(conn, "AUTH %s\r\n", certs.Token)
		if reply, err := bufio.NewReader(conn).ReadString('\n'); reply != "+OK\r\n" {
			t.Errorf("a pause %s the handshake: AUTH gets %q, %v", name, reply, err)
		}
	}
}
