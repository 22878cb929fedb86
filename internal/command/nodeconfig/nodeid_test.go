package nodeconfig

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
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

func TestAutoIDWithoutHostName(t *testing.T) {
	t.Chdir(t.TempDir())
	save := func(path string, id storage.Identity) {
		t.Helper()
		dir, err := disk.OS(path)
		if err == nil {
			err = storage.SaveIdentity(dir, id)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(dir, want string) {
		t.Helper()
		in, flags := newInput()
		if err := flags.Parse([]string{"--id=auto", "--cluster=127.0.0.1:1,127.0.0.1:2"}); err != nil {
			t.Fatal(err)
		}
		in.Dir = dir
		list, _ := in.list()
		me, err := in.identify(list)
		got := fmt.Sprintf("node %d, %d warning", me.id, len(in.warnings))
		if f, ok := errors.AsType[*failure.Error](err); ok {
			got = fmt.Sprint("exit ", f.Status)
		}
		if got != want {
			t.Errorf("--dir %q: got %s (%v), want %s", dir, got, err, want)
		}
	}
	expect("missing", "exit 2")
	expect(".", "exit 2")

	save("drystone-2", storage.Identity{Node: 2, Boot: 1})
	expect("drystone-2", "node 2, 1 warning")
	expect("", "node 2, 1 warning")
	save("drystone-1", storage.Identity{Node: 1, Boot: 1})
	expect("", "exit 2")

	save("restored", storage.Identity{Node: 1, Origin: storage.Origin{Cluster: "c", Index: 1}})
	expect("restored", "exit 2")

	if err := os.Truncate("drystone-2/identity", 5); err != nil {
		t.Fatal(err)
	}
	expect("drystone-2", "exit 1")
}
