package devlayout

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/command/failure"
)

// TestPlaceNodes checks the documented rule for ports, and that invalid layouts are rejected.
func TestPlaceNodes(t *testing.T) {
	for _, c := range []struct {
		nodes, base    int
		step           int
		lastPeer, http string
	}{
		{3, 12379, 0, "127.0.0.1:32379", "127.0.0.1:32380"},
		{4, 12379, 0, "127.0.0.1:32389", "127.0.0.1:32390"},
		{5, 12379, 0, "127.0.0.1:32399", "127.0.0.1:32400"},
		{6, 12379, 0, "127.0.0.1:32409", "127.0.0.1:32410"},
		{5, 1100, 0, "127.0.0.1:21120", "127.0.0.1:21121"},
		{3, 60000, 0, "127.0.0.1:60020", "127.0.0.1:60021"},
		{1, 65533, 0, "127.0.0.1:65533", "127.0.0.1:65534"},
		{3, 21000, 5, "127.0.0.1:21010", "127.0.0.1:21011"},
	} {
		specs, err := placeNodes("d", c.nodes, Ports{c.base, c.step})
		if err != nil || len(specs) != c.nodes {
			t.Fatalf("%+v: %v, %v", c, specs, err)
		}
		last := specs[c.nodes-1]
		if last.ID != uint64(c.nodes) || last.Peer != c.lastPeer || last.HTTP != c.http {
			t.Errorf("%+v: %+v", c, last)
		}
	}
	for _, c := range [][3]int{{0, 12379}, {3, 0}, {2, 65530}, {10_000, 12379}, {3, 12379, 2}} {
		if specs, err := placeNodes("d", c[0], Ports{c[1], c[2]}); err == nil {
			t.Errorf("%v: %v", c, specs)
		}
	}
}

func TestPlanLayoutResumes(t *testing.T) {
	old, err := Plan("d", 5, Ports{Base: 20000}, 12379, nil)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Plan("d", 0, Ports{}, 12379, old)
	if err != nil || len(again.Nodes) != 5 || again.Base != 20000 {
		t.Errorf("resumed as %+v (%v)", again, err)
	}
	old.Nodes[4].Peer, old.Nodes[4].HTTP = "127.0.0.1:60000", "127.0.0.1:60001" // an older rule
	again, err = Plan("d", 0, Ports{Base: 20000}, 12379, old)
	if err != nil || again.Nodes[4] != old.Nodes[4] {
		t.Errorf("the ports of the last node became %+v (%v)", again, err)
	}
	moved, err := Plan("d", 5, Ports{Base: 30}, 12379, old)
	if err != nil || moved.Nodes[0].Peer != "127.0.0.1:30" || moved.Nodes[4].Dir != old.Nodes[4].Dir {
		t.Errorf("moved to %+v (%v)", moved, err)
	}
	if p, err := Plan("d", 3, Ports{}, 12379, old); err == nil {
		t.Errorf("five nodes became %+v", p)
	}
}

// TestChooseEngine checks that a cluster keeps the engine of its first run.
func TestChooseEngine(t *testing.T) {
	specs := []NodeSpec{{ID: 1}}
	for _, c := range []struct {
		requested string
		old       *Layout
		want      string // "": an error
	}{
		{"", nil, "native"}, {"etcd", nil, "etcd"},
		{"", &Layout{Engine: "etcd", Nodes: specs}, "etcd"},
		{"etcd", &Layout{Engine: "etcd", Nodes: specs}, "etcd"},
		{"native", &Layout{Engine: "etcd", Nodes: specs}, ""},
		{"etcd", &Layout{Nodes: specs}, ""}, // a layout without the engine field
		{"", &Layout{Nodes: specs}, "native"},
	} {
		r := &Layout{}
		err := r.ChooseEngine("d", c.requested, c.old)
		if (err == nil) != (c.want != "") || err == nil && r.Engine != c.want {
			t.Errorf("requested %q after %+v: %q, %v", c.requested, c.old, r.Engine, err)
		}
	}
}

// FuzzLayout checks that a dev.json is either rejected with advice, or survives a round trip.
func FuzzLayout(f *testing.F) {
	for _, text := range []string{
		`{"pid":1,"base_port":12379,"engine":"native","nodes":[{"id":1,"peer":"h:1"}]}`, `{`, `null`,
		`{"pid":-1,"nodes":[{}]}`, `{"base_port":1e99}`, `[]`,
	} {
		f.Add(text)
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text string) {
		err := os.WriteFile(filepath.Join(dir, layoutFile), []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Read(dir)
		if err != nil {
			var bad *failure.Error
			if !errors.As(err, &bad) || bad.Text == "" || bad.Next == "" {
				t.Errorf("rejected with %#v", err)
			}
			return
		}
		if err := r.Write(dir); err != nil {
			t.Fatal(err)
		}
		again, err := Read(dir)
		a, _ := json.Marshal(r)
		b, _ := json.Marshal(again)
		if err != nil || string(a) != string(b) {
			t.Errorf("%s becomes %s, %v", a, b, err)
		}
		if plan, err := Plan(dir, 0, Ports{}, 12379, r); err == nil && len(plan.Nodes) == 0 {
			t.Errorf("%s leads to no nodes", a)
		}
	})
}

func TestRemoveClusterTakesItsPathLiterally(t *testing.T) {
	for _, own := range []string{"shop[2]", "shop?", "sh*", `shop\2`, "shop[2"} {
		root := t.TempDir()
		remains := map[string]bool{
			own + "/node-1": false, own + "/node-12": false, own + "/node-1.saved": true,
			"shop2/node-1": true,
		}
		for path := range remains {
			if err := os.MkdirAll(filepath.Join(root, path), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if err := RemoveCluster(filepath.Join(root, own)); err != nil {
			t.Fatal(err)
		}
		for path, want := range remains {
			if _, err := os.Stat(filepath.Join(root, path)); (err == nil) != want {
				t.Errorf("after a reset of %s, %s exists: %v", own, path, err == nil)
			}
		}
	}
}
