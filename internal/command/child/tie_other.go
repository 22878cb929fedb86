//go:build !linux

package child

import (
	"os"
	"os/exec"
	"syscall"
)

func adoptOrphans() {}

// track sets g.find. Only Linux can list the descendants of a command.
func (g *group) track(*syscall.SysProcAttr, bool) error {
	g.find = func() []int { return nil }
	return nil
}

// startTied starts a command. Only Linux can end its group when this process is killed.
func (g *group) startTied(cmd *exec.Cmd, input, stderr *os.File) error {
	if stderr != nil {
		cmd.Stderr = stderr
	}
	if input != nil {
		cmd.Stdin = input
	}
	groupsMu.Lock()
	defer groupsMu.Unlock()
	return g.start(cmd)
}
