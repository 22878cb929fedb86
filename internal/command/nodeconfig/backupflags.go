package nodeconfig

import (
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// backupFlags are the flags of serve for the continuous backup.
type backupFlags struct{ backup.Options }

func (f *backupFlags) register(fs *pflag.FlagSet) {
	fs.StringVar(&f.Folder, "backup-to", "", "back up continuously into a subfolder of this folder")
	fs.DurationVar(&f.Every, "backup-every", 24*time.Hour,
		"interval between the full backups of --backup-to")
	fs.DurationVar(&f.Keep, "backup-keep", 7*24*time.Hour,
		"keep enough backups in --backup-to to restore any moment up to this long ago")
	ZeroMeansDefault(fs, "backup-to")
	RefuseEmpty(fs, "backup-to")
}

func (f *backupFlags) check() error {
	if f.Every <= 0 {
		return failure.Usage("--backup-every %v is too short: it must be positive, such as 24h", f.Every)
	}
	if f.Keep <= 0 {
		return failure.Usage("--backup-keep %v is too short: it must be positive, such as 168h", f.Keep)
	}
	return nil
}

// options returns the backup options. It makes the folder's path absolute, because a service may
// change its working directory.
func (f *backupFlags) options() backup.Options {
	o := f.Options
	if absolute, err := filepath.Abs(o.Folder); o.Folder != "" && err == nil {
		o.Folder = absolute
	}
	return o
}
