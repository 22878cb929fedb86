package main

import (
	"cmp"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/drystone-store/drystone"
)

const storePosition = `REPLACE INTO meta VALUES (1, ?)`

// store is the state. Only apply changes it.
type store struct {
	path string
	mu   sync.RWMutex // held while restore replaces db
	db   *sql.DB
}

func openStore(path string) *store {
	db, err := open(path)
	must(err)
	return &store{path: path, db: db}
}

// open opens the database in WAL mode, in which a reader keeps its view while writes go on. It sets
// synchronous=FULL, because a power cut could otherwise undo a commit. It turns on foreign_keys
// here, because that pragma does nothing within a transaction.
//
// open never migrates the schema. The nodes start at different points of the log, so a migration
// here would make their databases differ.
func open(path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(WAL)"+
		"&_pragma=synchronous(FULL)&_pragma=foreign_keys(ON)")
	if err != nil {
		return nil, err
	}
	var schema int
	err = db.QueryRow(`PRAGMA user_version`).Scan(&schema)
	if err == nil && schema == 0 {
		_, err = db.Exec(firstSchema)
	}
	if schema > latestVersion {
		err = fmt.Errorf("the schema has version %d: start a newer release", schema)
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

func (s *store) apply(commands *drystone.Log) {
	var tx transaction
	defer tx.close() // the loop may end before the next Flush
	for e := range commands.Committed() {
		var err error
		switch {
		case e.Restore != nil:
			err = s.restore(e.Restore, e.Position())
		case e.Freeze != nil:
			err = s.freeze(e.Freeze)
		case e.Flush:
			err = tx.commit(e.Position())
		default:
			if err = tx.begin(s.db); err == nil {
				var reply string
				reply, err = tx.apply(string(e.Command))
				e.Reply([]byte(reply)) // the caller does not get this reply if Fail follows
			}
		}
		if err != nil {
			e.Fail(err)
		}
	}
}

// freeze calls pass with a function that writes the database's file as it is now, page by page. The
// node waits for that function to return before any restore. The WAL grows until it returns.
//
// A copy of the file would lack the commits in the WAL, and VACUUM INTO cannot run inside a read
// transaction. Another driver may need SQLITE_ENABLE_DBPAGE_VTAB for the table sqlite_dbpage.
func (s *store) freeze(pass func(write func(io.Writer) error)) error {
	view, err := s.db.Begin()
	if err != nil {
		return err
	}
	// Read once to fix the view. SQLite takes a transaction's snapshot at its first read, and not at
	// BEGIN.
	if err := view.QueryRow(`SELECT count(*) FROM meta`).Scan(new(int)); err != nil {
		return errors.Join(err, view.Rollback())
	}
	pass(func(w io.Writer) error {
		defer view.Rollback()
		pages, err := view.Query(`SELECT data FROM sqlite_dbpage ORDER BY pgno`)
		if err != nil {
			return err
		}
		defer pages.Close()
		for err == nil && pages.Next() {
			var page sql.RawBytes
			if err = pages.Scan(&page); err == nil {
				_, err = w.Write(page)
			}
		}
		return cmp.Or(err, pages.Err())
	})
	return nil
}

// restore builds the new database beside the old one, so that one of the two is intact after a
// crash or an error. The snapshot brings its own schema, which may be older than the old
// database's. The snapshot of the empty state is an empty file, in which open creates the first
// schema.
func (s *store) restore(snapshot io.Reader, position []byte) error {
	if err := s.checkReplaceable(); err != nil {
		return err
	}
	staging := s.path + ".new"
	// Start with an empty directory. A restore that crashed may have left a WAL, which SQLite would
	// apply to the new file.
	if err := errors.Join(os.RemoveAll(staging), os.Mkdir(staging, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(staging)
	staged := filepath.Join(staging, "db")
	if err := writeFile(staged, snapshot); err != nil {
		return err
	}
	db, err := open(staged)
	if err != nil {
		return err
	}
	_, err = db.Exec(storePosition, position)
	if err := errors.Join(err, closeWithoutWAL(db, staged)); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if err := closeWithoutWAL(s.db, s.path); err != nil {
		return err
	}
	if err := errors.Join(os.Rename(staged, s.path), syncDirOf(s.path)); err != nil {
		return err
	}
	if db, err = open(s.path); err == nil {
		s.db = db
	}
	return err
}

// checkReplaceable returns an error if the database has no position, but has rows or tables that
// open did not create. Such data did not come from the log, so this may be its only copy. An
// interrupted restore never leaves such a database, because the data and the position arrive in one
// rename. A program that restores in place must first mark the database as incomplete, and skip
// this check while the mark is set.
func (s *store) checkReplaceable() error {
	if s.position() != nil {
		return nil
	}
	var hasData bool
	err := s.read(&hasData, `SELECT EXISTS (SELECT 1 FROM visits)
		OR EXISTS (SELECT 1 FROM sqlite_schema WHERE tbl_name NOT IN ('visits', 'meta'))`)
	if err != nil || !hasData {
		return err
	}
	return fmt.Errorf("%s has data but no position, so it was not replaced: move it away, or see "+
		"docs/guides/service-disk.md#an-existing-database-as-the-first-state", s.path)
}

// writeFile stores a stream durably. It returns a read error, and never mistakes it for the end of
// the stream.
func writeFile(path string, from io.Reader) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	// Sync the file in pieces. A single sync of the whole file would stall the node's writes to its
	// log for seconds.
	const piece = 4 << 20
	for n := int64(piece); n == piece && err == nil; {
		if n, err = io.Copy(file, io.LimitReader(from, piece)); err == nil {
			err = file.Sync()
		}
	}
	return errors.Join(err, file.Close())
}

// closeWithoutWAL closes db, and checks that the whole database is in the one file at path. SQLite
// merges and deletes the WAL when its last connection closes.
func closeWithoutWAL(db *sql.DB, path string) error {
	if err := db.Close(); err != nil {
		return err
	}
	if _, err := os.Stat(path + "-wal"); err == nil {
		return fmt.Errorf("%s is open in another program: close that, and start this node again", path)
	}
	return syncDirOf(path)
}

func syncDirOf(path string) error {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (s *store) position() (position []byte) {
	must(s.read(&position, `SELECT max(position) FROM meta`))
	return position
}

// read runs a query, and scans its one value. It sees only the changes that a Flush has committed,
// because it does not use the loop's connection.
func (s *store) read(into any, query string, args ...any) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.db.QueryRow(query, args...).Scan(into)
}
