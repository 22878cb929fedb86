package recoverycmd

import (
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// If a program uses drystone.OpenDiskLog, its state is in its own database, and the data directory
// may hold only a reference to that state. No command can read the database, but the node checks it
// at each start.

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

// judgeDatabase returns databaseUnusable if the survivor's node has found its database unusable,
// and databaseUnchecked if the survivor needs a database that this command cannot check. It returns
// "" if the survivor needs no database.
func judgeDatabase(dir string, s recovery.Survivor) string {
	if s.Database.Kind != "" {
		return databaseUnusable
	}
	if s.Source == nil { // dir has just been recovered, so read it again
		s, _ = recovery.Examine(dir)
	}
	if s.Source != nil && backup.NeedsDatabase(s.Source) {
		return databaseUnchecked
	}
	return ""
}
