package storage

import (
	"errors"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestCheckSaysWhatAStartSays: whatever was done to a directory, Check reports the same as a start,
// and changes nothing.
func TestCheckSaysWhatAStartSays(t *testing.T) {
	slow.Long(t)
	seen, redundant := map[wal.Class]int{}, 0
	for seed := range uint64(400) {
		l := newLife(seed)
		must(t, l.run(30))
		l.mem.Crash()
		names, err := l.mem.Dir().List()
		must(t, err)
		name := names[l.IntN(len(names))]
		switch l.IntN(4) {
		case 0:
			must(t, l.mem.Dir().Remove(name))
		case 1:
			must(t, cut(l.mem, name, int64(l.IntN(3))))
		default:
			_ = l.mem.Flip(name, int64(l.IntN(4)*4096+l.IntN(300)), 4) // fails beyond the file's end
		}
		l.mem.SetHook(func(op simdisk.Op) error {
			if op.Kind.Changes() {
				t.Errorf("seed %d: Check does %v", seed, op)
			}
			return nil
		})
		bad := 0
		r, err := Check(l.mem.Dir(), func(r wal.Record) {
			if !r.OK {
				bad++
			}
		})
		must(t, err)
		l.mem.SetHook(nil)
		var damage *disk.DamageError
		id, err := openMember(l.mem.Dir())
		if err == nil {
			_, _, err = Open(l.mem.Dir(), id, Options{SegmentBytes: 16 << 10, Salt: 99})
		}
		refused := errors.As(err, &damage)
		if err != nil && !refused {
			t.Fatal(err)
		}
		if refused != (r.Verdict.Class == wal.Corrupt && !r.Redundant) ||
			refused && (damage.File != r.Verdict.File || damage.Offset != r.Verdict.Offset || bad == 0) {
			t.Errorf("seed %d, %s: Check says %+v, a start %v", seed, name, r.Verdict, err)
		}
		for _, s := range r.Snapshots {
			if s.Damage != nil && r.Verdict.Class != wal.Corrupt {
				t.Errorf("seed %d: %v, and Check says %+v", seed, s.Damage, r.Verdict)
			}
		}
		if seen[r.Verdict.Class]++; r.Redundant {
			redundant++
		}
	}
	if seen[wal.Clean] < 20 || seen[wal.TornTail] < 3 || seen[wal.Corrupt] < 20 || redundant < 3 {
		t.Errorf("one of them hardly shows: %v, %d redundant", seen, redundant)
	}
}
