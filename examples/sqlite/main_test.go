package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
)

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
		s := openStore(filepath.Join(c.Dir, "visits.db"))
		defer func() { must(s.db.Close()) }() // a Restore replaces s.db
		s.apply(c.OpenDiskLog(s.position()))
	}, "home", "/1/vote/home/ann", "/1/migrate", "/1/vote/home/ann", "/1/vote/about/ann", "about",
		"/nonsense")
}

func newStore(t *testing.T) *store {
	s := openStore(filepath.Join(t.TempDir(), "visits.db"))
	t.Cleanup(func() { must(s.db.Close()) })
	return s
}

// commit applies commands in one transaction, and returns their replies.
func (s *store) commit(commands ...string) string {
	var tx transaction
	must(tx.begin(s.db))
	var replies []string
	for _, command := range commands {
		reply, err := tx.apply(command)
		must(err)
		replies = append(replies, reply)
	}
	must(tx.commit([]byte("old")))
	return strings.Join(replies, " ")
}

// view returns the function of a Freeze.
func (s *store) view() (write func(io.Writer) error) {
	must(s.freeze(func(w func(io.Writer) error) { write = w }))
	return write
}

func (s *store) snapshot() *bytes.Buffer {
	var snapshot bytes.Buffer
	must(s.view()(&snapshot))
	return &snapshot
}

func (s *store) expectRow(t *testing.T, query, want string) {
	t.Helper()
	var got string
	if err := s.read(&got, query); err != nil || got != want {
		t.Errorf("%s returns %q and %v, want %q", query, got, err, want)
	}
}

func TestFreezeKeepsItsMoment(t *testing.T) {
	from, to := newStore(t), newStore(t)
	visitAll := func(s *store, count int) {
		var pages []string
		for page := range count {
			pages = append(pages, fmt.Sprintf("%1000d", page))
		}
		s.commit(pages...)
	}
	visitAll(from, 1500)
	visitAll(from, 10) // these are only in the WAL
	write := from.view()
	visitAll(from, 3000)
	var snapshot bytes.Buffer
	must(write(&snapshot))

	visitAll(to, 20)
	for _, want := range []string{"1510", "0"} { // the second stream is empty
		must(to.restore(&snapshot, []byte("new")))
		to.expectRow(t, `SELECT coalesce(sum(count), 0) FROM visits`, want)
		to.expectRow(t, `PRAGMA integrity_check`, "ok")
		to.expectRow(t, `SELECT position FROM meta`, "new")
	}
}

func TestRestoreFailsAtAReadError(t *testing.T) {
	s := newStore(t)
	s.commit("home")
	whole := newStore(t).snapshot().Bytes()
	for _, size := range []int{0, len(whole) / 2, len(whole)} {
		cut := io.MultiReader(bytes.NewReader(whole[:size]), iotest.ErrReader(io.ErrUnexpectedEOF))
		if err := s.restore(cut, []byte("new")); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("a stream that fails after %d bytes gives %v", size, err)
		}
		s.expectRow(t, `SELECT page || ' ' || position FROM visits, meta`, "home old")
	}
}

func TestRestoreKeepsDataWithoutPosition(t *testing.T) {
	for table, fill := range map[string]string{
		"visits":   `INSERT INTO visits VALUES ('home', 1)`,
		"accounts": `CREATE TABLE accounts AS SELECT 'ann' AS name`,
	} {
		s := newStore(t)
		_, err := s.db.Exec(fill)
		must(err)
		err = s.restore(strings.NewReader(""), []byte("new"))
		if err == nil || !strings.Contains(err.Error(), "no position") {
			t.Errorf("with a row in %s, restore returns %v", table, err)
		}
		s.expectRow(t, `SELECT count(*) FROM `+table, "1")
	}
}

func TestInterruptedFirstRestoreIsRepeated(t *testing.T) {
	from, to := newStore(t), newStore(t)
	from.commit("home")
	cut := io.MultiReader(from.snapshot(), iotest.ErrReader(io.ErrUnexpectedEOF))
	if to.restore(cut, []byte("new")) == nil {
		t.Fatal("restore ignores a read error")
	}
	must(to.restore(from.snapshot(), []byte("new")))
	to.expectRow(t, `SELECT page || ' ' || position FROM visits, meta`, "home new")
}

// run runs a cluster of one node for the duration of work.
func run(dir string, work func(server)) {
	s := start(drystone.Options{ID: 1}, dir)
	var applying sync.WaitGroup
	applying.Go(func() { s.apply(s.commands) })
	work(s)
	s.commands.Close() // returns the error of a Fail, which work checks
	applying.Wait()
	must(s.db.Close())
}

// expect sends a request, such as "GET /visits/home".
func (s server) expect(t *testing.T, request, want string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	s.routes().ServeHTTP(w, httptest.NewRequest(method, path, nil))
	if got := strings.TrimSpace(w.Body.String()); got != want {
		t.Errorf("%s returns %q, want %q", request, got, want)
	}
}

// A Flush never comes within a batch, so a reader sees all of its commands or none.
func TestReadsSeeWholeBatches(t *testing.T) {
	run(t.TempDir(), func(s server) {
		must(s.commands.Sync(t.Context()))
		var writers sync.WaitGroup
		defer writers.Wait()
		for range 4 {
			writers.Go(func() {
				for range 10 {
					_, err := s.commands.ProposeBatch(t.Context(), "", slices.Repeat([][]byte{{'a'}}, 50))
					must(err)
				}
			})
		}
		for count := 0; count < 4*10*50; {
			must(s.read(&count, `SELECT coalesce(sum(count), 0) FROM visits`))
			if count%50 != 0 {
				t.Fatalf("a read sees %d visits, from batches of 50", count)
			}
		}
	})
}

func TestRestartBackupAndRestore(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	run(dir, func(s server) { s.expect(t, "POST /visits/home", "1") })
	run(dir, func(s server) {
		s.expect(t, "POST /visits/home", "2")
		var backup bytes.Buffer
		must(s.commands.Node().Backup(t.Context(), &backup))
		must(os.WriteFile(file, backup.Bytes(), 0o600))
		s.expect(t, "POST /visits/home", "3")
	})
	must(os.RemoveAll(filepath.Join(dir, "log"))) // the database stays, and is replaced
	if out, err := exec.Command("go", "run", "-C", "../..", "./cmd/drystone", "restore", file,
		"--dir", filepath.Join(dir, "log")).CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	run(dir, func(s server) {
		s.expect(t, "GET /visits/home", "2")
		s.expect(t, "POST /visits/home", "3")
	})
}
