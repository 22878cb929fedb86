package contract

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// command runs a drystone that asks one node, and compares the answer: the exit status, then
// standard output, and behind a | standard error. What stands behind a < is the standard input.
// A command that has no end is interrupted once it has printed what it should.
func command(t *testing.T, node, asked, want string, m memory) (got string, ok bool) {
	asked, input, _ := strings.Cut(asked, " < ")
	ctx, interrupt := context.WithTimeout(t.Context(), proc.Timeout)
	defer interrupt()
	c := exec.CommandContext(ctx, proc.Binary(t), words(asked)...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.Env = append(c.Environ(), "DRYSTONE_ENDPOINTS="+node)
	c.Stdin = strings.NewReader(input)
	var out printed
	var errs bytes.Buffer
	c.Stdout, c.Stderr = &out, &errs
	if strings.HasPrefix(asked, "kv watch ") {
		_, events, _ := strings.Cut(want, " ")
		out.then = func() {
			if m.matches(events, spaced(string(out.text))) {
				interrupt()
			}
		}
	}
	_ = c.Run() // its exit status says all
	got = strconv.Itoa(c.ProcessState.ExitCode()) + " " + string(out.text)
	if errs.Len() > 0 {
		got += " | " + strings.TrimPrefix(errs.String(), "drystone: ")
	}
	got = spaced(got)
	return got, m.matches(want, got)
}

// printed is what a command has printed, and what is to be done whenever that is more.
type printed struct {
	text []byte
	then func()
}

func (p *printed) Write(b []byte) (int, error) {
	p.text = append(p.text, b...)
	if p.then != nil {
		p.then()
	}
	return len(b), nil
}

// spaced has one space wherever a text has some, or a new line.
func spaced(text string) string { return strings.Join(strings.Fields(text), " ") }

// words splits a command line. An object in JSON is one word.
func words(line string) []string {
	before, object, isObject := strings.Cut(line, "{")
	all := strings.Fields(before)
	if isObject {
		all = append(all, "{"+object)
	}
	return all
}
