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

func TestWarningOfTwoSubjectsAppearsOnce(t *testing.T) {
	var log strings.Builder
	b := NewBoard(slog.New(slog.NewTextHandler(&log, nil)))
	b.Set("trusted CAs", "ca.pem is empty")
	b.Set("signer", "ca.pem is empty")
	if n := strings.Count(log.String(), "ca.pem"); n != 1 || len(b.Messages()) != 1 {
		t.Errorf("the warning was logged %d times, and the messages are %q", n, b.Messages())
	}
	if b.Clear("trusted CAs"); len(b.Messages()) != 1 {
		t.Errorf("messages = %q, but the other subject still has its warning", b.Messages())
	}
}
