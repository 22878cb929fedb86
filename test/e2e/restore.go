package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// AwaitWrite waits until a node's subfolder of the backup folder contains a write, such as "push
// jobs". It returns the subfolder, and the output of `inspect --writes` up to that write, with each
// line split into fields.
func AwaitWrite(t *testing.T, folder string, node uint64, write string) (string, [][]string) {
	t.Helper()
	var found []string
	var out string
	poll.Eventually(t, "the backup of "+write, func() bool {
		if found, _ = filepath.Glob(fmt.Sprintf("%s/*-%d", folder, node)); len(found) == 1 {
			out, _ = RunCommand(t, "inspect", found[0], "--writes")
		}
		return strings.Contains(out, " "+write+"\n")
	})
	var lines [][]string
	for line := range strings.Lines(out) {
		lines = append(lines, strings.Fields(line))
		if strings.HasSuffix(line, " "+write+"\n") {
			break
		}
	}
	return found[0], lines
}

// WithRestored creates a cluster, and fills the directory of node 1 by running `drystone restore`
// with the arguments in source. It starts the cluster, calls check with the URL of the last node,
// and then kills the nodes.
func WithRestored(t *testing.T, o proc.Options, source []string, check func(url string)) {
	t.Helper()
	c := proc.New(t, o)
	WantExit(t, 0, append([]string{"restore", "--dir", c.Node(1).Dir}, source...)...)
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	check(c.Nodes[len(c.Nodes)-1].URL())
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// Survivor is the output of `drystone recover --json` for the directory of a surviving node.
type Survivor struct {
	Cluster     string `json:"cluster_id"`
	Node        uint64 `json:"node_id"`
	Term, Index uint64
	Damaged     bool
}

// RecoverDir runs recover on a directory, first without --confirm and then with it.
func RecoverDir(t *testing.T, dir string) (s Survivor) {
	t.Helper()
	out, status := RunCommand(t, "recover", dir, "--json")
	if status != 0 || json.Unmarshal([]byte(out), &s) != nil {
		t.Fatalf("recover: exit %d: %s", status, out)
	}
	if out, status = RunCommand(t, "recover", dir, "--confirm", s.Cluster); status != 0 {
		t.Fatalf("recover --confirm: exit %d: %s", status, out)
	}
	return s
}

// RestoreDir restores the data in the directory `from`, whose node has stopped, into the new data
// directory `to`.
func RestoreDir(t *testing.T, from, to string) {
	t.Helper()
	s, release, err := recovery.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if _, err := recovery.Restore(to, s.Source); err != nil {
		t.Fatal(err)
	}
}

// RemoveDirs deletes the data directories of the given nodes.
func RemoveDirs(t *testing.T, nodes ...*proc.Node) {
	t.Helper()
	for _, n := range nodes {
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
	}
}

// ExportedData returns the values of the keys in an export, and the sizes of its stacks.
func ExportedData(t *testing.T, export string) (keys map[string]string, stacks map[string]int) {
	keys, stacks = map[string]string{}, map[string]int{}
	for text := range strings.Lines(export) {
		var line struct {
			Type, Name, Value, Encoding string
			Items                       []string
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		if line.Encoding != "" {
			name, _ := base64.StdEncoding.DecodeString(line.Name)
			value, _ := base64.StdEncoding.DecodeString(line.Value)
			line.Name, line.Value = string(name), string(value)
		}
		switch line.Type {
		case "key":
			keys[line.Name] = line.Value
		case "stack":
			stacks[line.Name] += len(line.Items)
		}
	}
	return keys, stacks
}
