package systemd

import (
	"bytes"
	"context"
	"io"
	"log/slog"

	"github.com/coreos/go-systemd/v22/journal"
)

// StderrIsJournal reports whether systemd has connected standard error to the journal.
func StderrIsJournal() bool {
	isJournal, _ := journal.StderrIsJournalStream() // false after an error
	return isJournal
}

// priorities maps each log level, from the highest to the lowest, to the prefix that gives a line
// its syslog priority.
var priorities = [...]struct {
	level  slog.Level
	prefix string
}{
	{slog.LevelError, "<3>"},
	{slog.LevelWarn, "<4>"},
	{slog.LevelInfo, "<6>"},
	{slog.LevelDebug, "<7>"},
}

// priorityIndex returns the index of a level in priorities.
func priorityIndex(level slog.Level) int {
	for i, p := range priorities {
		if level >= p.level {
			return i
		}
	}
	return len(priorities) - 1
}

// withPriority returns a writer that prefixes each line with the syslog priority of level. The
// journal removes the prefix from the text. Each write must consist of whole lines, and reaches w
// as a single write.
func withPriority(w io.Writer, level slog.Level) io.Writer {
	return prefixWriter{to: w, prefix: priorities[priorityIndex(level)].prefix}
}

// AtLevel returns withPriority(stderr, level) if standard error is the journal, and otherwise
// stderr. stderr must write to the process's standard error.
func AtLevel(stderr io.Writer, level slog.Level) io.Writer {
	if !StderrIsJournal() {
		return stderr
	}
	return withPriority(stderr, level)
}

type prefixWriter struct {
	to     io.Writer
	prefix string
}

func (w prefixWriter) Write(p []byte) (int, error) {
	var text []byte
	for line := range bytes.Lines(p) {
		text = append(text, w.prefix...)
		text = append(text, line...)
	}
	if _, err := w.to.Write(text); err != nil {
		return 0, err
	}
	return len(p), nil
}

// NewHandler returns a handler that writes each record to w with its syslog priority. newHandler
// creates the handlers that format the records, one for each priority. w must be safe for
// concurrent use.
func NewHandler(w io.Writer, newHandler func(io.Writer) slog.Handler) slog.Handler {
	var h handler
	for i, p := range priorities {
		h[i] = newHandler(withPriority(w, p.level))
	}
	return h
}

// handler passes each record to the slog.Handler for the record's syslog priority.
type handler [len(priorities)]slog.Handler

func (h handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h[priorityIndex(level)].Enabled(ctx, level)
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	return h[priorityIndex(r.Level)].Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for i := range h {
		h[i] = h[i].WithAttrs(attrs)
	}
	return h
}

func (h handler) WithGroup(name string) slog.Handler {
	for i := range h {
		h[i] = h[i].WithGroup(name)
	}
	return h
}
