package jsonvalue

import (
	"strings"
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"10": 10 * time.Second, "2.5": 2500 * time.Millisecond, "10 s": 10 * time.Second,
		" 10S ": 10 * time.Second, "500 MS": 500 * time.Millisecond, "2 minutes": 2 * time.Minute,
		"1 hr 30 min": 90 * time.Minute, "1h30m": 90 * time.Minute, "1 day": 24 * time.Hour,
		"3 secs": 3 * time.Second, "7d": 7 * 24 * time.Hour, "5µs": 5 * time.Microsecond,
	} {
		if got, ok := ParseDuration(text); !ok || got != want {
			t.Errorf("%q is %v, %v, want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{
		"", "s", "10 x", "ten s", "1,5 s", "10 s ago", "1e3", "200000000d", "1.2.3", ".",
	} {
		if got, ok := ParseDuration(text); ok {
			t.Errorf("%q is %v", text, got)
		}
	}
}

// FuzzDuration: what is taken is what Go's own reader says, or plain seconds.
func FuzzDuration(f *testing.F) {
	for _, s := range []string{"10", "2.5s", "500ms", ".5", "1h1m", "-1s", "1e9", "NaN", "0x1p3",
		".", " -1s"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		d, ok := ParseDuration(s)
		if !ok {
			return
		}
		if d < 0 && !strings.HasPrefix(strings.TrimSpace(s), "-") {
			t.Errorf("%q is %v", s, d)
		}
		if again, ok := ParseDuration(d.String()); !ok || again != d {
			t.Errorf("%q is %v, which reads as %v", s, d, again)
		}
		plain := strings.Trim(s, "0123456789.") == ""
		std, err := time.ParseDuration(s + "s")
		if plain && s != "0" && (err != nil || (std-d).Abs() > time.Microsecond) {
			t.Errorf("%q is %v, and %v with a unit: %v", s, d, std, err)
		}
	})
}
