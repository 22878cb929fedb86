package command

import (
	"net"
	"strings"
	"testing"
)

func TestIDOfHost(t *testing.T) {
	for _, c := range []struct {
		cluster, hostname string
		id                uint64
		err               string
	}{
		{"a:1,b:1,c:1", "b", 2, ""},
		{"db-1.db.svc:1,db-10.db.svc:1", "db-1", 1, ""},
		{"4=a.example.com:1,9=B.example.com:1", "b", 9, ""},
		{"http://a.example.com:1,b:1", "A.example.com", 1, ""},
		{"ab:1,c.a:1", "a", 0, `no entry of --cluster 1=ab:1,2=c.a:1 has this machine's host name, "a"`},
		{"a:1,a:2,b:1", "a", 0, "nodes 1 and 2 of --cluster"},
		{"", "a", 0, "requires --cluster"},
	} {
		members, err := parseMembers(c.cluster)
		if err != nil {
			t.Fatal(err)
		}
		id, err := members.idOfHost(c.hostname)
		if id != c.id || (err == nil) != (c.err == "") ||
			err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s in %s: %d, %v; want %d, %q", c.hostname, c.cluster, id, err, c.id, c.err)
		}
	}
}

func TestLoopbackNameWarning(t *testing.T) {
	listening := &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1), Port: 12379}
	for other, want := range map[string]bool{"192.0.2.1:12379": true, "127.0.0.1:12479": false} {
		p := servePlan{peerListen: "localhost:12379", members: memberList{2: other}}
		if got := p.loopbackNameWarning(listening); strings.Contains(got, "0.0.0.0:12379") != want {
			t.Errorf("with a peer at %s: %q", other, got)
		}
	}
}
