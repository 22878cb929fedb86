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

// If the backup disk is not mounted, the folder's path leads to the disk that holds the mount
// point, which is often the disk of the data directory. A backup there is better than none, so the
// node creates the folder and continues, with a warning. It records in a file where it first found
// the folder. Without that record, at its next start, it would mistake the folder that it has
// created for the real one.

// mountFile is the name of the file in the data directory that holds a mountRecord.
const mountFile = "backup-folder"

// mountRecord records where a node first found its backup folder. Its JSON is a stored format.
type mountRecord struct {
	Folder     string `json:"folder"`
	MountPoint string `json:"mount_point"` // where Folder's file system is mounted
	// Missing is the topmost directory of the path that the node had to create. It is empty if
	// Folder's parent existed.
	Missing string `json:"missing,omitempty"`
}

// place describes where a path leads: to which file system, and how much of the path is missing.
type place struct {
	mountPoint string
	missing    string // the topmost directory of the path that does not exist; "" if all exist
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

// checkMount compares now, the folder's current place, with the stored mountRecord, and updates the
// warning that the backup disk may not be mounted. Missing directories cause that warning only when
// the node starts (isStart). Directories that vanish later are taken to be an operator's doing.
func (c *Continuous) checkMount(now place, isStart bool) {
	if now.mountPoint == "" {
		return // the folder cannot be examined; the next write to it reports the cause
	}
	folder, path := c.config.Folder, filepath.Join(c.config.DataDir, mountFile)
	record := c.unsavedMount
	if text, err := os.ReadFile(path); err == nil && record.Folder == "" {
		_ = json.Unmarshal(text, &record) // a damaged record is replaced
	}
	// Keep the record if the folder's mount point is the recorded one, or an ancestor of it. An
	// ancestor means that the recorded file system is unmounted, which causes the warning below.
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
		text, _ := json.Marshal(record) // encoding strings cannot fail
		if c.unsavedMount = (mountRecord{}); os.WriteFile(path, append(text, '\n'), 0o600) != nil {
			c.unsavedMount = record // retry at the next check; the data directory may be full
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
