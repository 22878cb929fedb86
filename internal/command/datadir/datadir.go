// Package datadir finds a node's data directory, and converts the errors of restoring or recovering
// it into messages with advice. The commands restore, recover and inspect share it with the
// functions Restore and Recover of package drystone. Like package nodeconfig, it must not import
// the commands.
package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// Find returns the directory that holds a node's data: path itself, or its subdirectory "data",
// where `dev` keeps the data of a node. It returns an error if neither holds any.
func Find(path string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return "", failure.New("%s: %s", path, words.File(err))
	case !info.IsDir():
		return "", failure.New("%s is a file, not a node's data directory", path)
	}
	for _, dir := range []string{path, filepath.Join(path, "data")} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return "", failure.New("%s: %s", dir, words.File(err))
		}
		for _, e := range entries {
			if e.Name() == "identity" || wal.IsFile(e.Name()) || snapshot.IsFile(e.Name()) {
				return dir, nil
			}
		}
	}
	return "", failure.New("%s is not a node's data directory: it has no log and no identity file",
		path).
		WithNext("%s", nodeconfig.NestedDataHint(path))
}

// FileOf returns the path of the file that err is about, or dir if err names no file.
func FileOf(err error, dir string) string {
	var path *fs.PathError
	if errors.As(err, &path) && path.Path != "" {
		return path.Path
	}
	return dir
}

// UnfinishedError returns the error for a directory on which restore or recover was interrupted.
func UnfinishedError(dir string, e *storage.UnfinishedError) error {
	f := failure.New("%s is incomplete, because `%s` was interrupted", dir, e.Command)
	if e.Origin.IsZero() {
		return f.WithNext("Run the same restore command again.")
	}
	return f.WithNext("No data was lost. To complete it, run:\n  %s recover %s --confirm %s",
		words.Shell(os.Args[0]), words.ShellPath(dir), e.Origin.Cluster)
}
