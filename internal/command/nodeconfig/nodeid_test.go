package nodeconfig

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

func TestHostSelectsEntries(t *testing.T) {
	for _, c := range []struct{ cluster, hostname, want string }{
		{"a:1,b:1,c:1", "b", "[2]"},
		{"db-1.db.svc:1,db-10.db.svc:1", "db-1", "[1]"},
		{"4=a.example.com:1,9=B.example.com:1", "b", "[9]"},
		{"http://a.example.com:1,b:1", "A.example.com", "[1]"},
		{"ab:1,c.a:1", "a", "[]"},
		{"a:1,a:2,b:1", "a", "[1 2]"},
	} {
		got := host{name: c.hostname}.selectFrom(must(parseMembers(c.cluster)))
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s in %s: %v, want %s", c.hostname, c.cluster, got, c.want)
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
