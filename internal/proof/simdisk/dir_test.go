package simdisk

import (
	"testing"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

func TestNamesHaveNoSeparator(t *testing.T) {
	d, err := disk.OS(t.TempDir())
	check(t, err)
	for _, dir := range []disk.Dir{d, NewMem(1).Dir()} {
		func() {
			defer func() {
				if recover() == nil {
					t.Error("../x was created")
				}
			}()
			_, _ = dir.Create("../x")
		}()
	}
}

func TestNoSync(t *testing.T) {
	m := NewMem(3)
	m.SetHook(func(op Op) error {
		if op.Kind == OpSync || op.Kind == OpDatasync {
			t.Errorf("%v", op)
		}
		return nil
	})
	d := disk.NoSync(m.Dir())
	f := create(t, d, "a")
	check(t, f.Datasync())
	f, err := d.Open("a")
	check(t, err)
	check(t, f.Datasync())
	check(t, f.Refresh())
	check(t, d.Sync())
}
