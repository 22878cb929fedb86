package servecmd

import (
	"bytes"
	"context"
	"encoding"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/lmittmann/tint"

	"github.com/drystone-store/drystone/internal/base/logqueue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/systemd"
)

// newLogger writes to w: text for people, in colour on a terminal, or a line of JSON for each. It
// never waits for w. Whoever ends the program closes the queue first, or the last lines are lost.
func newLogger(a *cli.App, w io.Writer, format, level string) (
	*slog.Logger, *logqueue.Writer, error,
) {
	var least slog.Level
	switch cli.Keyword(level) {
	case "debug":
		least = slog.LevelDebug
	case "info":
		least = slog.LevelInfo
	case "warn":
		least = slog.LevelWarn
	case "error":
		least = slog.LevelError
	default:
		return nil, nil, cli.Usagef("--log-level %s: must be debug, info, warn or error", level)
	}
	var handler func(io.Writer) slog.Handler
	switch cli.Keyword(format) {
	case "json":
		handler = func(w io.Writer) slog.Handler {
			return slog.NewJSONHandler(escaping{w}, &slog.HandlerOptions{Level: least})
		}
	case "text":
		plain := cli.Terminal(w) == nil || os.Getenv("NO_COLOR") != ""
		handler = func(w io.Writer) slog.Handler {
			return tint.NewTextHandler(w, &tint.Options{
				Level: least, TimeFormat: logqueue.TimeFormat, NoColor: plain, ReplaceAttr: escapeAttr,
			})
		}
	default:
		return nil, nil, cli.Usagef("--log-format %s: must be text or json", format)
	}
	if systemd.StderrIsJournal() {
		unprefixed := handler
		handler = func(w io.Writer) slog.Handler { return systemd.NewHandler(w, unprefixed) }
	}
	if raw := cli.Terminal(w); raw != nil {
		w = raw // the handlers escape what they must, and may add colours
	}
	queue := logqueue.NewWriter(a.Name, w, func(lines int) []byte {
		var line bytes.Buffer
		r := slog.NewRecord(time.Now(), slog.LevelWarn, "dropped log lines: the log output was "+
			"blocked or failed", 0)
		r.Add("lines", lines)
		// A buffer takes all.
		_ = handler(&line).Handle(context.Background(), r)
		return line.Bytes()
	})
	return slog.New(handler(queue)), queue, nil
}

// escaping escapes control characters in whole lines of the log. A log is escaped wherever it goes,
// because people read its file on a terminal later.
type escaping struct{ to io.Writer }

func (e escaping) Write(p []byte) (int, error) {
	_, err := io.WriteString(e.to, words.Escape(string(p)))
	return len(p), err
}

// escapeAttr escapes a message or an attribute for the text format, whose own colours must get
// through to the terminal.
func escapeAttr(groups []string, a slog.Attr) slog.Attr {
	// With colours, tint turns the four characters \x1b into an escape character.
	escape := func(s string) string { return strings.ReplaceAll(words.Escape(s), `\x1b`, `\u001b`) }
	a.Key = escape(a.Key)
	text := ""
	switch a.Value.Kind() {
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		switch v := a.Value.Any().(type) {
		case slog.Level:
		case []byte:
			text = string(v)
		case encoding.TextMarshaler:
			raw, _ := v.MarshalText() // tint reports the error
			text = string(raw)
		default:
			text = fmt.Sprintf("%+v", v)
		}
	}
	escaped := escape(text)
	if a.Key == slog.MessageKey && len(groups) == 0 { // it gets no quotes, and must not forge a line
		escaped = strings.ReplaceAll(escaped, "\n", `\n`)
	}
	if escaped != text {
		a.Value = slog.StringValue(escaped)
	}
	return a
}
