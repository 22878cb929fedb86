package node

import (
	"fmt"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// As the leader, a node raises an older cluster to api.MinClusterVersion, whatever the members
// allow. That would end the rollback which --hold-upgrades promises. So a node with that flag does
// not start on the data of such a cluster. If it began empty, and has received such data from a
// leader of the previous release, it stops before it can become the leader. The exception is a
// founder whose cluster has no version yet; see staysBelowFloor.

// HoldError means that Config.HoldUpgrades is set, but that the data directory has a cluster
// version at which this release cannot hold the cluster.
type HoldError struct {
	Version uint64 // the cluster version of the data
	hasRun  bool   // the node has stopped at an election, and not at its start
}

// Cause returns the part of the error that says what is wrong.
func (e *HoldError) Cause() string {
	return fmt.Sprintf("the data has cluster version %d, and --hold-upgrades cannot keep it there, "+
		"because this release needs version %d or later", e.Version, api.MinClusterVersion)
}

// Advice returns the part of the error that says what to do, with one sentence on each line.
func (e *HoldError) Advice() string {
	outcome := "Nothing was changed, so the former release still starts on this directory.\n"
	if e.hasRun {
		outcome = "The node has stopped, because it would raise the version as the leader. Release " +
			api.PreviousRelease + " starts on this directory.\n"
	}
	return outcome + fmt.Sprintf("Either take a backup, stop all nodes, and start this release on "+
		"each without --hold-upgrades, which allows no rollback.\n"+
		"Or first upgrade node by node to release %s, and end its hold, so that the cluster has "+
		"version %d.\n"+
		"If the cluster has reached version %[2]d while this node was down, start this node once "+
		"without the flag.", api.PreviousRelease, api.MinClusterVersion)
}

func (e *HoldError) Error() string { return e.Cause() + ". " + e.Advice() }

// checkHold returns a *HoldError if dir belongs to a member whose cluster is below the floor, as
// far as the directory shows. It changes no file. It accepts a directory that it cannot read,
// because the start reports or repairs the damage.
func checkHold(dir disk.Dir) error {
	id, err := storage.LoadIdentity(dir)
	if err != nil || id.Cluster == "" || id.Removed != "" {
		return nil
	}
	if newestSnapshotVersion(dir) >= api.MinClusterVersion {
		return nil
	}
	stopped, err := storage.ReadStopped(dir)
	if err != nil || stopped.Damage != nil {
		return nil
	}
	log, err := summarizeLog(stopped.Source)
	if err != nil {
		return nil
	}
	// These nodes may have entries below the floor, although their cluster is not staying there.
	isJoining := uint64(stopped.Last.Index) < id.Admitted
	isRestoring := log.lineage != id.Lineage()
	isForming := log.version == 0 && !log.hasRequests
	if log.version >= api.MinClusterVersion || isJoining || isRestoring || isForming {
		return nil
	}
	return &HoldError{Version: max(1, log.version)}
}

// checkCampaign returns a *HoldError if this node has --hold-upgrades, and campaigns in a cluster
// that stays below the floor (see staysBelowFloor). The loop must then stop the node, before it
// sends the vote requests. A follower goes on, because a quorum may need it.
func (n *member) checkCampaign() error {
	if !n.config.HoldUpgrades {
		return nil
	}
	applied := &n.point.Load().Point
	if applied.Version >= n.config.minClusterVersion() {
		return nil
	}
	if staysBelowFloor(applied, n.admission, n.replica.IsKeptBelowFloor()) {
		n.loop.mustNotLead = true
	}
	role := n.replica.Status().Role
	if !n.loop.mustNotLead || role != raft.Candidate && role != raft.Leader {
		return nil
	}
	return &HoldError{Version: max(1, applied.Version), hasRun: true}
}

// staysBelowFloor reports whether a node that has applied a version below the floor must take it
// for the cluster's current version. admission is member.admission.
func staysBelowFloor(applied *statemachine.Point, admission uint64, isKeptBelow bool) bool {
	if admission > 0 {
		return applied.Index >= admission || isKeptBelow
	}
	// A leader of the previous release gives a new cluster no version while a founder is down. This
	// node, as another founder, may give it the floor, as it would have done as the first leader.
	return isKeptBelow && applied.Version > 0
}

// newestSnapshotVersion returns the cluster version of the newest snapshot, or 0 if there is none
// or it is unreadable. It reads neither the log nor the state machine's part of the snapshot, so
// most starts need little time for checkHold.
func newestSnapshotVersion(dir disk.Dir) uint64 {
	snapshots, _ := snapshot.List(dir) // the newest first
	if len(snapshots) == 0 {
		return 0
	}
	_, content, err := snapshot.Open(dir, snapshots[0])
	if err != nil {
		return 0
	}
	defer content.Close()
	point, err := statemachine.ReadPoint(content)
	if err != nil {
		return 0
	}
	return point.Version
}

// logSummary describes the state that a snapshot and all entries after it would give.
type logSummary struct {
	version     uint64 // the cluster version; 0: it was never raised
	lineage     uint64 // see api.Entry
	hasRequests bool   // there is more than the settings with which each cluster begins
}

// summarizeLog reads a source without applying it.
func summarizeLog(src storage.Source) (s logSummary, err error) {
	if src.Content != nil {
		content, err := src.Content()
		if err != nil {
			return s, err
		}
		defer content.Close()
		point, err := statemachine.ReadPoint(content)
		if err != nil {
			return s, err
		}
		s = logSummary{version: point.Version, lineage: point.Lineage, hasRequests: point.Op > 1}
	}
	if src.Entries == nil {
		return s, nil
	}
	for e, err := range src.Entries {
		if err == nil && e.Kind == raft.EntryCommand {
			err = s.add(e.Data)
		}
		if err != nil {
			return s, err
		}
	}
	return s, nil
}

// add updates the summary with an encoded api.Entry.
func (s *logSummary) add(encoded []byte) error {
	entry, err := api.DecodeEntry(encoded)
	if err != nil {
		return err
	}
	s.version = max(s.version, entry.Raise)
	if entry.Lineage != 0 {
		s.lineage = entry.Lineage
	}
	for i := 0; i < len(entry.Batches) && !s.hasRequests; i++ {
		batch, err := api.DecodeBatch(entry.Batches[i])
		if err != nil {
			return err
		}
		s.hasRequests = slices.ContainsFunc(batch.Requests, func(r api.Request) bool {
			return r.Kind != api.SettingsCommand
		})
	}
	return nil
}
