package languages

import (
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
)

// The project's README enqueues a job in TypeScript, and runs it in Python.
func TestReadmeJobCrossesLanguages(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	env := plainEnvironment(q.node.URL())

	const program = "readme.mts"
	saveReadmeBlock(t, "ts", filepath.Join(nodePackage(t), nodeWorkers, program))
	startNode(t, env, program).wantExit(0)

	script := filepath.Join(t.TempDir(), "readme.py")
	saveReadmeBlock(t, "python", script)
	w := startPython(t, env, script)
	w.awaitLog("receipt for pay_8f3Kq2Zx")
	must(t, w.command.Process.Signal(syscall.SIGINT))
	w.wantExit(0)
	if got := q.countsOf("receipts"); got != (counts{Done: 1}) {
		t.Errorf("the queue has %+v, want one job that is done", got)
	}
}

// saveReadmeBlock writes the first code block of a language in the project's README to a file.
func saveReadmeBlock(t *testing.T, language, path string) {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	must(t, err)
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(readme)
	if block == nil {
		t.Fatalf("the README has no block of %s", language)
	}
	must(t, os.WriteFile(path, block[1], 0o600))
}
