package auth

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/input"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
)

// ReloadEvery is how often to call Reload. At that rate, Reload accepts a change after at most two
// intervals.
const ReloadEvery = 250 * time.Millisecond

// MaxFileBytes is the limit of a file of tokens, certificates or keys, in case a path names the
// wrong file, such as a log. It allows more than 100,000 tokens, and parsing it fits a small node.
const MaxFileBytes = 16 << 20

// Source describes files that together give one value, such as a certificate and its key.
type Source[T any] struct {
	Paths []string
	// Read reads one of the files. If it is nil, ReadFile is used.
	Read func(path string) ([]byte, error)
	// Parse gets the files' contents in the order of Paths. Its error should name the file.
	Parse func(contents [][]byte) (T, error)
	// Warnings receives a warning while the files cannot be read or parsed. Invalid is the kind of
	// that warning.
	Warnings *warning.Board
	Invalid  warning.Kind
	// Kept is the clause of that warning that names what stays in force. It may be empty.
	Kept string
}

// Reloader holds the last valid value of a Source. It compares contents and not modification
// times, so it notices renames, and the symbolic links that Kubernetes swaps.
type Reloader[T any] struct {
	source Source[T]
	value  atomic.Pointer[T]

	// Only the goroutine that calls Reload may use the following fields.
	last    reading
	pending bool  // last has not been parsed yet
	err     error // why last could not be read or parsed; nil while it is pending
}

// reading is the result of reading all files of a source once.
type reading struct {
	contents [][]byte
	failure  string
}

// Load reads and parses the files for the first time. Call Reload to follow their changes.
func Load[T any](source Source[T]) (*Reloader[T], error) {
	if source.Read == nil {
		source.Read = ReadFile
	}
	r := &Reloader[T]{source: source}
	r.last = r.read()
	if err := r.update(); err != nil {
		return nil, err
	}
	return r, nil
}

// Value returns the last valid value. It is safe for concurrent use.
func (r *Reloader[T]) Value() T { return *r.value.Load() }

// Reload reads the files, and reports whether it has accepted a change. It accepts a change only
// when two consecutive calls have read the same contents, because an editor may empty a file for a
// moment while it saves. If the files are unreadable or invalid, Reload raises a warning and keeps
// the former value.
func (r *Reloader[T]) Reload() (changed bool) {
	now := r.read()
	if now.failure != r.last.failure || !slices.EqualFunc(now.contents, r.last.contents, bytes.Equal) {
		r.last, r.pending = now, true
		r.err = nil
		return false
	}
	if !r.pending {
		return false
	}
	r.pending = false
	r.err = r.update()
	subject := strings.Join(r.source.Paths, " ")
	if r.err != nil {
		kept := cmp.Or(r.source.Kept, "The former content stays in force")
		r.source.Warnings.Set(r.source.Invalid, subject, fmt.Sprintf("%v. %s until the file is fixed, "+
			"but this node cannot restart with it", r.err, kept))
		return false
	}
	r.source.Warnings.Clear(r.source.Invalid, subject)
	return true
}

// IsCurrent reports whether Value reflects the contents that the last Reload read. It returns false
// if those contents are invalid, or have not been parsed yet.
func (r *Reloader[T]) IsCurrent() bool { return !r.pending && r.err == nil }

// Err returns the error of reading or parsing the contents that the last Reload read. It returns
// nil if those contents are valid, or have not been parsed yet.
func (r *Reloader[T]) Err() error { return r.err }

func (r *Reloader[T]) read() (result reading) {
	for _, path := range r.source.Paths {
		content, err := r.source.Read(path)
		if err != nil {
			return reading{failure: err.Error()}
		}
		result.contents = append(result.contents, content)
	}
	return result
}

// update parses the last reading and stores the result as the current value. If reading or parsing
// has failed, it returns the error and keeps the former value.
func (r *Reloader[T]) update() error {
	if r.last.failure != "" {
		return errors.New(r.last.failure)
	}
	value, err := r.source.Parse(r.last.contents)
	if err == nil {
		r.value.Store(&value)
	}
	return err
}

// ReadFile reads a regular file of limited size. Its error names the file and the cause.
func ReadFile(path string) (content []byte, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot read %s: %s", path, words.File(err))
		}
	}()
	// Refuse a pipe, because reading it would block, or return nothing at the first reload.
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, errNotRegular
	}
	return input.ReadFile(path, MaxFileBytes)
}

var errNotRegular = errors.New("it is not a regular file")
