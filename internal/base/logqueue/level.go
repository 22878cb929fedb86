package logqueue

import (
	"context"
	"log/slog"
)

// MinLevel returns a handler that passes to h only the records of the given level or above.
func MinLevel(h slog.Handler, level slog.Level) slog.Handler { return levelFilter{h, level} }

type levelFilter struct {
	slog.Handler
	min slog.Level
}

func (f levelFilter) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= f.min && f.Handler.Enabled(ctx, level)
}

func (f levelFilter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return levelFilter{f.Handler.WithAttrs(attrs), f.min}
}

func (f levelFilter) WithGroup(name string) slog.Handler {
	return levelFilter{f.Handler.WithGroup(name), f.min}
}
