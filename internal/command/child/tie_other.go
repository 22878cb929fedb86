//go:build !linux

package child

import (
	"os"
	"os/exec"
)

func adoptOrphans() {}

// startTied starts a command. Only Linux can end its group when this process is killed.
func (g *group) startTied(cmd *exec.Cmd, input, stderr *os.File) error {
	if stderr != nil {
		cmd.Stderr = stderr
	}
	if input != nil {
		cmd.Stdin = input
	}
	g.find = func(int) []int { return nil }
	groupsMu.Lock()
	defer groupsMu.Unlock()
	return g.start(cmd)
}
