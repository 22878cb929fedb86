package storage

import (
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// DatabaseFaultName is the file in which a node with its state on disk records that the
// application's database is unusable. Only a running node can detect that, but `recover` needs the
// information too.
const DatabaseFaultName = "database-fault"

// RestoreMarkName is the file that exists while the application has not finished restoring its
// database from a snapshot. It holds the position of that Restore. Package diskstate describes it.
const RestoreMarkName = "database-restore"

// DatabaseFault is the content of the file DatabaseFaultName. The zero value stands for no file.
type DatabaseFault struct {
	Kind  string // DatabaseOutdated or DatabaseDiverged
	Cause string // a message for the operator
}

// The kinds of a DatabaseFault.
const (
	DatabaseOutdated = "outdated" // the database lacks the state of the node's snapshot
	DatabaseDiverged = "diverged" // the database differs from the majority's, or skipped a restore
)

// ReadDatabaseFault returns the fault that is recorded in a directory, if any is readable.
func ReadDatabaseFault(dir disk.Dir) (f DatabaseFault) {
	content, _ := readFile(dir, DatabaseFaultName, 4<<10)
	f.Kind, f.Cause, _ = strings.Cut(strings.TrimSpace(string(content)), "\n")
	return f
}

// SaveDatabaseFault records a fault durably. The zero value removes the record.
func SaveDatabaseFault(dir disk.Dir, f DatabaseFault) error {
	if f.Kind != "" {
		return replaceFile(dir, DatabaseFaultName, []byte(f.Kind+"\n"+f.Cause+"\n"))
	}
	if err := removeFiles(dir, DatabaseFaultName); err != nil {
		return err
	}
	return dir.Sync()
}

// SaveRestoreMark writes the file RestoreMarkName durably. A nil position removes the file.
func SaveRestoreMark(dir disk.Dir, position []byte) error {
	if position != nil {
		return replaceFile(dir, RestoreMarkName, position)
	}
	if err := removeFiles(dir, RestoreMarkName); err != nil {
		return err
	}
	return dir.Sync()
}
