package child

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// The kernel ends a command's group when this process dies, without a watchdog process that could
// be killed too. This process holds both ends of a pipe. Each end has O_ASYNC, with the group as
// its owner and SIGKILL as its signal, so closing either end makes the other kill the group.
// PR_SET_PDEATHSIG would reach only the group's leader.
//
// The pipe must be armed when the group exists, but before the command can fork. So the child
// begins as this program, under the name launcher, arms the pipe, and then executes the command.

// launcher is followed by three file descriptors in one argument, a path, and the command's Args.
const launcher = "drystone-launcher"

// The launcher runs in init, so that a job does not pay for the initialization of most packages.
func init() {
	if len(os.Args) < 4 || os.Args[0] != launcher {
		return
	}
	var a, b, report int
	if _, err := fmt.Sscan(os.Args[1], &a, &b, &report); err != nil {
		return
	}
	syscall.CloseOnExec(report)
	err := cmp.Or(arm(a), arm(b))
	if err == nil {
		err = syscall.Exec(os.Args[2], os.Args[3:], os.Environ())
	}
	errno, _ := errors.AsType[syscall.Errno](err)
	_, _ = syscall.Write(report, []byte{byte(errno)})
	os.Exit(1)
}

func arm(fd int) error {
	return cmp.Or(fcntl(fd, unix.F_SETOWN, -os.Getpid()), fcntl(fd, unix.F_SETSIG, int(unix.SIGKILL)),
		fcntl(fd, unix.F_SETFL, unix.O_ASYNC), fcntl(fd, unix.F_SETFD, unix.FD_CLOEXEC))
}

func fcntl(fd, command, arg int) error {
	_, err := unix.FcntlInt(uintptr(fd), command, arg)
	return err
}

func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }

// startTied starts a command whose group is killed when this process ends or calls untie.
func startTied(cmd *exec.Cmd) (g *group, untie func(), err error) {
	var tie [2]int
	if err := syscall.Pipe2(tie[:], syscall.O_CLOEXEC); err != nil {
		return nil, nil, err
	}
	untie = func() {
		syscall.Close(tie[0])
		syscall.Close(tie[1])
	}
	failure, report, err := os.Pipe()
	if err == nil {
		defer failure.Close()
		g, err = startLauncher(cmd, [3]int{tie[0], tie[1], int(report.Fd())})
		report.Close()
		var errno [1]byte
		if n, _ := failure.Read(errno[:]); n > 0 { // a successful exec closes the pipe
			err = syscall.Errno(errno[0])
		}
	}
	if err != nil {
		untie()
		return nil, nil, err
	}
	return g, untie, nil
}

// startLauncher passes the descriptors under their own numbers. Cmd.ExtraFiles would replace those
// that the user passes to the command, as with 3>file.
func startLauncher(cmd *exec.Cmd, fds [3]int) (*group, error) {
	groupsMu.Lock()
	defer groupsMu.Unlock()
	for _, fd := range fds {
		if err := fcntl(fd, unix.F_SETFD, 0); err != nil {
			return nil, err
		}
		defer syscall.CloseOnExec(fd)
	}
	cmd.Args = append([]string{launcher, fmt.Sprint(fds[0], fds[1], fds[2]), cmd.Path}, cmd.Args...)
	cmd.Path = "/proc/self/exe" // valid even after an upgrade has replaced the file
	g, err := startGroup(cmd)
	if errors.Is(err, os.ErrNotExist) {
		err = errors.New("/proc is not mounted")
	}
	return g, err
}
