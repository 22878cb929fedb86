package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/raft"
)

// A program with an external state machine keeps its state in its own database. This file checks
// that database against the node's log, and records its faults.

// A node leaves 1/headroomShare of its disk's capacity free for the database, but at least
// headroomMin and at most headroomMax bytes.
const (
	headroomShare            = 32
	headroomMin, headroomMax = 32 << 20, 1 << 30
)

// headroom returns how many free bytes of the disk the node keeps for the database.
func (c *Config) headroom() int64 {
	if !c.HasDatabase {
		return 0
	}
	return min(max(disk.Capacity(c.Dir)/headroomShare, headroomMin), headroomMax)
}

// refuseDiverged returns an error if the program restarts with a database that an earlier run
// recorded as diverged. Otherwise, after every restart, the node would serve from that database
// until the nodes next compare their states.
func (n *member) refuseDiverged(machine statemachine.External) error {
	fault := storage.ReadDatabaseFault(n.dir)
	if fault.Kind != storage.DatabaseDiverged || !machine.OwnsPosition() {
		return nil
	}
	if strings.Contains(fault.Cause, statemachine.ErrNotRestored.Error()) {
		return n.adviseNotRestored(fmt.Errorf("in an earlier run, %w", statemachine.ErrNotRestored))
	}
	return n.adviseDiverged(fmt.Errorf("%w, as an earlier run has found", host.ErrDiverged))
}

// recordDiverged records that the database differs from the majority's, and adds advice to err.
func (n *member) recordDiverged(err error) error {
	n.recordDatabase(storage.DatabaseFault{Kind: storage.DatabaseDiverged, Cause: err.Error()})
	return n.adviseDiverged(err)
}

// changedReply is advice for a diverged node whose program applies commands in its own loop over
// Log.Committed. It names the cause that the operator should rule out first.
const changedReply = "A release of the program may have changed a reply, even only its wording " +
	"(docs/guides/service-upgrades.md#a-program-with-a-log)"

func (n *member) adviseDiverged(err error) error {
	return fmt.Errorf("%w. %s. Or the database was changed outside the loop, or a command is not "+
		"deterministic. Move the database away, and start the node without a position: it then gets "+
		"the state anew. To start with this database all the same, delete %s", err, changedReply,
		filepath.Join(n.config.Dir, storage.DatabaseFaultName))
}

// recordNotRestored returns err. If err means that the program did not read a snapshot that it had
// to restore, recordNotRestored adds advice, and records the fault in the data directory. Without
// that record, the incomplete database would pass the checks at a restart, because it has stored
// the snapshot's position.
func (n *member) recordNotRestored(err error) error {
	if !errors.Is(err, statemachine.ErrNotRestored) {
		return err
	}
	n.recordDatabase(storage.DatabaseFault{Kind: storage.DatabaseDiverged, Cause: err.Error()})
	return n.adviseNotRestored(err)
}

func (n *member) adviseNotRestored(err error) error {
	return fmt.Errorf("%w. Fix the program, move its database away, and start the node without a "+
		"position: it then gets the state anew. To start with this database all the same, delete %s",
		err, filepath.Join(n.config.Dir, storage.DatabaseFaultName))
}

// recordDatabase stores the database's fault in the data directory; the zero fault means that the
// database is sound. The running node does not depend on the record, so a failure to write it is
// only logged.
func (n *member) recordDatabase(fault storage.DatabaseFault) {
	if fault == storage.ReadDatabaseFault(n.dir) {
		return
	}
	if err := storage.SaveDatabaseFault(n.dir, fault); err != nil {
		n.config.Logger.Warn("cannot record the condition of the database in the data directory",
			"cause", err)
	}
}

// precheckDatabase checks the database against the log (checkLoadedLog) early in a start, before
// the data directory's boot count is incremented. If the directory is an outdated copy, the start
// then fails without counting a boot. Otherwise the peers would store the copy's new boot count,
// and would later mistake the correct directory for the outdated one.
func (n *Node) precheckDatabase(id storage.Identity, loaded storage.Restored) error {
	if !n.config.HasPosition {
		return nil
	}
	machine := n.config.Machine().Traits().External
	if err := machine.Open(n.dir, id.Cluster, id.Incarnation); err != nil {
		return err
	}
	err := n.checkLoadedLog(machine, id, loaded)
	n.isLogChecked = err == nil
	return err
}

// checkLoadedLog calls checkLog with the snapshot and the log that the node has loaded at its
// start. If the directory holds restored data that is not in the log yet, checkLoadedLog does
// nothing, because replayRestored checks that data.
func (n *Node) checkLoadedLog(
	machine statemachine.External, id storage.Identity, loaded storage.Restored,
) error {
	isNewCluster := loaded.Snapshot == nil && !id.Origin.IsZero() && id.Admitted == 0
	holdsRestored, err := storage.HoldsRestored(n.dir)
	if err != nil || n.isLogChecked || isNewCluster && holdsRestored {
		return err
	}
	entries := func(yield func(raft.Entry, error) bool) {
		for _, e := range loaded.Raft.Entries {
			if !yield(e, nil) {
				return
			}
		}
	}
	src := storage.Source{
		Service: n.config.Service, Snapshot: loaded.Raft.Snapshot, Content: loaded.Snapshot,
		Entries: entries,
	}
	return n.checkLog(machine, src, "")
}

// checkLog returns an error if the database has applied commands that log lacks. A node applies
// only entries that are durable in its own log, so such a log has lost entries. If the node ran
// with it, the machine would mistake new commands for commands that the database already has, or
// erase the database.
func (n *Node) checkLog(
	machine statemachine.External, log storage.Source, recovered string,
) error {
	return machine.CheckLog(recovered, func(dryRun statemachine.Machine) error {
		defer n.loading.restored.Store(0)
		// Free the dry run's state, or the node would need memory for two deduplication tables.
		defer runtime.GC()
		state := statemachine.New(dryRun, statemachine.Options{Members: members.Nodes})
		return host.ApplySource(n.untilClosed(log), state)
	})
}

// checkRestoredLog calls checkLog with restored data. If the data comes from a recovery of the data
// directory, a database that belongs to the old cluster counts as this node's own. If the data
// comes from the restore of a backup, such a database does not.
func (n *Node) checkRestoredLog(machine statemachine.External, src storage.Source) error {
	isRecovered, err := storage.IsRecovered(n.dir)
	switch {
	case machine == nil || err != nil:
		return err
	case isRecovered:
		return n.checkLog(machine, src, n.identity().Origin.Cluster)
	}
	return n.checkLog(machine, src, "")
}

// checkReplayed returns an error if the database has applied commands after op, which is the last
// op of the restored data. If that data comes from a recovery, checkReplayed only logs a warning,
// because a recovered log may have lost acknowledged commands.
func (n *member) checkReplayed(machine statemachine.External, op uint64) error {
	if machine == nil || machine.Op() <= op {
		return nil
	}
	// The error is ignored, because checkRestoredLog has just made the same call successfully.
	isRecovered, _ := storage.IsRecovered(n.dir)
	_, err := os.Stat(filepath.Join(n.config.Dir, recovery.ArchiveName))
	if isRecovered || err == nil {
		n.config.Logger.Warn("the database has commands that the recovered log has lost: they are " +
			"kept, but their idempotency keys are not, so a retry would apply them again")
		return nil
	}
	return errors.New("the program's database has later commands, which cannot be taken out of it; " +
		"restore a backup, which has the whole state")
}
