package loopcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A correct program may answer a failed Restore with log.Fatal, os.Exit or t.Error. None of them
// can be intercepted, and none may fail the user's test. So the test binary runs that one test
// again in a child process. There the same call of Check plays only the failing Restore, writes its
// notes to a file, and exits. The child's output and exit code are ignored.

const (
	// orderVariable is the environment variable that tells a child process which call of Check to run.
	// Its value is an order, as JSON.
	orderVariable = "DRYSTONETEST_LOOP_CHILD"
	// childTimeout includes the time that the test takes to reach its call of Check.
	childTimeout = 30 * time.Second

	noteNotChecked = "CheckLoop has not checked the state after a Restore that fails halfway: "
	noteNotReached = noteNotChecked + "a second run of the test did not reach this call"
	noteTestMain   = noteNotChecked + "that needs a second process, which would repeat your " +
		"TestMain. To get this check, call CheckLoop in a package without one"
	noteExited = noteNotChecked + "the program ended its process, or took too long"
)

// order tells a child process which call of Check it is started for.
type order struct {
	Test   string
	Call   int    // which of the test's calls of Check, from 1
	Result string // the file for the notes
}

var (
	// ownOrder is nil unless this process is a child that a check has started.
	ownOrder = takeOrder()
	// A child's environment is based on the one with which this process started, even if tests have
	// changed it since. The same holds for the working directory.
	startEnvironment = os.Environ()
	startDir, _      = os.Getwd()

	callCounts sync.Map // from a *testing.T to the int number of its calls of Check
)

// takeOrder returns the order that the parent process has passed in orderVariable, or nil. It
// unsets the variable, so that no further process inherits it.
func takeOrder() *order {
	o := new(order)
	if json.Unmarshal([]byte(os.Getenv(orderVariable)), o) != nil {
		return nil
	}
	_ = os.Unsetenv(orderVariable)
	return o
}

// countCall returns the number of this call of Check within its test.
func countCall(t *testing.T) int {
	previous, isKnown := callCounts.LoadOrStore(t, 0)
	if !isKnown {
		t.Cleanup(func() { callCounts.Delete(t) })
	}
	call := previous.(int) + 1
	callCounts.Store(t, call)
	return call
}

// runAsChild checks a failing Restore and exits, if this child process was started for this call of
// Check. It skips the cleanup of the test, which might remove files that the parent still needs.
func (c *checker) runAsChild(call int) {
	if ownOrder.Test != c.t.Name() || ownOrder.Call != call {
		return
	}
	c.dir = filepath.Dir(ownOrder.Result)
	writeNotes := func(notes []Note) {
		encoded, _ := json.Marshal(notes)                 // cannot fail
		_ = os.WriteFile(ownOrder.Result, encoded, 0o600) // the parent notices a missing file
	}
	writeNotes([]Note{{Text: noteExited}})
	c.checkCutRestore()
	writeNotes(c.notes)
	os.Exit(1) // with -test.paniconexit0, the code 0 would cause a panic
}

// checkInChild has a child process check a failing Restore, and adds that child's notes.
func (c *checker) checkInChild(call int) {
	if !testing.Testing() {
		return // only a test binary can run one test again
	}
	if hasTestMain() {
		c.note(noteTestMain)
		return
	}
	notes, err := c.runChild(call)
	if err != nil {
		c.note(noteNotReached)
	}
	for _, note := range notes {
		c.addNote(note)
	}
}

// hasTestMain reports whether a function TestMain is running the tests. A second run of it could
// reset fixtures that this process still uses.
func hasTestMain() bool {
	for size := 1 << 20; ; size *= 2 {
		stacks := make([]byte, size)
		if n := runtime.Stack(stacks, true); n < size {
			return bytes.Contains(stacks[:n], []byte(".TestMain("))
		}
	}
}

func (c *checker) runChild(call int) (notes []Note, err error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(c.dir, "child")
	if err != nil {
		return nil, err
	}
	timeout := childTimeout
	if deadline, ok := c.t.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/10)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	o := order{Test: c.t.Name(), Call: call, Result: filepath.Join(dir, "notes.json")}
	encoded, _ := json.Marshal(o) // cannot fail
	child := exec.CommandContext(ctx, binary, childArguments(o.Test)...)
	child.Dir = startDir
	child.Env = append([]string{}, startEnvironment...)
	child.Env = append(child.Env, orderVariable+"="+string(encoded), "TMPDIR="+c.t.TempDir())
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := child.Start(); err != nil {
		return nil, err
	}
	_ = child.Wait()
	_ = syscall.Kill(-child.Process.Pid, syscall.SIGKILL) // ends what the child has started
	result, err := os.ReadFile(o.Result)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(result, &notes)
	return notes, err
}

// childArguments returns the flags that run only one test, followed by the user's own flags. It
// omits the flags of package testing, except -test.short, because they name files of this process,
// such as its profiles.
func childArguments(test string) []string {
	levels := strings.Split(test, "/")
	for i, name := range levels {
		levels[i] = "^" + regexp.QuoteMeta(name) + "$"
	}
	arguments := []string{
		"-test.run=" + strings.Join(levels, "/"), "-test.timeout=" + childTimeout.String(),
	}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") || f.Name == "test.short" {
			arguments = append(arguments, fmt.Sprintf("-%s=%s", f.Name, f.Value))
		}
	})
	return arguments
}
