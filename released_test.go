package drystone_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/proc"
)

// A service written against release 0.2 builds with this tree, and opens the data that it wrote
// then. The test builds a copy in which free ports replace the fixed ones.
func TestReleasedService02(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	source, data := t.TempDir(), t.TempDir()
	program := filepath.Join(source, "service")
	must(os.CopyFS(source, os.DirFS("testdata/89072c3/service")))
	must(proc.Unpack(os.DirFS(source), "service.tar.gz", data))
	c := proc.New(t, proc.Options{Dir: data, Binary: program})
	addresses := []string{"127.0.0.1:32140", proc.Loopback(proc.FreePorts(t, 1)[0])}
	for i, n := range c.Nodes {
		addresses = append(addresses, "127.0.0.1:321"+strconv.Itoa(i+1)+"1", n.HTTP)
	}
	for _, name := range []string{"visits.go", "journal.go"} {
		text, err := os.ReadFile(filepath.Join(source, name))
		must(err)
		moved := strings.NewReplacer(addresses...).Replace(string(text))
		must(os.WriteFile(filepath.Join(source, name), []byte(moved), 0o600))
	}
	run := func(name string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir = source
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s %v: %v\n%s", name, args, err, out)
		}
	}
	tree, err := os.Getwd()
	must(err)
	run("go", "mod", "edit", "-replace", "github.com/drystone-store/drystone="+tree)
	run("go", "build", "-mod=mod", "-buildvcs=false", "-o", program, ".")
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	run(program, "visit", "compare", data)
	run(program, "visit", "compare-journal", data)
}
