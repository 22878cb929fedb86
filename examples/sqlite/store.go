package main

import (
	"cmp"
	"database/sql"
	"io"
	"log"
	"os"
	"path/filepath"
	"sync"

	_ "modernc.org/sqlite"

	"github.com/drystone-store/drystone"
)

// store is the state. Only apply changes it.
type store struct {
	path string
	mu   sync.RWMutex // held while restore replaces db
	db   *sql.DB
}

func openStore(path string) *store { return &store{path: path, db: open(path)} }

// open uses WAL mode, in which a reader keeps its view while writes go on. With less than
// synchronous=FULL, a power cut could undo a commit.
func open(path string) *sql.DB {
	db, err := sql.Open("sqlite",
		path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)")
	must(err)
	_, err = db.Exec(`
		CREATE TABLE IF NOT EXISTS visits (page TEXT PRIMARY KEY, count INTEGER NOT NULL);
		CREATE TABLE IF NOT EXISTS meta (id INTEGER PRIMARY KEY, position BLOB)`)
	must(err)
	return db
}

func (s *store) apply(commands *drystone.Log) {
	var tx *sql.Tx // of the commands since the last Flush
	for e := range commands.Committed() {
		switch {
		case e.Restore != nil:
			s.restore(e.Restore, e.Position())
		case e.Freeze != nil:
			e.Freeze(s.freeze())
		case e.Flush:
			commit(tx, e.Position())
			tx = nil
		default:
			if tx == nil {
				tx = begin(s.db)
			}
			e.Reply(visit(tx, string(e.Command)))
		}
	}
	if tx != nil {
		must(tx.Rollback())
	}
}

func visit(tx *sql.Tx, page string) (count []byte) {
	must(tx.QueryRow(`INSERT INTO visits VALUES (?, 1)
		ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count`, page).Scan(&count))
	return count
}

// freeze returns a function that writes the database's file as it is now, page by page.
func (s *store) freeze() func(io.Writer) error {
	s.mu.RLock() // restore waits until the view is released
	view := begin(s.db)
	// A transaction gets its view at its first read, and not at BEGIN.
	must(view.QueryRow(`SELECT count(*) FROM meta`).Scan(new(int)))
	return func(w io.Writer) error {
		defer s.mu.RUnlock()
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
	}
}

// restore builds the new database beside the old one, so that a crash leaves one or the other. For
// the empty state the file is empty, and open creates the tables.
func (s *store) restore(snapshot io.Reader, position []byte) {
	staging := s.path + ".new"
	must(os.RemoveAll(staging)) // SQLite would apply a crashed attempt's WAL to the new file
	must(os.Mkdir(staging, 0o700))
	defer os.RemoveAll(staging)
	file, err := os.Create(filepath.Join(staging, "db"))
	must(err)
	for err == nil {
		_, err = io.CopyN(file, snapshot, 4<<20)
		must(file.Sync()) // one sync of it all would make the log wait for seconds
	}
	if must(file.Close()); err != io.EOF {
		must(err)
	}
	db := open(file.Name())
	commit(begin(db), position)
	closeWithoutWAL(db, file.Name())

	s.mu.Lock()
	defer s.mu.Unlock()
	closeWithoutWAL(s.db, s.path)
	must(os.Rename(file.Name(), s.path))
	syncDirOf(s.path)
	s.db = open(s.path)
}

// closeWithoutWAL leaves a database in one file. SQLite merges and deletes the WAL when its last
// connection closes.
func closeWithoutWAL(db *sql.DB, path string) {
	must(db.Close())
	if _, err := os.Stat(path + "-wal"); err == nil {
		log.Fatalf("%s is open in another program: close that, and start this node again", path)
	}
	syncDirOf(path)
}

func syncDirOf(path string) {
	dir, err := os.Open(filepath.Dir(path))
	must(err)
	must(dir.Sync())
	must(dir.Close())
}

func begin(db *sql.DB) *sql.Tx {
	tx, err := db.Begin()
	must(err)
	return tx
}

func commit(tx *sql.Tx, position []byte) {
	_, err := tx.Exec(`REPLACE INTO meta VALUES (1, ?)`, position)
	must(err)
	must(tx.Commit())
}

func (s *store) position() (position []byte) {
	s.read(&position, `SELECT max(position) FROM meta`)
	return position
}

func (s *store) count(page string) (count int) {
	s.read(&count, `SELECT coalesce(sum(count), 0) FROM visits WHERE page = ?`, page)
	return count
}

func (s *store) read(into any, query string, args ...any) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	must(s.db.QueryRow(query, args...).Scan(into))
}
