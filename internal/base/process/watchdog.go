package process

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// watchdogScript reads the ID of a process group, and then waits for a second line. If its input
// ends before that line, the parent has died, and the script kills the group.
const watchdogScript = `read group && ! read released && kill -s KILL -- "-$group"`

// StartWatched calls start, which starts a process group and returns its ID. Until release is
// called, the group is killed if this process dies, even of SIGKILL.
//
// It is for systems whose kernel cannot kill a child when its parent dies. A small watchdog shell
// reads a pipe from this process, and kills the process group when the pipe closes. The group
// therefore survives if that shell is killed first, or if this process dies before start has
// returned.
func StartWatched(start func() (group int, err error)) (release func(), err error) {
	pipe, err := startWatchdog()
	if err != nil {
		return nil, fmt.Errorf("start /bin/sh as a watchdog: %w", err)
	}
	group, err := start()
	if err != nil {
		pipe.Close()
		return nil, err
	}
	fmt.Fprintln(pipe, group)
	return func() {
		fmt.Fprintln(pipe)
		pipe.Close()
	}, nil
}

// startWatchdog starts the shell, and returns the pipe to its input. The shell has a process group
// of its own, so that a signal for this process's group does not end it too.
func startWatchdog() (*os.File, error) {
	input, pipe, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer input.Close()
	shell := &exec.Cmd{
		Path: "/bin/sh", Args: []string{"sh", "-c", watchdogScript}, Env: []string{}, Dir: "/",
		Stdin: input, SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}
	if err := shell.Start(); err != nil {
		pipe.Close()
		return nil, err
	}
	go shell.Wait() // only to reap it
	return pipe, nil
}
