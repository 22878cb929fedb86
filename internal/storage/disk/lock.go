package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// LockName is the file that a running node locks. It contains the process id, which is only used in
// a message. The kernel releases the lock when the process ends.
const LockName = "LOCK"

// LockedError says that another process holds the directory.
type LockedError struct {
	Path string // the directory
	PID  int    // the holder's process id; 0: not known
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return fmt.Sprintf("data directory %s is in use by another process", e.Path)
	}
	return fmt.Sprintf("data directory %s is in use by process %d", e.Path, e.PID)
}

// Lock locks the directory at path, which must exist, for this process. If another process has it,
// it returns a *LockedError at once. The lock ends with unlock, or with the process.
func Lock(path string) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(path, LockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock data directory: %w", err)
	}
	if err := Flock(f, syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, &LockedError{Path: path, PID: readPID(f)}
		}
		return nil, fmt.Errorf("lock data directory %s: %w", path, err)
	}
	pid := strconv.Itoa(os.Getpid()) + "\n"
	// Only for the message above: a full disk must not keep a node from starting.
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(pid), 0)
	}
	// The file stays: removing it would let two processes lock two files of the same name.
	return func() { f.Close() }, nil
}

func readPID(f *os.File) int {
	b, err := io.ReadAll(io.NewSectionReader(f, 0, 32))
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		return 0
	}
	return pid
}
