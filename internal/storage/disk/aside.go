package disk

import (
	"os"
	"path/filepath"
)

// AsideName is the subdirectory into which Dir.SetAside moves files.
const AsideName = "damaged"

func (d osDir) SetAside(name string) error {
	aside := d.path(AsideName)
	if err := os.Mkdir(aside, 0o700); err != nil && !os.IsExist(err) {
		return err
	}
	if err := os.Rename(d.path(name), filepath.Join(aside, name)); err != nil {
		return err
	}
	return syncDir(aside)
}

func (d osDir) ClearAside() error { return os.RemoveAll(d.path(AsideName)) }
