package framework

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A program on OpenDiskLog of release 0.3 builds with this tree, and continues with its databases,
// its directories and their journals of replies.
func TestReleasedServiceOnDisk03(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	p := copyReleasedProgram(t, proc.Release03, "diskkv")
	p.build()
	continuesOnDisk(t, p, 400, []int{1, 50, 100, 101, 200, 399, 400})
}

// From release 0.15 on, a position has a history. It names the cluster and the directories from
// before a restore, and lets a node reject a data directory that does not belong to its database.
func TestReleasedServiceOnDisk15(t *testing.T) {
	t.Parallel()
	const appended = 60
	p := copyReleasedProgram(t, proc.Release15, "diskkv")
	p.build()
	database, err := os.ReadFile(filepath.Join(p.data, "node-1/values.db"))
	p.must(err)
	for _, foreign := range []string{"before-the-restore", "of-another-history"} {
		n := newDiskCluster(t, p, t.TempDir()).Node(1)
		p.must(os.CopyFS(filepath.Join(n.Dir, "log"), os.DirFS(filepath.Join(p.data, foreign))))
		path := filepath.Join(n.Dir, "values.db")
		p.must(os.WriteFile(path, database, 0o600))
		n.Start()
		if status := n.Exited(); status == 0 {
			t.Errorf("the node exits without an error on the directory %s: %s", foreign, n.Log())
		}
		left, err := os.ReadFile(path)
		p.must(err)
		if !bytes.Contains(left, lineAfter(appended)) {
			t.Errorf("the node has erased its database on the directory %s", foreign)
		}
	}
	continuesOnDisk(t, p, appended, []int{21, 40, 41, 60})
}

// lineAfter returns the value of the key "line". Request N has appended N as three digits.
func lineAfter(appends int) (line []byte) {
	for i := range appends {
		line = fmt.Appendf(line, "%03d", i+1)
	}
	return line
}

func newDiskCluster(t *testing.T, p *releasedProgram, dir string) *proc.Cluster {
	c := proc.New(t, proc.Options{Dir: dir, Binary: p.binary})
	var peers []string
	for _, n := range c.Nodes {
		peers = append(peers, n.Peer)
	}
	for _, n := range c.Nodes {
		n.SetArgs("-id", fmt.Sprint(n.ID), "-cluster", strings.Join(peers, ","), "-http", n.HTTP,
			"-dir", n.Dir, "--", "--segment-bytes=1MiB", "--trailing-bytes=4KiB", "--snapshot-entries=20")
	}
	return c
}

// continuesOnDisk starts the recorded nodes of diskkv, retries some requests, and sends a new one.
func continuesOnDisk(t *testing.T, p *releasedProgram, appended int, retried []int) {
	c := newDiskCluster(t, p, p.data)
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	call := func(n *proc.Node, method, id, body string) string {
		var reply []byte
		n.WaitStatus("a reply", func(api.Status) bool {
			r, err := http.NewRequest(method, n.URL()+"/kv/line", strings.NewReader(body))
			p.must(err)
			r.Header.Set("Request-Id", id)
			response, err := http.DefaultClient.Do(r)
			p.must(err)
			defer response.Body.Close()
			reply, err = io.ReadAll(response.Body)
			p.must(err)
			return response.StatusCode != http.StatusServiceUnavailable
		})
		return string(reply)
	}
	holds := func(appends int) {
		for _, n := range c.Nodes {
			if got := call(n, http.MethodGet, "", ""); got != string(lineAfter(appends)) {
				t.Errorf("node %d holds %q, and not %d appends", n.ID, got, appends)
			}
		}
	}
	holds(appended)
	for _, i := range append(retried, appended+1) {
		got := call(c.Nodes[i%3], http.MethodPost, fmt.Sprint("r", i), fmt.Sprintf("%03d", i))
		if got != fmt.Sprint(3*i) {
			t.Errorf("request %d gets %q", i, got)
		}
	}
	holds(appended + 1)
	var got []byte
	for _, n := range c.Nodes {
		s := n.WaitStatus("its status", func(api.Status) bool { return true })
		got = fmt.Appendf(got, "\"cluster_id\":%q\n\"incarnation\":%q\n", s.ClusterID, s.Incarnation)
	}
	want, err := os.ReadFile(filepath.Join(p.data, "members"))
	p.must(err)
	if string(got) != string(want) { // a node that has repaired itself is a new incarnation
		t.Errorf("the members are\n%s\nand were\n%s", got, want)
	}
}
