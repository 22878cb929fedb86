package dev

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/failure"
)

// notRunningError returns the error for a directory whose supervisor cannot be reached. The error
// lists the clusters that run in other directories. The command does not fall back on any of them,
// because a kill must not reach a cluster that the user did not mean.
func (p Program) notRunningError(dir string) error {
	if pid := p.findSupervisorWithoutSocket(dir); pid != 0 {
		return failure.New("a dev cluster is running in %s, but its control socket is gone: the "+
			"directory was moved, or the temporary files were cleaned up", dir).
			WithNext("Stop it with `kill %d`, and start it again. Its data is kept.", pid)
	}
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

// findSupervisorWithoutSocket returns the process ID of a supervisor that runs in dir, and has lost
// the temporary folder of its socket. It returns 0 if there is none.
func (p Program) findSupervisorWithoutSocket(dir string) int {
	if _, err := os.Stat(filepath.Join(dir, socketRecordFile)); err != nil {
		return 0
	}
	if unlock, err := p.lock(dir); err == nil {
		unlock()
		return 0
	}
	layout, err := devlayout.Read(dir)
	if err != nil || layout == nil {
		return 0
	}
	return layout.PID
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
