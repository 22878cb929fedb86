package nodeconfig

import (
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
