package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A subfolder holds full backups and log files. Continuous keeps three rules, so that a copy of the
// subfolder can be restored, whenever it was made:
//
//   - A file appears only when it can be used: a full backup when it is complete, and a log file
//     when the full backup and the log files that lead up to it are there.
//   - Only the newest log file grows. The others do not change.
//   - A new log file begins after each full backup, so retention deletes whole files.
//
// Full backups are named full-INDEX-CREATED.backup, and log files log-INDEX.backup. INDEX has 20
// decimal digits. A reader of the subfolder ignores files with other names, such as *.damaged. It
// detects damage by these rules:
//
//   - A file is damaged if it has a wrong checksum, or if it is a full backup without an end
//     record.
//   - The newest log file may end in the middle of a record, or with zeros, and the reader then
//     uses the file's complete records. An older log file that ends in this way is damaged.
//   - If entries are missing between the newest full backup and a later log file, the continuous
//     backup is damaged. Entries that are missing before the newest full backup are only a gap in
//     the moments that can be restored.

const (
	createdFormat = "20060102T150405.000Z"
	damagedSuffix = ".damaged" // ends the name of a file that setAside has kept
)

var (
	subfolderName = regexp.MustCompile(`^[0-9a-f]{32}-[0-9]+$`)
	fullName      = regexp.MustCompile(`^full-([0-9]{20})-([0-9T.]+Z)\.backup$`)
	logName       = regexp.MustCompile(`^log-([0-9]{20})\.backup$`)
)

func formatFullName(index uint64, created time.Time) string {
	return fmt.Sprintf("full-%020d-%s.backup", index, created.UTC().Format(createdFormat))
}

func formatLogName(first uint64) string { return fmt.Sprintf("log-%020d.backup", first) }

// listedFile holds the facts that a file's name encodes.
type listedFile struct {
	path    string
	kind    string    // KindFull or KindLog
	index   uint64    // equals Header.Index of the file
	created time.Time // set only for a full backup
}

// listing holds the files of a subfolder, each kind in ascending order. It omits files with unknown
// names.
type listing struct {
	fulls, logs    []listedFile
	temps, damaged []string // paths
}

func list(dir string) (l listing, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		f := listedFile{path: filepath.Join(dir, e.Name()), kind: KindLog}
		var badIndex, badTime error
		if m := fullName.FindStringSubmatch(e.Name()); m != nil {
			f.kind = KindFull
			f.index, badIndex = strconv.ParseUint(m[1], 10, 64)
			if f.created, badTime = time.Parse(createdFormat, m[2]); badIndex == nil && badTime == nil {
				l.fulls = append(l.fulls, f)
			}
		} else if m := logName.FindStringSubmatch(e.Name()); m != nil {
			if f.index, badIndex = strconv.ParseUint(m[1], 10, 64); badIndex == nil && f.index > 0 {
				l.logs = append(l.logs, f)
			}
		} else if tempName.MatchString(e.Name()) {
			l.temps = append(l.temps, f.path)
		} else if strings.HasSuffix(e.Name(), damagedSuffix) {
			l.damaged = append(l.damaged, f.path)
		}
	}
	return l, err
}

// current returns the files that restore the latest state: the newest full backup, and the log
// files after it.
func (l *listing) current() (files []listedFile) {
	if len(l.fulls) == 0 {
		return nil
	}
	files = append(files, l.fulls[len(l.fulls)-1])
	for _, f := range l.logs {
		if f.index > files[0].index {
			files = append(files, f)
		}
	}
	return files
}

// obsolete returns the paths of the files that are not needed to restore any moment from horizon
// on. These are the files before the newest full backup that existed at horizon.
func (l *listing) obsolete(horizon time.Time) (paths []string) {
	base := len(l.fulls) - 1
	for base >= 0 && l.fulls[base].created.After(horizon) {
		base--
	}
	if base < 0 {
		return nil
	}
	for _, f := range l.fulls[:base] {
		paths = append(paths, f.path)
	}
	for _, f := range l.logs {
		if f.index <= l.fulls[base].index {
			paths = append(paths, f.path)
		}
	}
	return paths
}

func removeAll(paths []string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
