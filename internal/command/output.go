package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"syscall"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/words"
)

// Table prints columns that line up, for people.
type Table struct {
	Header  []string
	Without string // the header of a column to leave out; "": none
	rows    [][]string
}

// Add adds a row.
func (t *Table) Add(cells ...string) { t.rows = append(t.rows, cells) }

// Print prints the table.
func (t *Table) Print(w io.Writer) {
	widths := make([]int, len(t.Header))
	all := append([][]string{t.Header}, t.rows...)
	for _, row := range all {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	for _, row := range all {
		var line strings.Builder
		for i, cell := range row {
			if t.Without != "" && t.Header[i] == t.Without {
				continue
			}
			line.WriteString(cell)
			line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
		}
		fmt.Fprintln(w, strings.TrimRight(line.String(), " "))
	}
}

// dash is what a table has in place of nothing.
func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// PrintJSON prints one line of JSON.
func PrintJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// PrintValues prints values raw, one a line.
func PrintValues(w io.Writer, values [][]byte) error { return PrintEnded(w, values, '\n') }

// PrintEnded prints values raw, each with this byte after it.
func PrintEnded(w io.Writer, values [][]byte, end byte) error {
	for _, v := range values {
		if _, err := w.Write(append(v[:len(v):len(v)], end)); err != nil {
			return err
		}
	}
	return nil
}

// output is standard output. It keeps the first error, so that a command fails if its answer was
// not written. Many goroutines can use it.
type output struct {
	to    io.Writer
	mu    sync.Mutex
	first error
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := o.to.Write(p)
	if o.first == nil {
		o.first = err
	}
	return n, err
}

func (o *output) err() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.first
}

// checkOutput returns the error of a command, or an error if its answer could not be written. If
// the command was a write, the error says that it was applied.
func (g *Globals) checkOutput(o *output, err error) error {
	var f *Failure
	lost := o.err()
	if lost == nil || errors.As(err, &f) && f.Status != ExitNothing {
		return err
	}
	why := words.Cause(lost)
	if errors.Is(lost, syscall.EPIPE) {
		why = "the reader closed the pipe"
	}
	if !g.applied {
		return Failed("cannot write to standard output: %s", why)
	}
	command, with := g.cmdline.retryCommand(g.key, g.stdin, g.app.env("token"))
	return &Failure{
		Status: ExitUnknown, QuotesUser: true,
		Text: fmt.Sprintf("request %s was applied, but writing its reply to standard output failed: %s",
			g.key, why),
		Next: "To print the reply without applying the request twice, run this " +
			formatRetryWindow(0) + with + ":\n  " + command,
	}
}
