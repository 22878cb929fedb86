//go:build !linux

package child

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/process"
)

func adoptOrphans() {}

// track sets g.find to a function that finds nothing, because this package can list the descendants
// of a command only on Linux.
func (g *group) track(*syscall.SysProcAttr, bool) error {
	g.find = func() []int { return nil }
	return nil
}

// hasOnlyZombies reports false, because this package can read a process's state only on Linux.
func (g *group) hasOnlyZombies() bool { return false }

// startTied starts a command whose group is killed if this process dies before it calls close. If
// input or stderr is not nil, it replaces the standard input or error.
func (g *group) startTied(cmd *exec.Cmd, input, stderr *os.File) (err error) {
	if stderr != nil {
		cmd.Stderr = stderr
	}
	if input != nil {
		cmd.Stdin = input
	}
	g.unregister, err = process.StartWatched(func() (int, error) {
		groupsMu.Lock()
		defer groupsMu.Unlock()
		err := g.start(cmd)
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			return 0, failed.Err // as on Linux, StartError gets only the errno of the exec
		}
		return g.id, err
	})
	return err
}
