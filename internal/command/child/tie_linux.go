package child

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// A command is tied to this process: the kernel kills the command's process group when this process
// dies. That needs no watchdog process, which could be killed too. This process holds both ends of
// a pipe. Each end is armed: it has O_ASYNC, with the group as its owner and SIGKILL as its signal.
// Closing either end therefore makes the other end kill the group. PR_SET_PDEATHSIG would reach
// only the group's leader.
//
// The pipe must be armed after the group exists, but before the command can fork. So the child
// process starts as a copy of this program, called the launcher, which arms the pipe and then
// executes the command.

// launcher is the os.Args[0] that makes this program act as the launcher. The next argument holds
// five file descriptors and the command's tag. The command's path and its Args follow.
const launcher = "drystone-launcher"

// The launcher runs in an init function, and executes the command from there. Starting a job
// therefore skips the initialization of most of this program's packages.
func init() {
	if len(os.Args) < 4 || os.Args[0] != launcher {
		return
	}
	var a, b, report, input, stderr int
	var tag uint64
	if _, err := fmt.Sscan(os.Args[1], &a, &b, &report, &input, &stderr, &tag); err != nil {
		return
	}
	syscall.CloseOnExec(report)
	_, _ = syscall.Write(report, []byte{0}) // report that the launcher's Go runtime has started
	err := cmp.Or(arm(a), arm(b))
	if tag != 0 {
		err = cmp.Or(err, setTag(tag))
	}
	if input != 0 {
		err = cmp.Or(err, syscall.Dup3(input, 0, 0), syscall.Close(input))
	}
	if stderr != 0 {
		err = cmp.Or(err, syscall.Dup3(stderr, 2, 0), syscall.Close(stderr))
	}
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

// adoptsOrphans is set if adoptOrphans has succeeded. groupsMu guards it.
var adoptsOrphans bool

func adoptOrphans() { adoptsOrphans = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil }

var errNoProc = errors.New("/proc is not mounted")

// startTied starts a command whose group is killed when this process ends or calls close. If input
// or stderr is not nil, it replaces the standard input or error.
func (g *group) startTied(cmd *exec.Cmd, input, stderr *os.File) error {
	var fds [5]int
	if err := syscall.Pipe2(fds[:2], syscall.O_CLOEXEC); err != nil {
		return err
	}
	g.files = append(g.files, os.NewFile(uintptr(fds[0]), "tie"), os.NewFile(uintptr(fds[1]), "tie"))
	progress, report, err := os.Pipe()
	if err != nil {
		return err
	}
	defer progress.Close()
	if fds[2] = int(report.Fd()); input != nil {
		fds[3] = int(input.Fd())
	}
	if stderr != nil {
		fds[4] = int(stderr.Fd())
	}
	err = g.startLauncher(cmd, fds)
	if report.Close(); err != nil {
		return err
	}
	// The launcher writes one byte when it has started, and then an errno if it fails. A successful
	// exec closes the pipe.
	switch reported, _ := io.ReadAll(progress); len(reported) {
	case 0:
		status := <-g.exited
		if status.Exited() || status.Signal() == syscall.SIGABRT {
			return syscall.EAGAIN // the launcher's Go runtime could not get a thread or memory
		}
		g.exited <- status
	case 2:
		return syscall.Errno(reported[1])
	}
	return nil
}

// startLauncher starts the launcher for cmd, and lets it inherit the descriptors fds under their
// current numbers. It avoids Cmd.ExtraFiles, which would replace descriptors that the user passes
// to the command, as with 3>file. It also avoids Cmd.Stdin for the input: in the child, package
// syscall may use the number after the highest descriptor that it is given as scratch space, and so
// overwrite an inherited descriptor.
func (g *group) startLauncher(cmd *exec.Cmd, fds [5]int) error {
	groupsMu.Lock()
	defer groupsMu.Unlock()
	for _, fd := range fds {
		if fd == 0 {
			continue
		}
		if err := fcntl(fd, unix.F_SETFD, 0); err != nil {
			return err
		}
		defer syscall.CloseOnExec(fd)
	}
	numbers := fmt.Sprint(fds[0], fds[1], fds[2], fds[3], fds[4], g.tag)
	cmd.Args = append([]string{launcher, numbers, cmd.Path}, cmd.Args...)
	cmd.Path = "/proc/self/exe" // valid even after an upgrade has replaced the file
	err := g.start(cmd)
	if errors.Is(err, os.ErrNotExist) {
		return errNoProc
	}
	return err
}
