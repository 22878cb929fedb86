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

// newJournal returns a file that the environment names as the journal.
func newJournal(t *testing.T) *os.File {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "journal"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	var stat syscall.Stat_t
	if err := syscall.Stat(file.Name(), &stat); err != nil {
		t.Fatal(err)
	}
	t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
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
		redirected := newJournal(t)
		journal := newJournal(t)
		for file, want := range map[*os.File]string{
			journal:    `^<7>.*one.*\n<6>.*two.*\n<4>.*three.*peer.*\n<3>.*four.*\n$`,
			redirected: `^([^<].*\n){4}$`,
		} {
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
	journal := newJournal(t)
	g := &cli.Globals{App: app}
	root := cli.NewRoot(g)
	root.AddCommand(New(g))
	defer g.SetStreams(root, nil, io.Discard, journal)()
	g.Execute(root, []string{"serve", "--id=0"})
	expectFileMatches(t, journal, `^(<3>.*\n){2,}$`)
}
