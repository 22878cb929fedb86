package process

import "syscall"

func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// startTied calls start. With its attributes, the kernel kills the child when this process dies.
func startTied(start func() (group int, err error)) (release func(), err error) {
	_, err = start()
	return func() {}, err
}
