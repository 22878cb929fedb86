package storage

import (
	"errors"
	"io"
	"math"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

type exportFunc func(io.Writer) (int64, error)

func (f exportFunc) WriteTo(w io.Writer) (int64, error) { return f(w) }

// TestExportCanceledBesideAnother: ExportedBytes bounds the log that a leader retains for a voter,
// so the canceled export for a non-voter must not lower it.
func TestExportCanceledBesideAnother(t *testing.T) {
	members := raft.Members{Voters: []raft.NodeID{1, 2}}
	s, _, err := Open(simdisk.NewMem(1).Dir(), Identity{Node: 1}, Options{InitialMembers: members})
	if err != nil {
		t.Fatal(err)
	}
	meta := raft.SnapshotMeta{LastIncludedIndex: 9, LastIncludedTerm: 3, Members: members}
	cancelExport := func() {
		canceled := exportFunc(func(io.Writer) (int64, error) { return 0, errors.New("canceled") })
		if _, err := s.Export(3, meta, canceled); err == nil {
			t.Fatal("a canceled export succeeds")
		}
	}
	o, err := s.Export(2, meta, exportFunc(func(w io.Writer) (int64, error) {
		cancelExport()
		if got := s.ExportedBytes(); got < math.MaxInt32 {
			t.Errorf("ExportedBytes is %d while an export runs", got)
		}
		n, err := io.WriteString(w, "state")
		return int64(n), err
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	cancelExport()
	if got := s.ExportedBytes(); got != o.Bytes {
		t.Errorf("ExportedBytes is %d after an export of %d bytes", got, o.Bytes)
	}
}
