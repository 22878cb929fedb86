package command

import (
	"log/slog"
	"net"
	"strings"
	"testing"
)

// TestOwnNameResolvesToLoopback checks where a node listens. The port is closed again before it
// accepts a connection.
func TestOwnNameResolvesToLoopback(t *testing.T) {
	const remote = "192.0.2.1:12379"
	for _, c := range []struct {
		name, other string
		flags       serveFlags
		loopback    bool
		log         string
	}{
		{"one machine", "127.0.0.1:12479", serveFlags{insecureBind: true}, true, ""},
		{"allowed", remote, serveFlags{insecureBind: true}, false, "on all interfaces"},
		{"not secured", remote, serveFlags{}, true, "use --peer 0.0.0.0:0"},
		{"explicit", remote, serveFlags{insecureBind: true, peer: "localhost:0"}, true, "use --peer"},
	} {
		var log strings.Builder
		s := running{
			flags: &c.flags, log: slog.New(slog.NewTextHandler(&log, nil)),
			plan: &servePlan{peerListen: "localhost:0", members: memberList{2: c.other}},
		}
		l, err := s.listenForPeers(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		if l.Addr().(*net.TCPAddr).IP.IsLoopback() != c.loopback ||
			!strings.Contains(log.String(), c.log) || c.log == "" && log.Len() > 0 {
			t.Errorf("%s: listens on %s, and logs %q", c.name, l.Addr(), &log)
		}
	}
}
