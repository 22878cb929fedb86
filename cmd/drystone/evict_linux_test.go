package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// terminal opens both ends of a terminal: the program's, and the person's.
func terminal(t *testing.T) (program, person *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return program, person
}

// atTerminal runs a command in a terminal, types an answer, and returns what the command printed.
func atTerminal(t *testing.T, answer string, args ...string) (said string, status int) {
	t.Helper()
	program, person := terminal(t)
	c := exec.CommandContext(t.Context(), self(t), args...)
	c.Stdin, c.Stdout, c.Stderr = program, program, program
	if _, err := io.WriteString(person, answer); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	program.Close()
	var out bytes.Buffer
	// The copy ends with an error once the program has closed its end.
	_, _ = io.Copy(&out, person)
	_ = c.Wait()
	return out.String(), c.ProcessState.ExitCode()
}

// Evicting a healthy node by mistake is prevented: in a terminal, the command asks first. In a
// script it does not ask, and prints what it did.
func TestEvictionAsks(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Binary: self(t), Nodes: 4})
	all := strings.Join(c.URLs(), ",")
	voters := func() int {
		return strings.Count(wantOK(t, "--endpoints", all, "member", "list", "--json"), `"voter":true`)
	}
	const question = "Node 3 is up and healthy."
	for _, verb := range []string{"replace", "remove"} {
		for _, answer := range []string{"\n", "n\n", "\x04"} {
			said, status := atTerminal(t, answer, "--endpoints", all, "member", verb, "3")
			if status != cli.ExitFailed || !strings.Contains(said, question) ||
				!strings.Contains(said, "was not changed") {
				t.Errorf("%s, answered with %q: exit status %d: %s", verb, answer, status, said)
			}
		}
	}
	if n := voters(); n != 4 {
		t.Fatalf("%d voters are left", n)
	}
	said, status := atTerminal(t, "y\n", "--endpoints", all, "member", "replace", "3")
	if status != cli.ExitOK || !strings.Contains(said, question) {
		t.Errorf("exit status %d: %s", status, said)
	}
	said, status = atTerminal(t, "", "--endpoints", all, "member", "remove", "4", "--yes")
	if status != cli.ExitOK || strings.Contains(said, "[y/N]") {
		t.Errorf("exit status %d: %s", status, said)
	}
	if n := voters(); n != 2 {
		t.Errorf("%d voters are left", n)
	}
	// It does not ask for a node that is down, nor in a script.
	c = proc.Start(t, proc.Options{Binary: self(t)})
	all = strings.Join(c.URLs(), ",")
	c.Node(3).Kill()
	said, status = atTerminal(t, "", "--endpoints", all, "member", "replace", "3")
	if status != cli.ExitOK || strings.Contains(said, "[y/N]") {
		t.Errorf("exit status %d: %s", status, said)
	}
	c.Node(3).Wipe()
	c.Node(3).Start()
	c.Node(3).WaitReady()
	poll.Eventually(t, "the replacement votes", func() bool { return voters() == 3 })
	_, errs, status := drystone(t, "--endpoints", all, "member", "replace", "3")
	if status != cli.ExitFailed || !strings.Contains(errs, "has been replaced already") {
		t.Errorf("for the replacement, exit status %d: %s", status, errs)
	}
	_, errs, status = drystone(t, "--endpoints", all, "member", "replace", "2")
	if status != cli.ExitOK || !strings.Contains(errs, "though it was up and healthy") {
		t.Errorf("exit status %d: %s", status, errs)
	}
}
