package cli

import (
	"cmp"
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
	"github.com/drystone-store/drystone/internal/command/manual"
)

// Table prints aligned columns for a human reader.
type Table struct {
	Header  []string
	Without []string // the headers of the columns to omit
	rows    [][]string
}

// Add adds a row.
func (t *Table) Add(cells ...string) { t.rows = append(t.rows, cells) }

// Print prints the table. It measures a cell in terminal columns.
func (t *Table) Print(w io.Writer) {
	widths := make([]int, len(t.Header))
	all := append([][]string{t.Header}, t.rows...)
	for _, row := range all {
		for i, cell := range row {
			widths[i] = max(widths[i], manual.Columns(cell))
		}
	}
	// A command's standard output records a write error, which checkOutput reports.
	_ = PrintEach(w, all, func(row *[]string) error {
		var line strings.Builder
		for i, cell := range *row {
			if slices.Contains(t.Without, t.Header[i]) {
				continue
			}
			line.WriteString(cell)
			line.WriteString(strings.Repeat(" ", widths[i]-manual.Columns(cell)+2))
		}
		_, err := fmt.Fprintln(w, strings.TrimRight(line.String(), " "))
		return err
	})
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
	return PrintEach(w, values, func(v *[]byte) error {
		_, err := w.Write(append(slices.Clip(*v), end))
		return err
	})
}

// PrintEach calls print for each row, until it fails. If w is a command's standard output,
// PrintEach combines the writes to it, so that a long listing does not cost a system call for each
// line. All output is written when PrintEach returns. print must not wait, or write to standard
// error.
func PrintEach[T any](w io.Writer, rows []T, print func(*T) error) (err error) {
	if o, isOutput := w.(*output); isOutput {
		o.beginBatch()
		defer func() { err = cmp.Or(o.endBatch(), err) }()
	}
	for i := 0; i < len(rows) && err == nil; i++ {
		err = print(&rows[i])
	}
	return err
}

// maxBatchBytes limits the writes that PrintEach combines. Linux keeps a write of this size to a
// pipe in one piece, and a batch ends only between two writes. So the lines of commands that share
// a pipe stay whole.
const maxBatchBytes = 4096

// output wraps standard output, and records the first write error so that the command fails if its
// result was lost. It is safe for concurrent use.
type output struct {
	to    io.Writer
	mu    sync.Mutex
	first error

	isBatching bool
	batch      []byte // accepted by Write, but not yet written
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.batch)+len(p) > maxBatchBytes {
		if err := o.flush(); err != nil {
			return 0, err
		}
	}
	if o.isBatching && len(p) <= maxBatchBytes {
		o.batch = append(o.batch, p...)
		return len(p), nil
	}
	return o.write(p)
}

func (o *output) beginBatch() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isBatching = true
}

func (o *output) endBatch() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.isBatching = false
	return o.flush()
}

// flush writes the batch. The caller holds o.mu.
func (o *output) flush() error {
	if len(o.batch) == 0 {
		return nil
	}
	_, err := o.write(o.batch)
	o.batch = o.batch[:0]
	return err
}

// write writes p at once. The caller holds o.mu.
func (o *output) write(p []byte) (int, error) {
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
