package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// If the backup disk is not mounted, the folder's path leads to the disk below the mount point,
// which is often that of the data. A backup there is better than none, so the node continues, with
// a warning. It has to remember what it has found, or its next start would take the folder that it
// has created for the real one.

// mountFile is the name of the file in the data directory that holds a mountRecord.
const mountFile = "backup-folder"

// mountRecord is where a node has first found its backup folder. Its JSON is a stored format.
type mountRecord struct {
	Folder     string `json:"folder"`
	MountPoint string `json:"mount_point"` // of the file system that holds Folder
	// Missing is the topmost directory that did not exist, if more than Folder itself was missing.
	Missing string `json:"missing,omitempty"`
}

// place is what a path leads to.
type place struct {
	mountPoint string
	missing    string // the topmost directory of the path that does not exist; "" if it does
}

// locate returns the place of an absolute path, or the zero value if it cannot be examined.
func locate(path string) (p place) {
	resolved, err := filepath.EvalSymlinks(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		p.missing, path = path, filepath.Dir(path)
		resolved, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return place{}
	}
	for resolved != filepath.Dir(resolved) && isSameDevice(resolved, filepath.Dir(resolved)) {
		resolved = filepath.Dir(resolved)
	}
	p.mountPoint = resolved
	return p
}

func isSameDevice(a, b string) bool {
	var x, y syscall.Stat_t
	return syscall.Stat(a, &x) == nil && syscall.Stat(b, &y) == nil && x.Dev == y.Dev
}

// checkMount compares the folder's place with the record, and updates the warning. Directories that
// are missing count only at the start: later, somebody is at work on them.
func (c *Continuous) checkMount(now place, isStart bool) {
	if now.mountPoint == "" {
		return // writing fails too, and reports the cause
	}
	folder, path := c.config.Folder, filepath.Join(c.config.DataDir, mountFile)
	record := c.unsavedMount
	if text, err := os.ReadFile(path); err == nil && record.Folder == "" {
		_ = json.Unmarshal(text, &record) // a damaged record is replaced
	}
	// The record stays if the folder is where it was, or has fallen to a file system further up.
	isKnown := record.Folder == folder &&
		strings.HasPrefix(record.MountPoint+"/", strings.TrimSuffix(now.mountPoint, "/")+"/")
	if !isKnown {
		record = mountRecord{Folder: folder, MountPoint: now.mountPoint}
		switch {
		case !isStart || now.missing == "" || os.MkdirAll(folder, 0o700) != nil:
		case now.missing != folder:
			record.Missing = now.missing
		case locate(c.config.DataDir).mountPoint == now.mountPoint:
			c.config.Logger.Warn("creating the backup folder on the file system of the data directory: "+
				"if it belongs on another disk, mount that", "folder", folder)
		}
	}
	if !isKnown || c.unsavedMount.Folder != "" {
		text, _ := json.Marshal(record) // strings cannot fail
		if c.unsavedMount = (mountRecord{}); os.WriteFile(path, append(text, '\n'), 0o600) != nil {
			c.unsavedMount = record // the data directory may be full
		}
	}
	var cause string
	switch {
	case record.MountPoint != now.mountPoint:
		cause = "it was on a file system at " + record.MountPoint + ", which is not mounted now"
	case record.Missing != "":
		cause = "the node has created " + record.Missing + " and the directories below it"
	default:
		c.config.Warnings.Clear(warning.BackupNotMounted, "")
		return
	}
	c.config.Warnings.Set(warning.BackupNotMounted, "", fmt.Sprintf("the backup folder %s may be on "+
		"the wrong disk: %s. Mount the disk, or correct --backup-to. If the folder is where it should "+
		"be, delete %s to end this warning", folder, cause, path))
}
