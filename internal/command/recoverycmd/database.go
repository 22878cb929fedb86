package recoverycmd

import (
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// A program that uses drystone.OpenDiskLog keeps its state in a database of its own, and the data
// directory may hold only a reference to that state. The commands of this package cannot read that
// database. They rely on the node, which checks the database at each start.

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
	if s.Source == nil { // dir was just recovered, and only Examine sets s.Source
		s, _ = recovery.Examine(dir)
	}
	if s.Source != nil && backup.NeedsDatabase(s.Source) {
		return databaseUnchecked
	}
	return ""
}
