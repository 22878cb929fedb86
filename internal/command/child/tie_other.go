//go:build !linux

package child

import "os/exec"

func adoptOrphans() {}

// startTied starts a command. Only Linux can end its group when this process is killed.
func startTied(cmd *exec.Cmd) (g *group, untie func(), err error) {
	groupsMu.Lock()
	defer groupsMu.Unlock()
	g, err = startGroup(cmd)
	return g, func() {}, err
}
