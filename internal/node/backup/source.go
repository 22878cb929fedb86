package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/drystone-store/drystone/raft"
)

// SourceKind identifies the kind of file or directory from which a Source was read.
type SourceKind string

// The kinds of sources.
const (
	SourceFile      SourceKind = "file"
	SourceSubfolder SourceKind = "subfolder"
	SourceDataDir   SourceKind = "data_directory"
)

// Source is a verified backup or data directory.
type Source struct {
	Kind SourceKind
	Origin
	// Ranges are the periods within which any moment can be restored, oldest first. There is at least
	// one range, and a gap separates any two.
	Ranges []Range
	// Torn is not nil if the newest log file ends within a record. That is normal in a copy that was
	// made while the node was writing.
	Torn *DamageError

	release func()
}

// Range is a snapshot and the consecutive entries after it.
type Range struct {
	First Position `json:"first"` // the oldest state
	Last  Position `json:"last"`  // the newest state

	snapshots []snapshot // ascending; the first is at First
	runs      []run      // ascending; they may overlap
}

// snapshot is a full backup, or the snapshot in a data directory.
type snapshot struct {
	Position
	members []raft.NodeID                 // see Header.FirstMembers
	open    func() (io.ReadCloser, error) // returns the state; not used at index 0
}

// run is a sequence of consecutive entries: a log file, or the log of a data directory.
type run struct {
	first uint64
	last  Position
	// latest is the latest time of any entry. It may not be last.Time, because a wall clock can be set
	// back.
	latest time.Time
	read   func(visit func(*Entry) bool) error
}

func (r *run) add(e *Entry) {
	if r.last = e.position(); e.Time.After(r.latest) {
		r.latest = e.Time
	}
}

// Progress receives the number of bytes of each read from a source's files. It may be nil.
type Progress func(bytes int)

type countingReader struct {
	io.Reader
	progress Progress
}

func (r countingReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if r.progress != nil {
		r.progress(n)
	}
	return n, err
}

// ErrNoFull means that a subfolder has no full backup, without which its log files are useless.
var ErrNoFull = errors.New("the subfolder has no full backup")

// IsSubfolder reports whether a directory has the name or the files of a continuous backup.
func IsSubfolder(dir string) bool {
	l, err := list(dir)
	return err == nil &&
		(len(l.fulls)+len(l.logs) > 0 || subfolderName.MatchString(filepath.Base(dir)))
}

// Open verifies a full backup, a subfolder or a stopped node's data directory, and returns it as a
// Source. It changes nothing. It fails with a *DamageError, ErrNewerFormat, ErrNoFull, ErrLogFile,
// ErrExport, an error of recovery.Open or an error of the file system. The caller must call Close.
func Open(path string, progress Progress) (*Source, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir() && IsSubfolder(path):
		return openSubfolder(path, progress)
	case info.IsDir():
		return openDataDir(path, progress)
	}
	h, err := verifyFull(path, progress)
	if err != nil {
		return nil, err
	}
	return fileSource(h, func() (io.ReadCloser, error) { return openState(path, h, progress) }), nil
}

// OpenStream opens a full backup from a stream that can be read only once, such as a pipe. It reads
// only the header, so damage is reported later, when the state is read.
func OpenStream(from io.Reader, name string, progress Progress) (*Source, error) {
	d, err := newDecoder(countingReader{from, progress}, name)
	if err == nil {
		err = d.checkFull()
	}
	if err == nil && d.Index == 0 { // a restore reads no state at index 0, so verify the rest now
		err = d.verifyState()
	}
	if err != nil {
		return nil, err
	}
	return fileSource(d.Header, func() (io.ReadCloser, error) {
		return io.NopCloser(&stateReader{decoder: d}), nil
	}), nil
}

// VerifyStream verifies a full backup by reading it to its end. The returned Source only describes
// the backup, and cannot be used for a restore.
func VerifyStream(from io.Reader, name string, progress Progress) (*Source, error) {
	h, err := Verify(countingReader{from, progress}, name)
	if err != nil {
		return nil, err
	}
	return fileSource(h, nil), nil
}

func fileSource(h Header, open func() (io.ReadCloser, error)) *Source {
	s := &Source{Kind: SourceFile, Origin: h.Origin}
	s.link([]snapshot{{h.Position, h.FirstMembers, open}}, nil)
	return s
}

// Close unlocks the source if it is a data directory, so that the directory's node can start.
func (s *Source) Close() {
	if s.release != nil {
		s.release()
	}
}

// Last returns the newest state that the source can restore.
func (s *Source) Last() Position { return s.Ranges[len(s.Ranges)-1].Last }

// FullBackups returns how many snapshots the range has.
func (r *Range) FullBackups() int { return len(r.snapshots) }

// readFile opens a backup file, decodes its header, and calls read to decode the rest.
func readFile(path string, progress Progress, read func(*decoder) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	d, err := newDecoder(countingReader{f, progress}, path)
	if err != nil {
		return err
	}
	return read(d)
}

func verifyFull(path string, progress Progress) (Header, error) {
	f, err := os.Open(path)
	if err != nil {
		return Header{}, err
	}
	defer f.Close()
	return Verify(countingReader{f, progress}, path)
}

