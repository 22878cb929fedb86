package main

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const votesLeft = `SELECT group_concat(page || '=' || votes_left, ' ' ORDER BY page) FROM visits`

// A refused command leaves nothing behind, and the commands that share its transaction stay.
func TestConstraintRefusesOneCommand(t *testing.T) {
	const onBob = `CREATE TRIGGER ban AFTER INSERT ON votes WHEN new.voter = 'bob' BEGIN %s; END`
	for name, c := range map[string]struct{ setup, command string }{
		"primary key, halfway": {"", "/1/vote/home/ann"},
		"check":                {"", "/1/vote/spent/bob"},
		"deferred foreign key": {"", "/1/vote/missing/bob"},
		"immediate foreign key": {`CREATE TABLE bans (page REFERENCES visits);` +
			fmt.Sprintf(onBob, `INSERT INTO bans VALUES ('missing')`), "/1/vote/home/bob"},
		"on conflict rollback": {`CREATE TABLE bans (page NOT NULL ON CONFLICT ROLLBACK);` +
			fmt.Sprintf(onBob, `INSERT INTO bans VALUES (NULL)`), "/1/vote/home/bob"},
		"raise rollback": {fmt.Sprintf(onBob, `SELECT raise(ROLLBACK, 'no')`), "/1/vote/home/bob"},
		"raise fail":     {fmt.Sprintf(onBob, `SELECT raise(FAIL, 'no')`), "/1/vote/home/bob"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore(t)
			s.commit("/1/migrate", "home", "spent", "/1/vote/spent/ann")
			if c.setup != "" {
				_, err := s.db.Exec(c.setup)
				must(err)
			}
			got := s.commit("home", "/1/vote/home/ann", c.command, "home", c.command, "home")
			if want := "2 ok refused 3 refused 4"; got != want {
				t.Errorf("the replies are %q, want %q", got, want)
			}
			s.expectRow(t, votesLeft, "home=3 spent=0")
			s.expectRow(t, `SELECT count(*) FROM votes`, "2")
		})
	}
}

func TestConstraintStopsNoNode(t *testing.T) {
	dir := t.TempDir()
	for _, count := range []string{"1", "2"} { // the second round follows a restart
		run(dir, func(s server) {
			s.expect(t, "POST /migrate", "ok")
			s.expect(t, "POST /visits/%2F2%2Fmigrate", "a name must not contain a slash")
			s.expect(t, "POST /visits/home", count)
			s.expect(t, "POST /votes/missing/ann", "refused")
		})
	}
}

// expectStop proposes a command that must stop the node, and get no reply.
func (s server) expectStop(t *testing.T, command, cause string) {
	t.Helper()
	if reply, err := s.commands.Propose(t.Context(), []byte(command)); err == nil {
		t.Fatalf("the command gets the reply %q", reply)
	}
	if err := s.commands.Node().Wait(); err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("the node stops with %v, want %q", err, cause)
	}
}

func TestFullDatabaseStopsTheNode(t *testing.T) {
	dir, page := t.TempDir(), strings.Repeat("x", 100_000)
	run(dir, func(s server) {
		s.expect(t, "POST /visits/home", "1")
		s.db.SetMaxOpenConns(1) // the limit below belongs to a connection
		must(s.read(new(int), `PRAGMA max_page_count = 1`))
		s.expectStop(t, page, "full")
	})
	run(dir, func(s server) { s.expect(t, "GET /visits/"+page, "1") })
}

// asOldRelease runs work as a release that has no votes.
func asOldRelease(work func()) {
	latestVersion--
	defer func() { latestVersion++ }()
	work()
}

func TestMigrationStopsAnOldReleaseUntilItsUpgrade(t *testing.T) {
	dir := t.TempDir()
	asOldRelease(func() {
		run(dir, func(s server) {
			s.expect(t, "POST /visits/home", "1")
			s.expect(t, "POST /votes/home/ann", "needs_migration") // and is not proposed
			s.expect(t, "POST /visits/home", "2")
			s.expectStop(t, "/1/migrate", "start a newer release")
		})
	})
	run(dir, func(s server) {
		s.expect(t, "POST /votes/home/ann", "ok")
		s.expect(t, "POST /migrate", "ok") // a second one changes nothing
		s.expectRow(t, votesLeft, "home=1")
	})
}

// The database is that of drystone 0.13's example. A start alone must leave its schema as it is.
func TestMigrationOfAReleasedDatabase(t *testing.T) {
	path := filepath.Join(t.TempDir(), "visits.db")
	db, err := sql.Open("sqlite", path+"?_pragma=journal_mode(WAL)")
	must(err)
	_, err = db.Exec(`
		CREATE TABLE visits (page TEXT PRIMARY KEY, count INTEGER NOT NULL);
		CREATE TABLE meta (id INTEGER PRIMARY KEY, position BLOB);
		INSERT INTO visits VALUES ('home', 7);
		INSERT INTO meta VALUES (1, CAST('stored' AS BLOB))`)
	must(err)
	must(db.Close())
	s := openStore(path)
	defer s.db.Close()
	if position := s.position(); string(position) != "stored" {
		t.Errorf("the position is %q", position)
	}
	got := s.commit("home", "/1/vote/home/ann", "/1/migrate", "/1/vote/home/ann", "home")
	if want := "8 needs_migration ok ok 9"; got != want {
		t.Errorf("the replies are %q, want %q", got, want)
	}
	s.expectRow(t, votesLeft, "home=8")
}

func TestMigrationAndRestoreOfEitherSchema(t *testing.T) {
	from, to := newStore(t), newStore(t)
	from.commit("home")
	before := from.snapshot()
	from.commit("/1/migrate")

	asOldRelease(func() {
		err := to.restore(from.snapshot(), []byte("new"))
		if err == nil || !strings.Contains(err.Error(), "start a newer release") {
			t.Errorf("an old release restores the new schema with %v", err)
		}
		to.expectRow(t, `SELECT count(*) FROM visits`, "0")
	})
	must(to.restore(from.snapshot(), []byte("new")))
	if got := to.commit("/1/vote/home/ann"); got != "ok" {
		t.Errorf("a vote on the new schema gets %q", got)
	}
	must(to.restore(before, []byte("new")))
	got := to.commit("/1/vote/home/ann", "/1/migrate", "/1/vote/home/ann")
	if want := "needs_migration ok ok"; got != want {
		t.Errorf("the replies on the old schema are %q, want %q", got, want)
	}
}
