package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// One damaged file makes restore refuse a whole subfolder, so a node reads its files back: after a
// start, when a file is new or has changed, and periodically. If the newest full backup and the log
// files after it do not restore the latest state, the node writes a new full backup. Only then does
// it set damaged files aside. If it set them aside first, a restore in between would succeed with
// old data.

const (
	// scrubInterval is the time between two checks of the files' sizes and modification times.
	scrubInterval = 2 * time.Second
	// Unchanged files are read again at an average of scrubAverageRate, and at least once a day.
	scrubAverageRate = 64 << 10 // bytes per second
	maxScrubPeriod   = 24 * time.Hour
	scrubRate        = 32 << 20 // bytes per second, while a file is read
)

// scrubbed is the result of reading a file.
type scrubbed struct {
	info fs.FileInfo // the file's metadata just before the read
	at   time.Time
	last uint64 // the last readable index in the file
	err  error
}

// scrubber verifies the files of a subfolder. One goroutine owns it.
type scrubber struct {
	*Continuous
	files map[string]scrubbed // by path
	// newestLog is the path of the newest log file, which may grow, and may end within a record.
	newestLog string
	period    time.Duration // how often an unchanged file is read again
}

func (c *Continuous) scrub(ctx context.Context) {
	s := &scrubber{Continuous: c, files: map[string]scrubbed{}}
	for ; ctx.Err() == nil; ctxtime.Sleep(ctx, scrubInterval) {
		written := c.written.Load()
		// Ignore an error here, because the appending goroutine lists the subfolder too, and reports it.
		if l, err := list(c.dir); err == nil {
			s.checkFiles(ctx, l, written)
		}
	}
}

// checkFiles verifies the files in l, and updates the warning. written is the last index that the
// files are expected to hold.
func (s *scrubber) checkFiles(ctx context.Context, l listing, written uint64) {
	all, current := slices.Concat(l.fulls, l.logs), l.current()
	s.plan(l, all)
	problem := s.checkChain(ctx, current, written)
	if ctx.Err() != nil {
		return
	}
	if problem != nil {
		s.unusableFull.Store(&current[0].path)
		s.warn("cannot restore the latest writes: %s. The node writes a new full backup",
			formatFileError(problem))
		return
	}
	s.unusableFull.Store(nil)
	for _, f := range all {
		if slices.Contains(current, f) {
			continue
		}
		_, err := s.verify(ctx, f)
		if damage, ok := errors.AsType[*DamageError](err); ok && len(current) > 0 {
			var aside string
			if aside, err = setAside(damage); err == nil {
				l.damaged = append(l.damaged, aside)
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			problem = err
		}
	}
	switch {
	case ctx.Err() != nil:
	case problem != nil:
		s.warn("has a file that makes a restore fail: %s. Fix that, or move the file out of the "+
			"subfolder", formatFileError(problem))
	case len(l.damaged) > 0:
		s.warn("had damage, and the node has set aside %s, such as %s. The latest writes can be "+
			"restored, but some earlier moments may be lost. Check the disk, and then move those files "+
			"out of the subfolder", words.Plural(len(l.damaged), "file"), filepath.Base(l.damaged[0]))
	default:
		s.config.Warnings.Clear(warning.BackupDamaged, "")
	}
}

func (s *scrubber) warn(format string, args ...any) {
	s.config.Warnings.Set(warning.BackupDamaged, "",
		"the continuous backup in "+s.dir+" "+fmt.Sprintf(format, args...))
}

func formatFileError(err error) string {
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return file.Path + ": " + words.File(err)
	}
	return err.Error()
}

// plan forgets the files that are gone, and sets newestLog and period.
func (s *scrubber) plan(l listing, all []listedFile) {
	present, bytes := map[string]bool{}, int64(0)
	for _, f := range all {
		if known, ok := s.files[f.path]; ok {
			present[f.path], bytes = true, bytes+known.info.Size()
		}
	}
	maps.DeleteFunc(s.files, func(path string, _ scrubbed) bool { return !present[path] })
	s.period = min(time.Duration(bytes/scrubAverageRate)*time.Second, maxScrubPeriod)
	if s.newestLog = ""; len(l.logs) > 0 {
		s.newestLog = l.logs[len(l.logs)-1].path
	}
}

