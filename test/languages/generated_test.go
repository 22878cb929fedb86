package languages

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// oapiCodegen is run by its version, so that it stays out of go.mod.
const oapiCodegen = "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen@v2.9.0"

// generatedOutput is what each program prints. It pushes a job by the route and another by a
// transaction, and then reserves and acknowledges both.
const generatedOutput = "reserved first\nreserved second\n"

func TestGeneratedGoClient(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	q := startQueue(t)
	dir := copyProgram(q, "oapi-codegen")
	run(t, dir, "go", "run", oapiCodegen, "-generate", "types,client", "-package", "main",
		"-o", "generated.go", "openapi.json")
	run(t, dir, "go", "mod", "tidy")
	if got := run(t, dir, "go", "run", ".", q.node.URL()); got != generatedOutput {
		t.Errorf("the program printed %q, want %q", got, generatedOutput)
	}
	q.awaitCounts(counts{Done: 2})
}

func TestGeneratedTypeScriptClient(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "npm", "node")
	t.Parallel()
	q := startQueue(t)
	dir := copyProgram(q, "openapi-typescript")
	run(t, dir, "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund")
	run(t, dir, "npm", "run", "build")
	if got := run(t, dir, "node", "main.js", q.node.URL()); got != generatedOutput {
		t.Errorf("the program printed %q, want %q", got, generatedOutput)
	}
	q.awaitCounts(counts{Done: 2})
}

// copyProgram returns a temporary copy of a directory of testdata, with the node's openapi.json.
func copyProgram(q queue, name string) string {
	dir := q.t.TempDir()
	must(q.t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", name))))
	document := q.node.Get("/openapi.json")
	must(q.t, os.WriteFile(filepath.Join(dir, "openapi.json"), []byte(document), 0o600))
	return dir
}

// run runs a program in a directory, and returns its standard output.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = dir
	command.Stderr = t.Output()
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
	return string(output)
}
