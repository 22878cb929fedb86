package simdisk

import (
	"bytes"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// durableFile returns a disk with a durable file, all bytes of which are equal.
func durableFile(t *testing.T, seed uint64, name string, sectors int, fill byte) (*Mem, disk.File) {
	t.Helper()
	m := NewMem(seed)
	f := create(t, m.Dir(), name)
	write(t, f, 0, string(bytes.Repeat([]byte{fill}, sectors*sectorBytes)))
	check(t, f.Datasync())
	check(t, m.Dir().Sync())
	return m, f
}

// TestGarble: the noise covers whole sectors, and only those that were written, even if with the
// same content. It does not make the file longer.
func TestGarble(t *testing.T) {
	noise, same, around := 0, 0, 0
	for seed := range uint64(300) {
		m, f := durableFile(t, seed, "a", 4, 'o')
		m.SetGarble(100)
		write(t, f, sectorBytes+100, strings.Repeat("n", sectorBytes))
		write(t, f, 0, strings.Repeat("o", sectorBytes))
		m.Crash()
		b := read(t, m.Dir(), "a")
		if len(b) != 4*sectorBytes {
			t.Fatalf("seed %d: %d bytes", seed, len(b))
		}
		for i := range 4 {
			s := b[i*sectorBytes : (i+1)*sectorBytes]
			garbled := bytes.Count(s, []byte("o"))+bytes.Count(s, []byte("n")) < sectorBytes/2
			if garbled && i == 3 {
				t.Fatalf("seed %d: sector %d is garbled", seed, i)
			}
			if garbled && i == 0 {
				same++
			} else if garbled {
				noise++
				if i == 1 && s[0] != 'o' || i == 2 && s[sectorBytes-1] != 'o' {
					around++
				}
			}
		}
	}
	if noise < 100 || same < 50 || around < 90 {
		t.Errorf("%d sectors garbled, %d of them beyond the write; %d that would not have changed",
			noise, around, same)
	}
}

// TestGarbledCut: shortening a file writes its last sector again, unless that is complete.
func TestGarbledCut(t *testing.T) {
	noise := 0
	for seed := range uint64(100) {
		for _, size := range []int{2 * sectorBytes, 2*sectorBytes - 100} {
			m, f := durableFile(t, seed, "a", 4, 'o')
			m.SetGarble(100)
			check(t, f.Truncate(int64(size)))
			m.Crash()
			b := read(t, m.Dir(), "a")
			last := b[sectorBytes:min(len(b), 2*sectorBytes)]
			garbled := bytes.Count(last, []byte("o")) < len(last)
			if garbled && size%sectorBytes == 0 || b[sectorBytes-1] != 'o' {
				t.Fatalf("seed %d: noise before the cut at %d", seed, size)
			}
			if garbled {
				noise++
			}
		}
	}
	if noise < 20 {
		t.Errorf("%d sectors garbled", noise)
	}
}

// TestWriteLost: Datasync reports success and writes nothing. Reads still return the data, from the
// page cache.
func TestWriteLost(t *testing.T) {
	whole := 0
	for seed := range uint64(100) {
		m, f := durableFile(t, seed, "a", 4, 'o')
		m.Arm(WriteLost, "b")
		m.Arm(WriteLost, "a")
		write(t, f, 0, strings.Repeat("n", 3*sectorBytes))
		check(t, f.Datasync())
		if got := read(t, m.Dir(), "a"); bytes.Count(got, []byte("n")) != 3*sectorBytes {
			t.Fatalf("seed %d: it shows at once", seed)
		}
		s := m.Struck()
		if len(s) != 1 || s[0].Fault != WriteLost || s[0].Place.File != "a" || len(m.Struck()) > 0 {
			t.Fatalf("seed %d: %v", seed, s)
		}
		m.Evict()
		got := read(t, m.Dir(), "a")
		at, n := s[0].Place.Offset, s[0].Place.Length
		if n != sectorBytes && n != 3*sectorBytes ||
			bytes.Count(got, []byte("n")) != 3*sectorBytes-int(n) ||
			bytes.Count(got[at:at+n], []byte("o")) != int(n) {
			t.Fatalf("seed %d: %v", seed, s)
		}
		if n > sectorBytes {
			whole++
		}
	}
	if whole < 20 || whole > 80 {
		t.Errorf("%d of 100 lost as a whole", whole)
	}
}

// TestWriteMisdirected: a write changes another place instead of the right one, and no file gets
// longer.
func TestWriteMisdirected(t *testing.T) {
	elsewhere := map[string]int{}
	for seed := range uint64(100) {
		m, f := durableFile(t, seed, "a", 4, 'o')
		g := create(t, m.Dir(), "b")
		write(t, g, 0, strings.Repeat("o", 3*sectorBytes))
		check(t, g.Datasync())
		check(t, m.Dir().Sync())
		m.Arm(WriteMisdirected, "")
		write(t, f, 10, strings.Repeat("n", 100))
		check(t, f.Datasync())
		m.Crash()
		s := m.Struck()[0]
		a, b := read(t, m.Dir(), "a"), read(t, m.Dir(), "b")
		if len(a) != 4*sectorBytes || len(b) != 3*sectorBytes || s.To.Offset%sectorBytes != 10 {
			t.Fatalf("seed %d: %v, %d and %d bytes", seed, s, len(a), len(b))
		}
		there := map[string][]byte{"a": a, "b": b}[s.To.File][s.To.Offset:][:s.To.Length]
		if bytes.Count(a[10:110], []byte("o")) != 100 || bytes.Count(there, []byte("n")) != 100 {
			t.Fatalf("seed %d: %v", seed, s)
		}
		elsewhere[s.To.File]++
	}
	if elsewhere["a"] < 20 || elsewhere["b"] < 20 {
		t.Errorf("%v", elsewhere)
	}
}

// TestSyncFails: after a failed sync the data can still be read, and the next sync reports success.
// After a crash the data is gone.
func TestSyncFails(t *testing.T) {
	m, f := durableFile(t, 1, "a", 1, 'o')
	m.Arm(SyncFails, "a")
	write(t, f, 0, "new")
	if err := f.Datasync(); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	check(t, f.Datasync())
	if got := read(t, m.Dir(), "a"); string(got[:3]) != "new" {
		t.Errorf("%q before the page cache is dropped", got[:3])
	}
	again := m.Clone()
	m.Evict()
	if got := read(t, m.Dir(), "a"); string(got[:3]) != "ooo" {
		t.Errorf("%q after", got[:3])
	}
	f, err := again.Dir().Open("a")
	check(t, err)
	write(t, f, 3, "kept")
	check(t, f.Refresh())
	if got := read(t, again.Dir(), "a"); string(got[:7]) != "oookept" {
		t.Errorf("%q after a refresh", got[:7])
	}
	again.Crash()
	if got := read(t, again.Dir(), "a"); string(got[:7]) != "oookept" {
		t.Errorf("%q after a refresh and a crash", got[:7])
	}
}

func TestShortWrite(t *testing.T) {
	m, f := durableFile(t, 1, "a", 1, 'o')
	m.Arm(WriteShort, "")
	n, err := f.WriteAt(bytes.Repeat([]byte{'n'}, 100), 0)
	if n >= 100 || !errors.Is(err, syscall.EIO) {
		t.Fatal(n, err)
	}
	if got := bytes.Count(read(t, m.Dir(), "a"), []byte("n")); got != n {
		t.Errorf("%d bytes written, %d said", got, n)
	}
	write(t, f, 0, "again")
}

func TestUnreadable(t *testing.T) {
	m, f := durableFile(t, 1, "a", 3, 'o')
	check(t, m.Unreadable("a", sectorBytes, sectorBytes, 1))
	b := make([]byte, 3*sectorBytes)
	if n, err := f.ReadAt(b[:sectorBytes], 0); n != sectorBytes || err != nil {
		t.Error(n, err)
	}
	if n, err := f.ReadAt(b[:sectorBytes], 2*sectorBytes); n != sectorBytes || err != nil {
		t.Error(n, err)
	}
	if n, err := f.ReadAt(b, 0); n != sectorBytes || !errors.Is(err, syscall.EIO) {
		t.Error(n, err)
	}
	if n, err := f.ReadAt(b, 0); n != len(b) || err != nil {
		t.Error("once was said:", n, err)
	}
	check(t, m.Unreadable("a", 5, 1, 0))
	m.Crash()
	f, err := m.Clone().Dir().Open("a")
	check(t, err)
	for range 3 {
		if n, err := f.ReadAt(b, 0); n != 5 || !errors.Is(err, syscall.EIO) {
			t.Error("for ever was said:", n, err)
		}
	}
	m, f = durableFile(t, 1, "a", 1, 'o')
	m.Arm(ReadFails, "")
	if n, err := f.ReadAt(b[:1], 0); n != 0 || !errors.Is(err, syscall.EIO) {
		t.Error(n, err)
	}
	if n, err := f.ReadAt(b[:1], 0); n != 1 || err != nil {
		t.Error(n, err)
	}
	if err := m.Unreadable("none", 0, 1, 0); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

func TestQuota(t *testing.T) {
	m, f := durableFile(t, 1, "a", 1, 'o')
	d := m.Dir()
	m.SetQuota(sectorBytes + 100)
	if m.Used() != sectorBytes {
		t.Fatal(m.Used())
	}
	write(t, f, 0, strings.Repeat("n", sectorBytes))
	n, err := f.WriteAt(make([]byte, 200), sectorBytes)
	if n != 100 || !errors.Is(err, syscall.ENOSPC) || !disk.IsFull(disk.Full(err)) {
		t.Fatal(n, err)
	}
	_, err = d.Create("b")
	for _, err := range []error{err, f.Truncate(5000)} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Error(err)
		}
	}
	write(t, f, 0, "overwriting needs no room")
	check(t, d.Rename("a", "c"))
	check(t, d.Rename("c", "a"))
	check(t, f.Truncate(sectorBytes))
	create(t, d, "b")
	check(t, d.Remove("a"))
	if m.Used() != 0 {
		t.Error(m.Used())
	}
	m.SetQuota(0)
	write(t, create(t, d, "c"), 0, strings.Repeat("n", 5000))
}

