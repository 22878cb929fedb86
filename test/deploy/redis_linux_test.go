package deploy

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// withRedis enables the lines for the Redis port in haproxy.cfg.
func withRedis(file string) string {
	return regexp.MustCompile(`(?m)^( *)#(listen redis|    )`).ReplaceAllString(file, "$1$2")
}

// awaitRedis sends a command to the Redis port of a host, with TLS and a token, until it gets a
// certain reply.
func (m *machine) awaitRedis(host, caFile, token, command, want string) {
	m.t.Helper()
	transport := m.client(m.path(caFile)).Transport.(*http.Transport)
	transport.TLSClientConfig.ServerName = host
	eventually(m.t, command+" gets "+want, func() error {
		tcp, err := transport.DialContext(m.t.Context(), "tcp", host+":6379")
		if err != nil {
			return err
		}
		defer tcp.Close()
		tcp.SetDeadline(time.Now().Add(proc.Timeout))
		conn := respclient.New(tls.Client(tcp, transport.TLSClientConfig))
		conn.Do("AUTH", token) // if that fails, so does the command
		if reply, err := conn.Do(strings.Fields(command)...); reply.String() != want {
			return fmt.Errorf("it gets %s, %v", reply, err)
		}
		return nil
	})
}
