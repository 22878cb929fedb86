package dev

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
)

// notRunningError returns the error for a directory without a supervisor. It only names the
// clusters that run elsewhere, because a kill must not reach a cluster that the user did not mean.
func (p Program) notRunningError(dir string) error {
	f := failure.New("no dev cluster is running in %s", dir)
	var flags []string
	for _, other := range runningDirs() {
		if other != dir {
			flags = append(flags, "--dir "+words.Shell(other))
		}
	}
	switch len(flags) {
	case 0:
		return f.WithNext("Start one with `drystone dev%s`, or give the --dir of a cluster that is "+
			"running.", p.dirFlag(dir))
	case 1:
		return f.WithNext("One is running in another directory. To control it, use %s", flags[0])
	}
	return f.WithNext("Others are running. To control one of them, use its directory:\n  %s",
		strings.Join(flags, "\n  "))
}

// runningDirs returns the directories whose lock file a supervisor of this program has open.
func runningDirs() (dirs []string) {
	for _, instance := range process.Instances() {
		if !slices.Contains(instance.Args, "dev") {
			continue
		}
		for _, path := range instance.OpenFiles() {
			if filepath.Base(path) == lockFile {
				dirs = append(dirs, filepath.Dir(path))
			}
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
