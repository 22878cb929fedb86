package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/node/backup"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
)

// RestoreStream restores a full backup into dir. It reads the backup from a stream, in a single
// pass. Any error is a *failure.Error.
func RestoreStream(dir string, from io.Reader) error {
	const name = "the backup"
	refuse := func(f *failure.Error, cause error) error {
		f.Text += "; nothing was written"
		f.Cause = cause
		return f
	}
	if err := recovery.CheckTarget(dir); err != nil {
		return refuse(TargetError(dir, err), err)
	}
	reader := &watchedReader{from: from}
	var selection *backup.Selection
	source, err := backup.OpenStream(reader, name, func(int) {})
	if err == nil {
		defer source.Close()
		selection, err = source.Select(backup.Before{})
	}
	if err != nil {
		return refuse(SourceError(name, err), cmp.Or(reader.err, err))
	}
	_, err = recovery.Restore(dir, selection.Source)
	if err == nil {
		return nil
	}
	if _, damaged := errors.AsType[*backup.DamageError](err); damaged || reader.err != nil {
		return refuse(SourceError(name, err), cmp.Or(reader.err, err))
	}
	return refuse(TargetError(dir, err), err)
}

// watchedReader wraps a reader and stores its error, so that RestoreStream can distinguish a
// failure to read the backup from a failure to write the target directory.
type watchedReader struct {
	from io.Reader
	err  error
}

func (r *watchedReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// TargetError explains why a backup cannot be restored into a directory.
func TargetError(dir string, err error) *failure.Error {
	if _, ok := errors.AsType[*storage.NotEmptyError](err); ok {
		return failure.New("cannot restore into %s: %v", dir, err).
			WithNext("Give a new or empty directory, or move this one away first.")
	}
	if locked, ok := errors.AsType[*disk.LockedError](err); ok {
		return failure.New("%v", locked).WithNext("Stop that process, or give another directory.")
	}
	return failure.File(dir, "cannot restore into "+dir, err)
}

// SourceError explains why the source of a restore cannot be read. The source is the backup or data
// directory at path. If it is damaged, the error has the exit status failure.StatusCorrupt.
func SourceError(path string, err error) *failure.Error {
	var (
		f          *failure.Error
		damage     *backup.DamageError
		locked     *disk.LockedError
		unfinished *storage.UnfinishedError
		file       *fs.PathError
	)
	switch {
	case errors.As(err, &f):
	case errors.As(err, &damage):
		f = failure.New("%v", damage).WithNext("%s", damageAdvice(path, damage))
		f.Status = failure.StatusCorrupt
	case errors.Is(err, backup.ErrNoFull):
		f = failure.New("%s has no full backup, so it restores nothing", path)
		f.Status = failure.StatusCorrupt
		f.Next = "If the node is still writing its first one, wait and retry. Otherwise use the " +
			"subfolder of another node."
	case errors.Is(err, backup.ErrNewerFormat):
		f = failure.New("%v", err).WithNext("Use that release, or a later one.")
	case errors.Is(err, backup.ErrExport):
		f = failure.New("%s is an export, not a backup", path).
			WithNext("Read it into a running cluster with `drystone import`.")
	case errors.Is(err, backup.ErrLogFile):
		f = failure.New("%v", err).WithNext("Give the whole subfolder that it belongs to.")
	case errors.Is(err, storage.ErrNoData):
		f = failure.New("%s is not a backup, and has no data of a cluster", path).
			WithNext("%s", nodeconfig.NestedDataHint(path))
	case errors.As(err, &unfinished):
		return SourceError(path, UnfinishedError(path, unfinished))
	case errors.As(err, &locked):
		f = failure.New("%v", locked).WithNext("Stop that node first, or take a backup of the running " +
			"cluster with `drystone backup FILE`.")
	case errors.As(err, &file):
		f = failure.New("cannot read %s: %s", file.Path, words.File(err))
	default:
		f = failure.New("cannot read %s: %v", path, err)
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