func TestWipeAndRestore(t *testing.T) {
	m, f := durableFile(t, 1, "a", 1, 'o')
	image := m.Clone()
	write(t, f, 0, "new")
	check(t, f.Datasync())
	create(t, m.Dir(), "b")
	check(t, m.Dir().Sync())
	m.Restore(image)
	if _, err := f.WriteAt([]byte("x"), 0); !errors.Is(err, ErrCrashed) {
		t.Error(err)
	}
	for range 2 {
		if names, err := m.Dir().List(); err != nil || len(names) != 1 {
			t.Error(names, err)
		}
		if got := read(t, m.Dir(), "a"); got[0] != 'o' {
			t.Errorf("%q", got[:3])
		}
		m.Crash()
	}
	m.Wipe()
	if names, err := m.Dir().List(); err != nil || len(names) > 0 {
		t.Error(names, err)
	}
	if got := read(t, image.Dir(), "a"); got[0] != 'o' {
		t.Error("the image changed")
	}
}

// TestDisarm: a fault for another file does not happen, and neither does one that was disarmed.
func TestDisarm(t *testing.T) {
	m, f := durableFile(t, 1, "a", 1, 'o')
	m.Arm(WriteShort, "b")
	write(t, f, 0, "whole")
	m.Arm(WriteShort, "a")
	m.Disarm()
	write(t, f, 0, "whole")
	if len(m.Struck()) > 0 {
		t.Error("it struck")
	}
}
