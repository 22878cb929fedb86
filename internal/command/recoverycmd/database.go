package recoverycmd

import (
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// The directory of a program that uses OpenDiskLog may only refer to the state, which is in the
// program's database. No command can read that, but the node checks it at each start.

// The values of "database" in the output of recover --json.
const (
	databaseUnchecked = "unchecked"
	databaseUnusable  = "unusable"
)

const uncheckedDatabaseAdvice = "The state is in the program's database, without which this " +
	"directory is useless. If that may have been\nlost or replaced since the node last ran, start " +
	"the node once, alone, and run this command again: the\nnode checks its database, and records " +
	"the result here."

const databaseAdvice = "The state is in the program's database, so start that node with the " +
	"database that belongs to the data.\nKeep the old directories and copies of the databases of " +
	"the other nodes until the new cluster works."

// judgeDatabase returns what is known of the database of a survivor, or "" if it needs none.
func judgeDatabase(dir string, s recovery.Survivor) string {
	if s.Database.Kind != "" {
		return databaseUnusable
	}
	if s.Source == nil { // it has just been recovered
		s, _ = recovery.Examine(dir)
	}
	if s.Source != nil && backup.NeedsDatabase(s.Source) {
		return databaseUnchecked
	}
	return ""
}
