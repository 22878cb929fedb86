package importclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
)

// Cluster is the cluster that receives an import, as the client reaches it.
type Cluster interface {
	// Send posts a request with retries and failover, and decodes the JSON of its reply.
	Send(ctx context.Context, r Request, reply any) error
	// MayBeApplied reports whether an error of Send leaves the outcome of the request unknown.
	MayBeApplied(err error) bool
	// ID returns the ID of the cluster, which is known once Send has succeeded.
	ID() string
	// Quota returns the size of the data and its quota in bytes. A quota of 0 means no limit.
	Quota(ctx context.Context) (used, quota uint64, err error)
	// LookUpName returns the state of a job's unique name. It is called concurrently.
	LookUpName(ctx context.Context, job Job) (NameState, error)
	// ExportStack writes an export of a stack in database 0 to w, with its details.
	ExportStack(ctx context.Context, w io.Writer, stack string) error
}

// Request is a batch with its parameters. Sending it again changes nothing.
type Request struct {
	Path    string
	Query   url.Values
	Body    []byte
	IsWrite bool // otherwise the cluster only checks the batch
}

// Mode selects what an import does with a name that already exists.
type Mode string

// The modes in which an existing name is not an error.
const (
	Replace      Mode = "replace"
	SkipExisting Mode = "skip-existing"
	Merge        Mode = "merge"
)

// Options are the options of Import.
type Options struct {
	Mode                           Mode
	DryRun, Restart, RelativeTimes bool
	ReceiptDir                     string
	Progress                       func(phase string, done, total uint64)
}

// Counts counts objects by what an import has done with them.
type Counts struct{ Created, Replaced, Merged, Skipped, Conflicts uint64 }

// Object identifies an object of an import.
type Object struct {
	Name     string
	Database int
}

// String returns the quoted name, with the database unless that is 0.
func (o Object) String() string {
	if o.Database == 0 {
		return fmt.Sprintf("%q", o.Name)
	}
	return fmt.Sprintf("%q in database %d", o.Name, o.Database)
}

// Result is the result of Import.
type Result struct {
	Counts
	Report
	ConflictLine    uint64
	Changed         []Object
	Expired         uint64
	Differing       uint64
	FirstDiffering  []Object
	OverQuotaBytes  uint64
	NamesTaken      uint64 // the jobs that are added or left out
	FirstNamesTaken []Job  // the first that are added
	LeftOut         uint64
	FirstLeftOut    []Job
	NamesUnchecked  uint64

	Resumed, AlreadyDone, Partial bool

	Receipt string // the path of the file in Options.ReceiptDir, or ""
}

// Error is an error of Import that concerns its input, and not a request.
type Error struct {
	Line   uint64 // from 1; 0 if it concerns no line
	Detail string
	Err    error // one of the values below, the error of the reader or of a file, or nil
}

// The values of Error.Err for a name that cannot be imported.
var (
	ErrExists    = errors.New("the name exists")
	ErrForbidden = errors.New("the name is outside the token's prefix")

	ErrAlreadyImported = errors.New("the input was imported before")
)

// Error returns the line and the cause.
func (e *Error) Error() string {
	if e.Line == 0 {
		return e.Detail
	}
	return fmt.Sprintf("line %d: %s", e.Line, e.Detail)
}

// Import writes the JSON lines of an export into the cluster. The error is an *Error, or one that a
// method of the cluster has returned.
func Import(ctx context.Context, cluster Cluster, r io.Reader, o Options) (Result, error) {
	if o.Progress == nil {
		o.Progress = func(string, uint64, uint64) {}
	}
	run := &importRun{cluster: cluster, ctx: ctx, options: o, input: &importInput{}}
	if err := run.send(checkPath, "advance", &importBatch{}); err != nil {
		return Result{}, err
	}
	run.clock = newImportClock(&run.last)
	input, err := readImport(&importReader{run: run, from: r}, importLimits{
		maxValueBytes: run.last.MaxValueBytes, prefix: run.last.TokenPrefix,
		relativeTimes: o.RelativeTimes,
	})
	if err != nil {
		return Result{}, err
	}
	defer input.close()
	run.input = input
	err = run.do()
	return run.result, err
}

func withoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}

// importReader reports the progress of reading, and stops when the context ends.
type importReader struct {
	run   *importRun
	from  io.Reader
	bytes uint64
}

func (r *importReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.bytes += uint64(n)
	r.run.options.Progress("reading", r.bytes, 0)
	if err = cmp.Or(r.run.ctx.Err(), err); err != nil && err != io.EOF {
		err = &Error{Err: err, Detail: fmt.Sprintf("cannot read the input: %v", withoutPath(err))}
	}
	return n, err
}
