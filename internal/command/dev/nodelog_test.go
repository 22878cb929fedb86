package dev

import (
	"testing"
)

func TestClassifyLine(t *testing.T) {
	for line, want := range map[string]struct {
		text          string
		show, leveled bool
	}{
		"2026-01-02 03:04:05.678 INF listening\n": {"INF listening", false, true},
		"2026-01-02 03:04:05.678 WRN slow disk\n": {"WRN slow disk", true, true},
		"2026-01-02 03:04:05.678 ERR it ends\n":   {"ERR it ends", true, true},
		`{"level":"INFO","msg":"WARN"}`:           {`{"level":"INFO","msg":"WARN"}`, false, true},
		`{"level":"WARN","msg":"slow"}`:           {`{"level":"WARN","msg":"slow"}`, true, true},
		"panic: entry 7\n":                        {"panic: entry 7", true, false},
		"\n":                                      {"", false, false},
		"drystone: port 1 is in use\n":            {"drystone: port 1 is in use", true, false},
	} {
		text, show, leveled := classifyLine(line)
		if text != want.text || show != want.show || leveled != want.leveled {
			t.Errorf("%q: %q, %v, %v", line, text, show, leveled)
		}
	}
}
