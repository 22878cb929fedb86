package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// This file has what restore and inspect share: opening a source, and describing it.

// openSource verifies a backup file, a subfolder or a data directory. Its errors are for
// sourceFailure.
func openSource(path string, p *Progress) (*backup.Source, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && !backup.IsSubfolder(path) {
		if found := findSubfolders(path); len(found) > 0 {
			return nil, Errorf("%s is a folder of continuous backups, with a subfolder for each node",
				path).WithNext("Give one of them:\n  %s", strings.Join(found, "\n  "))
		}
		nested := filepath.Join(path, "data")
		if !nodeconfig.IsDataDir(path) && nodeconfig.IsDataDir(nested) {
			path = nested // a node of a dev cluster
		}
	}
	return backup.Open(path, p.Add)
}

// findSubfolders returns the subfolders of continuous backups in a folder, unless that is a data
// directory.
func findSubfolders(folder string) (paths []string) {
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if path := filepath.Join(folder, e.Name()); e.IsDir() && backup.IsSubfolder(path) {
			paths = append(paths, words.ShellPath(path))
		}
	}
	if nodeconfig.IsDataDir(folder) {
		return nil
	}
	return paths
}

// sourceFailure explains why a source cannot be read. Damage gets the exit status ExitCorrupt.
func sourceFailure(path string, err error) *Failure {
	var (
		f          *Failure
		damage     *backup.DamageError
		locked     *disk.LockedError
		unfinished *storage.UnfinishedError
		file       *fs.PathError
	)
	switch {
	case errors.As(err, &f):
	case errors.As(err, &damage):
		f = &Failure{Status: ExitCorrupt, Text: damage.Error(), Next: damageAdvice(path, damage)}
	case errors.Is(err, backup.ErrNoFull):
		f = &Failure{Status: ExitCorrupt, Text: path + " has no full backup, so it restores nothing"}
		f.Next = "If the node is still writing its first one, wait and retry. Otherwise use the " +
			"subfolder of another node."
	case errors.Is(err, backup.ErrNewerFormat):
		f = Errorf("%v", err).WithNext("Use that release, or a later one.")
	case errors.Is(err, backup.ErrExport):
		f = Errorf("%s is an export, not a backup", path).
			WithNext("Read it into a running cluster with `drystone import`.")
	case errors.Is(err, backup.ErrLogFile):
		f = Errorf("%v", err).WithNext("Give the whole subfolder that it belongs to.")
	case errors.Is(err, storage.ErrNoData):
		f = Errorf("%s is not a backup, and has no data of a cluster", path).
			WithNext("%s", nodeconfig.NestedDataHint(path))
	case errors.As(err, &unfinished):
		return sourceFailure(path, unfinishedError(path, unfinished))
	case errors.As(err, &locked):
		f = Errorf("%v", locked).WithNext("Stop that node first, or take a backup of the running " +
			"cluster with `drystone backup FILE`.")
	case errors.As(err, &file):
		f = Errorf("cannot read %s: %s", file.Path, words.File(err))
	default:
		f = Errorf("cannot read %s: %v", path, err)
	}
	return f
}

func damageAdvice(path string, d *backup.DamageError) string {
	switch {
	case d.File == path:
		return "Use another copy of this backup, or another backup."
	case !backup.IsSubfolder(path):
		return "Use the directory of another node, or a backup. `drystone recover` saves what is " +
			"still readable."
	case strings.HasPrefix(filepath.Base(d.File), "full-"):
		return "Use the subfolder of another node. Or move that file out of this subfolder and retry: " +
			"an\nolder full backup and the log files after it restore the same data."
	}
	repair := fmt.Sprintf("cut that file with `truncate -s %d`", d.Offset)
	if d.Offset <= backup.HeaderOffset {
		repair = "delete that file if it exists"
	}
	return "Use the subfolder of another node. Or give up the writes from there to the next full " +
		"backup:\nin a copy of the subfolder, " + repair + ", and delete the log files\nbetween it " +
		"and that backup, or all later ones if there is none."
}

// formatPosition formats a log index with its time, if that is known.
func formatPosition(p backup.Position) string {
	if p.Time.IsZero() {
		return fmt.Sprintf("index %d", p.Index)
	}
	return fmt.Sprintf("index %d (%s)", p.Index, p.Time.UTC().Format(backup.TimeFormat))
}

// formatRange formats the states that a range restores.
func formatRange(r *backup.Range) string {
	if r.First.Index == r.Last.Index {
		return "the state at " + formatPosition(r.Last)
	}
	first := formatPosition(r.First)
	if r.First.Index == 0 {
		first = strings.Replace(first, "index 0", "the cluster's start", 1)
	}
	return "any state from " + first + " to " + formatPosition(r.Last)
}

// formatTornTail describes the incomplete last record of a subfolder.
func formatTornTail(s *backup.Source) string {
	return fmt.Sprintf("%s ends within a record, at offset %d. That is normal in a copy that was "+
		"made while the node was writing. Any write after %s is missing.", s.Torn.File, s.Torn.Offset,
		formatPosition(s.Last()))
}
