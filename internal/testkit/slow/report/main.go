// Command report runs `go test -json`, and prints about what `go test` prints without -v: a line
// for each package, and the output of the tests that did not pass. It appends the duration of each
// test to a file, from which suite.sh lists the slowest.
//
//	report DURATIONS-FILE go test -json ./...
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: report DURATIONS-FILE go test -json PACKAGES")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "go test:", err)
		os.Exit(1)
	}
}

// run returns an error if the command fails, whatever it has printed.
func run(durationsPath string, command []string) error {
	durations, err := os.OpenFile(durationsPath, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer durations.Close()
	test := exec.Command(command[0], command[1:]...)
	test.Stderr = os.Stderr
	events, err := test.StdoutPipe()
	if err != nil {
		return err
	}
	if err := test.Start(); err != nil {
		return err
	}
	summarize(events, os.Stdout, durations)
	return test.Wait()
}

// event is a line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output string

	Elapsed float64 // seconds, without parallel subtests and without the wait for a turn
}

// summarize reads events to their end, and writes a line to durations for each test and subtest.
func summarize(events io.Reader, out, durations io.Writer) {
	pending := map[string][]event{} // by package: the output of the tests that have not passed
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
				printPackage(out, e.Action, pending[e.Package])
				continue
			}
			if e.Action != "fail" {
				isOwn := func(o event) bool { return o.Test == e.Test }
				pending[e.Package] = slices.DeleteFunc(pending[e.Package], isOwn)
			}
			if e.Action != "skip" {
				fmt.Fprintf(durations, "%7.1f s  %s %s\n", e.Elapsed, path.Base(e.Package), e.Test)
			}
		}
	}
}

// printPackage prints the last line of a package that has passed, and all remaining output of a
// package that has failed. That includes the tests that a panic or a timeout has cut off.
func printPackage(out io.Writer, action string, output []event) {
	if action == "skip" || len(output) == 0 {
		return
	}
	if action == "pass" {
		output = output[len(output)-1:]
	}
	// Keep the lines of each parallel test together, and the package's own lines last.
	slices.SortStableFunc(output, func(a, b event) int { return strings.Compare(b.Test, a.Test) })
	var text strings.Builder
	for _, e := range output {
		text.WriteString(e.Output)
	}
	fmt.Fprint(out, text.String())
}
