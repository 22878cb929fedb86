package main

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
)

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
		s := openStore(filepath.Join(c.Dir, "visits.db"))
		defer func() { must(s.db.Close()) }() // a Restore replaces s.db
		s.apply(c.OpenDiskLog(s.position()))
	}, "home", "about", "home")
}

func TestFreezeKeepsItsMoment(t *testing.T) {
	dir := t.TempDir()
	from, to := openStore(filepath.Join(dir, "from")), openStore(filepath.Join(dir, "to"))
	visitAll := func(s *store, pages int) {
		tx := begin(s.db)
		for page := range pages {
			visit(tx, fmt.Sprintf("%1000d", page))
		}
		commit(tx, []byte("old"))
	}
	visitAll(from, 1500)
	visitAll(from, 10) // these are only in the WAL
	write := from.freeze()
	visitAll(from, 3000)
	var snapshot bytes.Buffer
	must(write(&snapshot))

	visitAll(to, 20)
	for _, want := range []int{1510, 0} { // the second stream is empty
		to.restore(&snapshot, []byte("new"))
		var visits int
		var integrity string
		to.read(&visits, `SELECT coalesce(sum(count), 0) FROM visits`)
		to.read(&integrity, `PRAGMA integrity_check`)
		if visits != want || integrity != "ok" || string(to.position()) != "new" {
			t.Errorf("%d visits, want %d; integrity %q; position %q", visits, want, integrity,
				to.position())
		}
	}
}

// run runs a cluster of one node for the duration of work.
func run(dir string, work func(server)) {
	s := start(drystone.Options{ID: 1}, dir)
	var applying sync.WaitGroup
	applying.Go(func() { s.apply(s.commands) })
	work(s)
	must(s.commands.Close())
	applying.Wait()
	must(s.db.Close())
}

func (s server) expect(t *testing.T, method, want string) {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, "/", nil)
	r.SetPathValue("page", "home")
	if s.ServeHTTP(w, r); w.Body.String() != want {
		t.Errorf("%s returns %q, want %q", method, w.Body, want)
	}
}

func TestRestartBackupAndRestore(t *testing.T) {
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	run(dir, func(s server) { s.expect(t, "POST", "1") })
	run(dir, func(s server) {
		s.expect(t, "POST", "2")
		var backup bytes.Buffer
		must(s.commands.Node().Backup(t.Context(), &backup))
		must(os.WriteFile(file, backup.Bytes(), 0o600))
		s.expect(t, "POST", "3")
	})
	must(os.RemoveAll(filepath.Join(dir, "log"))) // the database stays, and is replaced
	if out, err := exec.Command("go", "run", "-C", "../..", "./cmd/drystone", "restore", file,
		"--dir", filepath.Join(dir, "log")).CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	run(dir, func(s server) {
		s.expect(t, "GET", "2")
		s.expect(t, "POST", "3")
	})
}
