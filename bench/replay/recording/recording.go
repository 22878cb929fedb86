// Package recording is the file format of a recorded Raft log. A file contains the Lua scripts of
// the job library whose load was recorded, so it must not be committed to the repository.
package recording

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Log is a snapshot of the state, and the entries that follow it.
type Log struct {
	Snapshot         []byte
	WarmUp, Measured []Entry
	Jobs             int // the number of jobs that Measured adds and completes
}

// Entry is an entry of the Raft log.
type Entry struct {
	Index, Term uint64
	Kind        statemachine.EntryKind
	Data        []byte
}

// Write saves the log to a file.
func (l *Log) Write(path string) error {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(l); err != nil {
		return err
	}
	return os.WriteFile(path, encoded.Bytes(), 0o666)
}

// Read loads the log in a file.
func Read(path string) (*Log, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var l Log
	if err := gob.NewDecoder(f).Decode(&l); err != nil || l.Jobs < 1 {
		return nil, fmt.Errorf("%s is not a recorded log; `make record` writes one", path)
	}
	return &l, nil
}
