package nodeconfig

import (
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/node"
)

func TestOwnNameResolvesToLoopback(t *testing.T) {
	const remote = "192.0.2.1:12379"
	for _, c := range []struct {
		name, other string
		input       Input
		listen, log string
	}{
		{"one machine", "127.0.0.1:12479", Input{insecureBind: true}, "localhost:0", ""},
		{"allowed", remote, Input{insecureBind: true}, "0.0.0.0:0", "on all interfaces"},
		{"not secured", remote, Input{}, "localhost:0", "use --peer 0.0.0.0:0"},
		{"embedded", remote, Input{embedded: true}, "localhost:0", "use Options.Peer 0.0.0.0:0"},
		{"explicit", remote, Input{insecureBind: true, Peer: "localhost:0"}, "localhost:0", "use --peer"},
	} {
		p := Plan{input: &c.input}
		p.Config.Node = node.Config{PeerListen: "localhost:0", Cluster: memberList{2: c.other}}
		var log strings.Builder
		loopback := &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}
		got := p.ReachablePeerAddress(loopback, slog.New(slog.NewTextHandler(&log, nil)))
		if got != c.listen || !strings.Contains(log.String(), c.log) || c.log == "" && log.Len() > 0 {
			t.Errorf("%s: listens on %s, and logs %q", c.name, got, &log)
		}
	}
}
