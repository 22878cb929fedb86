package diskstate

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// The journal shares its directory with the log.
func TestJournalRemovesOnlyItsClosedSegments(t *testing.T) {
	dir := simdisk.NewMem(1).Dir()
	if _, err := dir.Create("other"); err != nil {
		t.Fatal(err)
	}
	j, err := openJournal(dir, records{})
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(j.append(record{op: 1}.appendTo(nil), 1), j.removeUpTo(math.MaxUint64))
	if names, _ := dir.List(); err != nil || len(names) != 2 {
		t.Errorf("with an open segment, the files are %q: %v", names, err)
	}
	j.endSegment()
	err = j.removeUpTo(1)
	if names, _ := dir.List(); err != nil || !slices.Equal(names, []string{"other"}) {
		t.Errorf("with a closed segment, the files are %q: %v", names, err)
	}
}

// The disk is full at one operation of the journal. The replies that follow survive a power cut.
func TestJournalGoesOnAfterFullDisk(t *testing.T) {
	for seed := range uint64(64) {
		p, files := &program{}, simdisk.NewMem(seed)
		m := p.start(t, files.Dir(), "one")
		m.Flush()
		failing := files.Ops() + 1 + seed%8
		files.SetHook(func(op simdisk.Op) error {
			if op.N == failing {
				return syscall.ENOSPC
			}
			return nil
		})
		apply(m, 1, 30)
		files.Crash()
		apply(p.start(t, files.Dir(), "one"), 1, 31)
		if len(p.committed) != 31 || p.restores != 1 {
			t.Fatalf("seed %d: %d commands after %d restores", seed, len(p.committed), p.restores)
		}
	}
}

// A start falls back to the snapshot before the newest, if that is damaged.
func TestJournalServesTheTwoNewestSnapshots(t *testing.T) {
	p, files := &program{}, simdisk.NewMem(1)
	m := p.start(t, files.Dir(), "one")
	var references [][]byte
	for op := uint64(10); op <= 30; op += 10 {
		apply(m, op-9, op)
		references = append(references, content(t, m.Reference()))
		if err := m.Saved(op); err != nil {
			t.Fatal(err)
		}
	}
	for i, reference := range references {
		err := p.start(t, files.Dir(), "one").RestoreAt(0, bytes.NewReader(reference), true)
		if isKept := i > 0; isKept != (err == nil) {
			t.Errorf("the start from snapshot %d of 3 has returned %v", i+1, err)
		}
	}
}

// sizeless is a directory whose files cannot report their size.
type sizeless struct{ disk.Dir }

type sizelessFile struct{ disk.File }

func (d sizeless) OpenRead(name string) (disk.File, error) {
	file, err := d.Dir.OpenRead(name)
	return sizelessFile{file}, err
}

func (sizelessFile) Size() (int64, error) { return 0, errCrash }

func TestJournalOfUnknownSizeIsNotEmpty(t *testing.T) {
	files := simdisk.NewMem(1)
	apply((&program{}).start(t, files.Dir(), "one"), 1, 10)
	if _, err := openJournal(sizeless{files.Dir()}, records{}); !errors.Is(err, errCrash) {
		t.Errorf("the journal has opened with %v", err)
	}
}

func TestJournalSkipsMalformedRecords(t *testing.T) {
	for name, encoded := range map[string][]byte{
		"cut reply":        {1, 1, 5, 'x'},
		"no distance":      {1, 0, 0},
		"before the first": {1, 2, 0},
	} {
		all := records{}
		if last := all.add(encoded); last != 0 || len(all) != 0 {
			t.Errorf("%s: the records are %v", name, all)
		}
	}
}
