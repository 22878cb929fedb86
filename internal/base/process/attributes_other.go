//go:build unix && !linux

package process

import "syscall"

func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// startTied calls start, and kills the child's group if this process dies before release.
func startTied(start func() (group int, err error)) (release func(), err error) {
	return StartWatched(start)
}
