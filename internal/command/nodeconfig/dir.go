package nodeconfig

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// IsDataDir reports whether dir contains a node's identity file or a log segment.
func IsDataDir(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err == nil && slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() == "identity" && e.Type().IsRegular() || wal.IsSegment(e.Name())
	})
}

// NestedDataHint returns a sentence that lists the data directories of a dev cluster below dir, or
// "" if there are none.
func NestedDataHint(dir string) string {
	var found []string
	for _, pattern := range []string{"data", "*/data"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern) // Glob fails only for a malformed pattern
		for _, name := range names {
			if path := filepath.Join(dir, name); IsDataDir(path) {
				found = append(found, path)
			}
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "Found node data in " + strings.Join(found, ", ") + "."
}

// checkDir returns an error if dir contains files of another program. setting is the flag or field
// that gives dir.
func checkDir(setting, dir string) error {
	names := foreignFiles(dir)
	if len(names) == 0 {
		return nil
	}
	if within := NestedDataHint(dir); within != "" {
		return failure.New("%s is not a node's data directory", dir).WithNext("%s", within)
	}
	return failure.New("%s is not a node's data directory: it contains %s", dir, formatFew(names)).
		WithNext("Nothing was changed. Use %s to give the node a new or empty directory.", setting)
}

// foreignFiles returns the names of the files in dir that a node would not have written. It ignores
// hidden files and lost+found, and returns nil if dir already is a data directory.
func foreignFiles(dir string) (names []string) {
	entries, err := os.ReadDir(dir)
	if err != nil || IsDataDir(dir) {
		return nil // the node reports an unreadable directory when it opens it
	}
	if info, err := os.Stat(filepath.Join(dir, storage.RepairName)); err == nil && !info.IsDir() {
		return nil // a repair was interrupted before it wrote the new identity file
	}
	for _, e := range entries {
		name := e.Name()
		if !strings.HasPrefix(name, ".") && !strings.HasPrefix(name, "identity") && !wal.IsFile(name) &&
			!snapshot.IsFile(name) && name != "LOCK" && name != "lost+found" &&
			name != storage.AsideName && !strings.HasPrefix(name, storage.RepairName) &&
			!strings.HasPrefix(name, recovery.ArchiveName) && (name != storage.ServiceName || e.IsDir()) {
			names = append(names, name)
		}
	}
	return names
}

func formatFew(names []string) string {
	const few = 3
	list := strings.Join(names[:min(few, len(names))], ", ")
	if more := len(names) - few; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return list
}

// nestedDepth is how many levels below Options.Dir are searched for the data of a node.
const nestedDepth = 3

// hasNodeData reports whether dir, or a directory up to depth levels below it, has a node's
// identity, log or snapshot. If dir is not a valid data directory, such files suggest that the path
// is wrong or that a file was lost. A new node must not start there, because it would form an empty
// cluster and so hide the mistake.
func hasNodeData(dir string, depth int) bool {
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		path := filepath.Join(dir, e.Name())
		switch {
		case e.IsDir() || e.Type()&os.ModeSymlink != 0:
			return depth > 0 && hasNodeData(path, depth-1)
		// An embedding program may have a file of that name too, so check the content.
		case e.Name() == "identity":
			return hasIdentity(dir)
		}
		return wal.IsSegment(e.Name()) || snapshot.IsFile(e.Name())
	})
}

func hasIdentity(path string) bool {
	dir, err := disk.OS(path)
	if err == nil {
		_, err = storage.LoadIdentity(dir)
	}
	return err == nil
}

// isMember reports whether a directory belongs to a member of a cluster. It also returns true if
// the identity file is damaged or a repair is in progress: the node handles both when it opens the
// directory.
func isMember(path string) bool {
	if _, err := os.Stat(filepath.Join(path, storage.RepairName)); err == nil {
		return true
	}
	if !IsDataDir(path) {
		return false
	}
	dir, err := disk.OS(path)
	if err != nil {
		return false
	}
	id, err := storage.LoadIdentity(dir)
	return err != nil || id.Cluster != ""
}