// openState returns a reader of the state in the full backup at path. h is the header that the file
// had when it was verified; openState fails if the file was replaced since.
func openState(path string, h Header, progress Progress) (io.ReadCloser, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	d, err := newDecoder(countingReader{f, progress}, path)
	if err == nil && (d.Origin != h.Origin || d.Index != h.Index) {
		err = d.damaged("it was replaced while it was being read")
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{&stateReader{decoder: d}, f}, nil
}

// openSubfolder verifies every file of a subfolder. It skips files that vanish meanwhile, because a
// running node may delete obsolete files at any time.
func openSubfolder(dir string, progress Progress) (*Source, error) {
	l, err := list(dir)
	if err != nil {
		return nil, err
	}
	s := &Source{Kind: SourceSubfolder}
	var snapshots []snapshot
	for _, f := range l.fulls {
		h, err := verifyFull(f.path, progress)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		if err := s.checkHeader(f, h); err != nil {
			return nil, err
		}
		snapshots = append(snapshots, snapshot{h.Position, h.FirstMembers,
			func() (io.ReadCloser, error) { return openState(f.path, h, progress) }})
	}
	if len(snapshots) == 0 {
		return nil, ErrNoFull
	}
	logs, err := s.scanLogs(l.logs, progress)
	if err != nil {
		return nil, err
	}
	var runs []run
	for _, log := range logs {
		if log.last.Index > 0 {
			runs = append(runs, log.run)
		}
	}
	s.link(snapshots, runs)
	return s, s.checkEnd(logs)
}

// checkHeader checks that a file's header matches its name, and that the file is from the same
// cluster as the files before it.
func (s *Source) checkHeader(f listedFile, h Header) error {
	if s.Cluster == "" {
		s.Origin = h.Origin
	}
	damage := &DamageError{File: f.path, Offset: HeaderOffset}
	switch {
	case h.Kind != f.kind || h.Index != f.index:
		damage.Detail = "its header does not match its name"
	case h.Cluster != s.Cluster:
		damage.Detail = fmt.Sprintf("it is from cluster %s, and the files before it are from cluster %s",
			h.Cluster, s.Cluster)
	default:
		return nil
	}
	return damage
}

// scannedLog is a log file that has been verified.
type scannedLog struct {
	run
	path string
	end  int64        // the offset after its last complete record
	torn *DamageError // not nil if an incomplete record follows
}

func (s *Source) scanLogs(files []listedFile, progress Progress) (logs []scannedLog, _ error) {
	for _, f := range files {
		if n := len(logs); n > 0 && logs[n-1].torn != nil {
			// Only the newest log file may end within a record, because a node completes or trims a file
			// before it begins the next.
			return nil, logs[n-1].torn
		}
		log := scannedLog{path: f.path, run: run{first: f.index}}
		log.read = func(visit func(*Entry) bool) error {
			return readFile(f.path, progress, func(d *decoder) error { return d.readEntries(visit) })
		}
		err := readFile(f.path, progress, func(d *decoder) error {
			if err := s.checkHeader(f, d.Header); err != nil {
				return err
			}
			defer func() { log.end = d.end }()
			return d.readEntries(func(e *Entry) bool { log.add(e); return true })
		})
		switch damage, ok := errors.AsType[*DamageError](err); {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case ok && damage.Cut:
			log.torn = damage
		case err != nil:
			return nil, err
		}
		logs = append(logs, log)
	}
	return logs, nil
}

// link builds s.Ranges by attaching each run of entries to the snapshot or run that it continues.
// It leaves out runs that continue nothing. A copy of a subfolder has such runs if the node deleted
// obsolete files while the copy was being made.
func (s *Source) link(snapshots []snapshot, runs []run) {
	for _, base := range snapshots {
		if n := len(s.Ranges); n == 0 || base.Index > s.Ranges[n-1].Last.Index {
			s.Ranges = append(s.Ranges, Range{First: base.Position, Last: base.Position})
		}
		r := &s.Ranges[len(s.Ranges)-1]
		r.snapshots = append(r.snapshots, base)
		for ; len(runs) > 0 && runs[0].first <= r.Last.Index+1; runs = runs[1:] {
			if runs[0].last.Index > r.Last.Index {
				r.runs, r.Last = append(r.runs, runs[0]), runs[0].last
			}
		}
	}
}

// checkEnd returns an error if entries are missing between the newest full backup and the newest
// log file. A restore would silently lose the writes after that gap. An earlier gap is harmless,
// except that the moments within it cannot be restored.
func (s *Source) checkEnd(logs []scannedLog) error {
	last := s.Last().Index
	i := slices.IndexFunc(logs, func(l scannedLog) bool { return l.first > last+1 })
	if i < 0 {
		if n := len(logs); n > 0 && max(logs[n-1].last.Index, logs[n-1].first-1) == last {
			s.Torn = logs[n-1].torn
		}
		return nil
	}
	next := logs[i]
	missing := fmt.Sprintf("entries %d to %d are missing", last+1, next.first-1)
	if i == 0 || max(logs[i-1].last.Index, logs[i-1].first-1) < last {
		return &DamageError{File: filepath.Join(filepath.Dir(next.path), formatLogName(last+1)),
			Detail: "the file is missing, so " + missing}
	}
	return &DamageError{File: logs[i-1].path, Offset: logs[i-1].end, Cut: true,
		Detail: missing + ", or they are in " + formatLogName(last+1) + ", which does not exist"}
}

// readEntries calls visit for the entries with indexes from first to last, until it returns false.
func (r *Range) readEntries(first, last uint64, visit func(*Entry) bool) error {
	next, more := first, true
	for _, run := range r.runs {
		if next > last || !more {
			break
		}
		if run.last.Index < next {
			continue
		}
		err := run.read(func(e *Entry) bool {
			if uint64(e.Index) == next {
				next, more = next+1, visit(e)
			}
			return more && next <= min(last, run.last.Index)
		})
		if err != nil {
			return err
		}
	}
	if more && next <= last {
		return fmt.Errorf("entry %d has vanished since the backup was verified", next)
	}
	return nil
}
