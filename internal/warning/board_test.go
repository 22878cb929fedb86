package warning

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
)

func TestWarningIsLoggedOncePerOccurrence(t *testing.T) {
	var log strings.Builder
	b := NewBoard(slog.New(slog.NewTextHandler(&log, nil)))
	b.Set("quota", "81 % full")
	b.Set("quota", "82 % full")
	b.Set("certificate", "expires soon")
	if got, want := b.Messages(), []string{"expires soon", "82 % full"}; !slices.Equal(got, want) {
		t.Errorf("messages = %q, want %q", got, want)
	}
	if !b.Clear("quota") || b.Clear("quota") {
		t.Error("Clear must report a warning exactly once")
	}
	b.Set("quota", "85 % full")
	if n := strings.Count(log.String(), "% full"); n != 2 {
		t.Errorf("two occurrences were logged %d times:\n%s", n, &log)
	}
}
