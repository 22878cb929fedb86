package main

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A command under lock reads the terminal, also in a pipeline, and the script gets it back. Ctrl-C
// ends such a command or the wait for the lock, and the calling script, but not a worker's job. A
// job can write to the terminal, and fails if it reads it.
func TestLockAndWorkOnTerminal(t *testing.T) {
	t.Parallel()
	proc.AllowInterrupts()
	ports := proc.FreePorts(t, 3)
	node := exec.CommandContext(t.Context(), "drystone", "serve", "--id", "1", "--dir", t.TempDir(),
		"--http", proc.Loopback(ports[0]), "--cluster", proc.Loopback(ports[1]))
	node.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	screen, tty := openTerminal(t)
	script := exec.CommandContext(t.Context(), "sh", "-c", `
		drystone lock l -- sh -c 'echo first; read a; echo "got $a"'
		drystone lock l -- sh -c 'read a; echo "got $a"' | cat
		read a; echo "got $a"
		trap : INT
		bash -c 'drystone lock l -- sh -c "echo waiting; read a"; true'; echo "status $?"
		bash -c 'echo waiting >file; drystone lock l -- tail -f file </dev/null; true'
		echo "status $?"
		bash -c 'drystone lock l --endpoints $CLOSED -- true; true'; echo "status $?"
		stty tostop
		drystone push jobs progress
		drystone work jobs --until-empty -- sh -c 'echo "shows $(cat)" >/dev/tty'
		drystone push jobs v
		drystone work jobs --until-empty --max-deliveries 1 -- sh -c 'read a </dev/tty'
		drystone push jobs v
		drystone work jobs -- sh -c 'echo working; sleep 0.3; echo finished'; echo "status $?"`)
	script.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+proc.Loopback(ports[0]),
		"CLOSED="+proc.Loopback(ports[2]))
	script.Dir = t.TempDir()
	script.Stdin, script.Stdout, script.Stderr = tty, tty, tty
	script.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	for _, cmd := range []*exec.Cmd{node, script} {
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { cmd.Wait() })
	}
	screen.SetReadDeadline(time.Now().Add(proc.Timeout))
	lines := bufio.NewScanner(screen)
	for _, step := range [][2]string{
		{"first", "\x1aa\n"}, {"got a", "b\n"}, {"got b", "c\n"}, {"got c"}, {"waiting", "\x03"},
		{"status 130"}, {"waiting", "\x03"}, {"status 130"}, {"still trying", "\x03"},
		{"status 130"}, {"shows progress"}, {"tried to read the terminal"}, {"working", "\x03"},
		{"finished"}, {"status 0"},
	} {
		for !strings.Contains(lines.Text(), step[0]) {
			if !lines.Scan() {
				t.Fatalf("the terminal does not show %q", step[0])
			}
			t.Log(lines.Text())
		}
		screen.WriteString(step[1])
	}
}
