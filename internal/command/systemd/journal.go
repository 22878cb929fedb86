package systemd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"syscall"
)

// IsJournal reports whether w is the stream that systemd has connected to the journal. It compares
// the device and inode of w with JOURNAL_STREAM. That the variable is set is not enough, because a
// child process whose output is redirected inherits it too.
func IsJournal(w io.Writer) bool {
	stream := os.Getenv("JOURNAL_STREAM")
	file, ok := w.(*os.File)
	if stream == "" || !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stream == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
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

// WithPriority returns a writer that prefixes each line with the syslog priority of level. The
// journal removes the prefix from the text. Each write must consist of whole lines, and reaches w
// as a single write.
func WithPriority(w io.Writer, level slog.Level) io.Writer {
	return prefixWriter{to: w, prefix: priorities[priorityIndex(level)].prefix}
}

// AtLevel returns WithPriority(w, level) if w is the journal, and otherwise w.
func AtLevel(w io.Writer, level slog.Level) io.Writer {
	if !IsJournal(w) {
		return w
	}
	return WithPriority(w, level)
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
		h[i] = newHandler(WithPriority(w, p.level))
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