// checkChain verifies files, which are a full backup and the log files after it. It returns an
// error if one is damaged, or if an entry up to the index written is missing. It does not report a
// missing full backup, because the appending goroutine detects that.
func (s *scrubber) checkChain(ctx context.Context, files []listedFile, written uint64) (err error) {
	var last uint64
	for i, f := range files {
		if i > 0 && f.index > last+1 {
			return fmt.Errorf("entries %d to %d are missing", last+1, f.index-1)
		}
		if last, err = s.verify(ctx, f); errors.Is(err, fs.ErrNotExist) {
			return nil // the file was deleted after the listing was made
		} else if err != nil {
			return err
		}
	}
	if len(files) > 0 && last < written {
		return fmt.Errorf("entries %d to %d are missing", last+1, written)
	}
	return nil
}

// verify checks a file, and returns the last index in it. It reuses a recent result if the file is
// unchanged. The newest log file grows all the time, so if it was intact at a recent read and has
// grown since, verify does not read it again. It then returns math.MaxUint64, which passes any
// check for missing entries.
func (s *scrubber) verify(ctx context.Context, f listedFile) (last uint64, err error) {
	info, err := os.Stat(f.path)
	if err != nil {
		return 0, err
	}
	result, known := s.files[f.path]
	isRecent := known && time.Since(result.at) < s.period && os.SameFile(info, result.info)
	damage, isDamaged := errors.AsType[*DamageError](result.err)
	isSound := result.err == nil || isDamaged && damage.Cut && f.path == s.newestLog
	switch {
	case isRecent && isSound && f.path == s.newestLog && info.Size() > result.info.Size():
		return math.MaxUint64, nil
	case !isRecent || result.err != nil && !isDamaged || info.Size() != result.info.Size() ||
		!info.ModTime().Equal(result.info.ModTime()):
		result = scrubbed{info: info, at: time.Now()}
		result.last, result.err = s.read(ctx, f)
		s.files[f.path] = result
	}
	damage, isDamaged = errors.AsType[*DamageError](result.err)
	if isDamaged && damage.Cut && f.path == s.newestLog {
		return result.last, nil
	}
	return result.last, result.err
}

// read verifies a file as a restore does, and returns the last index in it that can be read.
func (s *scrubber) read(ctx context.Context, f listedFile) (last uint64, err error) {
	file, err := os.Open(f.path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	disk.Uncache(file) // to read from the disk, and not from the page cache
	defer disk.Uncache(file)
	d, err := newDecoder(&pacedReader{ctx: ctx, from: file}, f.path)
	if err != nil {
		return 0, err
	}
	if err := (&Source{Origin: s.origin}).checkHeader(f, d.Header); err != nil {
		return 0, err
	}
	if f.kind == KindFull {
		return f.index, d.verifyState()
	}
	last = f.index - 1
	err = d.readEntries(func(*Entry) bool { last++; return true })
	return last, err
}

// pacedReader limits reads to scrubRate bytes per second, and fails them once its context ends.
type pacedReader struct {
	ctx    context.Context
	from   io.Reader
	unpaid int // the bytes read since the last pause
}

func (r *pacedReader) Read(b []byte) (int, error) {
	if r.unpaid >= 1<<20 {
		ctxtime.Sleep(r.ctx, time.Duration(r.unpaid)*time.Second/scrubRate)
		r.unpaid = 0
	}
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := r.from.Read(b)
	r.unpaid += n
	return n, err
}

// setAside keeps a damaged file under a name that a restore ignores, and returns that path. A log
// file with an intact header is copied to that path, and the original is truncated at the damage,
// so that its earlier entries stay in use.
func setAside(damage *DamageError) (aside string, err error) {
	aside = fmt.Sprintf("%s.%d%s", damage.File, damage.Offset, damagedSuffix)
	if !logName.MatchString(filepath.Base(damage.File)) || damage.Offset <= HeaderOffset {
		return aside, os.Rename(damage.File, aside)
	}
	original, err := os.OpenFile(damage.File, os.O_RDWR, 0)
	if err != nil {
		return "", err
	}
	defer original.Close()
	duplicate, err := Create(aside)
	if err != nil {
		return "", err
	}
	defer duplicate.Close()
	if _, err = io.Copy(duplicate, original); err == nil {
		err = duplicate.Commit()
	}
	if err == nil {
		err = original.Truncate(damage.Offset)
	}
	if err == nil {
		err = original.Sync()
	}
	return aside, err
}
