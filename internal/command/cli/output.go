package cli

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/words"
)

// Table prints aligned columns for a human reader.
type Table struct {
	Header  []string
	Without []string // the headers of the columns to omit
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
			if slices.Contains(t.Without, t.Header[i]) {
				continue
			}
			line.WriteString(cell)
			line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
		}
		fmt.Fprintln(w, strings.TrimRight(line.String(), " "))
	}
}

// Dash returns s, or "-" for an empty table cell.
func Dash(s string) string {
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

// PrintValues prints raw values, one per line.
func PrintValues(w io.Writer, values [][]byte) error { return PrintEnded(w, values, '\n') }

// PrintEnded prints raw values, each followed by the byte end.
func PrintEnded(w io.Writer, values [][]byte, end byte) error {
	for _, v := range values {
		if _, err := w.Write(append(v[:len(v):len(v)], end)); err != nil {
			return err
		}
	}
	return nil
}

// output wraps standard output, and records the first write error so that the command fails if its
// result was lost. It is safe for concurrent use.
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

// checkOutput returns the command's final error: err, or a failure if the result could not be
// written to standard output. If a write was applied, the failure says so and has the command that
// prints the reply again.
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
		return Errorf("cannot write to standard output: %s", why)
	}
	command, with := g.cmdline.retryCommand(g.key, g.stdin, g.App.Env("token"))
	return &Failure{
		Status: ExitUnknown, QuotesUser: true,
		Text: fmt.Sprintf("request %s was applied, but writing its reply to standard output failed: %s",
			g.key, why),
		Next: "To print the reply without applying the request twice, run this " +
			formatRetryWindow(0) + with + ":\n  " + command,
	}
}

// JSONStrings encodes values as JSON strings. If any value is not valid UTF-8, all are
// base64-encoded and encoding is "base64".
func JSONStrings(values [][]byte) (texts []string, encoding string) {
	for _, v := range values {
		if !utf8.Valid(v) {
			encoding = "base64"
		}
	}
	texts = []string{}
	for _, v := range values {
		if encoding == "" {
			texts = append(texts, string(v))
		} else {
			texts = append(texts, base64.StdEncoding.EncodeToString(v))
		}
	}
	return texts, encoding
}
