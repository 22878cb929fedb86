package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// usedMember returns a member's disk and its open store. The log has several segments, begins after
// a snapshot, and ends with entry 40.
func usedMember(t *testing.T) (*simdisk.Mem, *Store, Identity) {
	t.Helper()
	m := simdisk.NewMem(1)
	id, err := OpenIdentity(m.Dir(), want(1))
	must(t, err)
	id = id.Form([]PeerIdentity{{Node: 1, Incarnation: id.Incarnation}})
	must(t, SaveIdentity(m.Dir(), id))
	s, _, err := Open(m.Dir(), id, Options{SegmentBytes: 16 << 10, InitialMembers: members})
	must(t, err)
	for i := range raft.Index(20) {
		must(t, s.Write(appendOf(1, 2*i+1, 2)))
	}
	saveSnapshot(t, s, 20, 1)
	must(t, s.Release(21))
	must(t, s.Prepare())
	return m, s, id
}

func filesOf(t *testing.T, m *simdisk.Mem, is func(string) bool) []string {
	t.Helper()
	names, err := m.Dir().List()
	must(t, err)
	return slices.DeleteFunc(names, func(name string) bool { return !is(name) })
}

func flipIn(m *simdisk.Mem, name string, offset int) {
	b := bytes.Clone(m.Content(name))
	b[offset] ^= 4
	m.Put(name, b)
}

// repairableDamage has ways to damage the disk of usedMember.
var repairableDamage = map[string]func(*testing.T, *simdisk.Mem){
	"a group in the wrong sector": func(t *testing.T, m *simdisk.Mem) {
		name := filesOf(t, m, wal.IsSegment)[0]
		content := bytes.Clone(m.Content(name))
		copy(content, content[4096:2*4096])
		m.Put(name, content)
	},
	"a bit in the log": func(t *testing.T, m *simdisk.Mem) {
		flipIn(m, filesOf(t, m, wal.IsSegment)[1], 4096+60)
	},
	"a bit in the snapshot": func(t *testing.T, m *simdisk.Mem) {
		name := filesOf(t, m, snapshot.IsFile)[0]
		flipIn(m, name, len(m.Content(name))-1)
	},
	"an empty mark": func(_ *testing.T, m *simdisk.Mem) { m.Put(wal.MarkName, []byte{}) },
	"no mark":       func(_ *testing.T, m *simdisk.Mem) { m.Put(wal.MarkName, nil) },
	"no snapshot": func(t *testing.T, m *simdisk.Mem) {
		m.Put(filesOf(t, m, snapshot.IsFile)[0], nil)
	},
	"no log": func(t *testing.T, m *simdisk.Mem) {
		for _, name := range filesOf(t, m, wal.IsSegment) {
			m.Put(name, nil)
		}
	},
}

func TestPrecheckChangesNothing(t *testing.T) {
	for name, damage := range repairableDamage {
		m, _, id := usedMember(t)
		m.Kill()
		damage(t, m)
		m.SetHook(func(op simdisk.Op) error {
			if op.Kind.Changes() && op.Kind != simdisk.OpDatasync {
				t.Errorf("%s: %v", name, op)
			}
			return nil
		})
		s, err := Start(m.Dir(), want(1), true)
		must(t, err)
		f, err := Precheck(m.Dir())
		if err != nil || f.Damage == nil || !s.Unchecked || s.Identity.Boot != id.Boot {
			t.Errorf("%s: %+v, %+v, %v", name, s, f, err)
		}
	}
}

