// Package input reads a file or stream whole, up to a limit. A path may name the wrong file, such
// as a backup, a log or /dev/zero, and reading all of that would exhaust the memory.
//
// docs/reference/limits.md lists the limit of each file.
package input

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
)

// TooLargeError means that an input exceeds its limit.
type TooLargeError struct {
	Limit int64
	Size  int64 // 0 if the input is a stream, whose size is unknown
}

// Error returns the limit, in a clause that follows the input's name.
func (e *TooLargeError) Error() string {
	return fmt.Sprint("it is larger than ", strings.Replace(words.Size(uint64(e.Limit)), ".0", "", 1))
}

// Read returns the rest of r, or a *TooLargeError if that has more than limit bytes. It refuses a
// regular file by its size, and reads at most limit+1 bytes of any other input.
func Read(r io.Reader, limit int64) ([]byte, error) {
	return ReadWithLazyLimit(r, 0, func() int64 { return limit })
}

// ReadWithLazyLimit is like Read, for a limit that is costly to find out. It accepts an input of at
// most small bytes without calling findLimit.
func ReadWithLazyLimit(r io.Reader, small int64, findLimit func() int64) ([]byte, error) {
	size := remainingBytes(r)
	if size <= small {
		start, err := io.ReadAll(io.LimitReader(r, small+1))
		if err != nil || int64(len(start)) <= small {
			return start, err
		}
		r = io.MultiReader(bytes.NewReader(start), r)
	}
	limit := findLimit()
	if size > limit {
		return nil, &TooLargeError{Limit: limit, Size: size}
	}
	content, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(content)) > limit {
		return nil, &TooLargeError{Limit: limit}
	}
	return content, err
}

// ReadFile is like Read for the file at path, which may be a pipe. Its error is an *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := Read(f, limit)
	if _, isTooLarge := err.(*TooLargeError); isTooLarge {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return content, err
}

// remainingBytes returns how much of r is unread if it is a regular file, and otherwise 0.
func remainingBytes(r io.Reader) int64 {
	f, isFile := r.(*os.File)
	if !isFile {
		return 0
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	offset, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0
	}
	return info.Size() - offset
}
