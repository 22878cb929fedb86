// Command report runs `go test -json`, and prints roughly the output of `go test` without -v: a
// line for each package, and the output of the tests that did not pass. It appends the duration of
// each test to DIR/durations, and each test that was left out to DIR/notes. suite.sh lists both.
//
//	report DIR go test -json -exec 'report -exec' ./...
//
// With -exec, report instead runs one test binary and prints its CPU time, which then appears in
// the line of that package.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: report DIR go test -json PACKAGES")
		os.Exit(2)
	}
	var err error
	if os.Args[1] == "-exec" {
		err = measure(os.Args[2:], os.Stdout)
	} else {
		err = run(os.Args[1], os.Args[2:])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "go test:", err)
		os.Exit(1)
	}
}

// cpuPrefix begins the line that measure adds to the output of a package.
const cpuPrefix = "CPU "

// measure runs a test binary, and prints its CPU time, including that of the child processes that
// it has waited for. It removes GOGC from the binary's environment, because suite.sh sets that
// variable for the compiler.
func measure(command []string, out io.Writer) error {
	test := exec.Command(command[0], command[1:]...)
	test.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "GOGC=")
	})
	test.Stdout = out
	test.Stderr = os.Stderr
	err := test.Run()
	if state := test.ProcessState; state != nil {
		fmt.Fprintf(out, "%s%.1fs\n", cpuPrefix, (state.UserTime() + state.SystemTime()).Seconds())
	}
	return err
}

// run runs the command, and summarizes its output. It returns an error if the command fails,
// whatever the command has printed.
func run(dir string, command []string) error {
	const appending = os.O_WRONLY | os.O_APPEND | os.O_CREATE
	durations, err := os.OpenFile(filepath.Join(dir, "durations"), appending, 0o600)
	if err != nil {
		return err
	}
	defer durations.Close()
	notes, err := os.OpenFile(filepath.Join(dir, "notes"), appending, 0o600)
	if err != nil {
		return err
	}
	defer notes.Close()
	test := exec.Command(command[0], command[1:]...)
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return err
	}
	summarize(events, os.Stdout, durations, notes)
	return test.Wait()
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string

	// Elapsed is in seconds. It excludes parallel subtests, and the time that a parallel test waits to
	// start.
	Elapsed float64
}

// summarize reads all events of `go test -json`, and prints the summary to out. For each test and
// subtest that ran, it writes a line to durations. For each that package slow has skipped, it
// writes a line to notes: the reason, a tab, and the name.
func summarize(events io.Reader, out, durations, notes io.Writer) {
	pending := map[string][]event{} // by package: the output of the tests that have not ended
	// failed holds the output of failed tests, by package. It is kept even if the test passes in a
	// later run.
	failed := map[string][]event{}
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		var e event
		if json.Unmarshal(line, &e) != nil {
			fmt.Fprintf(out, "%s", line)
		}
		if err != nil {
			return
		}
		switch e.Action {
		case "build-output":
			fmt.Fprint(out, e.Output)
		case "output":
			if e.Output != "PASS\n" && !strings.HasPrefix(e.Output, "=== ") {
				pending[e.Package] = append(pending[e.Package], e)
			}
		case "pass", "skip", "fail":
			if e.Test == "" {
				printPackage(out, e.Action, slices.Concat(failed[e.Package], pending[e.Package]))
				continue
			}
			if e.Action == "skip" {
				writeNote(notes, e.Test, pending[e.Package])
			} else {
				fmt.Fprintf(durations, "%7.1f s  %s %s\n", e.Elapsed, path.Base(e.Package), e.Test)
			}
			own, others := splitByTest(pending[e.Package], e.Test)
			pending[e.Package] = others
			if e.Action == "fail" {
				failed[e.Package] = append(failed[e.Package], own...)
			}
		}
	}
}

func splitByTest(output []event, test string) (own, others []event) {
	for _, e := range output {
		if e.Test == test {
			own = append(own, e)
		} else {
			others = append(others, e)
		}
	}
	return own, others
}

// writeNote writes why a test was left out.
func writeNote(notes io.Writer, test string, output []event) {
	for _, e := range output {
		if _, reason, found := strings.Cut(e.Output, slow.SkipPrefix); found && e.Test == test {
			fmt.Fprintf(notes, "%s\t%s\n", strings.TrimSpace(reason), test)
		}
	}
}

// printPackage prints the last line of a package that has passed, with its CPU time, and all
// remaining output of a package that has failed. That includes the tests that a panic or a timeout
// has cut off.
func printPackage(out io.Writer, action string, output []event) {
	if action == "skip" || len(output) == 0 {
		return
	}
	if action == "pass" {
		line := strings.TrimSpace(output[len(output)-1].Output)
		for _, e := range output {
			if strings.HasPrefix(e.Output, cpuPrefix) {
				line += "\t" + strings.TrimSpace(e.Output)
			}
		}
		fmt.Fprintln(out, line)
		return
	}
	// Keep the lines of each parallel test together, and the package's own lines last.
	slices.SortStableFunc(output, func(a, b event) int { return strings.Compare(b.Test, a.Test) })
	var text strings.Builder
	for _, e := range output {
		text.WriteString(e.Output)
	}
	fmt.Fprint(out, text.String())
	if len(output) > screenLines {
		repeatMessages(out, output)
	}
}

// screenLines is roughly the number of lines that a terminal shows at once.
const screenLines = 24

// messageStart matches the first line of a message of t.Error, t.Fatal or t.Log.
var messageStart = regexp.MustCompile(`^\s+\w+\.go:\d+: `)

// repeatMessages prints the last messages of the tests again, one line each. A failed test prints
// the nodes' logs after its error message, so the message would otherwise scroll off the screen.
func repeatMessages(out io.Writer, output []event) {
	var messages []string
	for _, e := range output {
		if messageStart.MatchString(e.Output) {
			messages = append(messages, fmt.Sprintf("%s: %.300s", e.Test, strings.TrimSpace(e.Output)))
		}
	}
	for _, message := range messages[max(0, len(messages)-screenLines/2):] {
		fmt.Fprintln(out, message)
	}
}
