package simdisk

import (
	"maps"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// A Mem stores the files that were set aside among its other files, under names with this prefix.
// List omits those names.
const asidePrefix = disk.AsideName + "/"

func isAside(name string) bool { return strings.HasPrefix(name, asidePrefix) }

func (d *memDir) SetAside(name string) error {
	op := Op{Kind: OpRename, Name: name, NewName: asidePrefix + name}
	return d.change(op, d.mustExist(name), nil)
}

func (d *memDir) ClearAside() error {
	for _, name := range d.m.Aside() {
		if err := d.Remove(asidePrefix + name); err != nil {
			return err
		}
	}
	return nil
}

// Aside returns the names of the files that were set aside, ascending.
func (m *Mem) Aside() (names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(m.now)) {
		if isAside(name) {
			names = append(names, strings.TrimPrefix(name, asidePrefix))
		}
	}
	return names
}
