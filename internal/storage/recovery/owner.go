package recovery

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// adoptOwner gives the files and the archive in a directory to the directory's owner, if this
// process runs as root. An operator may run restore or recover as root, and a node that runs as
// another user could otherwise not read the new files.
func adoptOwner(path string) error {
	info, err := os.Stat(path)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if err == nil && (e.Type().IsRegular() || e.Type() == fs.ModeDir && e.Name() == ArchiveName) {
			err = os.Lchown(filepath.Join(path, e.Name()), int(owner.Uid), int(owner.Gid))
		}
	}
	return err
}
