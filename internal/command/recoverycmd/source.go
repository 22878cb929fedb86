package recoverycmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// This file has the code that restore and inspect share to open a source and to describe it.

// openSource opens and verifies a backup file, a subfolder or a data directory. The caller passes
// any error to datadir.SourceError.
func openSource(path string, p *cli.Progress) (*backup.Source, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() && !backup.IsSubfolder(path) {
		if found := findSubfolders(path); len(found) > 0 {
			return nil, cli.Errorf("%s is a folder of continuous backups, with a subfolder for each node",
				path).WithNext("Give one of them. If the nodes have lost their data, the newest may be "+
				"that of an empty cluster.\n  %s", strings.Join(found, "\n  "))
		}
		nested := filepath.Join(path, "data")
		if !nodeconfig.IsDataDir(path) && nodeconfig.IsDataDir(nested) {
			path = nested // a node of a dev cluster keeps its data in this subdirectory
		}
	}
	return backup.Open(path, p.Add)
}

// findSubfolders returns a line of text for each continuous backup in folder, with its path and the
// period that it covers. It returns nil if folder is a data directory.
func findSubfolders(folder string) (lines []string) {
	if nodeconfig.IsDataDir(folder) {
		return nil
	}
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if path := filepath.Join(folder, e.Name()); e.IsDir() && backup.IsSubfolder(path) {
			lines = append(lines, words.ShellPath(path)+"  "+formatSpan(path))
		}
	}
	return lines
}

// formatSpan formats the period that a subfolder covers.
func formatSpan(subfolder string) string {
	begin, end, err := backup.Span(subfolder)
	if err != nil {
		return "(" + words.File(err) + ")"
	}
	return "from " + begin.Format(backup.TimeFormat) + " to " + formatPosition(end)
}

// formatPosition formats a log index with its time, if that is known.
func formatPosition(p backup.Position) string {
	if p.Time.IsZero() {
		return fmt.Sprintf("index %d", p.Index)
	}
	return fmt.Sprintf("index %d (%s)", p.Index, p.Time.UTC().Format(backup.TimeFormat))
}

// formatRange describes the states that can be restored from r, such as "any state from index 5 to
// index 9".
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

// formatTornTail returns the message for a continuous backup whose last record is incomplete.
func formatTornTail(s *backup.Source) string {
	return fmt.Sprintf("%s ends within a record, at offset %d. That is normal in a copy that was "+
		"made while the node was writing. Any write after %s is missing.", s.Torn.File, s.Torn.Offset,
		formatPosition(s.Last()))
}
