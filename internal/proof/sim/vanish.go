package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// takes takes files from a disk as a whole, as somebody does who needs room, or a repair of the
// file system: they are deleted, emptied or cut, or an older copy takes the place of one. What is
// gone must be noticed, so an atlas is only asked about what an older copy lacks.
func (w *world) takes(h *server, m *simdisk.Mem) (all []disk.Place, noticed bool) {
	r := &w.random
	names, _ := m.Dir().List()
	segments := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !wal.IsSegment(name)
	})
	if len(segments) == 0 {
		return nil, true // it has promised nothing yet, and may be emptied as well
	}
	chosen := []string{pick(r, names...)}
	if n := r.below(8); n == 0 {
		chosen = segments
	} else if n < 5 {
		chosen = segments[len(segments)-1:]
	}
	how := r.below(4)
	if how == 3 && w.plan.every[faultFull] > 0 {
		how = 0 // a segment that was made on a full disk doesn't say how long it was
	}
	if copied := h.disks.copy; how == 2 && len(chosen) == 1 && copied != nil {
		then := copied.Clone()
		then.Crash()
		return older(m, chosen[0], then.Content(chosen[0])), false
	}
	for _, name := range chosen {
		was, is := m.Content(name), []byte(nil)
		if len(was) == 0 {
			continue
		}
		switch how {
		case 1:
			is = []byte{}
		case 3:
			is = was[:r.below(len(was))]
		}
		m.Put(name, is)
		all = append(all, disk.Place{File: name, Length: int64(len(was))})
	}
	return all, true
}

// older gives a file the content that it had long ago, and says from where on that is another one.
func older(m *simdisk.Mem, name string, then []byte) []disk.Place {
	now, first := m.Content(name), 0
	for first < min(len(now), len(then)) && now[first] == then[first] {
		first++
	}
	if len(then) == 0 || first == len(now) {
		return nil
	}
	m.Put(name, then)
	return []disk.Place{{File: name, Offset: int64(first), Length: int64(len(now) - first)}}
}