// TestPrecheckOtherFailures: a repair is no answer to these.
func TestPrecheckOtherFailures(t *testing.T) {
	for name, spoil := range map[string]func(*simdisk.Mem){
		"a damaged identity": func(m *simdisk.Mem) { flipIn(m, identityName, 20) },
		"an I/O error": func(m *simdisk.Mem) {
			must(t, m.Unreadable(filesOf(t, m, wal.IsSegment)[0], 4096, 1, 0))
		},
		"no permission": func(m *simdisk.Mem) {
			m.SetHook(func(op simdisk.Op) error {
				if snapshot.IsFile(op.Name) {
					return syscall.EACCES
				}
				return nil
			})
		},
		"a newer snapshot format": func(m *simdisk.Mem) {
			name := filesOf(t, m, snapshot.IsFile)[0]
			m.Put(name, withNextVersion(m.Content(name)))
		},
	} {
		m, _, _ := usedMember(t)
		m.Kill()
		spoil(m)
		if f, err := Precheck(m.Dir()); err == nil {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

// withNextVersion returns a snapshot file with a higher format version and a valid header checksum.
func withNextVersion(file []byte) []byte {
	b := bytes.Clone(file)
	b[4]++
	length := int(b[8]) | int(b[9])<<8
	sum := checksum(slices.Concat(b[:12], b[16:16+length]))
	copy(b[12:], []byte{byte(sum), byte(sum >> 8), byte(sum >> 16), byte(sum >> 24)})
	return b
}

// TestRepairSurvivesCrashes: after a crash at any operation, the next start finds either the
// damaged member, or an empty directory that must join. The damaged files are kept in both cases.
func TestRepairSurvivesCrashes(t *testing.T) {
	base, _, id := usedMember(t)
	base.Crash()
	repairableDamage["a bit in the log"](t, base)
	kept := filesOf(t, base, func(name string) bool { return !strings.HasPrefix(name, "spare") })
	record := Repair{Cluster: id.Cluster, Damaged: id.Incarnation, Addresses: []string{"a"}}
	fresh := Identity{Node: 1, Engine: id.Engine, Incarnation: hex32("f")}
	for at, done := 1, false; !done; at++ {
		for _, power := range []bool{false, true} {
			m, changes := base.Clone(), 0
			m.SetHook(func(op simdisk.Op) error {
				if changes++; changes != at {
					return nil
				} else if power {
					return simdisk.ErrCrashed
				}
				return syscall.EIO
			})
			_, err := BeginRepair(m.Dir(), record, fresh)
			done = changes < at
			m.SetHook(nil)
			m.Kill()
			what := fmt.Sprintf("operation %d (%v)", at, err)
			s, err := Start(m.Dir(), fresh, true)
			must(t, err)
			if s.Unchecked {
				if f, err := Precheck(m.Dir()); f.Damage == nil {
					t.Fatalf("%s: the old directory passes for intact: %v", what, err)
				}
				s, err = BeginRepair(m.Dir(), record, fresh)
				must(t, err)
			}
			if s.Repair == nil || s.Identity.Cluster != "" || s.Identity.Incarnation == id.Incarnation ||
				len(filesOf(t, m, wal.IsSegment)) > 0 || !slices.Equal(m.Aside(), kept) {
				t.Fatalf("%s: %+v, aside %v, want %v", what, s, m.Aside(), kept)
			}
		}
	}
}

func TestRepairKeepsOnlyWhatFits(t *testing.T) {
	for _, full := range []bool{false, true} {
		m, _, id := usedMember(t)
		m.Put("earlier", []byte("x"))
		must(t, m.Dir().SetAside("earlier"))
		if full {
			m.SetQuota(m.Used())
		}
		s, err := BeginRepair(m.Dir(), Repair{Cluster: id.Cluster, Damaged: id.Incarnation},
			Identity{Node: 1, Incarnation: hex32("f")})
		must(t, err)
		aside := m.Aside()
		if s.Repair.Keep == full || (len(aside) == 0) != full || slices.Contains(aside, "earlier") {
			t.Errorf("full: %v; %+v, aside %v", full, s.Repair, aside)
		}
	}
}

// TestScrubAndRewrite: an open store finds each kind of damage, and can replace the files.
func TestScrubAndRewrite(t *testing.T) {
	for name, damage := range repairableDamage {
		m, s, id := usedMember(t)
		must(t, s.Scrub(m.Dir()))
		damage(t, m)
		if err := s.Scrub(m.Dir()); !errors.As(err, new(*DamageError)) {
			t.Errorf("%s: %v", name, err)
		}
		last, err := s.Seal()
		must(t, err)
		must(t, s.Write(appendOf(2, last+1, 1)))
		saveSnapshot(t, s, last, 1)
		must(t, s.DropOld())
		must(t, s.Scrub(m.Dir()))
		m.Crash()
		_, r, err := Open(m.Dir(), id, Options{InitialMembers: members, Salt: 2})
		must(t, err)
		must(t, checkContent(r))
		if r.Raft.Hard.CurrentTerm != 2 || len(r.Raft.Entries) != 1 || r.Raft.Entries[0].Index != 41 {
			t.Errorf("%s: %+v", name, r.Raft)
		}
	}
}

func FuzzDecodeRepair(f *testing.F) {
	b, _ := seal(Repair{Cluster: "c", Damaged: "d", Addresses: []string{"a:1"}, Attempt: 1})
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeRepair(b); err == nil && (r.Cluster == "" || r.Damaged == "") {
			t.Errorf("accepted %+v", r)
		}
	})
}
