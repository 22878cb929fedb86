package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/drystone-store/drystone/raft"
)

var testOrigin = Origin{Cluster: strings.Repeat("ab", 16), Node: 2, Service: "drystone"}

func encodeFull(t testing.TB, state []byte) []byte {
	t.Helper()
	full := Full{State: bytes.NewReader(state), Header: Header{
		Origin: testOrigin, Position: Position{7, 2, time.UnixMilli(1e12)}, Created: time.UnixMilli(2e12),
	}}
	var out bytes.Buffer
	if n, err := full.WriteTo(&out); err != nil || n != int64(out.Len()) {
		t.Fatalf("wrote %d of %d bytes: %v", n, out.Len(), err)
	}
	return out.Bytes()
}

func encodeLog(first, count int) []byte {
	var out bytes.Buffer
	e := newEncoder(&out,
		Header{Kind: KindLog, Origin: testOrigin, Position: Position{Index: uint64(first)}})
	for i := range count {
		e.entry(&Entry{
			Entry: raft.Entry{Index: raft.Index(first + i), Term: 2, Data: []byte("data")},
			Time:  time.UnixMilli(1e12), Skipped: []uint32{0, 300},
		})
	}
	return out.Bytes()
}

// decodeFile reads a file of either kind to its end.
func decodeFile(file []byte) error {
	d, err := newDecoder(bytes.NewReader(file), "file")
	switch {
	case err != nil:
		return err
	case d.Kind == KindFull:
		return d.verifyState()
	}
	return d.readEntries(func(*Entry) bool { return true })
}

func TestFullRoundTrip(t *testing.T) {
	for _, size := range []int{0, 1, chunkBytes, 3*chunkBytes + 5} {
		state := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(state)
		s, err := OpenStream(iotest.HalfReader(bytes.NewReader(encodeFull(t, state))), "file", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := restoreState(t, s, Before{}); got != string(state) || s.Origin != testOrigin {
			t.Errorf("%d bytes came back as %d, from %+v", size, len(got), s.Origin)
		}
	}
}

func TestDamageIsRefusedWithItsPlace(t *testing.T) {
	full, log := encodeFull(t, []byte("some state")), encodeLog(8, 3)
	check := func(what string, file []byte, at int, cut bool) {
		t.Helper()
		d, ok := errors.AsType[*DamageError](decodeFile(file))
		if !ok || d.File != "file" || d.Cut != cut || int(d.Offset) > at || int(d.Offset) < at-300 {
			t.Fatalf("%s at %d: %v", what, at, d)
		}
	}
	for at := range full {
		check("cut", full[:at], at, true)
	}
	for _, file := range [][]byte{full, log} {
		for bit := range 8 * len(file) {
			flipped := bytes.Clone(file)
			flipped[bit/8] ^= 1 << (bit % 8)
			check("flipped bit", flipped, bit/8, false)
		}
	}
	check("trailing byte", append(bytes.Clone(full), 0), len(full), false)
	check("zeros after a log", append(bytes.Clone(log), make([]byte, 99)...), len(log), true)

	// Equal chunks have equal checksums, so only the chain shows that one is missing.
	long := encodeFull(t, make([]byte, 3*chunkBytes))
	const record = prefixBytes + chunkBytes
	at := len(long) - prefixBytes - 2*record
	check("missing record", append(long[:at:at], long[at+record:]...), at, false)
}

type failingState struct{}

func (failingState) WriteTo(w io.Writer) (int64, error) {
	n, _ := w.Write(make([]byte, 2*chunkBytes))
	return int64(n), io.ErrNoProgress
}

func TestFailedStateLeavesNoValidBackup(t *testing.T) {
	var out bytes.Buffer
	_, err := (&Full{State: failingState{}}).WriteTo(&out)
	if !errors.Is(err, io.ErrNoProgress) || decodeFile(out.Bytes()) == nil {
		t.Fatalf("%d bytes pass as a backup after %v", out.Len(), err)
	}
}

func TestNewerFormatIsNotDamage(t *testing.T) {
	var out bytes.Buffer
	e := &encoder{to: &out}
	e.write([]byte(magic))
	e.record(recordHeader, fmt.Appendf(nil, `{"version":%d,"kind":7}`, formatVersion+1))
	if err := decodeFile(out.Bytes()); !errors.Is(err, ErrNewerFormat) {
		t.Fatal(err)
	}
}

func TestAnnouncedBytesAreNotAllocated(t *testing.T) {
	var out bytes.Buffer
	e := newEncoder(&out, Header{Kind: KindFull})
	e.record(recordState, make([]byte, 32<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := decodeFile(out.Bytes()[:1000])
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > 1<<20 {
		t.Fatalf("allocated %d bytes, and returned %v", allocated, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encodeFull(f, []byte("state")), uint32(recordState))
	f.Add(encodeLog(1, 2), uint32(recordEntry))
	f.Add([]byte(`{"version":1,"kind":"log","index":1}`), uint32(recordHeader))
	f.Fuzz(func(t *testing.T, input []byte, kind uint32) {
		// The input is tried as a file, and as a payload behind valid checksums.
		var first, second bytes.Buffer
		e := &encoder{to: &first}
		e.write([]byte(magic))
		e.record(kind, input)
		newEncoder(&second, Header{Kind: KindLog, Position: Position{Index: 1}}).record(kind, input)
		for _, file := range [][]byte{input, first.Bytes(), second.Bytes()} {
			err := decodeFile(file)
			d, damaged := errors.AsType[*DamageError](err)
			if damaged && d.Offset > int64(len(file)) ||
				!damaged && err != nil && !errors.Is(err, ErrNewerFormat) {
				t.Fatalf("a file of %d bytes: %v", len(file), err)
			}
		}
	})
}
