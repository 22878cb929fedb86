package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Writes to a deleted file succeed, so a node must check that its files still exist. While any is
// missing, the node reports that it has no space. It then refuses writes, hands its leadership over
// and counts as unavailable. But it still votes, and serves reads and backups, because its memory
// may hold the last copy of the data.

// fileCheckInterval is how often a node looks for its files. A check takes about 20 system calls.
const fileCheckInterval = 5 * time.Second

// missingFiles describes the problem that checkFiles has found, and its remedy.
type missingFiles struct {
	cause      string
	remedy     string
	canRewrite bool
	// hasData is set if the missing files include a snapshot or a log segment. The node can replace
	// such files only by saving a new snapshot.
	hasData bool
}

func (m *missingFiles) reason() string {
	return m.cause + ". This node rejects writes until its files are back"
}

func (m *missingFiles) warning() string {
	return m.reason() + ". Its memory may hold the last copy of the data: back up before any " +
		"restart, with the command `backup FILE`. " + m.remedy
}

// watchFiles calls checkFiles at each fileCheckInterval. It leaves the rewrite of missing files to
// the goroutine of scrub, because a rewrite may take long.
func (n *member) watchFiles() {
	if n.owned == nil {
		return
	}
	ticker := time.NewTicker(fileCheckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-ticker.C:
		}
		if m := n.checkFiles(); m != nil && m.canRewrite {
			n.rewriteDue.ring()
		}
	}
}

// checkFiles looks for the files that a restart needs, and publishes the result. It returns nil if
// all are there.
func (n *member) checkFiles() *missingFiles {
	if n.owned == nil {
		return nil
	}
	n.checkingFiles <- struct{}{}
	defer func() { <-n.checkingFiles }()
	m := n.findMissing()
	before := n.missing.Swap(m)
	switch {
	case m != nil && (before == nil || *before != *m):
		n.config.Logger.Error("files of the data directory are missing: this node rejects writes. "+
			"Back up before any restart", "cause", m.cause)
	case m == nil && before != nil:
		n.config.Logger.Info("the files of the data directory are back", "dir", n.config.Dir)
	default:
		return m
	}
	n.space.with(n.reportSpace)
	return m
}

func (n *member) findMissing() *missingFiles {
	id := n.identity()
	owner := storage.CheckOwner(n.owned, id)
	if owner == storage.ErrOtherData {
		n.owned.SetHasOtherData(true)
		if !n.owned.IsDisplaced() {
			// The directory holds another node's data. Return before Reclaim, which would lock it.
			return n.describeDirectory(owner)
		}
	}
	err := n.owned.Reclaim(func(dir disk.Dir) error {
		if n.config.HasDatabase {
			return errProgramFiles
		}
		if !n.config.SelfRepair {
			return errors.New("self-repair is off")
		}
		return storage.CheckReplacement(dir, n.owned, id)
	})
	switch {
	case err != nil && n.owned.IsDisplaced():
		return n.describeDirectory(err)
	case errors.As(err, new(*disk.LockedError)):
		n.owned.SetHasOtherData(true)
		return n.describeDirectory(err)
	case err == nil && (owner == nil || errors.Is(owner, fs.ErrNotExist)):
		n.owned.SetHasOtherData(false)
	}
	names := n.store.Missing(n.owned, id)
	switch {
	case len(names) == 0:
		return nil
	case n.hasLostProgramFiles():
		return n.describeDirectory(errProgramFiles)
	}
	return n.describeFiles(names)
}

// describeDirectory returns the cause and the remedy for a data directory that was deleted, emptied
// or replaced, and into which the node cannot rewrite its files because of err.
func (n *member) describeDirectory(err error) *missingFiles {
	m := &missingFiles{
		cause:  fmt.Sprintf("the data directory %s was emptied or replaced, and %v", n.config.Dir, err),
		remedy: "Then put the directory back, or replace the node",
	}
	if errors.Is(err, fs.ErrNotExist) {
		m.cause = fmt.Sprintf("the data directory %s was deleted or renamed", n.config.Dir)
	}
	switch {
	case n.owned.IsDisplaced() && storage.CheckOwner(n.owned, n.identity()) == nil:
		m.remedy = "The directory was moved or unmounted: put it back before any restart"
	case n.config.SelfRepair && !n.config.HasDatabase:
		m.remedy = "Then put the directory back, or create an empty one in its place, into which " +
			"the node rewrites its files"
	}
	return m
}

func (n *member) describeFiles(names []string) *missingFiles {
	files := "the file " + names[0] + " was"
	if len(names) > 1 {
		files = fmt.Sprintf("the file %s and %d more were", names[0], len(names)-1)
	}
	m := &missingFiles{
		cause:      files + " deleted or replaced in the data directory " + n.config.Dir,
		remedy:     "The node is rewriting the files, which needs disk space, and may need a leader",
		canRewrite: n.config.SelfRepair,
		hasData:    slices.ContainsFunc(names, storage.HoldsData),
	}
	if !m.canRewrite {
		m.remedy = "Self-repair is off, so move the files back, or replace the node"
	}
	return m
}

// errProgramFiles is the reason for not rewriting the files of a node whose program keeps its state
// on disk. The database may be in or near the data directory, and a snapshot only refers to it. So
// if the database is gone too, the node could not restart from the rewritten files.
var errProgramFiles = errors.New("the program's database may be gone too")

// listProgramFiles returns the names in the data directory that may be the program's database.
func (n *Node) listProgramFiles() (names []string) {
	if !n.config.HasDatabase {
		return nil
	}
	// The error is ignored, because the node has just listed the directory during its start.
	entries, _ := os.ReadDir(n.config.Dir)
	for _, e := range entries {
		if !storage.IsNodeFile(e.Name()) && e.Name() != "lost+found" {
			names = append(names, e.Name())
		}
	}
	return names
}

// hasLostProgramFiles reports whether all files in n.programFiles are gone. The loss of only some
// does not count, because a database deletes some of its files itself.
func (n *member) hasLostProgramFiles() bool {
	for _, name := range n.programFiles {
		if _, err := os.Lstat(filepath.Join(n.owned.Path(), name)); !errors.Is(err, fs.ErrNotExist) {
			return false
		}
	}
	return len(n.programFiles) > 0
}
