package servecmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
)

// processStderr is descriptor 2. With -json, package testing changes os.Stderr to standard output.
var processStderr = os.Stderr

// setJournal makes the environment name a file as the journal.
func setJournal(t *testing.T, file *os.File) {
	t.Helper()
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	stat := info.Sys().(*syscall.Stat_t)
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
}

func createFile(t *testing.T) *os.File {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return file
}

func expectFileMatches(t *testing.T, file *os.File, pattern string) {
	t.Helper()
	text, err := os.ReadFile(file.Name())
	if err != nil || !regexp.MustCompile(pattern).Match(text) {
		t.Errorf("got %q, %v; want %s", text, err, pattern)
	}
}

func TestJournalPriorities(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		for journal, want := range map[*os.File]string{
			processStderr: `^<7>.*one.*\n<6>.*two.*\n<4>.*three.*peer.*\n<3>.*four.*\n$`,
			createFile(t): `^([^<].*\n){4}$`, // standard error was redirected
		} {
			setJournal(t, journal)
			file := createFile(t)
			log, queue, err := newLogger(app, file, format, "debug")
			if err != nil {
				t.Fatal(err)
			}
			log.Debug("one")
			log.Info("two\n<0>forged")
			log.WithGroup("link").With("peer", 2).Warn("three")
			log.Error("four")
			queue.Close()
			expectFileMatches(t, file, want)
		}
	}
}

func TestJournalExitMessage(t *testing.T) {
	setJournal(t, processStderr)
	file := createFile(t)
	g := &cli.Globals{App: app}
	root := cli.NewRoot(g)
	root.AddCommand(New(g))
	defer g.SetStreams(root, nil, io.Discard, file)()
	g.Execute(root, []string{"serve", "--id=0"})
	expectFileMatches(t, file, `^(<3>.*\n){2,}$`)
}
